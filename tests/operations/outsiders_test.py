"""A process that is no member of the cluster answers at one of the endpoints. Each kind of client goes on."""
import json
import signal
import unittest

from answers_test import ETCDCTL
from library_test import Program
from operated import Operated
from recovery_test import is_closed

TRIES = 6


class Outsiders(Operated):
    """n1 becomes the outsider. It is the first endpoint, so each client meets it."""

    def start_stranger(self, *flags, alone=False):
        self.start_all()
        self.stop("n1")
        self.do("rm", "-r", "n1")
        everybody = self.addresses
        self.addresses = {"n1": everybody["n1"]} if alone else everybody
        self.start("n1", *flags, token="other")
        self.addresses = everybody
        self.until(lambda: not is_closed(everybody["n1"]["client"]))

    def at(self, name, *words):
        return self.run_holdfast("--endpoints", self.addresses[name]["client"], *words)

    def expect_clients_go_on(self):
        self.until(lambda: self.at("n3", "put", "k", "old").returncode == 0)
        for number in range(TRIES):
            self.do("holdfast", "put", f"own/{number}", "v")
            self.do("holdfast", "lock", "job", "--", "holdfast", "--endpoints", self.addresses["n3"]["client"],
                    "get", "job")
        self.assertEqual(self.at("n3", "get", "own/", "--prefix", "--count-only").stdout, f"{TRIES}\n")
        self.spawn("watch", "holdfast", "--endpoints", self.endpoints("client"), "watch", "k")
        self.until(lambda: self.at("n3", "put", "k", "new") and "new" in self.log("watch"), lambda: self.log("watch"))
        Program(self, endpoints=self.endpoints("client")).gets("ok", "watch").gets("ok", "put", "lock").exit()
        self.assertNotEqual(self.at("n3", "get", "app/", "--prefix", "--count-only").stdout, "0\n")

    def endpoints(self, kind):
        return ",".join(at[kind] for at in self.addresses.values())

    def expect_backups(self, warning):
        cluster = json.loads(self.at("n3", "-w", "json", "snapshot", "save", "backup").stdout)["cluster"]
        for consistency in "ls":
            done = self.run_holdfast("-w", "json", "snapshot", "save", "backup", "--consistency", consistency)
            self.assertEqual(json.loads(done.stdout)["cluster"], cluster, done.stderr)
            self.assertEqual("also answers" in done.stderr, warning, done.stderr)
            self.assertIn("own/0", self.do("holdfast", "export", "--snapshot", "backup"))

    def expect_etcd_clients_go_on(self):
        for number in range(TRIES):
            self.do(ETCDCTL, "--endpoints", self.endpoints("etcd"), "--command-timeout=30s",
                    "put", f"etcd/{number}", "v")
        self.assertEqual(self.at("n3", "get", "etcd/", "--prefix", "--count-only").stdout, f"{TRIES}\n")

    def test_a_stranger_without_a_leader(self):
        self.start_stranger("--join")
        self.expect_clients_go_on()
        self.expect_backups(warning=True)

    def test_a_stranger_with_a_leader(self):
        self.start_stranger(alone=True)
        self.until(lambda: self.at("n3", "put", "k", "v").returncode == 0)
        self.assertEqual(self.at("n1", "put", "k", "v").returncode, 0)
        refused = self.run_holdfast("snapshot", "save", "backup")
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, "two clusters have a leader.*--endpoints")
        self.assertEqual(list(self.folder.glob("backup*")), [])

    def test_a_removed_member(self):
        self.start_all()
        self.do("holdfast", "member", "remove", "n1")
        self.until(lambda: "was removed" in self.at("n1", "status").stdout)
        self.expect_clients_go_on()
        self.expect_backups(warning=False)
        self.assertFalse(is_closed(self.addresses["n1"]["etcd"]), "it may be added again")

    def test_fenced_members(self):
        self.start_all()
        self.until(lambda: self.at("n3", "get", "started", "--consistency", "s").stdout)
        for name in self.addresses:
            self.stop(name, signal.SIGKILL)
        self.recover("n3")
        for name in ("n3", "n2", "n1"):
            self.start(name)
            self.logs(name, "listening" if name == "n3" else "fenced by a newer generation")
        self.until(lambda: is_closed(self.addresses["n1"]["etcd"]) and is_closed(self.addresses["n2"]["etcd"]))
        self.expect_clients_go_on()
        self.expect_backups(warning=False)
        self.expect_etcd_clients_go_on()


if __name__ == "__main__":
    unittest.main()
