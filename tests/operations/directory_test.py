"""What other programs do to the data directories of running members."""
import signal
import unittest

from rig import PATIENCE_S, tier
from rig.operated import NAMES, Operated



@tier("ci", "operations.directory")
class Directories(Operated):
    def files(self):
        return {each: each.read_bytes() for each in (self.folder / "volume").rglob("*") if each.is_file()}

    def show(self, name):
        """Lets the path n1 name another directory at once, as a mount does."""
        (self.folder / name).mkdir(exist_ok=True)
        (self.folder / "link").symlink_to(name)
        (self.folder / "link").rename(self.folder / "n1")

    def test_a_member_that_started_without_its_volume_exits_and_leaves_it_alone(self):
        self.addresses = {"n1": self.addresses["n1"], "n2": self.addresses["n2"]}
        self.show("volume")
        self.start_all()
        self.stop("n1")
        self.stop("n2")
        before = self.files()
        for is_stopped in (True, False):
            self.show("bare")
            self.start("n1")  # It appends nothing, so only the probe can notice.
            self.says("status", "mount its volume")
            self.show("volume")
            if is_stopped:
                self.stop("n1")
            else:
                self.assertEqual(self.members["n1"].wait(PATIENCE_S), 1)
            self.assertTrue(self.files() == before, "files of the volume have changed")
        self.assertIn("n1/member is no longer the directory", self.log("n1"))
        self.assertNotRegex(self.log("n1"), "/proc|another process")
        self.start_all()
        self.assertEqual(self.do("holdfast", "get", "started", "--rev", "2"), "yes\n")

    def test_the_data_of_etcd_is_refused_and_stays_as_it_is(self):
        self.addresses = {"n1": self.addresses["n1"]}
        for number, file in enumerate(("member/snap/db", "member/wal/0-0.wal", "snap/db")):
            self.show(f"etcd{number}")
            (self.folder / "n1" / file).parent.mkdir(parents=True)
            (self.folder / "n1" / file).touch()
            before = set((self.folder / f"etcd{number}").rglob("*"))
            for flags in (), ("--join=false",), ("--print-config",):
                (self.folder / "n1.log").unlink(missing_ok=True)
                self.start("n1", *flags)
                self.assertNotEqual(self.members["n1"].wait(PATIENCE_S), 0)
                self.assertRegex(self.log("n1"), "holds the data of etcd.*snapshot from-etcd")
            self.assertEqual(set((self.folder / f"etcd{number}").rglob("*")), before)

    def test_a_member_that_exists_starts_beside_the_data_of_etcd_and_warns_if_it_is_alone(self):
        everybody, self.addresses = self.addresses, {"n1": self.addresses["n1"]}
        self.start_all()
        self.stop("n1")
        self.assertNotIn("is alone", self.log("n1"))
        (self.folder / "n1/member/wal").mkdir()
        self.addresses = everybody
        self.start("n1")
        self.logs("n1", "warn.* is alone, but --initial-cluster names others")
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")

    def test_a_log_cleaner_at_all_members_costs_no_write(self):
        self.start_all()
        self.do("find", *NAMES, "-name", "*.log", "-delete")
        for name in NAMES:
            self.says("why", rf"{name}  another program deleted .* in {name}/member/log")
        self.says("status", "^healthy")
        self.do("holdfast", "put", "later", "too")
        for name in NAMES:
            self.stop(name, signal.SIGKILL)
        self.start_all()
        self.assertEqual(self.do("holdfast", "get", "later"), "too\n")
        for name in NAMES:
            self.assertNotIn("quarantined=true", self.log(name))
            self.assertNotIn("is alone", self.log(name))


if __name__ == "__main__":
    unittest.main()
