"""Each repair of the runbook: run twice, interrupted and run again, and with the lost machine returning afterwards.

A repair is a class. damage() does the harm and returns the command, finish() does what follows the command, and
bring_back() starts what was lost. The tests of Repair run for each of them.
"""
import json
import shutil
import signal
import unittest

from rig import tier
from rig.operated import CONSENT, NAMES, Operated


class Repair:
    repeated = (0, "")  # the exit code and the words of a repetition
    tolerates = 1

    def setUp(self):
        super().setUp()
        self.start_all()
        self.says("status", "^healthy")
        self.old_addresses = dict(self.addresses)
        self.command = self.damage()

    def finish(self):
        pass

    def bring_back(self):
        pass

    def lose(self, *names):
        """Their successors are on other machines."""
        for name in names:
            self.stop(name, signal.SIGKILL)
            (self.folder / name).rename(self.folder / f"lost-{name}")
            self.addresses[name] = self.new_addresses()

    def start_lost(self, name):
        cluster = ",".join(f"{each}={at['peer']}@{at['client']}" for each, at in self.old_addresses.items())
        return self.spawn(f"lost-{name}", "holdfastd", "--name", name, "--data-dir", f"lost-{name}", "--cluster-token",
                          "operated", "--initial-cluster", cluster, "--listen-http", self.old_addresses[name]["http"])

    def address_flags(self, name):
        return ["--peer-address", self.addresses[name]["peer"], "--client-address", self.addresses[name]["client"]]

    def listed(self):
        return self.do("holdfast", "member", "list", "-w", "json")

    def expect_repaired(self):
        self.says("status", f"^healthy, tolerates {self.tolerates}")
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")
        self.do("holdfast", "put", "repaired", "yes")

    def expect_repetition(self, done):
        self.assertEqual(done.returncode, self.repeated[0], done.stderr)
        self.assertIn(self.repeated[1], done.stdout + done.stderr)

    def test_twice_and_then_the_lost_machine_returns(self):
        self.do("holdfast", *self.command)
        self.expect_repetition(self.run_holdfast(*self.command))
        self.finish()
        self.expect_repaired()
        before = self.listed()
        self.bring_back()
        self.expect_repaired()
        self.assertEqual(self.listed(), before)

    def test_killed_ever_later_until_it_ends(self):
        seconds = 0.002
        while (done := self.run_program("timeout", "-sKILL", str(seconds), "holdfast", *self.command)).returncode < 0:
            seconds *= 1.3
        self.assertGreater(seconds, 0.002)
        if done.returncode != 0:
            self.expect_repetition(done)
        self.finish()
        self.expect_repaired()


@tier("ci", "operations.replace", cost=60)
class Replace(Repair, Operated):
    repeated = (0, "nothing was changed")

    def damage(self):
        self.lose("n3")
        self.start("n3")
        return ["member", "replace", "n3", "--wait", *self.address_flags("n3")]

    def bring_back(self):
        self.start_lost("n3")
        self.logs("lost-n3", "no-leader|no-member|isolated")
        self.expect_repetition(self.run_holdfast(*self.command))

    def start_empty(self, name):
        self.stop(name, signal.SIGKILL)
        shutil.rmtree(self.folder / name)
        self.start(name)

    def test_a_second_loss_and_healthy_voters(self):
        for loses in (True, False):
            done = self.run_holdfast(*self.command)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertNotRegex(done.stderr, "warning|nothing was changed")
            self.expect_repaired()
            if loses:
                self.start_empty("n3")
        refused = self.run_holdfast("member", "replace", "n2")
        self.assertEqual((refused.returncode, "add --even-if-healthy" in refused.stderr), (1, True), refused.stderr)
        for name, *flags in (("n3", "--force"), ("n2", "--even-if-healthy")):
            self.assertIn("was a healthy voter", self.run_holdfast("member", "replace", name, *flags).stderr)
            self.says("status", f"{name}: no-member.* barred.* with an empty directory")
            self.start_empty(name)
            self.expect_repaired()


@tier("all", "operations.repairs", alone=True)
class Add(Repair, Operated):
    def damage(self):
        self.lose("n3")
        self.do("holdfast", "member", "remove", "n3")
        self.addresses["n4"] = self.addresses.pop("n3")
        self.start("n4")
        return ["member", "add", "n4", "--wait", *self.address_flags("n4")]

    def bring_back(self):
        self.start_lost("n3")
        self.logs("lost-n3", "was removed")


@tier("all", "operations.repairs", alone=True)
class Remove(Add):
    repeated = (1, "no member")
    tolerates = 0

    def damage(self):
        self.lose("n3")
        return ["member", "remove", "n3"]


@tier("all", "operations.repairs", alone=True)
class Move(Repair, Operated):
    def damage(self):
        self.lose("n3")
        shutil.copytree(self.folder / "lost-n3", self.folder / "n3")
        self.start("n3")
        self.says("status", "n3: moved")
        return ["member", "update", "n3", *self.address_flags("n3")]

    def bring_back(self):
        copy = self.start_lost("n3")
        self.says("status", "n3: copied.* stop it")
        copy.kill()


@tier("all", "operations.repairs", alone=True)
class Recover(Repair, Operated):
    def damage(self):
        self.do("holdfast", "move-leader", "n3")
        self.lose("n1", "n2")
        self.stop("n3")
        return ["recover", "--data-dir", "n3", *CONSENT]

    def finish(self):
        self.start("n3")
        self.says("status", "^healthy")
        for name in ("n1", "n2"):
            self.start(name)
            self.do("holdfast", "member", "add", name, "--wait", *self.address_flags(name))

    def bring_back(self):
        for name in ("n1", "n2"):
            self.start_lost(name)
            self.logs(f"lost-{name}", "is fenced")


@tier("all", "operations.repairs", alone=True)
class Restore(Repair, Operated):
    repeated = (1, "not empty")
    tolerates = 0

    def damage(self):
        self.do("holdfast", "snapshot", "save", "backup")
        self.lose(*NAMES)
        at = self.old_addresses["n3"]
        self.addresses = {"n3": at}
        return ["snapshot", "restore", "backup", "--name", "n3", "--data-dir", "n3", "--cluster-token", "new",
                "--initial-cluster", f"n3={at['peer']}@{at['client']}"]

    def finish(self):
        self.start("n3", token="new")

    def bring_back(self):
        """They are another cluster, which nothing fences. Their status finds the new one."""
        for name in ("n1", "n2"):
            self.start_lost(name)
        old = self.old_addresses["n1"]["client"]
        self.until(lambda: self.run_holdfast("--endpoints", old, "status").stdout.startswith("split brain"))


@tier("all", "operations.repairs", alone=True)
class Undo(Repair, Operated):
    repeated = (0, "Nothing to undo")

    def damage(self):
        self.environment["TMPDIR"] = str(self.folder)
        deleted = json.loads(self.do("holdfast", "del", "started", "-w", "json"))["header"]["revision"]
        return ["undo", "--prefix", "started", "--to", str(deleted - 1), "--from", str(deleted), "--yes"]


@tier("all", "operations.repairs", alone=True)
class Import(Repair, Operated):
    def damage(self):
        self.do("sh", "-ec", "holdfast export started >keys; holdfast put started wrong")
        return ["import", "file", "keys", "--overwrite"]


if __name__ == "__main__":
    unittest.main()
