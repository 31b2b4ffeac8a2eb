"""Second processes under the names of running members: copies of their directories, and false claims."""
import json
import os
import shutil
import signal
import unittest
import urllib.error

from rig import tier
from rig.calls import fetch
from rig.operated import NAMES, Operated, commands_of

FLAGS = ("--auto-join", "--time-scale", "2")


class SecondProcesses(Operated):
    def setUp(self):
        super().setUp()
        self.start_all(*FLAGS)
        self.says("status", "^healthy")

    def copy(self, name):
        self.members[name].send_signal(signal.SIGSTOP)
        os.waitpid(self.members[name].pid, os.WUNTRACED)
        shutil.copytree(self.folder / name, self.folder / f"second-{name}")
        self.members[name].send_signal(signal.SIGCONT)

    def start_second(self, name, at, token="operated"):
        """With the list of the originals."""
        cluster = ",".join(f"{each}={its['peer']}@{its['client']}" for each, its in self.addresses.items())
        return self.spawn(f"second-{name}", "holdfastd", "--name", name, "--data-dir", f"second-{name}", *FLAGS,
                          "--cluster-token", token, "--initial-cluster", cluster,
                          *(f"--listen-{kind}={address}" for kind, address in at.items()))

    def votes(self, name):
        self.until(lambda: fetch(f"http://{self.addresses[name]['http']}/readyz?for=vote"))


@tier("gate", "operations.copies", cost=60)
class Copies(SecondProcesses):
    def test_copies_stay_out_while_all_originals_restart(self):
        places = {name: self.new_addresses() for name in NAMES}
        for name in NAMES:
            self.copy(name)
        self.says("status", "^healthy")
        copies = [self.start_second(name, at) for name, at in places.items()]
        for name in NAMES:
            self.logs(f"second-{name}", f"copy of the data directory of {name}.*{self.addresses[name]['peer']}")
        for name in NAMES:
            self.stop(name)
            self.start(name, *FLAGS)
            self.votes(name)
        for name, at in places.items():
            self.says("status", f"{at['peer']}.*{self.addresses[name]['peer']}")

        put = self.run_holdfast("--endpoints", places["n1"]["client"], "--timeout", "3s", "put", "drill", "v")
        self.assertEqual(put.returncode, 4, put.stderr)
        self.assertEqual(self.run_holdfast("get", "drill").returncode, 3)
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            fetch(f"http://{places['n1']['etcd']}/v3/cluster/member/list", {})
        self.assertIn("copy", json.load(refusal.exception)["message"])

        for each in copies:
            each.kill()
        self.says("status", "^healthy")
        for name in NAMES:
            self.assertNotIn("quarantine is", self.log(name))

    def test_an_old_copy_that_starts_while_its_member_is_down_does_not_keep_it_out(self):
        self.copy("n3")
        self.stop("n3")
        self.start("n3", *FLAGS)
        self.do("holdfast", "move-leader", "n3")  # so both others hear the new opening
        self.votes("n3")
        self.stop("n3")
        stored, self.addresses["n3"] = self.addresses["n3"], self.new_addresses()
        self.start_second("n3", self.addresses["n3"])
        self.logs("second-n3", "an old copy")
        self.addresses["n3"] = stored
        self.start("n3", *FLAGS)
        self.votes("n3")
        self.says("status", "n3: copied")

    def test_a_moved_volume_returns_by_the_advice_and_not_by_itself(self):
        self.copy("n3")
        self.says("status", "^healthy")
        at = self.new_addresses()
        moved = self.start_second("n3", at)
        self.says("status", "refused: stop it")
        self.stop("n3", signal.SIGKILL)
        self.says("status", "restart the second process")
        self.assertRaises(urllib.error.HTTPError, fetch, f"http://{at['http']}/readyz?for=vote")
        moved.kill()
        moved.wait()
        self.addresses["n3"] = at
        self.start_second("n3", at)
        self.votes("n3")

    def test_a_frozen_process_that_wakes_leaves_its_successor_in(self):
        self.do("holdfast", "move-leader", "n1")
        self.members["n3"].send_signal(signal.SIGSTOP)
        os.waitpid(self.members["n3"].pid, os.WUNTRACED)
        shutil.copytree(self.folder / "n3", self.folder / "second-n3")
        self.addresses["n3"] = self.new_addresses()
        self.start_second("n3", self.addresses["n3"])
        self.votes("n3")
        self.members["n3"].send_signal(signal.SIGCONT)
        self.logs("n3", "copy of the data directory")
        self.votes("n3")


@tier("gate", "operations.claims", cost=60)
class Claims(SecondProcesses):
    def test_a_stranger_does_not_take_the_place_of_a_member_that_restarts(self):
        before = self.do("holdfast", "-w", "json", "member", "list")
        self.stop("n3")
        for at, token, why in ((self.addresses["n3"], "another", "another cluster"),
                               (self.new_addresses(), "operated", "does not find this process")):
            stranger = self.start_second("n3", at, token)
            self.logs("second-n3", f"--auto-join is refused.*{why}")
            stranger.kill()
            stranger.wait()
            shutil.rmtree(self.folder / "second-n3")
        self.start("n3", *FLAGS)
        self.votes("n3")
        self.assertEqual(json.loads(self.do("holdfast", "-w", "json", "member", "list"))["members"],
                         json.loads(before)["members"])

    def test_a_removed_leader_advises_no_recovery(self):
        self.do("holdfast", "move-leader", "n1")
        self.do("holdfast", "member", "remove", "n1")
        for _ in range(2):
            self.assertNotIn("recover", self.says("status", "was removed").string)
            self.stop("n1")
            self.start("n1", *FLAGS)


@tier("all", "operations.drill", alone=True)
class Drill(SecondProcesses):
    def test_the_runbook_makes_a_snapshot_of_a_copy(self):
        self.copy("n1")
        self.do("sh", "-ec", commands_of("A restore drill").replace("COPY", "second-n1").replace("TOKEN", "operated"))
        self.assertIn("started", self.do("holdfast", "export", "--snapshot", "drill.snap"))


if __name__ == "__main__":
    unittest.main()
