"""Each founding and each restore makes a cluster of its own, whose fencing tokens are above all earlier ones."""
import json
import shutil
import signal
import unittest

from rig import tier
from rig.calls import call_etcd
from rig.operated import NAMES, Operated
from rig.processes import member_flags


@tier("ci", "operations.successors", cost=60)
class Successors(Operated):
    def put(self):
        """Returns the id of the cluster, and the revision of a write."""
        answer = json.loads(self.do("holdfast", "put", "k", "v", "-w", "json"))
        return answer["header"]["cluster_id"], answer["revision"]

    def test_no_restore_or_recovery_repeats_an_id_or_a_revision(self):
        self.start_all()
        seen = [self.put()]
        self.do("holdfast", "snapshot", "save", "first")
        self.assertEqual(json.loads(self.do("holdfast", "snapshot", "status", "first", "-w", "json"))["cluster"],
                         seen[0][0])
        for file, token in (("first", "b"), ("first", "b"), ("later", "c"), ("later", "c"), ("first", "b")):
            said = self.restore(file, token, "--join=false")
            self.assertEqual(["gets the data from n1" in each for each in said], [False, True, True])
            seen.append(self.put())
            self.says("status", "^healthy, tolerates 1")
            if token == "b":
                self.do("holdfast", "snapshot", "save", "later")
        for name in NAMES:
            at_etcd = call_etcd(self.addresses[name]["etcd"], "kv/range", {"key": "aw=="})
            self.assertEqual(int(at_etcd["header"]["cluster_id"]), int(seen[-1][0], 16))
        for name in NAMES:
            self.stop(name)
        self.recover("n2")
        self.start("n2", token="b")
        ids, revisions = zip(*seen, self.put())
        self.assertEqual(list(revisions), sorted(set(revisions)))
        self.assertEqual(len(set(ids)), len(seen))
        self.assertEqual(ids[-1], ids[-2], "a recovery keeps the id")

    def test_members_that_wait_for_a_restore_help_to_found_nothing(self):
        self.start_all()
        self.do("holdfast", "snapshot", "save", "backup")
        for name in NAMES:
            self.stop(name)
            shutil.rmtree(self.folder / name)

        def restore(name):
            self.do("holdfast", "snapshot", "restore", "backup", *member_flags(name, self.addresses, "b")[:8])

        for name in ("n2", "n3", "n3"):
            restore(name)
        for name in NAMES:
            self.start(name, "--join=false", token="b")
        self.says("status", "n2: no-member.*check that n1 runs on .*snapshot restore")
        self.assertEqual(self.run_holdfast("--timeout", "2s", "put", "k", "lost").returncode, 4)
        self.stop("n1")
        shutil.rmtree(self.folder / "n1")
        restore("n1")
        self.start("n1", token="b")
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")

    def test_a_finalize_keeps_the_id_of_an_older_cluster(self):
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all("--max-cluster-version", "3")
        before = self.put()[0]
        self.stop("n1")
        self.start("n1")
        self.put()
        self.do("holdfast", "upgrade", "finalize")
        self.assertEqual(self.put()[0], before)

    def test_a_member_of_an_earlier_cluster_with_the_same_token_stays_apart(self):
        self.start_all()
        self.do("holdfast", "put", "old", "data")
        self.until(lambda: self.run_holdfast("--endpoints", self.addresses["n3"]["client"], "--pinned", "get", "old",
                                             "--consistency", "s").stdout)
        watch = self.spawn("watch", "holdfast", "--endpoints", self.addresses["n1"]["client"], "watch", "old",
                           "--initial")
        self.logs("watch", "data")
        watch.send_signal(signal.SIGSTOP)
        for name in NAMES:
            self.stop(name)
            (self.folder / name).rename(self.folder / f"{name}.old")
        self.start_all()
        for _ in range(10):
            self.do("holdfast", "put", "old", "other")
        watch.send_signal(signal.SIGCONT)
        self.until(lambda: watch.poll() is not None)
        self.assertIn("another cluster", self.log("watch"))

        self.stop("n3")
        shutil.rmtree(self.folder / "n3")
        (self.folder / "n3.old").rename(self.folder / "n3")
        self.start("n3")
        for name in ("n1", "n3"):
            self.logs(name, "another cluster.* with the same token")
        self.assertEqual(self.do("holdfast", "get", "old"), "other\n")
        self.do("holdfast", "member", "replace", "n3")
        self.do("holdfast", "put", "old", "newest")
        status = self.run_holdfast("status", "-w", "json")
        said = json.loads(status.stdout)
        self.assertEqual((status.returncode, said["healthy"]), (1, False))
        self.assertEqual([each["members"] for each in said["stores"]], [["n1", "n2"], ["n3"]])
        self.stop("n3")
        self.recover("n3", "--force")
        self.start("n3")
        at_n3 = ("holdfast", "--endpoints", self.addresses["n3"]["client"])
        self.assertEqual(self.do(*at_n3, "get", "old"), "data\n")
        self.assertEqual(self.do("holdfast", "get", "old"), "newest\n")

    def test_a_read_at_a_time_between_snapshot_and_restore_fails(self):
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all()
        self.do("holdfast", "put", "price", "10")
        self.do("holdfast", "snapshot", "save", "backup")
        self.do("holdfast", "put", "price", "20")
        moment = json.loads(self.do("holdfast", "get", "price", "-w", "json"))["kvs"][0]["hlc"]
        self.restore("backup", "second")
        self.put()
        self.assertIn("compacted", self.run_holdfast("get", "price", "--at-time", moment).stderr)
        later = json.loads(self.do("holdfast", "get", "k", "-w", "json"))["kvs"][0]["hlc"]
        self.assertEqual(self.do("holdfast", "get", "price", "--at-time", later), "10\n")


if __name__ == "__main__":
    unittest.main()
