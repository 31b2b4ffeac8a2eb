"""What follows `holdfast recover`: members that return, and the way back."""
import shutil
import signal
import socket
import unittest
import urllib.error

from rig import tier
from rig.calls import fetch
from rig.operated import CONSENT, NAMES, Operated, commands_of


def is_closed(address):
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) != 0


@tier("ci", "operations.fencing", cost=60)
class Fencing(Operated):
    def at(self, name, *words):
        return self.run_holdfast("--endpoints", self.addresses[name]["client"], *words)

    def lose_a_write(self):
        self.start_all()
        self.until(lambda: self.at("n3", "get", "started", "--consistency", "s").stdout)
        self.stop("n3")
        self.do("holdfast", "put", "lost", "write")
        self.until(lambda: self.at("n1", "get", "lost", "--consistency", "s").stdout)

    def expect_fenced(self, *names):
        for name in names:
            self.says("status", f"{name}: no-member.* is fenced, since n3 at {self.addresses['n3']['peer']}")
        for name in names:
            self.until(lambda name=name: is_closed(self.addresses[name]["etcd"]))
            self.assertRaises(urllib.error.HTTPError, fetch, f"http://{self.addresses[name]['http']}/readyz?for=stale")
            self.until(lambda name=name: self.metrics(name)["holdfast_server_is_leader"] == 0)
        self.says("status", "^healthy.* led by n3")

    def save_lost_writes(self):
        script = commands_of("Members that return after a recovery")
        return self.run_program("sh", "-ec", script.replace("HOST1:7400", self.addresses["n1"]["client"]))

    def expect_backups_of_the_new_generation(self):
        self.assertEqual(self.at("n3", "put", "new", "generation").returncode, 0)
        for consistency in "ls":
            self.do("holdfast", "snapshot", "save", "backup", "--consistency", consistency)
            self.assertIn("generation", self.do("holdfast", "export", "--snapshot", "backup"))

    def test_a_living_majority_stops_and_goes_on_once_the_recovery_is_taken_back(self):
        self.lose_a_write()
        survey = self.run_holdfast("recover", "--data-dir", "n3")
        self.assertIn("This would make n3", survey.stdout)
        refused = self.run_holdfast("recover", "--data-dir", "n3", *CONSENT)
        self.assertEqual(refused.returncode, 1, refused.stderr)
        for said in (survey.stderr, refused.stderr):
            self.assertRegex(said, f"connections: n1 at {self.addresses['n1']['peer']} and n2 at.* a majority")
        self.assertFalse(list(self.folder.glob("n3/before-generation-*")))
        self.recover("n3", "--force")
        self.start("n3")
        self.expect_fenced("n1", "n2")
        self.expect_backups_of_the_new_generation()
        self.assertEqual(self.save_lost_writes().returncode, 0)
        self.assertIn('"lost"', (self.folder / "lost.jsonl").read_text())

        self.stop("n3")
        for name in ("n1", "n2"):
            self.stop(name)
            self.start(name)
        for name in ("n1", "n2"):
            self.says("status", f"{name}.*no-member.* is fenced, since n3 at")
        self.assertEqual(self.save_lost_writes().returncode, 0)
        self.assertIn('"lost"', (self.folder / "lost.jsonl").read_text())
        refused = self.run_holdfast("--timeout", "2s", "put", "k", "v")
        self.assertEqual(refused.returncode, 4, refused.stderr)
        self.assertEqual(self.run_holdfast("snapshot", "save", "backup", "--consistency", "s").returncode, 4)
        self.assertNotIn("quorum is lost", self.run_holdfast("status").stdout)
        self.do("sh", "-ec", commands_of("Going back after a mistaken recovery").replace("DATA", "n3"))
        for name in ("n1", "n2"):
            self.stop(name)
            self.assertRegex(self.log(name), "stopped.*clean=true")
            self.assertIn("of generation 2", self.run_holdfast("recover", "--data-dir", name).stdout)
            (self.folder / name / "member/FENCED").unlink()
        for name in NAMES:
            self.start(name)
        self.says("status", "^healthy, tolerates 1")
        self.assertEqual(self.do("holdfast", "get", "lost"), "write\n")

    def test_members_that_return_from_a_crash_have_the_lost_write_in_their_logs(self):
        self.lose_a_write()
        for name in ("n1", "n2"):
            self.stop(name, signal.SIGKILL)
        self.assertNotIn("accept connections", self.run_holdfast("recover", "--data-dir", "n3").stderr)
        self.recover("n3")
        self.start("n3")
        self.says("status", "^healthy")
        for name in ("n1", "n2"):
            self.start(name)
        self.expect_fenced("n1", "n2")
        self.assertIn("A restore drill", self.save_lost_writes().stderr)
        self.stop("n1")
        shutil.copytree(self.folder / "n1", self.folder / "copy")
        self.do("sh", "-ec", commands_of("A restore drill").replace("COPY", "copy").replace("TOKEN", "operated"))
        self.assertIn('"lost"', self.do("holdfast", "export", "--snapshot", "drill.snap"))

    def test_the_only_voter_stops_if_its_learner_is_recovered(self):
        learner, self.addresses = self.addresses["n3"], {"n1": self.addresses["n1"]}
        self.start_all()
        self.addresses["n3"] = learner
        self.start("n3")
        self.do("holdfast", "member", "add", "n3", "--learner", "--wait", "--peer-address", learner["peer"])
        self.until(lambda: fetch(f"http://{learner['http']}/readyz?for=read"))
        self.stop("n3")
        self.assertEqual(self.run_holdfast("recover", "--data-dir", "n3", *CONSENT).returncode, 1)
        self.recover("n3", "--force")
        self.start("n3")
        self.expect_fenced("n1")

    def test_at_another_address_it_stops_nobody_and_is_a_split_brain(self):
        self.lose_a_write()
        self.recover("n3", "--force")
        self.addresses["n3"] = self.new_addresses()
        self.start("n3")
        self.stop("n1")
        self.start("n1")  # whose flags lead there
        self.logs("n1", "it has a newer generation")
        for verb in ("status", "health"):
            self.says(verb, r"^split brain.*two stores answer.*\n.* stop n1 at .* and n2 at")
            self.until(lambda verb=verb: self.run_holdfast(verb).returncode == 1)
        self.expect_backups_of_the_new_generation()
        self.assertEqual(self.at("n1", "get", "lost").stdout, "write\n")


@tier("ci", "operations.fencing", cost=60)
class Quarantine(Operated):
    def test_the_advice_leads_out_when_all_members_have_lost_synced_data(self):
        for copies in (True, False):
            self.start_all()
            self.says("status", "^healthy")
            for name in NAMES:
                self.stop(name)
                log, old = self.folder / name / "member/log", self.folder / f"log-{name}"
                if copies:
                    shutil.copytree(log, old)
                else:
                    shutil.rmtree(log)
                    old.rename(log)
        for name in ("n1", "n2"):
            self.start(name)
            self.assertNotRegex(self.says("status", f"{name}: quarantined").string, "holdfast recover|unfinished")
        self.start("n3")
        advice = self.says("status", "`(holdfast recover.*?)`")[1]
        for name in NAMES:
            self.stop(name)
            self.assertIn("lost", self.run_program(*advice.replace("DIR", name).split()).stdout)
        self.recover("n1")
        self.start("n1")
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")


if __name__ == "__main__":
    unittest.main()
