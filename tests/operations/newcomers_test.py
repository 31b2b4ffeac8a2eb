"""A member that is new or behind does not take its own state for the cluster's."""
import base64
import contextlib
import http.client
import json
import shutil
import ssl
import unittest

from rig import tier
from rig.calls import call_etcd
from rig.operated import NAMES, Operated


def b64(text):
    return base64.b64encode(text.encode()).decode()


@tier("ci", "operations.newcomers", cost=60)
class Newcomers(Operated):
    def watch_at(self, name, *words):
        return self.spawn("watch", "holdfast", "--endpoints", self.addresses[name]["client"], "--pinned", "watch",
                          *words)

    def wipe(self, name):
        self.do("holdfast", "move-leader", "n1")
        self.stop(name)
        shutil.rmtree(self.folder / name)

    def test_a_replaced_member_shows_no_key_from_before_authentication(self):
        self.start_all()
        for first in range(0, 3000, 100):
            puts = [{"request_put": {"key": b64(f"secret/{i}"), "value": b64("x" * 1000)}}
                    for i in range(first, first + 100)]
            call_etcd(self.addresses["n1"]["etcd"], "kv/txn", {"success": puts})
        self.wipe("n3")
        self.enable_users()
        watch = self.watch_at("n3", "--prefix", "secret/", "--rev", "1")
        self.do("holdfast", "--user", "root", "member", "replace", "n3")
        self.start("n3")
        self.until(lambda: watch.poll() is not None)
        self.assertNotIn("xxx", self.log("watch"))

    def test_a_replaced_member_of_a_restored_cluster_tells_no_watch_of_a_rollback(self):
        self.start_all()
        self.do("holdfast", "snapshot", "save", "backup")
        self.restore("backup", "second")
        self.do("holdfast", "put", "k", "before")
        watch = self.watch_at("n3", "k", "--initial")
        self.logs("watch", "before")
        self.wipe("n3")
        self.start("n3", token="second")
        self.says("status", "n3: no-member")
        self.do("holdfast", "member", "replace", "n3", "--wait")
        self.do("holdfast", "put", "k", "after")
        self.until(lambda: watch.poll() is not None or "after" in self.log("watch"))
        self.assertIsNone(watch.poll(), self.log("watch"))

    def call_as(self, who, method, body):
        """At the etcd port of n3. None if it is refused."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(self.folder / f"certs/{who}/tls.crt", self.folder / f"certs/{who}/tls.key")
        link = http.client.HTTPSConnection(self.addresses["n3"]["etcd"], context=context, timeout=20)
        with contextlib.closing(link), contextlib.suppress(OSError, http.client.HTTPException):
            link.request("POST", f"/v3/{method}", json.dumps(body))
            response = link.getresponse()
            return json.load(response) if response.status == 200 else None
        return None

    def test_a_revoked_certificate_gets_nothing_through_a_member_that_lags(self):
        self.do("holdfast", "cert", "ca", "--cluster-token", "operated")
        for kind, name in (*(("member", each) for each in NAMES), ("client", "me"), ("client", "thief")):
            self.do("holdfast", "cert", kind, name)
        self.environment["HOLDFAST_CERTS"] = "certs/me"
        self.start_all("--certs", "certs")
        self.do("holdfast", "move-leader", "n1")
        put, get = {"key": b64("stolen")}, {"key": b64("secret")}
        self.until(lambda: self.call_as("thief", "kv/range", get))
        self.stop("n3")
        self.do("holdfast", "cert", "revoke", "thief")
        self.do("holdfast", "put", "secret", "new")
        watch = self.watch_at("n3", "secret", "--rev", "1", "--certs", "certs/thief")
        self.start("n3", "--certs", "certs")

        def is_refused_at_the_handshake():
            self.assertIsNone(self.call_as("thief", "kv/put", put))
            self.assertIsNone(self.call_as("thief", "kv/range", get))
            return "certificate:" in self.log("n3")
        self.until(is_refused_at_the_handshake)
        self.until(lambda: watch.poll() is not None)
        self.assertNotIn("PUT", self.log("watch"))
        self.assertEqual(self.run_holdfast("get", "stolen").returncode, 3)
        self.until(lambda: self.call_as("me", "kv/put", put))


if __name__ == "__main__":
    unittest.main()
