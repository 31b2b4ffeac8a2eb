"""Members on loopback as an operator starts them, with the programs in PATH, and the commands of the runbook."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from . import PATIENCE_S, ROOT
from .calls import call_etcd, read_metrics
from .processes import Addresses, Process, Processes, free_ports, member_flags, until

RUNBOOK = (ROOT / "docs/runbook.md").read_text()
NAMES = ("n1", "n2", "n3")
CONSENT = ("--reason", "test", "--i-accept-the-loss-of-unreplicated-writes")
KINDS = ("peer", "client", "http", "etcd")


def commands_of(heading: str) -> str:
    """The first block of shell commands under a heading of the runbook."""
    return RUNBOOK.split(f"\n## {heading}\n")[1].split("```sh\n")[1].split("```")[0]


class Operated(Processes, unittest.TestCase):
    environment: dict[str, str]

    def setUp(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="holdfast-operations-"))
        self.begin_in(Path(folder), {name: it for name, it in os.environ.items() if not name.startswith("HOLDFAST_")})
        self.unused_ports = free_ports(32)
        self.addresses = {name: self.new_addresses() for name in NAMES}

    def new_addresses(self) -> Addresses:
        return {kind: f"127.0.0.1:{self.unused_ports.pop()}" for kind in KINDS}

    def spawn(self, log: str, *words: str | Path, **options: Any) -> Process:
        """It ends before the cleanups that were added earlier, such as that of its volume."""
        process = super().spawn(log, *words, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def start(self, name: str, *flags: str, token: str = "operated", peers: dict[str, str] | None = None) -> None:
        """`peers`: the peer addresses that its flags have in place of the right ones."""
        cluster = {each: {**at, "peer": (peers or {}).get(each, at["peer"])} for each, at in self.addresses.items()}
        self.members[name] = self.spawn(name, "holdfastd", *member_flags(name, cluster, token),
                                        "--allow-faults", *flags)

    def start_all(self, *flags: str) -> None:
        for name in self.addresses:
            self.start(name, *flags)
        # The members' own certificates will do.
        self.init(*["--certs", "certs/n1"] * ("--certs" in flags))
        self.until(lambda: self.run_holdfast("put", "started", "yes").returncode == 0)

    def init(self, *flags: str) -> None:
        self.do("holdfast", "init", *flags)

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

    def restore(self, file: str, token: str, *flags: str) -> list[str]:
        """Replaces the cluster by a restored one. Returns what the command has said at each member."""
        said = []
        for name in self.addresses:
            self.stop(name)
            shutil.rmtree(self.folder / name)
            settings = member_flags(name, self.addresses, token)[:8]
            said.append(self.do("holdfast", "snapshot", "restore", file, *settings))
        for name in self.addresses:
            self.start(name, *flags, token=token)
        return said

    def recover(self, name: str, *flags: str) -> None:
        self.do("holdfast", "recover", "--data-dir", name, *CONSENT, *flags)

    def until(self, holds: Callable[[], Any], explain: Callable[[], str] | None = None) -> Any:
        """Returns the first true result. Unlike in wait_until(), a member may end meanwhile."""
        return until(holds, pause_s=0.1) or self.fail(
            f"not within {PATIENCE_S} s:\n{explain() if explain else self.run_holdfast('status').stdout}")

    def says(self, verb: str, pattern: str) -> re.Match[str]:
        return self.until(lambda: re.search(pattern, self.run_holdfast(verb).stdout, re.M),
                          lambda: f"{pattern} in\n{self.run_holdfast(verb).stdout}")

    def logs(self, name: str, pattern: str) -> None:
        self.until(lambda: re.search(pattern, self.log(name)), lambda: f"{pattern} in\n{self.log(name)}")

    def enable_users(self, **access: str) -> None:
        """Turns authentication on, with `root` and these users. Each has access to all keys, and the password pw."""
        def call(method: str, **body: Any) -> None:
            call_etcd(self.addresses["n1"]["etcd"], f"auth/{method}", body)

        for user, kind in {"root": "READWRITE", **access}.items():
            call("user/add", name=user, password="pw")
            call("role/add", name=user)
            call("role/grant", name=user, perm={"permType": kind, "key": "AA==", "range_end": "AA=="})
            call("user/grant", user=user, role=user)
        call("enable")
        self.environment["HOLDFAST_PASSWORD"] = "pw"

    def metrics(self, name: str, port: str = "http") -> dict[str, float]:
        return read_metrics(self.addresses[name][port])
