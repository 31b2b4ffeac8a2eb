"""Two builds of holdfastd work in one cluster, and each opens the data directories of the other.

    other_build_test.py FOLDER      FOLDER has one holdfastd; the other one and holdfast are those in PATH
"""
import json
import os
import signal
import sys
import unittest
from pathlib import Path

from rig import tier
from rig.operated import Operated


@tier("elsewhere")
class OtherBuild(Operated):
    def setUp(self):
        super().setUp()
        self.assertTrue((OTHER / "holdfastd").is_file())

    def start_as(self, name, is_other):
        self.environment["PATH"] = f"{OTHER}:" * is_other + os.environ["PATH"]
        self.start(name, "--time-scale", "3", "--memory-bytes", "64MiB")
        self.environment["PATH"] = os.environ["PATH"]

    def write(self):
        """More than the memtables hold, and keys on both sides of the sign of a `char`."""
        self.do("holdfast", "bench", "put", "--duration", "3s", "--clients", "8", "--value-size", "20000",
                "--key-space", "500")
        for key in (r"\x7f", r"\x80", r"\xff"):
            self.do("holdfast", "--hex", "put", key, key)

    def test_each_opens_what_the_other_wrote(self):
        """One member, so that no peer can repair it."""
        self.addresses = {"n1": self.addresses["n1"]}
        before = None
        for turn, how in enumerate([signal.SIGTERM] * 2 + [signal.SIGKILL] * 3):
            self.start_as("n1", turn % 2 == 1)
            if turn == 0:
                self.init()
            self.says("status", "^healthy")
            self.assertTrue(before in (None, self.do("holdfast", "export")), f"the keys differ in turn {turn}")
            self.write()
            before = self.do("holdfast", "export")
            self.stop("n1", how)
        self.assertTrue(any((self.folder / "n1").rglob("*.sst")))
        self.assertFalse((self.folder / "n1/member/discarded-state").exists())

    def test_each_follows_the_other(self):
        def agree():
            members = json.loads(self.run_holdfast("status", "-w", "json").stdout)["members"]
            states = {(each.get("applied"), each.get("hash"), each.get("digest")) for each in members}
            return len(states) == 1 and all(each["reachable"] for each in members)

        for name in self.addresses:
            self.start_as(name, name == "n3")
        for leader in ("n1", "n3"):
            self.until(lambda name=leader: self.run_holdfast("move-leader", name).returncode == 0)
            self.write()
            self.until(agree)


if __name__ == "__main__":
    OTHER = Path(sys.argv.pop(1)).resolve()
    unittest.main()
