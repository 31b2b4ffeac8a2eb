"""With TLS, a command connects to no more endpoints than it needs. The programs are those in PATH."""
import select
import socket
import unittest

from rig.namespaces import isolate
from rig.operated import NAMES, Operated
from rig.tiers import tier


@tier("ci", "operations.handshakes", cost=5)
class Handshakes(Operated):
    def test_a_silent_endpoint_is_left_alone_or_passed_over(self):
        self.do("holdfast", "cert", "ca", "--cluster-token", "operated")
        for name in NAMES:
            self.do("holdfast", "cert", "member", name)
        self.environment["HOLDFAST_CERTS"] = "certs/n1"
        for name in NAMES:
            self.start(name, "--certs", "certs")
        self.init()
        self.do("holdfast", "put", "k", "v")

        def is_called(names):
            """None stands for an endpoint that never answers."""
            with socket.create_server(("127.0.0.1", 0)) as silent:
                endpoints = [self.addresses[each]["client"] if each else f"127.0.0.1:{silent.getsockname()[1]}"
                             for each in names]
                self.assertEqual(self.do("holdfast", "--endpoints", ",".join(endpoints), "get", "k"), "v\n")
                return bool(select.select([silent], [], [], 0)[0])

        self.assertTrue(is_called([None, *NAMES]))
        self.assertTrue(is_called(["n1", None]), "one answer of two endpoints chooses no cluster")
        # On a busy machine, the first answer may come too late.
        for names in (["n1", None, "n2", "n3"], ["n2", None, "n1", "n3"]):
            self.until(lambda names=names: not is_called(names))


if __name__ == "__main__":
    isolate()
    unittest.main()
