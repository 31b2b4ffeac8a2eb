"""Members on loopback as an operator starts them, with the programs in PATH, and the commands of the runbook."""
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent.parent
sys.path[:0] = [str(ROOT / "tests/tools"), str(ROOT / "tests/runner")]
from stores import free_ports

RUNBOOK = (ROOT / "docs/runbook.md").read_text()
PATIENCE_S = 60
NAMES = ("n1", "n2", "n3")
CONSENT = ("--reason", "test", "--i-accept-the-loss-of-unreplicated-writes")
KINDS = ("peer", "client", "http", "etcd")


def commands_of(heading: str) -> str:
    """The first block of shell commands under a heading of the runbook."""
    return RUNBOOK.split(f"\n## {heading}\n")[1].split("```sh\n")[1].split("```")[0]


def fetch(url: str, body: dict[str, Any] | None = None, tls: ssl.SSLContext | None = None) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    with opener.open(url, None if body is None else json.dumps(body).encode(), 10) as answer:
        return answer.read().decode()


def runs(pid: int) -> bool:
    """A zombie does not."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


class Operated(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="holdfast-operations-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("HOLDFAST_")}
        self.members: dict[str, subprocess.Popen[bytes]] = {}
        self.unused_ports = free_ports(32)
        self.addresses = {name: self.new_addresses() for name in NAMES}

    def new_addresses(self) -> dict[str, str]:
        return {kind: f"127.0.0.1:{self.unused_ports.pop()}" for kind in KINDS}

    def spawn(self, log: str, *words: str | Path) -> subprocess.Popen[bytes]:
        with open(self.folder / f"{log}.log", "ab") as file:
            process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *words], cwd=self.folder,
                                       env=self.environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def start(self, name: str, *flags: str, token: str = "operated", peers: dict[str, str] | None = None) -> None:
        """`peers`: the peer addresses that its flags have in place of the right ones."""
        cluster = ",".join(f"{each}={(peers or {}).get(each, at['peer'])}@{at['client']}"
                           for each, at in self.addresses.items())
        own = self.addresses[name]
        self.members[name] = self.spawn(
            name, "holdfastd", "--name", name, "--data-dir", name, "--cluster-token", token, "--initial-cluster",
            cluster, "--listen-http", own["http"], "--listen-etcd", own["etcd"], "--allow-faults", *flags)

    def start_all(self, *flags: str) -> None:
        for name in self.addresses:
            self.start(name, *flags)
        self.until(lambda: self.run_holdfast("put", "started", "yes").returncode == 0)

    def stop(self, name: str, how: int = signal.SIGTERM) -> None:
        self.members[name].send_signal(how)
        self.members.pop(name).wait(PATIENCE_S)

    def run_program(self, *words: str) -> subprocess.CompletedProcess[str]:
        endpoints = ",".join(at["client"] for at in self.addresses.values())
        return subprocess.run(words, cwd=self.folder, capture_output=True, text=True, timeout=2 * PATIENCE_S,
                              env={"HOLDFAST_TIMEOUT": "30s", "HOLDFAST_ENDPOINTS": endpoints, **self.environment})

    def run_holdfast(self, *words: str) -> subprocess.CompletedProcess[str]:
        return self.run_program("holdfast", *words)

    def do(self, *words: str) -> str:
        done = self.run_program(*words)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def recover(self, name: str) -> None:
        self.do("holdfast", "recover", "--data-dir", name, *CONSENT)

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def until(self, holds: Callable[[], Any], explain: Callable[[], str] | None = None) -> Any:
        """Returns the first true result. A port that does not answer yet counts as false."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            try:
                if result := holds():
                    return result
            except OSError:
                pass
            time.sleep(0.1)
        self.fail(f"not within {PATIENCE_S} s:\n{explain() if explain else self.run_holdfast('status').stdout}")

    def says(self, verb: str, pattern: str) -> re.Match[str]:
        return self.until(lambda: re.search(pattern, self.run_holdfast(verb).stdout, re.M),
                          lambda: f"{pattern} in\n{self.run_holdfast(verb).stdout}")

    def logs(self, name: str, pattern: str) -> None:
        self.until(lambda: re.search(pattern, self.log(name)), lambda: f"{pattern} in\n{self.log(name)}")

    def enable_users(self, **access: str) -> None:
        """Turns authentication on, with `root` and these users. Each has access to all keys, and the password pw."""
        def call(method: str, **body: Any) -> None:
            fetch(f"http://{self.addresses['n1']['etcd']}/v3/auth/{method}", body)

        for user, kind in {"root": "READWRITE", **access}.items():
            call("user/add", name=user, password="pw")
            call("role/add", name=user)
            call("role/grant", name=user, perm={"permType": kind, "key": "AA==", "range_end": "AA=="})
            call("user/grant", user=user, role=user)
        call("enable")
        self.environment["HOLDFAST_PASSWORD"] = "pw"

    def metrics(self, name: str, port: str = "http") -> dict[str, float]:
        lines = fetch(f"http://{self.addresses[name][port]}/metrics").splitlines()
        return {series: float(value) for series, _, value in (line.rpartition(" ") for line in lines if line[0] != "#")}
