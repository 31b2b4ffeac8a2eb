"""Power losses and gray disks for the nodes of --node, with the toy store."""
import re
import unittest

from own_stores import CLIENT, TOY, OwnStore
from rig import tier
from rig.namespaces import isolate

SET = (*CLIENT, "--workload", "set", "--clients", "3", "--rate", "40")


def node(syncs):
    return "--node", f"SYNCS={syncs} {TOY} node", "--nodes", "1"


@tier("ci", "runs.OwnPower", cost=20)
class Power(OwnStore):
    def test_only_a_store_that_does_not_sync_loses_writes(self):
        def play(case):
            syncs, verdict, said, proof = case
            out = self.expect(verdict, said, *node(syncs), *SET, "--nemesis", "power-loss-all")
            self.assertRegex(self.proofs(out)[0], proof)

        self.each_of([("no", "invalid", r"\ninvalid: \d+ lost writes", r"0 syncs held, and had \d{3,} bytes taken"),
                      ("fsync", "valid", "set: valid", r"1 sync held, and had \d\d\d? bytes taken")], play)


@tier("all", "runs.OwnDisks", alone=True)
class Disks(OwnStore):
    def test_no_way_to_sync_is_blamed(self):
        def play(syncs):
            said = "not tested: the store's use of io_uring" if syncs == "io_uring" else "set: valid"
            out = self.expect("valid", said, *node(syncs), *SET, "--nemesis", "power-loss+power-loss-all")
            for proof in self.proofs(out):
                self.assertRegex(proof, "log were kept" if syncs == "O_DSYNC" else "1 sync held|log were kept")

        self.each_of(["O_DSYNC", "O_SYNC", "RWF_DSYNC", "msync", "io_uring", "child", "signals", "impatient"], play)

    def test_each_gray_disk_meets_syncs_and_a_node_may_exit(self):
        out = self.expect("valid", "3 faults", *node("impatient"), *SET, "--nemesis", "slow-disk+hang-disk+fail-disk")
        again = "n1 exited, and was started again"
        delayed, *others = self.proofs(out)
        self.assertIn(int(re.fullmatch(r"(\d+) syncs of n1 took 100 ms longer", delayed)[1]), range(10, 55))
        self.assertEqual(others, ["1 sync of n1 hung", again, "1 sync of n1 failed with EIO", again])

    def test_a_hung_sync_returns_at_the_heal(self):
        out = self.expect("valid", "set: valid", *node("fsync"), *SET, "--nemesis", "hang-disk")
        self.assertEqual(self.proofs(out), ["1 sync of n1 hung"])

    def test_a_fault_that_has_reached_nothing_says_so(self):
        self.each_of([
            ("valid", r"\nvalid: .*; hang-disk of n1 met no sync", *node("no"), *SET, "--nemesis", "hang-disk"),
            ("valid", r"\nvalid: .*; the power loss of n1 met no sync, and no write in", "--nodes", "1", *SET, "--node",
             f"touch $JEPSEN_DIR/conf; mkdir -p other; JEPSEN_DIR=other {TOY} node", "--nemesis", "power-loss"),
            ("unknown", r"\nunknown: .*keeps open with O_SYNC", *node("O_DSYNC"), *SET, "--nemesis", "fail-disk"),
            ("unknown", r"\nunknown: .*no node has a file in \$JEPSEN_DIR", "--node", f"JEPSEN_DIR=. {TOY} node",
             "--nodes", "1", *SET, "--nemesis", "power-loss")], lambda case: self.expect(*case))

    def test_only_runs_with_such_faults_are_trapped_and_a_trap_in_a_trap_is_refused(self):
        inner = f"{self.tester[-2]} run --node x --client x --nemesis power-loss"
        for nemesis, is_trapped in (("slow-disk", True), ("pause", False)):
            out = self.expect("valid", "set: valid", "--node", f"{inner} --out $JEPSEN_DIR/inner; {TOY} node",
                              "--nodes", "1", *SET, "--nemesis", nemesis)
            self.assertEqual("another program traps" in (out / "logs/n1.log").read_text(), is_trapped)


if __name__ == "__main__":
    isolate()
    unittest.main()
