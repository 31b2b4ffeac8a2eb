"""Only `holdfast init` founds a cluster, and only one whose members are all there and empty."""
import json
import shutil
import signal
import time
import unittest

from rig import tier
from rig.operated import NAMES, Operated
from rig.processes import member_flags


@tier("ci", "operations.founding", cost=60)
class Founding(Operated):
    def start_empty(self, *names, flags=()):
        for name in names:
            self.start(name, *flags)
        for name in names:
            self.logs(name, " listening ")

    def init_at(self, name, *flags):
        return self.run_holdfast("init", "--endpoints", self.addresses[name]["client"], *flags)

    def hide_volume(self, name):
        self.stop(name)
        (self.folder / name).rename(self.folder / f"{name}.volume")

    def mount_volume(self, name):
        self.stop(name)
        shutil.rmtree(self.folder / name)
        (self.folder / f"{name}.volume").rename(self.folder / name)
        self.start(name)

    def expect_no_store(self):
        """The put waits for longer than an election takes."""
        put = self.run_holdfast("--timeout", "2s", "put", "k", "lost")
        self.assertEqual(put.returncode, 4, put.stderr)
        self.assertRegex(put.stderr, "mount (its|their) volume.*holdfast init")
        self.assertEqual(self.run_holdfast("--timeout", "300ms", "get", "started", "--consistency", "s").returncode, 4)

    def test_members_whose_volumes_come_late_wait_for_them(self):
        self.start_all()
        for name in NAMES:
            self.hide_volume(name)
        for flags in ((), ("--auto-join",)):
            self.start_empty(*NAMES, flags=flags)
            self.expect_no_store()
            self.says("status", "mount (its|their) volume.*holdfast init")
            self.logs("n1", "empty, so this member waits.*mount its volume.*holdfast init")
            for name in NAMES if not flags else ():
                self.stop(name)
        for name in NAMES:
            self.mount_volume(name)
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")

    def test_init_waits_for_a_member_and_may_be_repeated(self):
        self.start_empty("n1", "n2")
        inits = [self.spawn(f"init-{at}", "holdfast", "init", "--endpoints", self.addresses[at]["client"])
                 for at in ("n1", "n2")]
        self.logs("init-n1", "waiting: n1 does not reach n3")
        self.start("n3")
        self.assertEqual([each.wait() for each in inits], [0, 0], self.log("init-n1") + self.log("init-n2"))
        self.do("holdfast", "put", "k", "v")
        first = json.loads(self.do("holdfast", "get", "k", "-w", "json"))["kvs"][0]
        self.assertAlmostEqual(first["time_ms"] / 1000, time.time(), delta=600)
        self.assertIn("exists already", self.do("holdfast", "init"))
        self.assertNotIn("no data", self.log("init-n1") + self.log("init-n2"))
        cluster = json.loads(self.do("holdfast", "status", "-w", "json"))["members"][0]["cluster_id"]
        self.assertEqual(json.loads(self.do("holdfast", "init", "-w", "json")),
                         {"founded": False, "cluster_id": cluster, "empty": []})
        self.assertEqual(self.do("holdfast", "get", "k"), "v\n")

    def test_an_init_that_has_failed_founds_nothing_later(self):
        self.start_empty("n1", "n2")
        for failed in (self.init_at("n1", "--timeout", "1s"), self.run_holdfast("init", "--timeout", "1s")):
            self.assertEqual(failed.returncode, 4, failed.stderr)
            self.assertIn("No cluster was founded", failed.stderr)
        self.start_empty("n3")
        self.expect_no_store()

    def test_one_member_with_data_is_enough_to_stop_it(self):
        self.start_all()
        self.says("status", "^healthy")
        self.stop("n3", signal.SIGKILL)
        for name in ("n1", "n2"):
            self.hide_volume(name)
        self.start_empty(*NAMES)
        for done in (self.init_at("n1"), self.run_holdfast("init")):
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("exists already: n3 belongs to it", done.stdout)
            self.assertRegex(done.stderr, "no data at n1.*mounted")
        self.mount_volume("n1")
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")

    def test_it_names_an_empty_member_that_hears_a_leader(self):
        self.start_all()
        self.hide_volume("n1")
        self.start("n1")
        self.says("status", "n1: no-member.* another data directory")
        done = self.run_holdfast("init", "-w", "json")
        self.assertEqual((done.returncode, json.loads(done.stdout)["empty"]), (0, ["n1"]))
        self.assertIn("no data at n1", done.stderr)
        self.assertRegex(self.init_at("n1").stdout, "exists already: n[23] belongs")

    def lose_all_but_a_later_member(self):
        self.start_all()
        first, at = dict(self.addresses), self.new_addresses()
        self.addresses["n4"] = at
        self.start("n4")
        self.do("holdfast", "member", "add", "n4", "--learner", "--peer-address", at["peer"], "--wait")
        self.until(lambda: self.metrics("n4")["holdfast_server_revision"] > 1)
        self.addresses = first
        for name in NAMES:
            self.hide_volume(name)
        return at

    def test_a_distant_member_has_some_seconds_to_call(self):
        self.lose_all_but_a_later_member()
        self.members["n4"].send_signal(signal.SIGSTOP)
        apart = {name: {**at, "client": f"192.0.2.{name[1]}:7400"} for name, at in self.addresses.items()}
        for name, at in self.addresses.items():
            self.members[name] = self.spawn(name, "holdfastd", *member_flags(name, apart, "operated"),
                                            "--listen-client", at["client"])
        init = self.spawn("distant", "holdfast", "init", "--endpoints",
                          ",".join(at["client"] for at in self.addresses.values()))
        self.until(lambda: init.poll() is not None or "has only just started" in self.log("distant"))
        self.members["n4"].send_signal(signal.SIGCONT)
        self.assertEqual(init.wait(), 1, self.log("distant"))
        self.assertIn("known to n4", self.log("distant"))

    def test_a_member_that_was_added_later_stops_it_from_the_first_moment(self):
        at = self.lose_all_but_a_later_member()
        for name in NAMES:
            self.start(name)
        for done in (self.run_holdfast("init"), self.init_at("n2")):
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertRegex(done.stderr, f"known to n4 at {at['peer']}.*If you want a new store, stop")
        self.until(lambda: "holdfast init" not in self.run_holdfast("status").stdout)
        self.stop("n4")
        self.assertEqual(self.run_holdfast("init").returncode, 1)

    def test_members_that_do_not_fit_together_are_refused(self):
        everybody, self.addresses = self.addresses, {"n1": self.addresses["n1"]}
        self.start_empty("n1")
        self.addresses = everybody
        self.start_empty("n2", "n3")
        refused = self.run_holdfast("init")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("--initial-cluster of n1 does not name n2", refused.stderr)
        for name in ("n1", "n3"):
            self.stop(name)
        shutil.rmtree(self.folder / "n3")
        self.start("n1")
        self.start("n3", token="mistyped")
        self.assertIn("--cluster-token", self.run_holdfast("init").stderr)
        self.expect_no_store()

    def test_it_needs_a_certificate_and_those_of_the_members_must_name_their_token(self):
        self.addresses = {"n1": self.addresses["n1"]}
        for words in ("ca --cluster-token operated", "member n1", "client me"):
            self.do("holdfast", "cert", *words.split())
        self.start("n1", "--certs", "certs", token="mistyped")
        refused = self.run_holdfast("init", "--certs", "certs/me")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("certificate of n1 is of the cluster 'operated'", refused.stderr)
        self.stop("n1")
        shutil.rmtree(self.folder / "n1")
        self.start_empty("n1", flags=("--certs", "certs"))
        self.assertEqual(self.run_holdfast("init").returncode, 1)
        self.assertIn("is founded", self.do("holdfast", "init", "--certs", "certs/n1"))

    def test_a_cluster_that_is_thrown_away_may_found_itself(self):
        self.environment["HOLDFAST_JOIN"] = "false"
        self.start_empty(*NAMES)
        self.do("holdfast", "put", "k", "v")


if __name__ == "__main__":
    unittest.main()
