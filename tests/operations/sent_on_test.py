"""A member that cannot serve sends the clients of etcd to the others. The programs are those in PATH."""
import base64
import json
import shutil
import signal
import time
import unittest
import urllib.error
from concurrent.futures import ThreadPoolExecutor
from struct import pack

from rig import ROOT
from rig.calls import call_etcd
from rig.http2 import DATA, HEADERS, Connection, field
from rig.operated import NAMES, Operated
from rig.tiers import tier

ETCDCTL = str(ROOT / "build/tools/etcd-client/usr/bin/etcdctl")
PUT, WATCH = "/etcdserverpb.KV/Put", "/etcdserverpb.Watch/Watch"
PROBE = field(1, b"probe")


class Beside(Operated):
    """n3 is the member that cannot serve."""

    def found(self, *flags):
        self.start_all(*flags)
        self.do("holdfast", "move-leader", "n1")
        self.until(lambda: self.etcdctl(["n3"], "put", "config", "there").returncode == 0)

    def etcdctl(self, names, *words):
        endpoints = ",".join(self.addresses[name]["etcd"] for name in names)
        return self.run_program(ETCDCTL, f"--endpoints={endpoints}", "--dial-timeout=30s", "--command-timeout=30s",
                                *words)

    def connect(self):
        return self.enterContext(Connection(self.addresses["n3"]["etcd"]))

    def turns_away(self, path=PUT, message=PROBE):
        connection = self.connect()
        stream = connection.call(path, message)
        self.until(lambda: connection.is_turned_away(stream) or connection.got(HEADERS, stream))
        return connection.is_turned_away(stream)

    def require_sent_on(self):
        self.until(self.turns_away)
        with ThreadPoolExecutor(3) as pool:
            puts = pool.map(lambda i: self.etcdctl(NAMES[i % 3:] + NAMES[:i % 3], "put", f"k{i}", "v"), range(9))
        self.assertEqual([each.stderr for each in puts if each.returncode], [])
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            call_etcd(self.addresses["n3"]["etcd"], "kv/put", {"key": "aw=="})
        # Patroni takes its next endpoint after this code.
        self.assertEqual((refusal.exception.code, json.load(refusal.exception)["code"]), (503, 14))

    def require_no_leader(self):
        self.until(lambda: "etcdserver: no leader" in self.etcdctl(["n3"], "put", "k", "v").stderr)
        self.assertFalse(self.turns_away())

    def empty(self, *flags):
        self.stop("n3")
        shutil.rmtree(self.folder / "n3")
        self.start("n3", *flags)
        self.says("status", "n3.*no-member")

    def cut(self, name="n3", *more):
        self.do("holdfast", "--endpoints", self.addresses[name]["client"], "fault", "cut-link", "peer=all", *more)


class LeftOut(Beside):
    def test_an_empty_member_draws_no_calls_until_it_has_its_place(self):
        self.found()
        self.empty()
        self.require_sent_on()
        self.assertTrue(self.turns_away(WATCH, field(1, field(1, b"config"))))
        self.assertFalse(self.turns_away("/etcdserverpb.Maintenance/Status", b""))
        self.do("holdfast", "member", "replace", "n3")
        self.until(lambda: self.etcdctl(["n3"], "put", "k", "v").returncode == 0)

    def test_a_removed_member_draws_no_calls(self):
        self.found()
        self.do("holdfast", "member", "remove", "n3")
        self.require_sent_on()

    def test_a_member_of_another_cluster_draws_no_calls(self):
        self.found()
        for name in NAMES:
            self.stop(name)
            (self.folder / name).rename(self.folder / f"{name}-first")
        self.found()
        self.stop("n3")
        shutil.rmtree(self.folder / "n3")
        (self.folder / "n3-first").rename(self.folder / "n3")
        self.start("n3")
        self.says("status", "another cluster")
        self.require_sent_on()

    def test_members_that_wait_for_init_answer(self):
        for name in NAMES:
            self.start(name)
        self.says("status", "holdfast init")
        self.require_no_leader()


class CutOff(Beside):
    def test_only_calls_without_an_effect_are_turned_away(self):
        self.found()
        self.do("holdfast", "put", "job/0", "holder")
        call_etcd(self.addresses["n1"]["etcd"], "lease/grant", {"ID": 5, "TTL": 600})
        connection = self.connect()
        watch = connection.call(WATCH, field(1, field(1, b"config")), stays_open=True)
        lock = connection.call("/v3lockpb.Lock/Lock", field(1, b"job") + field(2, 5))
        self.until(lambda: connection.got(DATA, watch) and self.run_holdfast("get", "job/5").returncode == 0)
        # The leader applies this put, and n3 does not hear of that.
        self.cut("n3", "direction=in")
        forwarded = connection.call(PUT, field(1, b"forwarded"))
        self.cut()
        self.until(self.turns_away)
        new = connection.call(PUT, field(1, b"new"))
        self.until(lambda: connection.is_turned_away(new))
        self.assertFalse(connection.is_turned_away(watch) or connection.is_turned_away(lock))
        self.assertEqual(self.etcdctl(["n3"], "get", "config", "--consistency=s").stdout, "config\nthere\n")
        self.require_sent_on()
        self.do("holdfast", "put", "config", "newer")
        self.until(lambda: b"newer" in b"".join(connection.got(DATA, watch)))
        self.do("holdfast", "--endpoints", self.addresses["n3"]["client"], "fault", "clear")
        self.until(lambda: self.etcdctl(["n3"], "put", "k", "v").returncode == 0)
        self.do("holdfast", "del", "job/0")
        self.assertIn(b"job/5", self.until(lambda: connection.got(DATA, lock))[0])
        self.assertEqual(self.run_holdfast("get", "new").returncode, 3)
        # On a busy machine, n3 may have lost its leader before the put came.
        self.until(lambda: connection.got(HEADERS, forwarded) or connection.is_turned_away(forwarded))
        found = call_etcd(self.addresses["n1"]["etcd"], "kv/range", {"key": base64.b64encode(b"forwarded").decode()})
        versions = [each["version"] for each in found.get("kvs", [])]
        self.assertIn(versions, [[]] if connection.is_turned_away(forwarded) else [[], ["1"]])

    def test_nobody_is_sent_on_while_all_members_are_cut_off(self):
        self.found()
        for name in NAMES:
            self.cut(name)
        self.require_no_leader()
        for name in ("n1", "n2"):
            self.do("holdfast", "--endpoints", self.addresses[name]["client"], "fault", "clear")
        self.require_sent_on()

    def test_a_member_whose_peers_are_down_says_that_there_is_no_leader(self):
        self.found()
        for name in ("n1", "n2"):
            self.stop(name, signal.SIGKILL)
        self.says("status", "the quorum is lost")
        self.require_no_leader()


@tier("all", "operations.probes", alone=True)
class Probes(Beside):
    def test_probes_and_json_are_answered_within_a_second(self):
        self.found()
        self.empty()
        self.until(self.turns_away)
        began = time.monotonic()
        connection = self.connect()
        check = connection.call("/grpc.health.v1.Health/Check", b"")
        while not connection.got(DATA, check) and time.monotonic() < began + 1:
            time.sleep(0.01)
        self.assertEqual(connection.got(DATA, check), [pack(">BI", 0, 2) + field(1, 1)], "SERVING")
        with self.assertRaises(urllib.error.HTTPError):
            call_etcd(self.addresses["n3"]["etcd"], "kv/put", {"key": "aw=="}, timeout_s=0.5)

    def test_livez_over_http2_is_answered_within_a_second(self):
        self.do("holdfast", "cert", "ca", "--cluster-token", "operated")
        for name in NAMES:
            self.do("holdfast", "cert", "member", name)
        self.environment["HOLDFAST_CERTS"] = "certs/n1"
        self.start_all("--certs", "certs")
        self.empty("--certs", "certs")

        def seconds_of_probe():
            said = self.do("curl", "-sSf", "--noproxy", "*", "--max-time", "1", "--http2", "--cacert", "certs/ca.crt",
                           "--cert", "certs/n1/tls.crt", "--key", "certs/n1/tls.key", "-o", "/dev/null",
                           "-w", "%{time_total}", f"https://{self.addresses['n3']['etcd']}/livez")
            return float(said)
        self.until(lambda: seconds_of_probe() > 0.4)  # so the greeting has waited


if __name__ == "__main__":
    unittest.main()
