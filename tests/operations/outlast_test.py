"""Clients that live long, through an outage, a silent network and the end of their login. Each goes on, or says why."""
import base64
import json
import signal
import sys
import time
import unittest

from rig import PATIENCE_S, namespaces, tier
from rig.calls import fetch
from rig.operated import NAMES, Operated


TTL_S = 8
ON, UNUSED = "goes on", "the library has no login"
LATE, REFUSED, TOKEN = "not renewed in time", "has another password", "invalid auth token"
BROKEN = r"curl: \(\d+\)"  # Its connection ends with the member.
EVENTS =                ("outage",     "silence",    "same password", "new password")
TABLE = {
    "cli watch":        (ON,           ON,           ON,              REFUSED),
    "cli lease":        (LATE,         LATE,         ON,              REFUSED),
    "lock holder":      (LATE,         LATE,         ON,              REFUSED),
    "lock waiter":      (ON,           ON,           ON,              REFUSED),
    "elect holder":     (LATE,         LATE,         ON,              REFUSED),
    "elect waiter":     (ON,           ON,           ON,              REFUSED),
    "library watch":    (ON,           ON,           UNUSED,          UNUSED),
    "library lease":    ("not held",   "not held",   UNUSED,          UNUSED),
    "library holder":   (LATE,         LATE,         UNUSED,          UNUSED),
    "library waiter":   (ON,           ON,           UNUSED,          UNUSED),
    "etcd watch":       (BROKEN,       ON,           TOKEN,           TOKEN),
    "etcd-lock waiter": (BROKEN,       ON,           TOKEN,           TOKEN),
    "etcd-elect waiter": (BROKEN,      ON,           TOKEN,           TOKEN),
}


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Clients(Operated):
    names = NAMES[:1]

    def setUp(self):
        super().setUp()
        self.addresses = {name: self.addresses[name] for name in self.names}
        self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["client"]
        self.url = f"http://{self.addresses['n1']['etcd']}/v3/"
        self.start_all()
        self.user, self.token = [], ""

    def watches(self):
        return sum(self.metrics(name)["holdfast_door_watches"] for name in self.names)

    def grant(self, ttl):
        return self.do("holdfast", *self.user, "lease", "grant", ttl).split()[1]

    def curl(self, method, **body):
        return ["curl", "-sSN", "--no-keepalive", "--noproxy", "*", "-H", f"Authorization: {self.token}",
                self.url + method, "-d", json.dumps(body)]

    def command_of(self, way, role):
        if way == "library":
            return ["library-client", self.addresses["n1"]["client"], role, "watched" if role == "watch" else way,
                    str(TTL_S)]
        if way == "etcd":
            return self.curl("watch", create_request={"key": b64("watched"), "start_revision": 2})
        if way.startswith("etcd"):
            method = "lock/lock" if way == "etcd-lock" else "election/campaign"
            self.first_leases.append(self.grant("1h"))
            self.do(*self.curl(method, name=b64(way), lease=int(self.first_leases[-1], 16)))
            return self.curl(method, name=b64(way), lease=int(self.grant("1h"), 16))
        if role == "watch":
            return ["holdfast", *self.user, "watch", "watched", "--rev", "2"]
        if role == "lease":
            return ["holdfast", *self.user, "lease", "keep-alive", self.grant(f"{TTL_S}s")]
        return ["holdfast", *self.user, way, way, *["value"] * (way == "elect"), "--ttl", f"{TTL_S}s", "--",
                "sh", "-c", "echo acquired; exec sleep 600"]

    def begin(self, event):
        self.expected = {name: row[EVENTS.index(event)] for name, row in TABLE.items()
                         if row[EVENTS.index(event)] != UNUSED}
        self.clients, self.first_leases = {}, []
        self.do("holdfast", "put", "watched", "before")
        for name in self.expected:
            way, role = name.split()
            watches = self.watches()
            self.clients[name] = self.spawn(name, *self.command_of(way, role))
            if role != "waiter":
                self.logs(name, f"before|{b64('before')}|TTL|acquired")
            if role != "lease":
                self.until(lambda watches=watches: self.watches() > watches)

    def judge(self):
        self.until(lambda: self.run_holdfast("put", "watched", "after").returncode == 0)
        for lease in self.first_leases:
            self.do("holdfast", "lease", "revoke", lease)
        for name, expected in self.expected.items():
            role = name.split()[1]
            with self.subTest(name):
                if expected != ON:
                    self.logs(name, expected)
                    if not name.startswith("etcd"):
                        self.assertNotEqual(self.clients[name].wait(PATIENCE_S), 0)
                    self.assertEqual(self.log(name).count("acquired\n"), int(role == "holder"))
                    self.assertNotIn("is gone", self.log(name), "nothing was compacted")
                elif role == "watch":
                    self.logs(name, f"after|{b64('after')}")
                    self.assertEqual(self.log(name).count(b64("before") if "etcd" in name else "before\n"), 1)
                elif role == "lease":  # for longer than its TTL, which also tests the holders
                    renewals = self.log(name).count("TTL")
                    self.logs(name, f"(TTL[^T]*){{{renewals + 4}}}")
                elif role == "holder":
                    self.assertEqual(self.log(name), "acquired\n")
                    self.assertNotIn("acquired", self.log(name.replace("holder", "waiter")))
                    self.clients[name].terminate()
                else:
                    self.logs(name, 'acquired\n|"key"')


@tier("ci", "operations.outlast", cost=90)
class Outage(Clients):
    def test_longer_than_the_ttl(self):
        self.begin("outage")
        hurried = self.spawn("hurried", "holdfast", "lock", "lock", "--wait", f"{TTL_S + 2}s", "--", "true")
        self.logs("hurried", "waiting")
        self.stop("n1", signal.SIGKILL)
        self.assertEqual(hurried.wait(PATIENCE_S), 4, "nobody knows whether another still holds it")
        self.clients["cli lease"].wait(PATIENCE_S)
        self.start("n1")
        self.judge()

    def test_a_cluster_that_begins_empty_repeats_no_lease(self):
        ids = []
        for _ in range(2):
            ids += [int(self.grant("1h"), 16), int(json.loads(fetch(self.url + "lease/grant", {"TTL": 60}))["ID"]),
                    int(self.do("holdfast", "lock", "l", "--", "printenv", "HOLDFAST_LOCK_LEASE"), 16)]
            self.stop("n1")
            self.do("rm", "-r", "n1")
            self.start_all()
        self.assertEqual(len({each for each in ids if 1 << 24 < each < 1 << 63}), 6)


@tier("ci", "operations.outlast", cost=90)
class Login(Clients):
    names = NAMES

    def end_login(self, event, password):
        self.enable_users(app="READWRITE")
        self.environment["HOLDFAST_USER"], self.user = "root", ["--user", "app"]
        self.token = json.loads(fetch(self.url + "auth/authenticate", {"name": "app", "password": "pw"}))["token"]
        self.begin(event)
        self.do("sh", "-c", f"echo {password} | holdfast user passwd app --new-password-file -")
        self.judge()

    def test_with_the_same_password(self):
        self.end_login("same password", "pw")

    def test_with_a_new_password(self):
        self.end_login("new password", "another")


@tier("all", "operations.silence", cost=100)
class Silence(Clients):
    def setUp(self):
        self.assertTrue(namespaces.is_inside("--as-root"), "this takes the loopback device down")
        super().setUp()

    def test_longer_than_the_kernel_waits_by_default(self):
        self.begin("silence")
        self.do("ip", "link", "set", "lo", "down")
        time.sleep(75)
        self.do("ip", "link", "set", "lo", "up")
        self.judge()


if __name__ == "__main__":
    if sys.argv[1:] in ([], ["Silence"]):
        namespaces.enter_as_root()
    unittest.main()
