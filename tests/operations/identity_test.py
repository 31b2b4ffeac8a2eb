"""Which store is meant: pinned ids, two stores at once, and the directories that a restore may take over."""
import json
import re
import shutil
import signal
import unittest

from rig import tier
from rig.operated import NAMES, Operated
from rig.processes import member_flags

OTHER = "00000000000000ab"


@tier("ci", "operations.identity", cost=40)
class Pins(Operated):
    def found(self):
        for name in self.addresses:
            self.start(name)
        return re.search(r"^cluster-id = (\w{16})$", self.do("holdfast", "init"), re.M)[1]

    def move(self, name, to):
        self.stop(name)
        (self.folder / name).rename(self.folder / to)

    def test_a_member_founds_nothing_and_takes_no_other_data(self):
        real = self.found()
        self.do("holdfast", "put", "k", "real")
        self.assertEqual(self.metrics("n1")[f'holdfast_server_cluster_info{{cluster_id="{real}"}}'], 1)
        for name in NAMES:
            self.move(name, f"real-{name}")
        for name in NAMES:
            self.start(name, *["--cluster-id", real, "--join=false"] * (name == "n3"))
        refused = self.run_holdfast("init", "--endpoints", self.addresses["n1"]["client"])
        self.assertEqual(refused.returncode, 1, refused.stdout)
        self.assertIn(f"n3 has the cluster-id {real}", refused.stderr)

        self.environment["HOLDFAST_CLUSTER_ID"] = real  # only for clients
        self.stop("n3")
        self.start("n3")
        self.assertIn("no cluster is founded", self.run_holdfast("init").stderr)
        del self.environment["HOLDFAST_CLUSTER_ID"]
        false = json.loads(self.do("holdfast", "init", "-w", "json"))["cluster_id"]

        self.stop("n1")
        self.start("n1", "--cluster-id", real)
        self.assertEqual(self.members.pop("n1").wait(), 2)
        self.assertRegex(self.log("n1"), f"belongs to cluster {false}, and --cluster-id is {real}")
        shutil.rmtree(self.folder / "n1")
        self.start("n1", "--cluster-id", real, "--auto-join")
        self.do("holdfast", "member", "replace", "n1")
        self.says("status", f"cannot reach n1 .* another cluster, {real} and not {false}")
        self.assertEqual(self.metrics("n1")["holdfast_raft_last_index"], 0)

        self.stop("n1")
        shutil.rmtree(self.folder / "n1")
        (self.folder / "real-n1").rename(self.folder / "n1")
        self.start("n1", "--cluster-id", real)
        self.says("status", f"^two stores answer: n1 has cluster {real}, revision 2, last write 2.*; "
                            f"n2 and n3 have cluster {false}, revision 1, no write$")
        self.assertEqual(self.run_holdfast("status").returncode, 1)
        self.assertEqual(self.do("holdfast", "--cluster-id", real, "get", "k", "--consistency", "s"), "real\n")
        self.do("holdfast", "--cluster-id", real, "snapshot", "save", "real.snap", "--consistency", "s")
        self.assertIn(real, self.do("holdfast", "snapshot", "status", "real.snap"))

    def test_a_store_that_has_crashed_is_not_shown_as_empty(self):
        self.found()
        self.do("holdfast", "move-leader", "n1")
        self.do("holdfast", "put", "k", "real")
        for name in NAMES:
            self.members[name].send_signal(signal.SIGSTOP)
        for name in NAMES:
            self.stop(name, signal.SIGKILL)
            (self.folder / name).rename(self.folder / f"real-{name}")
        self.found()
        self.move("n1", "false-n1")
        (self.folder / "real-n1").rename(self.folder / "n1")
        self.start("n1")
        self.says("status", r"n1 has cluster \w+, revision (2|1 and later writes in the log), last write 2")

    def test_a_client_uses_no_other_cluster(self):
        self.addresses = {"n1": self.addresses["n1"]}
        real = self.found()
        for words in ("put k v", "get k", "watch k", "lock l -- true", "lease grant 5", "lease list", "member list",
                      "snapshot save file", "export", "compact 1", "init", "fault", "user list", "health",
                      "--pinned put k v"):
            with self.subTest(words):
                done = self.run_holdfast("--cluster-id", OTHER, *words.split())
                self.assertEqual(done.returncode, 1, done.stderr)
                self.assertRegex(done.stderr, f"{real}.*{OTHER}")
        for verb in ("status", "why"):
            self.assertIn("led by n1", self.do("holdfast", "--cluster-id", OTHER, verb))
        for typed in ("", real[:-1], "0" * 16):
            self.assertEqual(self.run_holdfast("--cluster-id", typed, "get", "k").returncode, 2)
        self.assertEqual(self.run_holdfast("--cluster-id", real.upper(), "get", "k").returncode, 3)


@tier("ci", "operations.identity", cost=40)
class TakingOver(Operated):
    def restore_at(self, name, token):
        return self.run_holdfast("snapshot", "restore", "backup", *member_flags(name, self.addresses, token)[:8])

    def refuses(self, name, token, words):
        done = self.restore_at(name, token)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(words, done.stderr)

    def accepts(self, name, token):
        done = self.restore_at(name, token)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("Change each cluster-id", done.stdout)

    def test_only_a_directory_that_was_never_in_use(self):
        self.start_all()
        self.do("holdfast", "snapshot", "save", "backup")
        for name in NAMES:
            self.stop(name)
        self.refuses("n1", "second", "has been in use")
        self.recover("n1")
        self.refuses("n1", "second", "is not empty")
        shutil.rmtree(self.folder / "n1/before-generation-1")
        self.refuses("n1", "second", "has been in use")

        for name in NAMES:
            shutil.rmtree(self.folder / name)
            self.start(name)
            self.until(lambda name=name: self.metrics(name))
            self.refuses(name, "second", "held by another process")
            self.stop(name, signal.SIGKILL)
            self.accepts(name, "second")
            self.assertTrue((self.folder / name / "before-restore-1/member/IDENTITY").exists())
        for name in ("n1", "n2"):
            self.start(name, token="second")
        # `init` names only empty members that answer, so both must.
        self.says("status", "once it has heard n3\\. .* restore again without it")
        self.says("status", "waits for the restored data of n1")
        self.assertIn("a restore has not ended", self.run_holdfast("init").stderr)
        for name in ("n1", "n2"):
            self.stop(name, signal.SIGKILL)

        del self.addresses["n3"]
        self.refuses("n1", "second", "give all members a new token")
        for name in self.addresses:
            self.accepts(name, "third")
            self.start(name, token="third")
        self.do("holdfast", "put", "acknowledged", "yes")
        self.until(lambda: not (self.folder / "n2/JOINS").exists())
        for name in self.addresses:
            self.stop(name, signal.SIGKILL)
            self.refuses(name, "fourth", "has been in use")
        for name in self.addresses:
            self.start(name, token="third")
        self.assertEqual(self.do("holdfast", "get", "acknowledged"), "yes\n")


if __name__ == "__main__":
    unittest.main()
