"""A client reaches one member only, as through a port-forward. The programs are those in PATH."""
import json
import signal
import time
import unittest

from rig import PATIENCE_S, tier
from rig.namespaces import isolate
from rig.operated import NAMES, Operated


@tier("ci", "operations.one-member", cost=60)
class OneMember(Operated):
    def start_hidden(self, *flags):
        """Nobody listens at the client addresses that the members name. Returns the leader."""
        real = {name: f"127.0.0.1:{self.unused_ports.pop()}" for name in NAMES}
        for name in NAMES:
            self.start(name, "--listen-client", real[name], *flags)
        self.environment["HOLDFAST_ENDPOINTS"] = ",".join(real.values())
        self.init()
        leader = self.says("status", r"led by (n\d)")[1]
        self.environment["HOLDFAST_ENDPOINTS"] = real[min(set(NAMES) - {leader})]
        return leader

    def test_each_call_works_and_a_write_is_applied_once_across_a_failover(self):
        leader = self.start_hidden()
        self.do("holdfast", "put", "k", "v")
        self.assertEqual(self.do("holdfast", "get", "k"), "v\n")
        self.assertIn(leader, self.do("holdfast", "member", "list"))
        self.do("holdfast", "lock", "job", "--ttl", "3s", "--", "sleep", "3.5")
        self.says("status", r"led by n\d\n  - .*unreachable")
        self.environment["HOLDFAST_TIMEOUT"] = "30s"
        writers = [self.spawn("writer", "sh", "-ec", "for i in $(seq 25); do holdfast put count x; done")
                   for _ in range(4)]
        self.logs("writer", "OK")
        self.stop(leader, signal.SIGKILL)
        self.assertEqual([each.wait(PATIENCE_S) for each in writers], [0] * 4, self.log("writer"))
        self.assertEqual(json.loads(self.do("holdfast", "get", "count", "-w", "json"))["kvs"][0]["version"], 100)

    def test_the_leader_checks_the_callers_permissions(self):
        self.do("sh", "-ec", """holdfast cert ca --cluster-token operated
            for name in n1 n2 n3; do holdfast cert member $name; done
            for name in app stranger; do holdfast cert client $name; done""")
        self.environment["HOLDFAST_CERTS"] = "certs/app"
        self.start_hidden("--certs", "certs")
        self.do("sh", "-ec", """echo secret >password; holdfast user add root --new-password-file password
            holdfast role add app; holdfast role grant-permission app readwrite --prefix app/
            holdfast user add app --no-password; holdfast user grant-role app app; holdfast auth enable""")
        self.do("holdfast", "put", "app/k", "v")
        self.do("holdfast", "--user", "root", "--password-file", "password", "put", "other", "v")
        for words in ("put other v", "get other", "member remove n3", "--certs certs/stranger put app/k v"):
            refused = self.run_holdfast("-w", "json", *words.split())
            self.assertIn(json.loads(refused.stderr)["error"]["code"], ("permission-denied", "unauthenticated"))

    def test_a_timeout_is_used_up_and_hides_no_cause(self):
        for seconds in (0.5, 2.5):
            began = time.monotonic()
            refused = self.run_holdfast("put", "k", "v", "--timeout", f"{seconds}s")
            self.assertGreaterEqual(time.monotonic() - began, seconds)
            self.assertEqual(refused.returncode, 4)
            self.assertIn(self.addresses["n1"]["client"], refused.stderr)


if __name__ == "__main__":
    isolate()
    unittest.main()
