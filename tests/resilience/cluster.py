"""A cluster of Holdfast or of etcd, with default flags and TLS on all ports, and its clients. Runs in a sandbox."""
import base64
import contextlib
import http.client
import json
import os
import signal
import subprocess
import urllib.error
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from network import Network, Process, host_of
from rig.calls import call_etcd, tls_of
from rig.processes import Failure, member_flags, until

T = TypeVar("T")
MAX_MEMBERS = 7
TOKEN = "resilience"


@dataclass(frozen=True)
class Store:
    name: str
    server: Path  # holdfastd, with `holdfast` beside it, or etcd
    build: str  # tells the results of two builds apart
    rig: Path
    certs: Path

    @property
    def is_etcd(self) -> bool:
        return self.server.name == "etcd"


def loopback_of(member: int) -> str:
    return f"127.0.0.{member}"


def addresses_of(host: str, member: int) -> dict[str, str]:
    return {"client": f"{host}:7400", "peer": f"{host}:7401", "etcd": f"{host}:2379",
            "http": f"{loopback_of(member)}:7402"}


def make_certs(holdfast: Path, folder: Path) -> None:
    members = [["member", f"n{i}", "--host", host_of(i), "--host", loopback_of(i)] for i in range(1, MAX_MEMBERS + 1)]
    for words in (["ca", "--cluster-token", TOKEN], ["client", "client"], *members):
        subprocess.run([holdfast, "cert", *words, "--dir", folder], check=True, stdout=subprocess.DEVNULL)


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Cluster:
    """Members count from 1. `fsync_ms` is how much longer fsyncs take at the start; None: they cannot be delayed."""

    def __init__(self, store: Store, size: int = 3, fsync_ms: float | None = None, allow_faults: bool = False) -> None:
        self.store, self.members = store, list(range(1, size + 1))
        self.fsync_ms = dict.fromkeys(self.members, fsync_ms)
        self.flags = ["--allow-faults"] if allow_faults else []
        self.network = Network(self.members, store.rig)
        # Holdfast allows faults only on loopback. Such members run on the router, and their links have no faults.
        self.on_loopback = allow_faults
        self.host_of = loopback_of if self.on_loopback else host_of
        self.running: dict[int, Process] = {}
        self.last_error = "none"
        self.logs_on_volume = False
        self.founds = True  # False: an empty member of Holdfast waits, as it does by default
        self.client_certs = store.certs / "client"
        self.tls = tls_of(self.client_certs)

    def flags_of(self, i: int) -> list[str]:
        host, certs = self.host_of(i), self.store.certs / f"n{i}"
        if not self.store.is_etcd:
            cluster = {f"n{k}": addresses_of(self.host_of(k), k) for k in self.members}
            return [*member_flags(f"n{i}", cluster, TOKEN), f"--certs={certs}", *["--join=false"] * self.founds]
        everybody = ",".join(f"n{k}=https://{self.host_of(k)}:2380" for k in self.members)
        flags = [f"--name=n{i}", f"--data-dir=n{i}", f"--initial-cluster={everybody}", "--log-level=error",
                 f"--listen-client-urls=https://{host}:2379", f"--advertise-client-urls=https://{host}:2379",
                 f"--listen-peer-urls=https://{host}:2380", f"--initial-advertise-peer-urls=https://{host}:2380"]
        for port in ("", "peer-"):
            flags += [f"--{port}cert-file={certs}/tls.crt", f"--{port}key-file={certs}/tls.key",
                      f"--{port}trusted-ca-file={certs}/ca.crt", f"--{port}client-cert-auth"]
        return flags

    def start(self, *members: int) -> None:
        for i in members or self.members:
            disk = [] if self.fsync_ms[i] is None else [self.store.rig, "disk", self.fsync_ms[i]]
            enter = [] if self.on_loopback else self.network.enter(i)
            log = f"n{i}/output" if self.logs_on_volume else f"n{i}"
            self.running[i] = Process(log, *enter, *disk, self.store.server, *self.flags_of(i), *self.flags)

    def form(self, seconds: float = 30) -> int:
        """Starts all members, and returns the leader once each has taken a write."""
        self.start()
        self.until("the cluster took no write", seconds, lambda: all(self.put(i, b"ready") for i in self.members))
        return self.until("nobody leads", seconds, self.leader)

    def signal(self, i: int, number: int) -> None:
        os.killpg(self.running[i].popen.pid, number)

    def kill(self, i: int) -> None:
        self.signal(i, signal.SIGKILL)
        process = self.running.pop(i).popen
        process.wait()
        with contextlib.suppress(ChildProcessError):  # below `rig disk`, the member is now a child of this process
            os.waitpid(-process.pid, 0)

    def delay_fsyncs(self, i: int, ms: float) -> None:
        self.fsync_ms[i] = ms
        if i in self.running:
            self.running[i].ask(ms)

    def check(self) -> None:
        for process in self.running.values():
            if process.popen.poll() is not None:
                raise process.ended()

    def until(self, complaint: str, seconds: float, attempt: Callable[[], T | None]) -> T:
        def while_all_run() -> T | None:
            self.check()
            return attempt()

        if result := until(while_all_run, seconds, pause_s=0.1):
            return result
        raise Failure(f"{complaint} within {seconds:g} s")

    def call(self, i: int, method: str, body: dict[str, Any], seconds: float = 2) -> dict[str, Any]:
        """One call of etcd's API, as JSON. The reply is empty if it failed."""
        try:
            return call_etcd(f"{self.host_of(i)}:2379", method, body, self.tls, seconds)
        except urllib.error.HTTPError as refusal:
            self.last_error = f"{method} at n{i}: {refusal.read().decode(errors='replace').strip()}"
        except (OSError, http.client.HTTPException) as error:
            self.last_error = f"{method} at n{i}: {error}"
        return {}

    def put(self, i: int, key: bytes, value: bytes = b"", seconds: float = 2) -> bool:
        return bool(self.call(i, "kv/put", {"key": encoded(key), "value": encoded(value)}, seconds))

    def leader(self) -> int | None:
        """The member that all running members take for the leader."""
        told = {i: self.call(i, "maintenance/status", {}) for i in self.running}
        leaders = {each.get("leader") for each in told.values()}
        return next((i for i, each in told.items() if each and leaders == {each["header"]["member_id"]}), None)

    def holdfast(self, members: list[int], *words: str) -> list[str]:
        """The command line that asks these members."""
        endpoints = ",".join(f"{self.host_of(i)}:7400" for i in members)
        return [str(self.store.server.with_name("holdfast")), f"--certs={self.client_certs}",
                f"--endpoints={endpoints}", *words]

    def status(self, seconds: int = 1) -> dict[str, Any]:
        command = self.holdfast(self.members, f"--timeout={seconds}s", "--write-out=json", "status")
        done = subprocess.run(command, capture_output=True, text=True)
        try:
            return json.loads(done.stdout)
        except ValueError:
            return {"summary": done.stderr.strip(), "conditions": [], "members": []}

    def load(self, spared: list[int], *flags: str) -> Process:
        """Writes at all other members. Each order ends a `window` of go/load.go, and returns it."""
        endpoints = [f"https://{self.host_of(i)}:2379" for i in self.members if i not in spared]
        return Process("load", self.store.rig, "load", f"-certs={self.client_certs}", *flags, *endpoints)
