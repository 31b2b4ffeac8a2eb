"""A power loss must show the known losses of real stores, and none once they sync. docs/jepsen.md has the result.

This needs Go, `scripts/setup tests` and `scripts/setup stores`, and Holdfast's programs in PATH.
"""
import json
import shutil
import unittest

from own_stores import OwnStore
from rig import ROOT, tier
from rig.namespaces import isolate
from rig.stores import TOOLS, build

LIMIT_S = 60
ETCD_CLIENT = ("--client", "python3 etcd_client.py", "--workload", "set")
ETCD = ("etcd --name n$JEPSEN_MEMBER --data-dir $JEPSEN_DIR/etcd --listen-client-urls http://$JEPSEN_HOST:2379 "
        "--advertise-client-urls http://$JEPSEN_HOST:2379 --listen-peer-urls http://$JEPSEN_HOST:2380 "
        "--initial-advertise-peer-urls http://n$JEPSEN_MEMBER:2380 --initial-cluster "
        + ",".join(f"n{i}=http://n{i}:2380" for i in "123"))
HOLDFAST = ("holdfastd --name n$JEPSEN_MEMBER --data-dir $JEPSEN_DIR/data --cluster-token test --insecure "
            "--listen-etcd $JEPSEN_HOST:2379 --initial-cluster " + ",".join(f"n{i}=n{i}:7401@n{i}:7400" for i in "123"))
NATS = ("nats-server", "github.com/nats-io/nats-server/v2", "nats")


def nats(syncs):
    return ("--node", f"./nats_jetstream.py node {syncs}", "--setup", "./nats_jetstream.py setup",
            "--client", "./nats_jetstream.py client", "--workload", "set")


def redis(syncs):
    return ("--node", f"./redis_sentinel.py node {syncs}", "--client", "./redis_sentinel.py client", "--nodes", "1",
            "--workload", "set")


def postgresql(commit):
    return ("--node", "./postgres_replica.py node", "--nodes", "1", "--workload", "append",
            "--client", f"PGOPTIONS='-c synchronous_commit={commit}' ./postgres_replica.py client")


@tier("elsewhere")
class Scorecard(OwnStore):
    def setUp(self):
        super().setUp()
        self.bring_stores()
        shutil.copy(ROOT / "tests/jepsen/etcd_client.py", self.folder)
        for each in (build(*NATS), TOOLS / "etcd-server/usr/bin/etcd", *map(shutil.which, ("holdfastd", "holdfast"))):
            shutil.copy(each, self.folder / "usr/bin")

    def score(self, lazy, sound):
        def play(case):
            verdict, said, store, seed = case
            out = self.expect(verdict, said, *store, "--nemesis", "power-loss-all", "--duration", "10s",
                              "--seed", str(seed))
            result = json.loads((out / "result.json").read_text())
            print(self.id().split(".")[-1], seed, verdict, result["anomalies"], result["took_ms"], "ms", flush=True)
            if verdict == "invalid":
                self.assertLess(result["took_ms"], LIMIT_S * 1000)

        self.each_of([("invalid", r"\ninvalid: \d+ lost write", lazy, seed) for seed in range(1, 4)] +
                     [("valid", "availability: valid", sound, seed) for seed in range(1, 11)], play, at_once=3)

    def test_nats(self):
        self.score(nats(""), nats("always"))

    def test_etcd(self):
        self.score(("--node", f"{ETCD} --unsafe-no-fsync", *ETCD_CLIENT), ("--node", ETCD, *ETCD_CLIENT))

    def test_redis(self):
        self.score(redis("everysec"), redis("always"))

    def test_postgresql(self):
        self.score(postgresql("off"), postgresql("local"))

    def test_holdfast(self):
        def play(seed):
            out = self.expect("valid", "5 faults", "--node", HOLDFAST, *ETCD_CLIENT, "--seed", str(seed),
                              "--setup", "holdfast --endpoints n1:7400,n2:7400,n3:7400 init",
                              "--nemesis", "power-loss+power-loss-all+slow-disk+hang-disk+fail-disk")
            self.assertNotIn("made no sync", " ".join(self.proofs(out)))
            print(*self.proofs(out), sep="\n", flush=True)

        self.each_of(range(1, 4), play, at_once=3)


if __name__ == "__main__":
    build(*NATS)  # while Go can still fetch it
    isolate()
    unittest.main()
