"""No call waits for a heartbeat, and no heartbeat needs a large packet."""
import base64
import json
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from rig import PATIENCE_S, tier
from rig.calls import fetch
from rig.operated import NAMES, Operated

HEARTBEAT_MS, LIMIT_S, TRIES = 3000, 0.7, 3
KEY = base64.b64encode(b"k").decode()


@tier("all", "operations.heartbeats", alone=True)
class SlowHeartbeats(Operated):
    """With heartbeats of seconds and no probes, at the leader and at a follower."""
    at = "n1"

    def etcd(self, method, at=None, **body):
        return json.loads(fetch(f"http://{self.addresses[at or self.at]['etcd']}/v3/{method}", body))

    def own(self, *words):
        return self.do("holdfast", "--endpoints", self.addresses[self.at]["client"], *words)

    def put(self, **more):
        """At the leader, so that the member under test learns of it only by Raft."""
        return self.etcd("kv/put", "n1", key=KEY, **more)["header"]["revision"]

    def event(self, cause, **watch):
        request = json.dumps({"create_request": {"key": KEY, **watch}}).encode()
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{self.addresses[self.at]['etcd']}/v3/watch", request, PATIENCE_S) as stream:
            self.assertIn(b"created", stream.readline())
            cause()
            self.assertIn(b"events", stream.readline())

    def lease(self):
        lease = self.etcd("lease/grant", TTL=60)["ID"]
        self.put(lease=lease)
        self.etcd("lease/keepalive", ID=lease)
        self.assertEqual(self.etcd("lease/timetolive", ID=lease, keys=True)["keys"], [KEY])
        self.event(lambda: self.etcd("lease/revoke", ID=lease), filters=["NOPUT"])

    def lock(self):
        held = self.etcd("lock/lock", name=KEY, lease=self.etcd("lease/grant", TTL=60)["ID"])
        self.etcd("lock/unlock", key=held["key"])

    def learner(self):
        added = self.etcd("cluster/member/add", peerURLs=[f"http://127.0.0.1:{self.unused_ports[0]}"], isLearner=True)
        self.etcd("cluster/member/remove", ID=added["member"]["ID"])

    def calls(self):
        """Those that watch come last: from then on the member hears of each commit anyway."""
        def twice(call):
            with ThreadPoolExecutor() as both:
                list(both.map(lambda _: call(), range(2)))

        return {
            "get": lambda: (self.put(), self.etcd("kv/range", key=KEY)),
            "get at a revision": lambda: self.etcd("kv/range", key=KEY, revision=self.put()),
            "own write": lambda: (self.etcd("kv/put", key=KEY), self.etcd("kv/range", key=KEY, serializable=True)),
            "txn": lambda: self.etcd("kv/txn", success=[{"request_delete_range": {"key": KEY, "prev_kv": True}}]),
            "compact": lambda: self.etcd("kv/compaction", revision=self.put()),
            "role": lambda: [self.etcd(f"auth/role/{verb}", **{field: "r"})
                             for verb, field in (("add", "name"), ("get", "role"), ("delete", "role"))],
            "members": lambda: (self.learner(), self.etcd("cluster/member/list", linearizable=True)),
            "holdfast put, get": lambda: (self.own("put", "t", "v", "--ttl", "1m"), self.own("get", "t")),
            "holdfast get --at-time": lambda: self.own("get", "t", "--at-time", "-1ms"),
            "holdfast snapshot": lambda: (self.put(), self.own("snapshot", "save", f"{time.time()}.snap")),
            "a past event": lambda: self.event(lambda: None, start_revision=self.put()),
            "event": lambda: self.event(self.put),
            "lease": self.lease,
            "lock": lambda: twice(self.lock),
            "holdfast lock": lambda: twice(lambda: self.own("lock", "l", "--", "sleep", "0.02")),
        }

    def test_no_call_waits_for_a_heartbeat(self):
        self.start_all(f"--heartbeat-ms={HEARTBEAT_MS}", f"--election-ms={4 * HEARTBEAT_MS}", "--probe-ms=0")
        self.do("holdfast", "move-leader", "n1")
        for name in NAMES:
            self.etcd("kv/put", name, key=KEY)
        for what, call in self.calls().items():
            for name in NAMES:
                self.at = name
                with self.subTest(what, at=name):
                    for _ in range(TRIES):
                        began = time.monotonic()
                        call()
                        self.assertLess(time.monotonic() - began, LIMIT_S)


@tier("all", "operations.heartbeats", alone=True)
class SmallPackets(Operated):
    def test_five_members_with_tls_hear_one_that_loses_large_packets(self):
        self.addresses |= {name: self.new_addresses() for name in ("n4", "n5")}
        for words in ("ca --cluster-token operated", "client me", *(f"member {name}" for name in self.addresses)):
            self.do("holdfast", "cert", *words.split())
        for name in self.addresses:
            self.start(name, f"--certs=certs/{name}")
        self.environment["HOLDFAST_CERTS"] = "certs/me"
        self.init()
        self.says("status", "^healthy")
        self.do("holdfast", "move-leader", "n1")
        before = {name: len(self.log(name)) for name in self.addresses}
        # At the receiver, the fault would also hit small packets that are read together.
        for name, at in self.addresses.items():
            self.do("holdfast", "--endpoints", at["client"], "fault", "drop-large", "direction=out",
                    "peer=all" if name == "n5" else "peer=n5")
        self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["client"]
        for _ in range(150):  # without writes, health reports leave with heartbeats
            self.do("holdfast", "get", "--prefix", "large", "--count-only")
        for _ in range(150):
            self.do("holdfast", "put", "large", "x" * 4000)
            self.do("holdfast", "get", "large")
        self.logs("n1", 'condition="gray" member="n5"')
        for name, length in before.items():
            self.assertNotRegex(self.log(name)[length:], r'condition="(dead|one-way|partial|isolated|no-leader)"')


if __name__ == "__main__":
    unittest.main()
