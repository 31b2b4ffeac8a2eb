"""Starts members and other programs in one folder, waits for them, and ends them."""
import random
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from . import PATIENCE_S

Addresses = dict[str, str]  # of one member, by port: peer, client, http and etcd
Process = subprocess.Popen[bytes]


class Failure(AssertionError):
    """A test or a check has failed."""


def free_ports(count: int) -> list[int]:
    """Ports on which nobody listens now. The kernel gives none of them to an outgoing connection."""
    ports: list[int] = []
    while len(ports) < count:
        port = random.randrange(12000, 32000)
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        if port not in ports:
            ports.append(port)
    return ports


def runs(pid: int) -> bool:
    """A zombie does not."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def until(holds: Callable[[], Any], seconds: float = PATIENCE_S, pause_s: float = 0.05) -> Any:
    """Returns the first true result, or None when the time is over. A port that does not answer yet counts as false."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if result := holds():
                return result
        except OSError:
            pass
        time.sleep(pause_s)
    return None


def member_flags(name: str, cluster: dict[str, Addresses], token: str, data_dir: str = "") -> list[str]:
    """What holdfastd needs to be the member `name` of this cluster."""
    everybody = ",".join(f"{each}={at['peer']}@{at['client']}" for each, at in cluster.items())
    return ["--name", name, "--data-dir", data_dir or name, "--cluster-token", token, "--initial-cluster", everybody,
            "--listen-http", cluster[name]["http"], "--listen-etcd", cluster[name]["etcd"]]


class Processes:
    """Each process runs in `folder`, writes to NAME.log there, and is killed if this one ends."""

    def begin_in(self, folder: Path, environment: dict[str, str] | None = None) -> None:
        self.folder, self.environment = folder, environment
        self.members: dict[str, Process] = {}
        self.spawned: list[Process] = []

    def kill_everything(self) -> None:
        for process in self.spawned:
            process.kill()
            process.wait()

    def spawn(self, log: str, *words: str | Path, **options: Any) -> Process:
        """`options` are those of Popen."""
        with open(self.folder / f"{log}.log", "ab") as file:
            usual = {"env": self.environment, "stdin": subprocess.DEVNULL, "stdout": file, "stderr": file}
            command = [shutil.which("setpriv") or "setpriv", "--pdeathsig", "KILL", *words]
            self.spawned.append(subprocess.Popen(command, cwd=self.folder, **{**usual, **options}))
        return self.spawned[-1]

    def stop(self, name: str, how: int = signal.SIGTERM) -> int:
        """Returns the exit code of that member."""
        self.members[name].send_signal(how)
        return self.members.pop(name).wait(PATIENCE_S)

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def last_words(self, name: str, lines: int = 3) -> str:
        return "\n  " + "\n  ".join(self.log(name).splitlines()[-lines:])

    def require_alive(self) -> None:
        for name, process in self.members.items():
            if process.poll() is not None:
                raise Failure(f"{name} has ended with {process.returncode}: {self.last_words(name)}")

    def wait_until(self, what: str, holds: Callable[[], Any], seconds: float = PATIENCE_S) -> Any:
        """As until(), but it fails when the time is over, and as soon as a member has ended."""
        def attempt() -> Any:
            self.require_alive()
            return holds()

        if result := until(attempt, seconds):
            return result
        raise Failure(f"not within {seconds} s: {what}{''.join(map(self.last_words, self.members))}")
