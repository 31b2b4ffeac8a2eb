"""examples/etcd/safe_retry.py, behind a proxy that loses an answer. The programs are those in PATH."""
import http.server
import json
import threading
import unittest
import urllib.error

from rig import ROOT, tier
from rig.calls import fetch
from rig.operated import Operated


@tier("ci", "operations.safe-retry")
class SafeRetry(Operated):
    def test_a_retry_overwrites_no_later_write(self):
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment["no_proxy"] = "*"
        self.start_all()
        member, attempts, do = f"http://{self.addresses['n1']['etcd']}", [], self.do

        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                answer = fetch(member + self.path, request)
                if "compare" in request:
                    attempts.append(request)
                    if len(attempts) == 1:
                        do("holdfast", "put", "k", "later")
                        return
                self.send_response(200)
                self.end_headers()
                self.wfile.write(answer.encode())

        proxy = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        revision = do(str(ROOT / "examples/etcd/safe_retry.py"), f"http://127.0.0.1:{proxy.server_port}", "k", "mine")
        self.assertGreater(len(attempts), 1)
        self.assertEqual(do("holdfast", "get", "k", "--rev", revision.strip()), "mine\n")

        fetch(f"{member}/v3/lease/revoke", {"ID": attempts[0]["success"][1]["request_put"]["lease"]})
        with self.assertRaises(urllib.error.HTTPError, msg="an attempt that arrives after the marker has expired"):
            fetch(f"{member}/v3/kv/txn", attempts[0])
        self.assertEqual(do("holdfast", "get", "k"), "later\n")


if __name__ == "__main__":
    unittest.main()
