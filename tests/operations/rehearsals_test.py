"""Each procedure of the manual, with its usual slips, under the eyes of a witness (tests/rig/witness.py).

Links or disks are slowed down, so that each phase lasts for seconds.
"""
import base64
import random
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from rig import ROOT, tier
from rig.calls import call_etcd
from rig.operated import CONSENT, NAMES
from rig.processes import member_flags
from rig.witness import ETCDCTL, Rehearsal

# What is true of members that are down, and of those that are left without a majority.
DOWN = "unreachable dead stopped draining"
NO_MAJORITY = f"{DOWN} no-leader no-quorum isolated"
# A member that has just started is not heard yet, knows no leader, and lacks the newest entries.
RETURNS = "unreachable dead stopped draining unheard no-leader no-quorum catching-up"
MEGABYTES, RATE = 5, "rate=1MB/s"


def of(name, conditions):
    return " ".join(f"{name}:{each}" for each in conditions.split())


def large_values():
    return [base64.b64encode(random.Random(i).randbytes(750_000)).decode() for i in range(MEGABYTES)]


class Procedure(Rehearsal):
    flags = ("--log-bytes-max", "1048576")  # so a new member needs a snapshot

    def start(self, name, *flags, **options):
        super().start(name, *self.flags, *flags, **options)

    def found(self):
        self.start_all()
        self.do("holdfast", "move-leader", "n1")
        for i, value in enumerate(large_values()):
            (self.folder / "value").write_text(value)
            self.do("sh", "-c", f"holdfast put large/{i} <value")
        self.until(lambda: self.metrics("n1")["holdfast_raft_first_index"] > 1)
        self.steady()

    def at(self, name):
        return ["--peer-address", self.addresses[name]["peer"], "--client-address", self.addresses[name]["client"]]

    def lose(self, name):
        self.stop(name, signal.SIGKILL)
        (self.folder / name).rename(self.folder / f"lost-{name}")

    def sees_copy(self, name, source="n\\d"):
        self.says("status", rf"{name}: catching-up.* from {source}: [1-9][.\d]* MiB so far")

    def narrow(self, name, peer="all"):
        self.fault(name, "narrow-link", f"peer={peer}", "direction=out", RATE)

    def add(self, name, *flags, verb="add", delay=None):
        """n1 leads. Its link to the new member is narrow during the copy."""
        self.do("holdfast", "member", verb, name, *self.at(name), *flags, "-w", "json")
        self.narrow("n1", name)
        for each in NAMES if delay else ():
            self.fault(each, "slow-link", f"peer={name}", f"delay={delay}")
        self.start(name)
        self.sees_copy(name, "n1")

    def start_lost(self, name, addresses, token="operated"):
        self.members[f"lost-{name}"] = self.spawn(
            f"lost-{name}", "holdfastd", *member_flags(name, addresses, token, f"lost-{name}"))


@tier("all", "rehearsals.founding", alone=True)
class Founding(Procedure):
    EMPTY = f"{NO_MAJORITY} no-member catching-up"

    def test_with_a_late_machine_a_second_init_and_an_old_directory(self):
        self.start_all()
        for name in NAMES:
            self.lose(name)
        self.phase("n3 is missing", serves=False, conditions=self.EMPTY, advice="mount init add heal")
        for name in ("n1", "n2"):
            self.start(name)
            self.fault(name, "slow-log-sync", "delay=100ms")
        inits = [self.spawn(f"init-{i}", "holdfast", "init", "--endpoints", self.addresses[at]["client"])
                 for i, at in enumerate(("n1", "n2"))]
        self.logs("init-0", "waiting: .*n3")
        self.phase("the founding", serves=False, conditions=f"{self.EMPTY} unheard all-slow slow",
                   advice="mount init add heal")
        self.start("n3")
        self.assertEqual([each.wait() for each in inits], [0, 0])
        self.assertNotIn("no data", self.log("init-0") + self.log("init-1"))
        for name in ("n1", "n2"):
            self.fault(name, "clear")
        self.steady()
        self.assertIn("exists already", self.do("holdfast", "init"))

        self.phase("n3 has the volume of an earlier cluster", advice="two-stores stop",
                   conditions=f"{of('n3', f'{RETURNS} isolated')} no-leader")
        self.stop("n3")
        self.start_lost("n3", self.addresses)
        self.says("status", "^two stores answer")
        self.stop("lost-n3")
        self.start("n3")
        self.steady()


@tier("all", "rehearsals.members", alone=True)
class Members(Procedure):
    def test_growing_to_five_and_shrinking_to_three(self):
        self.found()
        for name, tolerates in (("n4", 1), ("n5", 2)):
            self.phase(f"{name} joins", conditions=of(name, f"{RETURNS} no-member"), advice="mount init add")
            self.addresses[name] = self.new_addresses()
            self.add(name)
            self.phase(f"{name} receives its data", conditions=of(name, "catching-up"))
            self.do("holdfast", "member", "add", name, *self.at(name), "--wait")
            self.fault("n1", "clear")
            self.steady(tolerates)
        for name in ("n1", "n2"):
            self.phase(f"{name} leaves", conditions=f"{of(name, f'{RETURNS} no-member isolated')} no-leader",
                       advice="stop empty add")
            self.do("holdfast", "member", "remove", name)
            self.says("status", f"{name}: no-member")
            self.phase(f"{name} runs on", conditions=of(name, f"{RETURNS} no-member isolated"), advice="stop empty add")
            self.stop(name)
            del self.addresses[name]
            self.steady()

    def test_replacing_a_machine_that_is_missing_at_first_and_returns_later(self):
        self.found()
        before = dict(self.addresses)
        self.phase("n3 is lost", conditions=of("n3", f"{RETURNS} no-member"), advice="mount init add")
        self.lose("n3")
        self.says("status", "n3 unreachable.*dead")
        self.addresses["n3"] = self.new_addresses()
        self.add("n3", verb="replace")
        self.phase("n3 receives its data", conditions="n3:catching-up")
        self.do("holdfast", "member", "replace", "n3", *self.at("n3"), "--wait")
        self.fault("n1", "clear")
        self.steady()
        self.phase("the lost n3 returns")
        self.start_lost("n3", before)
        self.logs("lost-n3", "no-leader|no-member|isolated")

    def test_late_mounts(self):
        self.found()
        waits = f"{RETURNS} no-member"
        for names, serves in ((["n3"], True), (NAMES, False)):
            self.phase(f"{len(names)} volumes are late", serves=serves,
                       conditions=of("n3", waits) if serves else f"{waits} isolated",
                       advice="mount init add replace empty stop" + " heal" * (not serves))
            for name in names:
                self.lose(name)
            for name in names:
                self.start(name)
            self.says("status", "n3: no-member.* volume")
            self.witness.close_phase()
            for name in names:
                self.stop(name)
                shutil.rmtree(self.folder / name)
                (self.folder / f"lost-{name}").rename(self.folder / name)
            for name in names:
                self.start(name)
            self.steady()

    def test_new_addresses_for_one_and_then_for_all(self):
        self.found()
        for names, serves in ((["n3"], True), (NAMES, False)):
            # A member hears nobody until the others have tried its new address, which takes about a second.
            moving = " ".join(of(name, f"{RETURNS} moved isolated") for name in names)
            self.phase(f"{len(names)} members move", serves=serves, conditions=f"{moving} one-way",
                       advice="update" + " heal" * (not serves))
            for name in names:
                self.stop(name)
                self.addresses[name] = self.new_addresses()
            if not serves:
                self.restart_clients()
            for name in names:
                self.start(name)
            for name in names:
                self.says("status", f"{name}: moved")
            self.do("holdfast", "put", "moved", "yes")
            self.phase("the addresses are stored", conditions=RETURNS + " moved", advice="update")
            for name in names:
                self.do("holdfast", "member", "update", name, *self.at(name))
            self.steady()


class Restoring(Procedure):
    WAITS = f"{NO_MAJORITY} no-member catching-up"

    def restore_at(self, name, token, file="backup"):
        return self.run_holdfast("snapshot", "restore", file, *member_flags(name, self.addresses, token)[:8])

    def restore_all(self, token, file="backup"):
        for name in self.addresses:
            done = self.restore_at(name, token, file)
            self.assertEqual(done.returncode, 0, done.stderr)

    def start_restored(self, token, tolerates=1):
        """The filled member starts first, and sends over narrow links."""
        self.start("n1", token=token)
        self.narrow("n1")
        others = list(self.addresses)[1:]
        for name in others:
            self.start(name, token=token)
        for name in others:
            self.says("status", f"{name}: catching-up")
        self.says("status", "writes begin once")
        self.phase("the copy", serves=False, conditions="catching-up n1:no-leader")
        self.sees_copy("n2", "n1")
        self.do("holdfast", "put", "restored", "yes")
        self.fault("n1", "clear")
        self.steady(tolerates)
        self.assertEqual(self.do("holdfast", "get", "--prefix", "large/", "--count-only"), f"{MEGABYTES}\n")
        self.until(lambda: not list(self.folder.glob("*/JOINS")))

    def disaster(self):
        self.found()
        self.do("holdfast", "snapshot", "save", "backup")
        self.phase("all is lost", serves=False, conditions=self.WAITS, advice="heal restore stop")
        for name in NAMES:
            self.lose(name)
        self.restart_clients()


@tier("all", "rehearsals.restoring", alone=True)
class Restore(Restoring):
    def test_with_each_step_done_twice(self):
        self.disaster()
        self.restore_all("new")
        again = [self.restore_at(name, "new") for name in NAMES]
        self.assertEqual([each.returncode for each in again], [1, 0, 0])
        self.assertIn("Start the member on it", again[0].stderr)
        self.start_restored("new")

    def test_without_a_machine_that_returns_later(self):
        self.disaster()
        before = dict(self.addresses)
        self.restore_all("new")
        shutil.rmtree(self.folder / "n3")
        for name in ("n1", "n2"):
            self.start(name, token="new")
        self.says("status", "has heard n3. If a machine is gone, .*restore again without it")
        self.says("status", "n2: no-member.* waits for the restored data of n1")
        self.until(lambda: "n1: isolated" not in self.run_holdfast("status").stdout)
        for name in ("n1", "n2"):
            self.stop(name)
        del self.addresses["n3"]
        self.restart_clients()
        self.restore_all("newer")
        self.start_restored("newer", tolerates=0)

        self.phase("the old n3 returns", advice="two-stores stop", conditions=of("n3", NO_MAJORITY))
        self.start_lost("n3", before)
        self.logs("lost-n3", "another cluster")
        self.addresses["n3"] = before["n3"]
        self.says("status", "^two stores answer")


@tier("all", "rehearsals.restoring", alone=True)
class StandingStill(Restoring):
    def test_a_copy_that_does_not_move_is_named(self):
        self.disaster()
        self.restore_all("new")
        self.start("n1", token="new")
        self.fault("n1", "drop-large", "peer=all")
        for name in ("n2", "n3"):
            self.start(name, token="new")
        self.says("status", "n2: catching-up.* from n1: 0.0 MiB so far, and the copy has stood still for")
        self.fault("n1", "clear")
        self.steady()


@tier("all", "rehearsals.from-etcd", alone=True)
class FromEtcd(Restoring):
    def test_the_move(self):
        at = self.new_addresses()
        client, peer = f"http://{at['client']}", f"http://{at['peer']}"
        self.members["etcd"] = self.spawn(
            "etcd", ROOT / "build/tools/etcd-server/usr/bin/etcd", "--listen-client-urls", client,
            "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", f"default={peer}")
        for i, value in enumerate(large_values()):
            item = {"key": base64.b64encode(b"large/%d" % i).decode(), "value": value}
            self.until(lambda item=item: call_etcd(at["client"], "kv/put", item))
        self.do(ETCDCTL, f"--endpoints={client}", "snapshot", "save", "etcd.db")
        self.stop("etcd")
        self.phase("etcd is down", serves=False, conditions=self.WAITS, advice="heal restore stop")
        self.do("holdfast", "snapshot", "from-etcd", "etcd.db", "backup")
        self.restore_all("moved")
        self.start_restored("moved")


@tier("all", "rehearsals.recovering", alone=True)
class Recovering(Procedure):
    def recover_alone(self, name):
        survey = self.run_holdfast("recover", "--data-dir", name)
        age = re.search(r"last write .*, (\d+) (m?s) ago", survey.stdout)
        self.assertLess(int(age[1]), {"ms": 60_000, "s": 60}[age[2]])
        self.do("holdfast", "recover", "--data-dir", name, *CONSENT)

    def test_twice_with_a_machine_that_stays_away_and_then_returns(self):
        self.found()
        before = dict(self.addresses)
        self.phase("the majority is lost", serves=False, conditions=NO_MAJORITY, advice="heal")
        for name in ("n2", "n3"):
            self.lose(name)
            del self.addresses[name]
        self.says("status", "the quorum is lost")
        self.stop("n1")
        self.restart_clients()
        for _ in range(2):
            self.recover_alone("n1")
        self.start("n1")
        self.steady(tolerates=0)
        self.phase("n2 joins", conditions=of("n2", f"{RETURNS} no-member"), advice="mount init add")
        self.addresses["n2"] = self.new_addresses()
        self.add("n2")
        self.phase("n2 receives its data", conditions="n2:catching-up")
        self.do("holdfast", "member", "add", "n2", *self.at("n2"), "--wait")
        self.fault("n1", "clear")
        self.steady(tolerates=0)

        self.phase("the lost n3 returns", conditions=of("n3", f"{NO_MAJORITY} no-member"),
                   advice="empty add stop recover save")
        self.start_lost("n3", before)
        self.logs("lost-n3", "is fenced")
        self.addresses["n3"] = before["n3"]
        self.says("status", "n3: no-member.* is fenced")

    def test_a_standby_in_a_second_site(self):
        self.found()
        self.phase("the standby joins", conditions=of("n4", f"{RETURNS} no-member"), advice="mount init add")
        self.addresses["n4"] = self.new_addresses()
        self.add("n4", "--learner", delay="40ms")
        self.phase("the standby receives its data", conditions="n4:catching-up")
        self.fault("n1", "clear", "narrow-link")
        self.steady()
        self.do("holdfast", "put", "last", "there")
        standby = ["--endpoints", self.addresses["n4"]["client"], "--pinned"]
        self.assertEqual(self.do("holdfast", *standby, "get", "last"), "there\n")

        # The standby is compared with the voters' last reports for a moment, and its link is the long one.
        self.phase("the first site is lost", serves=False, conditions=f"{NO_MAJORITY} n4:slow", advice="heal")
        for name in NAMES:
            self.lose(name)
        self.says("status", "^unavailable")
        self.stop("n4")
        self.addresses = {"n4": self.addresses["n4"]}
        self.restart_clients()
        self.recover_alone("n4")
        self.start("n4")
        self.steady(tolerates=0)
        self.assertEqual(self.do("holdfast", "get", "last"), "there\n")


@tier("all", "rehearsals.upgrading", alone=True)
class Upgrading(Procedure):
    def test_from_the_last_release(self):
        released = subprocess.check_output([ROOT / "tests/released/programs"], text=True).strip()
        for name in NAMES:
            self.members[name] = self.spawn(name, Path(released, "holdfastd"),
                                            *member_flags(name, self.addresses, "operated"))
        self.init()
        self.steady()
        for name in NAMES:
            self.phase(f"{name} restarts", conditions=f"{of(name, RETURNS)} no-leader")
            self.stop(name)
            self.says("status", f"{name} unreachable.*(stopped|dead)")
            self.start(name)
            self.steady()
        self.do("holdfast", "upgrade", "finalize")


@tier("all", "rehearsals.rotating", alone=True)
class Rotating(Procedure):
    flags = (*Procedure.flags, "--certs", "certs")

    def test_the_ca(self):
        section = (ROOT / "docs/security.md").read_text().split("\n## Rotating the CA\n")[1].split("\n## ")[0]
        make, *steps = re.findall(r"```sh\n(.*?)```", section, re.S)
        make = make.replace("A-RANDOM-WORD", "operated").replace("member $name", "member $name --host 127.0.0.1")
        self.do("sh", "-ec", make.replace("new-certs", "certs"))
        self.environment["HOLDFAST_CERTS"] = "certs/me"
        for name in NAMES:
            self.start(name)
        self.init()
        self.steady()
        self.do("sh", "-ec", make)
        for number, step in enumerate(steps, 1):
            self.phase(f"step {number + 1}")
            taken = {name: self.log(name).count("use the new certificates") for name in NAMES}
            with self.excused():  # a client that starts now may read half of its files
                self.do("sh", "-ec", make.splitlines()[0] + "\n" + step)
            self.until(lambda taken=taken: all(self.log(name).count("use the new certificates") > taken[name]
                                               for name in NAMES))
        self.phase("n1 restarts", conditions=f"{of('n1', RETURNS)} no-leader")
        self.stop("n1")
        self.start("n1")
        self.steady()


if __name__ == "__main__":
    unittest.main()
