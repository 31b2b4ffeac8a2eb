"""`holdfast undo` beside compactions and a full store. Its question is the moment at which a test interferes."""
import json
import re
import signal
import subprocess
import unittest
from pathlib import Path

from rig import PATIENCE_S, tier
from rig.operated import Operated
from rig.terminal import Terminal

OLD = {f"a/{i:04}": f"old {i}" for i in range(2000)}


@tier("ci", "operations.undo")
class Undo(Operated):
    def setUp(self):
        """The first 1000 keys are deleted, and the others overwritten."""
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment |= {"TMPDIR": str(self.folder), "HOLDFAST_ENDPOINTS": self.addresses["n1"]["client"]}
        self.start_all()
        self.write(OLD)
        self.to = self.revision()
        self.write(dict.fromkeys([*OLD, "a/new"], "wrong"))
        self.do("holdfast", "del", "a/0", "a/1", "--range")

    def write(self, pairs):
        (self.folder / "keys").write_text("".join(json.dumps({"key": k, "value": v}) + "\n" for k, v in pairs.items()))
        self.do("holdfast", "import", "file", "keys", "--overwrite")

    def revision(self):
        return str(json.loads(self.do("holdfast", "put", "other", "v", "-w", "json"))["header"]["revision"])

    def expect_state(self, pairs):
        lines = map(json.loads, self.do("holdfast", "export", "a/").splitlines()[1:-1])
        self.assertEqual({(each["key"], each["value"]) for each in lines}, set(pairs.items()))

    def plan(self):
        self.undo = subprocess.Popen(
            ["holdfast", "undo", "--prefix", "a/", "--to", self.to, "--delete-newer", "-w", "json", "--timeout",
             "30s"], env=self.environment, text=True, **dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE))
        self.addCleanup(self.undo.kill)
        return json.loads(self.undo.stdout.readline())["plan"]

    def end(self, answer, code):
        out, err = self.undo.communicate(answer, PATIENCE_S)
        self.assertEqual(self.undo.returncode, code, err)
        return json.loads(out or err or "{}")

    def files(self):
        return list(self.folder.glob("holdfast-undo-*"))

    def interfere(self):
        """Returns what the undo must make of it."""
        for key in ("a/0001", "a/0900", "a/1001"):
            self.do("holdfast", "put", key, "newer")
        for key in ("a/0900", "a/1900"):
            self.do("holdfast", "del", key)
        self.do("holdfast", "compact", self.revision())
        return {k: v for k, v in OLD.items() if k not in ("a/0900", "a/1900")} | {"a/0001": "newer", "a/1001": "newer"}

    def begin_in_a_full_store(self):
        def refusals():
            return sum(value for series, value in self.metrics("n1").items() if 'code="disk-full"' in series)

        self.do("holdfast", "fault", "fill-disk")
        self.says("status", "nobody can write")
        before = refusals()
        print("y", file=self.undo.stdin, flush=True)
        self.until(lambda: refusals() > before + 2)

    def test_it_outlasts_a_compaction_and_a_full_store_and_newer_writes_win(self):
        self.assertEqual(Path(self.plan()["file"]).stat().st_mode & 0o777, 0o600)
        wanted = self.interfere()
        self.begin_in_a_full_store()
        self.do("holdfast", "fault", "clear")
        counts = {fate: count for fate, count in self.end("", 0)["result"]["keys"].items() if count}
        self.assertEqual(counts, {"recreate": 998, "revert": 998, "delete": 1, "newer_write": 4})
        self.expect_state(wanted)
        self.assertEqual(self.files(), [])

    def test_interrupted_it_leaves_the_rest_without_the_newer_writes(self):
        self.plan()
        wanted = self.interfere()
        self.begin_in_a_full_store()
        self.undo.terminate()
        error = self.end("", -signal.SIGTERM)["error"]
        self.assertNotIn("resume", error)
        self.assertEqual(self.files(), [Path(error["file"])])
        self.do("holdfast", "fault", "clear")
        self.says("status", "^healthy")
        self.do("sh", "-c", error["import"])
        self.expect_state(wanted | {"a/new": "wrong"})

    def test_it_recreates_nothing_if_its_watch_has_missed_deletes(self):
        self.plan()
        self.undo.send_signal(signal.SIGSTOP)
        self.stop("n1")
        self.start_all()
        self.interfere()
        self.stop("n1")
        self.start_all()
        self.undo.send_signal(signal.SIGCONT)
        self.assertIn("old 999", Path(self.end("y\n", 1)["error"]["file"]).read_text())
        self.assertEqual(self.run_holdfast("get", "a/0900").returncode, 3)

    def test_before_its_answer_only_a_kill_leaves_the_file(self):
        self.plan()
        self.end("n\n", 1)
        for how in (signal.SIGTERM, signal.SIGKILL):
            self.assertEqual(self.files(), [])
            file = self.plan()["file"]
            self.undo.send_signal(how)
            self.end("", -how)
        self.do("holdfast", "import", "file", file, "--overwrite")
        self.expect_state(OLD | {"a/new": "wrong"})

    def test_declined_after_a_compaction_it_keeps_the_only_copy(self):
        self.plan()
        wanted = self.interfere()
        self.do("sh", "-c", self.end("n\n", 1)["error"]["import"])
        self.expect_state(wanted | {"a/new": "wrong"})

    def test_each_delete_of_a_range_prints_its_undo(self):
        before = self.do("holdfast", "get", "--prefix", "")
        for words, keys in (("a/1100 a/1200 --range", "--prefix a/1"), ("a/ a0 --range", "--prefix a/"),
                            ("a/19 p --range", "--all"), ("a/19 --from-key", "--all")):
            terminal = Terminal(self, "holdfast", "del", *words.split())
            self.assertEqual(terminal.shows(f"{keys} --to").exit_code(), 0)
            self.do("sh", "-c", re.search("holdfast undo .*", terminal.seen)[0] + " --yes")
            self.assertEqual(self.do("holdfast", "get", "--prefix", ""), before)

    def test_without_room_it_needs_force(self):
        for lack in ("export TMPDIR=missing", "ulimit -f 8"):
            undo = f"{lack}; holdfast undo --prefix a/ --to {self.to} --delete-newer -y"
            before = self.do("holdfast", "get", "a/", "--prefix")
            refused = self.run_program("sh", "-c", undo)
            self.assertEqual(refused.returncode, 1, refused.stderr)
            self.assertRegex(refused.stderr, "the old values cannot be saved.*--force")
            self.assertEqual(self.do("holdfast", "get", "a/", "--prefix"), before)
            self.do("sh", "-c", f"{undo} --force")
            self.expect_state(OLD)
            self.assertEqual(self.files(), [])
            self.do("holdfast", "del", "--prefix", "a/")


if __name__ == "__main__":
    unittest.main()
