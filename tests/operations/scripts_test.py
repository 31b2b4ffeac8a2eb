"""`lock` and `watch` in scripts: no work goes on without its lock, and a watch neither hangs nor leaves a file old."""
import itertools
import json
import os
import signal
import unittest
from pathlib import Path

from operated import PATIENCE_S, Operated
from terminal import Terminal

# It notes its id, and a SIGTERM, which does not end it.
WORK = 'trap "" HUP; trap "echo TERM >>$1" TERM; echo $$ >$1; $2; for i in $(seq 500); do sleep 0.2; done 2>/dev/null'
SCRIPTS = {"plain": "sh work $0", "group": "timeout 1h sh work $0", "session": "setsid --wait sh work $0",
           "stopped": "exec sh work $0 'eval kill -STOP $$'", "orphan": "(sh work $0 &); sleep 100"}


def runs(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


class Scripts(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["client"]
        self.start_all()

    def number_in(self, name):
        return int(self.until(lambda: self.log(name).split())[0])

    def test_all_that_descends_from_the_command_ends_with_its_lock(self):
        (self.folder / "work").write_text(WORK)
        rows = {}
        for way, place, loss in itertools.product(SCRIPTS, ("terminal", "service"), ("deleted", "killed")):
            name = f"{way}-{place}-{loss}"
            if name == "orphan-terminal-killed":
                continue  # nothing ties it to the command any more
            # The outer shell is a bystander in the holder's process group.
            words = ["sh", "-c", 'holdfast lock $0 -- sh -c "$1" $0.log; exec sleep 100', name,
                     f"echo $PPID >holder-$0; {SCRIPTS[way]}; echo next >>$0"]
            outer = Terminal(self, *words).process if place == "terminal" else self.spawn("all", "setsid", *words)
            rows[name] = outer, self.number_in(name), self.number_in(f"holder-{name}")
        for name, (_, _, holder) in rows.items():
            if name.endswith("killed"):
                os.kill(holder, signal.SIGKILL)
            else:
                self.do("holdfast", "del", name)
        self.until(lambda: not any(runs(work) or runs(holder) for _, work, holder in rows.values()),
                   lambda: str([name for name, (_, work, _) in rows.items() if runs(work)]))
        for name, (outer, _, _) in rows.items():
            self.assertEqual(set(self.log(name).split()[1:]), {"TERM"}, name)
            self.assertIsNone(outer.poll(), name)

    def test_a_pipeline_ends_with_its_reader(self):
        for command in ("watch started --initial", "elect -l started"):
            said = self.do("bash", "-c", f"timeout 30 holdfast {command} | grep -q yes; echo ${{PIPESTATUS[@]}}")
            self.assertEqual(said, "1 0\n", command)

    def test_only_one_key_goes_on_after_a_compaction(self):
        rows = {"same": ([], ""), "changed": ([], "PUT 3\n"), "deleted": ([], "DELETE\n"),
                "filtered": (["--filter", "delete"], ""), "range": (["--prefix"], None)}
        script = ("echo $HOLDFAST_WATCH_EVENT $HOLDFAST_WATCH_VALUE >>$0.log;"
                  "for i in $(seq 600); do [ -e go ] || sleep 0.1; done")
        watches = {}
        for key, (flags, _) in rows.items():
            self.do("holdfast", "put", key, "1")
            watches[key] = self.spawn(f"{key}-notes", "holdfast", "watch", key, "--initial", *flags, "--",
                                      "sh", "-c", script, key)
            self.logs(key, "PUT 1")
        for line in ("put changed 2", "put changed 3", "del deleted", "del filtered", "put other 1"):
            answer = json.loads(self.do("holdfast", "-w", "json", *line.split()))
        self.do("holdfast", "compact", str(answer["header"]["revision"]))
        (self.folder / "go").touch()
        self.assertEqual(watches.pop("range").wait(PATIENCE_S), 1)
        for key in watches:
            self.logs(f"{key}-notes", "may have been skipped")
        self.until(lambda: self.metrics("n1")["holdfast_door_watches"] == len(watches))
        for key in watches:
            self.do("holdfast", "put", key, "last")
            self.logs(key, "last")
            self.assertEqual(self.log(key), f"PUT 1\n{rows[key][1]}PUT last\n")


if __name__ == "__main__":
    unittest.main()
