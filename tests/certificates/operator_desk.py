"""A folder with certificates and real members, in which the commands of docs/security.md can be typed."""
import http.client
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from rig import PATIENCE_S, ROOT
from rig.processes import Processes

TOKEN = "A-RANDOM-WORD"
CLIENT, PEER, HTTP, ETCD = 7400, 7401, 7402, 2379
LEAF = "basicConstraints=CA:FALSE"
AUTHORITY = "basicConstraints=critical,CA:TRUE"
TLS_1_2, TLS_1_3 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3


def cluster_of(*numbers: int) -> str:
    return ",".join(f"n{n}=127.0.0.{n}:{PEER}@127.0.0.{n}:{CLIENT}" for n in numbers)


def blocks_under(heading: str) -> list[str]:
    page = (ROOT / "docs/security.md").read_text()
    section = re.split(r"^#+ ", re.split(rf"^#+ {heading}\n", page, flags=re.M)[1], flags=re.M)[0]
    return re.findall(r"^```sh\n(.*?)^```$", section, re.M | re.S)


class Desk(Processes, unittest.TestCase):
    """The member nK is on 127.0.0.K, and keeps its data in data/nK."""

    def setUp(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-certificates-"))
        self.begin_in(Path(folder),
                      {**os.environ, "HOLDFAST_TIMEOUT": f"{PATIENCE_S}s", "HOLDFAST_ENDPOINTS": "127.0.0.1:7400"})
        self.addCleanup(self.kill_everything)
        (self.folder / "data").mkdir()

    def shell(self, command: str) -> tuple[int, str]:
        command = command.replace("/var/lib/holdfast/", "data/").replace("HOST1", "127.0.0.1")
        done = subprocess.run(["bash", "-ec", command], cwd=self.folder, env=self.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=2 * PATIENCE_S)
        return done.returncode, done.stdout

    def do(self, command: str) -> str:
        code, said = self.shell(command)
        self.assertEqual(code, 0, f"{command}\n{said}")
        return said

    def refused(self, command: str, why: str) -> None:
        code, said = self.shell(command)
        self.assertNotEqual(code, 0, f"{command}\n{said}")
        self.assertRegex(said, why)

    def eventually(self, command: str, pattern: str = "") -> None:
        def says() -> bool:
            code, said = self.shell(command)
            return code == 0 and re.search(pattern, said, re.M) is not None
        self.wait_until(f"{command}: {pattern}", says)

    # ---- Members ----

    @staticmethod
    def member(n: int, flags: str = "", token: str = TOKEN, cluster: str = "$CLUSTER", certs: str = "certs") -> str:
        return (f"holdfastd --name n{n} --data-dir data/n{n} --certs {certs} --cluster-token {token} "
                f"--initial-cluster {cluster} {flags}")

    def start(self, n: int, command: str) -> None:
        """Returns when the member listens."""
        command = command.strip().replace("/var/lib/holdfast/", "data/")
        more = f"--listen-http 127.0.0.{n}:{HTTP} --listen-etcd 127.0.0.{n}:{ETCD} --election-ms 600"
        (self.folder / f"n{n}.log").unlink(missing_ok=True)
        self.members[f"n{n}"] = self.spawn(f"n{n}", "bash", "-c", f"exec {command} {more}")
        self.logs(n, " listening ")

    def kill(self, *numbers: int) -> None:
        for n in numbers:
            self.stop(f"n{n}", signal.SIGKILL)

    def lose_disks(self, *numbers: int) -> None:
        self.kill(*numbers)
        for n in numbers:
            shutil.rmtree(self.folder / f"data/n{n}")

    def logs(self, n: int, pattern: str) -> None:
        self.wait_until(f"n{n} logs {pattern}", lambda: re.search(pattern, self.log(f"n{n}")))

    def change_files(self, command: str) -> None:
        """Returns when all members have read the new files. After SIGHUP they look at once."""
        self.do(command)
        before = {n: self.log(n).count("SIGHUP") for n in self.members}
        for process in self.members.values():
            process.send_signal(signal.SIGHUP)
        self.wait_until("all look for new files", lambda: all(self.log(n).count("SIGHUP") > before[n] for n in before))

    # ---- Certificates of another tool, and clients of etcd ----

    def issue(self, name: str, subject: str, by: str = "", *extensions: str, days: int = 400,
              key: str = "ec -pkeyopt ec_paramgen_curve:P-256") -> None:
        """Makes NAME/tls.crt, with all intermediates behind it, and NAME/tls.key."""
        signer = f"-CA {by}/tls.crt -CAkey {by}/tls.key" if by else ""
        added = " ".join(f"-addext '{each}'" for each in extensions)
        self.do(f"mkdir -p {name}; openssl req -x509 -newkey {key} -nodes -days {days} -subj '{subject}' {signer} "
                f"{added} -keyout {name}/tls.key -out {name}/tls.crt")
        if by and by != "root":
            self.do(f"cat {by}/tls.crt >>{name}/tls.crt")

    def connect(self, certs: str = "", port: int = ETCD, version: ssl.TLSVersion = TLS_1_3,
                n: int = 1) -> http.client.HTTPSConnection:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode, context.maximum_version = False, ssl.CERT_NONE, version
        if certs:
            context.load_cert_chain(self.folder / certs / "tls.crt", self.folder / certs / "tls.key")
        link = http.client.HTTPSConnection(f"127.0.0.{n}", port, timeout=PATIENCE_S, context=context)
        self.addCleanup(link.close)
        return link

    def admits(self, certs: str = "", version: ssl.TLSVersion = TLS_1_3, n: int = 1) -> bool:
        link = self.connect(certs, version=version, n=n)
        try:
            link.request("GET", "/version")
            return b"etcdserver" in link.getresponse().read()
        except (ssl.SSLError, ConnectionError):
            return False

    def peer_port_refuses(self, certs: str, version: ssl.TLSVersion = TLS_1_3) -> None:
        link = self.connect(certs, PEER, version)
        with self.assertRaisesRegex(ssl.SSLError, "ALERT"):
            link.connect()
            link.sock.recv(1)

    @staticmethod
    def call(link: http.client.HTTPSConnection, path: str, body: object, token: str = "") -> dict[str, str]:
        link.request("POST", "/v3/" + path, json.dumps(body), {"Authorization": token} if token else {})
        answer: dict[str, str] = json.loads(link.getresponse().read())
        return answer
