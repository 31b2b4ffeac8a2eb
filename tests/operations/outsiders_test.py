"""A process that is no member of the cluster answers at one of the endpoints. Each kind of client goes on."""
import json
import signal
import unittest

from answers_test import ETCDCTL
from library_test import Program
from rig import tier
from rig.operated import Operated
from recovery_test import is_closed


TRIES = 6


@tier("ci", "operations.outsiders", cost=60)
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
        self.start_stranger()
        self.expect_clients_go_on()
        self.expect_backups(warning=False)  # an empty member belongs to no cluster

    def test_a_stranger_with_a_leader(self):
        self.start_stranger("--join=false", alone=True)
        self.until(lambda: self.at("n3", "put", "k", "v").returncode == 0)
        self.assertEqual(self.at("n1", "put", "k", "v").returncode, 0)
        refused = self.run_holdfast("snapshot", "save", "backup")
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, "two clusters answer.*--endpoints")
        self.assertEqual(list(self.folder.glob("backup*")), [])

    def test_in_an_outage_new_clients_fail_and_use_no_stranger(self):
        members = self.addresses
        self.addresses = {"old": self.new_addresses()}
        self.start("old", "--join=false", token="other")
        self.until(lambda: self.run_holdfast("put", "k", "of the stranger").returncode == 0)
        self.addresses, stranger = members, self.addresses
        self.start_all()
        self.stop("n2"), self.stop("n3")
        self.until(lambda: self.metrics("n1")["holdfast_server_has_leader"] == 0)
        self.addresses = members | stranger
        # A busy machine may hold the member's answer back for longer than a client waits for it.
        self.until(lambda: all(self.run_holdfast("--timeout", "600ms", "get", "k").returncode == 4 for _ in range(3)))

    def test_an_added_machine_that_has_run_alone_gets_no_call(self):
        members = self.addresses
        self.addresses = {"n4": (alone := self.new_addresses())}
        for _ in range(6):  # each start raises its term above that of the members
            self.start_all()
            self.stop("n4")
        self.start_all()
        self.addresses = members
        self.start_all()
        self.do("holdfast", "member", "add", "n4", "--peer-address", self.new_addresses()["peer"],
                "--client-address", alone["client"])
        for name in members:
            self.until(lambda name=name: self.metrics(name)["holdfast_server_has_leader"])
            for number in range(TRIES):
                self.assertEqual(self.at(name, "put", f"own/{name}{number}", "v").returncode, 0)
        self.assertEqual(self.run_holdfast("--timeout", "2s", "member", "promote", "n4", "--wait").returncode, 5)
        self.stop("n4")
        self.assertEqual(self.do("holdfast", "get", "own/", "--prefix", "--count-only"), f"{3 * TRIES}\n")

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
