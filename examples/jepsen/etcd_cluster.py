#!/usr/bin/env python3
"""Starts a throwaway cluster of etcd on loopback, and tests it with holdfast-jepsen.

    etcd_cluster.py /usr/bin/etcd --faults kill,cut -- --workload watch --duration 1m

The words after `--` go to `holdfast-jepsen run`, whose exit code this returns. The program may also be holdfastd.

faults:
  kill    the process is killed, and started again
  pause   the process stands still
  cut     it reaches no other member, until it lags so far that it needs a snapshot
  hang    its writes to files hang, and then it is killed; this needs strace
  defrag  it is killed while it defragments its database
"""

import argparse
import base64
import contextlib
import ctypes
import http.client
import json
import os
import random
import shlex
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

HOST = "127.0.0.1"
FAULTS = ("kill", "pause", "cut", "hang", "defrag")
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# etcd keeps 5,000 entries behind its snapshot for followers that lag.
WRITES_FOR_A_SNAPSHOT = 5500


class Failure(Exception):
    """Says what went wrong, and what to do."""


def free_ports(count: int) -> list[int]:
    """Below the range of outgoing connections, so that none takes the port of a member that is down."""
    ports: list[int] = []
    while len(ports) < count:
        port = random.SystemRandom().randrange(12000, 32000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((HOST, port))
            ports += [] if port in ports else [port]
    return ports


def follow_parent() -> None:
    """Lets a child die with this program, and be traced by its sibling strace."""
    set_death_signal, set_tracer, anybody = 1, 0x59616D61, ctypes.c_ulong(-1)
    prctl = ctypes.CDLL(None).prctl
    prctl(set_death_signal, signal.SIGKILL)
    prctl(set_tracer, anybody)


def wait_until(is_done: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + 45
    while not is_done():
        if time.monotonic() > deadline:
            raise Failure(f"gave up waiting until {what}")
        time.sleep(0.02)


class Member:
    """Its peers call `proxy_port`, from where the cluster passes their bytes on to `peer_port`."""

    def __init__(self, name: str, folder: Path, ports: list[int]) -> None:
        self.name, self.data, self.log = name, folder / name, folder / f"{name}.log"
        self.client_port, self.peer_port, self.proxy_port, *self.other_ports = ports
        self.command: list[str] = []
        self.process: subprocess.Popen[bytes] | None = None
        self.tracer: subprocess.Popen[bytes] | None = None
        self.is_cut = False
        self.has_fault = False

    def spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        # The environment is empty, because variables such as ETCD_DISCOVERY would send it to other hosts.
        with self.log.open("ab") as log:
            return subprocess.Popen(command, env={}, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    start_new_session=True, preexec_fn=follow_parent)

    def start(self) -> None:
        self.process = self.process or self.spawn(self.command)

    def kill(self) -> None:
        for process in self.process, self.tracer:
            if process:
                process.kill()
        for process in self.tracer, self.process:
            if process:
                process.wait()
        self.process = self.tracer = None

    def send(self, number: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(number)

    def check_alive(self) -> None:
        if self.process and self.process.poll() is not None:
            last = "\n".join(line[:300] for line in self.log.read_text(errors="replace").splitlines()[-12:])
            raise Failure(f"{self.name} has ended by itself, with code {self.process.returncode}:\n{last}")

    def listens(self) -> bool:
        self.check_alive()
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.client_port)) == 0

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(HOST, self.client_port, timeout=2)

    def call(self, path: str, request: dict[str, str], connection: http.client.HTTPConnection | None = None) -> bool:
        """Whether etcd's JSON gateway has carried out the call."""
        used = connection or self.connect()
        try:
            used.request("POST", "/v3/" + path, json.dumps(request))
            response = used.getresponse()
            response.read()
            return response.status == 200
        except (OSError, http.client.HTTPException):
            used.close()
            return False

    def serves(self) -> bool:
        return self.listens() and self.call("kv/range", {"key": encode(b"ballast")})

    def owns(self, inodes: set[str]) -> bool:
        process = self.process
        with contextlib.suppress(OSError):
            for descriptor in Path(f"/proc/{process.pid}/fd").iterdir() if process else ():
                with contextlib.suppress(OSError):
                    if os.readlink(descriptor) in inodes:
                        return True
        return False

    def hang(self) -> None:
        assert self.process
        calls = "write,writev,pwrite64,pwritev"
        files = [word for path in self.data.rglob("*") if path.is_file() for word in ("-P", str(path))]
        tracer = self.tracer = self.spawn([
            shutil.which("strace") or "strace", "-qqf", "-o", os.devnull, "-p", str(self.process.pid), *files,
            "-e", f"trace={calls}", "-e", f"inject={calls}:delay_enter=600s"])
        threads = Path(f"/proc/{self.process.pid}/task")

        def is_traced() -> bool:
            if tracer.poll() is not None:
                raise Failure(f"strace cannot trace {self.name}; in a container, allow ptrace")
            with contextlib.suppress(OSError):
                return all("TracerPid:\t0\n" not in each.read_text() for each in threads.glob("*/status"))
            return False

        wait_until(is_traced, f"strace traces {self.name}")


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Cluster:
    def __init__(self, program: str, size: int, folder: Path, flags: list[str]) -> None:
        ports = free_ports(5 * size)
        self.members = [Member(f"m{i + 1}", folder, ports[i::size]) for i in range(size)]
        self.links: dict[socket.socket, tuple[Member, Member | None]] = {}
        self.has_ballast = False
        self.is_ending = False
        is_holdfast = Path(program).name == "holdfastd"
        scheme = "" if is_holdfast else "http://"
        everybody = ",".join(f"{each.name}={scheme}{HOST}:{each.proxy_port}" for each in self.members)
        for each in self.members:
            client, peer, proxy, native, web = (f"{scheme}{HOST}:{port}" for port in (
                each.client_port, each.peer_port, each.proxy_port, *each.other_ports))
            own = ["--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                   "--initial-advertise-peer-urls", proxy, "--snapshot-count", "100"]
            if is_holdfast:
                own = ["--listen-etcd", client, "--listen-peer", peer, "--listen-client", native, "--listen-http", web,
                       "--cluster-token", folder.name, "--log-bytes-max", "65536", "--join=false"]
            each.command = [program, "--name", each.name, "--data-dir", str(each.data), "--initial-cluster", everybody,
                            *own, *flags]

    def start(self) -> None:
        for each in self.members:
            listener = socket.create_server((HOST, each.proxy_port))
            threading.Thread(target=self.accept, args=(listener, each), daemon=True).start()
            each.start()
        wait_until(lambda: all(each.serves() for each in self.members), "all members serve reads")

    def accept(self, listener: socket.socket, callee: Member) -> None:
        while True:
            outer, (_, port) = listener.accept()
            threading.Thread(target=self.relay, args=(outer, port, callee), daemon=True).start()

    def caller_at(self, port: int) -> Member | None:
        """All members have one address, so only the owner of the socket tells who calls."""
        rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:])
        inodes = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
        return next((each for each in self.members if each.owns(inodes)), None)

    def relay(self, outer: socket.socket, port: int, callee: Member) -> None:
        def copy(source: socket.socket, sink: socket.socket) -> None:
            with contextlib.suppress(OSError):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while data := source.recv(1 << 16):
                    sink.sendall(data)
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        caller = self.caller_at(port)
        self.links[outer] = callee, caller
        with outer, contextlib.suppress(OSError), socket.socket() as inner:
            if caller and not caller.is_cut and not callee.is_cut:
                inner.connect((HOST, callee.peer_port))
                threading.Thread(target=copy, args=(inner, outer), daemon=True).start()
                copy(outer, inner)
        del self.links[outer]

    def cut(self, member: Member) -> None:
        member.is_cut = True
        for link, ends in list(self.links.items()):
            if member in ends:
                with contextlib.suppress(OSError):
                    link.shutdown(socket.SHUT_RDWR)

    def fill(self, writes: int, size: int, threads: int) -> bool:
        """Writes a key outside the prefix of the run. Returns False if a second fault has taken the majority."""
        at = [each for each in self.members if not each.has_fault]
        if len(at) <= len(self.members) // 2:
            return False
        deadline = time.monotonic() + 45
        request = {"key": encode(b"ballast"), "value": encode(random.randbytes(size))}

        def write(number: int) -> int:
            left = writes // threads + 1
            member = at[number % len(at)]
            connection = member.connect()
            while left > 0 and not self.is_ending and time.monotonic() < deadline:
                if member.call("kv/put", request, connection):
                    left -= 1
                else:
                    time.sleep(0.1)
            return left

        with ThreadPoolExecutor(threads) as pool:
            if (missing := sum(pool.map(write, range(threads)))) and not self.is_ending:
                print(f"etcd_cluster.py: the store is slow, so the fault is weaker: {missing} of {writes} writes "
                      "were left out", file=sys.stderr)
        return True

    def kill_in_defragmentation(self, member: Member) -> None:
        self.has_ballast = self.has_ballast or self.fill(40, 1_000_000, 1)  # so that a defragmentation takes a while
        with contextlib.closing(member.connect()) as connection, contextlib.suppress(OSError):
            connection.request("POST", "/v3/maintenance/defragment", "{}")
            time.sleep(random.uniform(0.005, 0.04))
            member.kill()
        member.kill()

    def begin(self, fault: str, member: Member) -> None:
        member.check_alive()
        actions: dict[str, Callable[[], None]] = {
            "kill": member.kill, "pause": lambda: member.send(signal.SIGSTOP), "cut": lambda: self.cut(member),
            "hang": member.hang, "defrag": lambda: self.kill_in_defragmentation(member)}
        actions[fault]()
        member.has_fault = True

    def heal(self, fault: str, member: Member) -> None:
        if fault == "pause":
            member.send(signal.SIGCONT)
        elif fault == "cut":
            self.fill(WRITES_FOR_A_SNAPSHOT, 100, 32)
            member.is_cut = False
        else:
            member.kill()
            member.start()
            wait_until(member.listens, f"{member.name} listens again")
        member.has_fault = False


def serve_faults(cluster: Cluster, path: Path) -> socketserver.UnixStreamServer:
    """Each command of the tester sends one line, such as "heal kill 2", and gets an error or an empty answer."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            verb, fault, number = self.rfile.readline().decode().split()
            try:
                (cluster.heal if verb == "heal" else cluster.begin)(fault, cluster.members[int(number) - 1])
            except (Failure, OSError) as failure:
                self.wfile.write(f"{failure}\n".encode())

    server = socketserver.UnixStreamServer(str(path), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def ask(path: str, words: list[str]) -> int:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(path)
        connection.sendall(" ".join(words).encode() + b"\n")
        error = connection.makefile().read()
    sys.stderr.write(error)
    return 1 if error else 0


def parse(words: list[str]) -> Any:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the etcd to test")
    parser.add_argument("--members", type=int, choices=(1, 3), default=3, help="(default: 3)")
    parser.add_argument("--faults", help="with commas, or none (default: kill,pause, and with three members cut)")
    parser.add_argument("--flag", action="append", default=[], help="a flag for each member: --flag=--log-level=warn")
    parser.add_argument("--spare-store", action="store_true", help="do not give the tester --allow-damage")
    parser.add_argument("--logs", type=Path, help="copy the members' logs into this folder")
    how = parser.parse_args(words)
    usual = "kill,pause,cut" if how.members > 1 else "kill,pause"
    how.faults = [each for each in (how.faults or usual).split(",") if each != "none"]
    for fault in how.faults:
        if fault not in FAULTS:
            parser.error(f"there is no fault '{fault}'; choose from {', '.join(FAULTS)}")
    if "cut" in how.faults and how.members == 1:
        parser.error("the fault cut needs three members")
    for program in how.program, "holdfast-jepsen", *(["strace"] if "hang" in how.faults else []):
        if not shutil.which(program):
            parser.error(f"cannot find the program {program}; install it, or add its folder to PATH")
    how.program = os.path.abspath(shutil.which(how.program) or "")
    return how


def test(cluster: Cluster, how: Any, folder: Path, more: list[str]) -> int:
    cluster.start()
    serve_faults(cluster, folder / "faults")
    command = ["holdfast-jepsen", "run", "--endpoints", ",".join(f"{HOST}:{m.client_port}" for m in cluster.members)]
    for fault in how.faults:
        for flag, verb in ("--fault", "begin"), ("--heal", "heal"):
            words = [sys.executable, os.path.abspath(__file__), "--ask", str(folder / "faults"), verb, fault]
            command += [flag, shlex.join(words) + " $JEPSEN_MEMBER"]
    print("; ".join(f"fault{i} is {name}" for i, name in enumerate(how.faults, 1)) or "no faults", file=sys.stderr)
    command += [] if how.spare_store else ["--allow-damage"]
    tester = subprocess.Popen(command + more, preexec_fn=follow_parent)

    def end_tester(*_: object) -> None:
        """It heals its fault and judges the run before it ends, so the cluster must outlive it."""
        cluster.is_ending = True
        tester.terminate()

    for number in SIGNALS:
        signal.signal(number, end_tester)
    code = tester.wait()
    for each in cluster.members:
        each.check_alive()
    return code if code >= 0 else 1


def main(words: list[str]) -> int:
    if words[:1] == ["--ask"]:
        return ask(words[1], words[2:])
    own = words.index("--") if "--" in words else len(words)
    how = parse(words[:own])
    for number in SIGNALS:
        signal.signal(number, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="etcd-cluster-") as name:
        cluster = Cluster(how.program, how.members, Path(name), how.flag)
        try:
            return test(cluster, how, Path(name), words[own + 1:])
        except (Failure, OSError, KeyboardInterrupt) as failure:
            print(f"etcd_cluster.py: {str(failure) or 'interrupted'}", file=sys.stderr)
            return 1
        finally:
            for each in cluster.members:
                each.kill()
                if how.logs and each.log.exists():
                    how.logs.mkdir(parents=True, exist_ok=True)
                    shutil.copy(each.log, how.logs)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
