"""holdfast-jepsen with serializable reads, with a program of the user, and against etcd. It is the one in PATH."""
import base64
import contextlib
import json
import os
import re
import shlex
import signal
import sys
import unittest

from rig import PATIENCE_S, ROOT, tier
from rig.namespaces import isolate
from rig.operated import Operated
from rig.stores import Etcd

RUN = ("holdfast-jepsen", "run", "--duration", "1s")


class Runs(Operated):
    runs = 0

    def expect(self, verdict, pattern, *words):
        """Returns the folder of the run."""
        self.runs += 1
        out = self.folder / f"run{self.runs}"
        done = self.run_program(*RUN, "--out", out, *words)
        said = done.stderr + done.stdout
        self.assertRegex(said, rf"(?m)^{verdict}: ")
        self.assertRegex(said, pattern)
        self.assertEqual(done.returncode, int(verdict != "valid"), said)
        self.assertIn(f"history.jsonl: {verdict},", self.check(out / "history.jsonl"))
        return out

    def check(self, *words):
        return self.run_program("holdfast-jepsen", "check", *words).stdout


@tier("ci", "runs.Example", cost=60)
class Example(Runs):
    def test_the_race_is_caught_and_the_swap_passes(self):
        words = ("--nemesis", "kill", "--", sys.executable, ROOT / "examples/jepsen/counter.py")
        out = self.expect("invalid", "lost update: ", *words, "racy")
        self.assertIn("<title>kill of n", (out / "index.html").read_text())
        self.expect("valid", "calls ran during a fault", *words, "safe")

    def test_flags_that_would_be_ignored_are_refused(self):
        for words, why in (("--api etcd --workload counter", '"counter"'), ("--allow-damage", "needs --endpoints"),
                           ("--fault true --heal true", "needs --endpoints"), ("--overlap", "no two faults"),
                           ("--endpoints 127.0.0.1:1 --fault true", "one --heal"), ("--", "must follow"),
                           ("--endpoints 127.0.0.1:1 --nemesis kill", "--nemesis"), ("--rate 5 -- true", "--rate")):
            done = self.run_program(*RUN, *words.split())
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(why, done.stderr)


@tier("all", "runs.Lock", alone=True)
class Lock(Runs):
    def test_a_holder_that_pauses_is_caught_unless_it_fences(self):
        words = ("--nemesis", "kill", "--", "/usr/bin/python3", ROOT / "examples/jepsen/lock.py")
        self.expect("invalid", r"(?s)fencing: invalid: stale token: a write.*\ninvalid: .*stale token",
                    *words, "unfenced")
        out = self.expect("valid", "fencing: valid", *words, "fenced")
        self.assertRegex((out / "command.jsonl").read_text(), '"cas".*"fail"')


@tier("all", "runs.Commands", alone=True)
class Commands(Runs):
    def test_one_that_fails_or_records_nothing_is_not_valid(self):
        def writes(end):
            lines = [json.dumps({"process": 0, "type": each, "f": "write", "value": 1, "time": 0.5})
                     for each in ("invoke", end)]
            return f"printf '%s\\n' {shlex.join(lines)} >$JEPSEN_HISTORY"

        self.expect("empty", "nothing was tested: .*read the same keys",
                    "--", "sh", "-ec", "holdfast put k v; " + writes("ok"))
        self.expect("unknown", "before kill began", "--nemesis", "kill", "--", "sh", "-c", writes("ok"))
        for script, why in (("true", "recorded no call"), (writes("info"), "recorded no call"),
                            (writes("ok") + "; echo oh; exit 3", "exited with code 3: oh"),
                            (writes("ok") + "; printf '{' >>$JEPSEN_HISTORY", "cut off"),
                            (writes("fine"), r"command\.jsonl:2: ")):
            self.expect("unknown", why, "--", "sh", "-c", script)

    def test_one_that_does_not_outlive_the_fault_is_not_valid(self):
        script = """record() { printf '{"process":0,"type":"%s","f":"%s","value":%s}\\n' "$@" >>$JEPSEN_HISTORY; }
            record invoke write 1; holdfast put k 1; record ok write 1
            while record invoke read null; v=$(holdfast get k --timeout 1s); do record ok read $v; done"""
        self.expect("unknown", r"before the last fault \(kill-all\) was healed.*command\.log",
                    "--nemesis", "kill-all", "--", "sh", "-c", script)

    def program(self, before="", clock="date +%s%N", put="holdfast put k 1", get="holdfast get k", seconds=2):
        return "--", "bash", "-c", f"""{before}
            record() {{ echo '{{"process":0,"type":"'$1'","f":"'$2'","value":'$3',"time":'$({clock})$4'}}'; }}
            exec >>${{LINES_TO:-$JEPSEN_HISTORY}}; SECONDS=0
            record invoke write 1; {put} >&2; record ok write 1
            while ((SECONDS < {seconds})); do
              record invoke read null; v=$({get}) && record ok read $v || record fail read null; sleep 0.05
            done"""

    def test_the_faults_wait_for_one_that_starts_late_or_buffers_its_lines(self):
        for before in ("sleep 8", "LINES_TO=lines; trap 'cat lines >$JEPSEN_HISTORY' EXIT"):
            self.expect("valid", "calls ran during a fault", "--nemesis", "kill",
                        *self.program(before, seconds="JEPSEN_SECONDS"))

    def test_one_that_calls_another_store_is_not_valid(self):
        self.expect("unknown", "got none of the writes", *self.program(put="true", get="echo 1"))

    def test_times_in_another_unit_accuse_nobody(self):
        lease = """trap 'for t in invoke ok; do record $t acquire null ,\\"key\\":1,\\"ttl_ms\\":9; done' EXIT"""
        for clock in ("date +%s", "date +%s%3N", "date +%s%6N"):
            self.expect("valid", "nanoseconds", *self.program(clock=clock, seconds=3))
            self.expect("unknown", "unknown: .*nanoseconds", *self.program(lease, clock, seconds=3))


@tier("all", "runs.Files", alone=True)
class Files(Runs):
    def test_each_run_gets_a_folder_and_a_series_stops_at_the_first_failure(self):
        self.assertIn("2 of 2 runs valid", self.do(*RUN, "--runs", "2", "--secure"))
        self.assertIn("read runs/register-none-3-1.2/", self.do(*RUN))
        self.assertEqual(self.do("holdfast-jepsen", "report", "runs").count("digests: valid"), 3)
        self.assertEqual(self.run_program(*RUN, "--out", "runs/latest").returncode, 2)
        done = self.run_program(*RUN, "--runs", "9", "--seed", "5", "--nemesis", "partition", "--serializable-reads")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(self.run_program(*shlex.split(done.stdout.splitlines()[-1])).stdout, r"\ninvalid: ")
        self.assertEqual(str((self.folder / "runs/latest").readlink()), "register-partition-3-5-serializable.2")
        self.assertEqual(len(list(self.folder.glob("runs/register-*"))), 5)

    def test_each_export_can_be_checked_again(self):
        for words in (("--workload", "mixed"), ("--api", "etcd", "--secure")):
            out = self.expect("valid", "digests: valid", "--nemesis", "kill", "--bound-ms", "2500", *words)
            self.do("holdfast-jepsen", "check", out / "history.edn", out / "calls.jsonl")
            keys = list(out.glob("keys/*"))
            self.assertEqual(len(re.findall(r"\.edn: (valid|empty),", self.check(*keys))), len(keys))

    def test_a_stale_read_shows_in_each_export_and_is_drawn(self):
        out = self.expect("invalid", r"\ninvalid: \d+ stale read", "--nemesis", "isolate",
                          "--serializable-reads")
        for name in ("history.edn", "calls.jsonl"):
            self.assertIn("stale read: ", self.check("--html", "page.html", out / name))
            self.assertIn("stale read: ", (self.folder / "page.html").read_text())
        self.assertEqual(self.check("--html", out / "history.edn", out / "calls.jsonl"), "")
        self.assertIn("stale read: ", self.check(out / "history.edn"))


@tier("all", "runs.External", alone=True)
class External(Runs):
    kept_revisions = (0, 2)

    def setUp(self):
        super().setUp()
        self.etcd = Etcd(self.folder, secure=True, program=ROOT / "build/tools/etcd-server/usr/bin/etcd")
        self.addCleanup(self.etcd.stop)
        self.theirs = base64.b64encode(b"holdfast-jepsen/theirs").decode()
        self.put()
        certs = self.etcd.certs
        self.flags = ("--endpoints", ",".join(self.etcd.endpoints), "--rate", "100", "--cacert", f"{certs}/ca.crt",
                      "--cert", f"{certs}/tls.crt", "--key", f"{certs}/tls.key")
        self.note_pids()

    def put(self):
        self.etcd.call(0, "kv/put", {"key": self.theirs})

    def note_pids(self):
        for number, pid in enumerate(self.etcd.pids(), 1):
            (self.folder / f"pid{number}").write_text(str(pid))

    def tearDown(self):
        """All members serve, the keys are as they were, and nothing was compacted."""
        for member in range(3):
            for revision in self.kept_revisions:
                found = self.etcd.call(member, "kv/range", {"key": "AA==", "range_end": "AA==", "revision": revision})
                self.assertEqual([each["key"] for each in found["kvs"]], [self.theirs])

    PAUSE = ("--fault", "kill -STOP $(cat pid$JEPSEN_MEMBER); touch paused",
             "--heal", "kill -CONT $(cat pid$JEPSEN_MEMBER)")
    KILL = ("--fault", "kill -KILL $(cat pid$JEPSEN_MEMBER)",
            "--heal", "touch restart; while [ -e restart ]; do sleep 0.1; done")

    def beside(self, *words):
        """Runs with pauses and kills beside another writer. Returns what the run has said."""
        def has_exited():
            if (self.folder / "restart").exists():
                self.etcd.heal()
                self.note_pids()
                (self.folder / "restart").unlink()
            self.put()
            return run.poll() is not None

        run = self.spawn("run", *RUN, *self.flags, *self.PAUSE, *self.KILL, *words)
        self.until(has_exited, lambda: self.log("run"))
        return self.log("run")

    def test_etcd_is_valid(self):
        """This version has bugs that the calls behind --allow-damage would show."""
        self.assertRegex(self.beside("--workload", "txn"),
                         r"(?s)2 faults.*left out: compactions.*not checked[^\n]*digests.*\nvalid: ")

    def test_a_compaction_by_somebody_else_voids_nothing(self):
        """The feed is at the first member, so it falls behind while that one is paused."""
        self.kept_revisions = (0,)
        run = self.spawn("run", *RUN, *self.flags, "--fault", "kill -STOP $(cat pid1); touch paused",
                         "--heal", "kill -CONT $(cat pid1)")
        self.until((self.folder / "paused").exists, lambda: self.log("run"))

        def has_exited():
            with contextlib.suppress(OSError):
                revision = self.etcd.call(1, "kv/put", {"key": self.theirs})["header"]["revision"]
                self.etcd.call(1, "kv/compaction", {"revision": revision})
            return run.poll() is not None

        self.until(has_exited, lambda: self.log("run"))
        self.assertRegex(self.log("run"), r"(?s)because somebody else compacted the store.*\nvalid: ")

    def test_a_member_that_ends_without_a_fault_has_crashed(self):
        run = self.spawn("run", *RUN[:2], *self.flags, "--duration", "5s")
        self.until(lambda: "writing below" in self.log("run"), lambda: self.log("run"))
        self.until(lambda: len(self.etcd.call(0, "kv/range", {"key": "AA==", "range_end": "AA=="})["kvs"]) > 3, str)
        os.kill(self.etcd.pids()[2], signal.SIGKILL)
        self.assertEqual(run.wait(PATIENCE_S), 1)
        self.assertRegex(self.log("run"), r"\ninvalid: crashed member: ")
        self.etcd.heal()

    def test_its_serializable_reads_are_stale(self):
        """A read must meet a member that lags, and no fault here makes that certain."""
        said = self.run_program(*RUN, *self.flags, *self.PAUSE, "--serializable-reads", "--runs", "12").stdout
        self.assertRegex(said, r"\ninvalid: \d+ stale read")

    def test_ctrl_c_heals(self):
        run = self.spawn("run", *RUN, *self.flags, *self.PAUSE)
        self.until((self.folder / "paused").exists, lambda: self.log("run"))
        run.send_signal(signal.SIGINT)
        self.assertEqual(run.wait(PATIENCE_S), 1)
        self.assertRegex(self.log("run"), r"\nunknown: .*interrupted")

    def test_a_fault_that_fails_is_healed_and_proves_nothing(self):
        self.expect("unknown", "exited with code 7", *self.flags, "--fault", "exit 7", "--heal", "touch healed")
        self.assertTrue((self.folder / "healed").exists())


@tier("all", "runs.Launcher", alone=True)
class Launcher(Operated):
    """examples/jepsen/etcd_cluster.py"""

    def launch(self, program, *words):
        done = self.run_program(sys.executable, ROOT / "examples/jepsen/etcd_cluster.py", program, *words,
                                "--out", self.folder / "run")
        return done.returncode, done.stderr + done.stdout

    def test_an_old_etcd_shows_the_bugs_of_its_watches(self):
        code, said = self.launch(ROOT / "build/tools/etcd-server/usr/bin/etcd", "--faults", "none", "--",
                                 "--workload", "watch", "--duration", "8s")
        self.assertEqual(code, 1, said)
        found = json.loads((self.folder / "run/result.json").read_text())["anomalies"]
        self.assertLessEqual({"premature progress", "backward progress"}, set(found), said)

    def test_holdfast_is_valid_while_two_faults_overlap(self):
        code, said = self.launch("holdfastd", "--faults", "cut,kill", "--", "--workload", "watch", "--overlap",
                                 "--duration", "1s")
        self.assertEqual(code, 0, said)
        self.assertRegex(said, r"hard cases met: .*two faults at once")

    def test_a_program_that_does_not_start_is_named(self):
        code, said = self.launch("false", "--")
        self.assertEqual(code, 1)
        self.assertIn("m1 has ended by itself", said)


if __name__ == "__main__":
    isolate()
    unittest.main()
