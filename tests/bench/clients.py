"""The clients that load a cluster: `holdfast bench`, and etcd's client for Go in driver/. Both fill a cluster with
keys, and then make as many calls as they can for some seconds."""
import base64
import http.client
import json
import os
import shutil
import subprocess
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from members import Members
from rig import ROOT
from rig.stores import TOOLS

VALUE_BYTES = 256
FILL_OPERATIONS = 100  # in one transaction; both systems allow 128
FILL_CLIENTS = 16
CONNECTIONS = {1: 1, 64: 8, 1000: 100}  # of etcd's client, by the number of clients, as etcd's manual advises


@dataclass
class Load:
    """What the clients have seen."""
    calls: int
    failed: int
    per_second: float
    latency_ms: dict  # by percentile: "50", "90", "99" and "99.9"
    slowest_ms: float


def output_of(command, members, timeout_s, environment=None):
    """Runs a client, and returns what it prints. Raises RuntimeError if it fails, or if a member ends meanwhile."""
    name = " ".join([os.path.basename(command[0]), command[1]])
    deadline = time.monotonic() + timeout_s
    client = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=environment)
    out = None
    try:
        while out is None:
            try:
                out, errors = client.communicate(timeout=1)
            except subprocess.TimeoutExpired:
                members.check()
                if time.monotonic() > deadline:
                    raise RuntimeError(f"`{name}` did not end within {timeout_s:.0f} s") from None
    finally:
        if out is None:
            client.kill()
            client.wait()
    if client.returncode != 0:
        last = (errors or out).strip().splitlines()[-5:]
        raise RuntimeError(f"`{name}` ended with {client.returncode}: " + "\n".join(last))
    return out


def connect(store, i):
    """A connection to member `i` that stays open for many calls."""
    if store.certs:
        return http.client.HTTPSConnection(store.endpoints[i], timeout=30, context=store.tls())
    return http.client.HTTPConnection(store.endpoints[i], timeout=30)


def ask(connection, method, body):
    """Calls a method of etcd's API, and returns its reply. Raises OSError if the reply is an error."""
    connection.request("POST", f"/v3/{method}", body if isinstance(body, str) else json.dumps(body))
    reply = connection.getresponse()
    text = reply.read()
    if reply.status != 200:
        raise OSError(text.decode(errors="replace"))
    return json.loads(text)


class HoldfastBench:
    """`holdfast bench`. It speaks Holdfast's own protocol with the leader, and writes and reads random keys."""
    name = "`holdfast bench`"

    def __init__(self, members, keys, reads_one_key):
        self.members, self.store, self.keys = members, members.store, keys
        self.key_space = {"put": keys, "get": 1 if reads_one_key else keys}
        self.seed = 0

    def fill(self):
        """Writes each key once that `holdfast bench` will use. It has no command for that, but transactions have."""
        parts = iter(range(0, self.keys, FILL_OPERATIONS))
        leader, failures, taking = self.store.leader() or 0, [], threading.Lock()
        value = base64.b64encode(os.urandom(VALUE_BYTES)).decode()

        def write():
            connection = connect(self.store, leader)
            while not failures:
                with taking:
                    first = next(parts, None)
                if first is None:
                    return
                puts = [{"request_put": {"key": base64.b64encode(b"bench/%012d" % i).decode(), "value": value}}
                        for i in range(first, min(first + FILL_OPERATIONS, self.keys))]
                self.insist(connection, {"success": puts}, failures)

        writers = [threading.Thread(target=write, daemon=True) for _ in range(FILL_CLIENTS)]
        for writer in writers:
            writer.start()
        for writer in writers:
            writer.join()
        if failures:
            raise RuntimeError(f"the keys could not be written: {failures[0]}")

    @staticmethod
    def insist(connection, transaction, failures):
        """Puts may be repeated. So a cluster that is overloaded for a moment gets the transaction again."""
        for attempt in range(10):
            try:
                ask(connection, "kv/txn", transaction)
                return
            except (OSError, http.client.HTTPException) as error:
                why = error
                connection.close()
                time.sleep(0.1 * 2 ** min(attempt, 5))
        failures.append(why)

    def prepare(self, call, clients):
        self.run(call, clients, 0.5)

    def run(self, call, clients, seconds):
        self.seed += 1
        environment = {**os.environ, "HOLDFAST_ENDPOINTS": self.store.own_endpoints}
        if self.store.certs:
            environment["HOLDFAST_CERTS"] = self.store.certs
        command = [str(self.store.programs / "holdfast"), "bench", call, "-w", "json", "--clients", str(clients),
                   "--duration", f"{int(1000 * seconds)}ms", "--value-size", str(VALUE_BYTES),
                   "--key-space", str(self.key_space[call]), "--seed", str(self.seed)]
        told = json.loads(output_of(command, self.members, seconds + 60, environment))
        latency_ms = {"50": told["p50_ms"], "90": told["p90_ms"], "99": told["p99_ms"], "99.9": told["p99_9_ms"]}
        return Load(told["operations"], sum(told["errors"].values()), told["throughput_per_second"], latency_ms,
                    told["max_ms"])


def driver() -> Path:
    """Builds the program in driver/, and returns its path."""
    program, sources = TOOLS / "bin/bench-driver", sorted(Path(__file__).with_name("driver").glob("*.go"))
    modules = ROOT / "tests/tools/go.mod"
    if not program.exists() or program.stat().st_mtime < max(each.stat().st_mtime for each in [modules, *sources]):
        if not shutil.which("go"):
            raise RuntimeError("there is no Go, which builds the client; install it from https://go.dev/dl/")
        subprocess.run(["go", "build", "-o", program, *sources], cwd=modules.parent, check=True)
        program.touch()  # Go leaves a program alone that would be the same
    return program


class EtcdClient:
    """Etcd's client for Go. It speaks gRPC with the leader, and writes and reads random keys. Etcd's own `benchmark`
    would write one value to all keys, which a store can compress."""
    name = "etcd's client for Go"

    def __init__(self, members: Members, keys: int, reads_one_key: bool) -> None:
        self.members, self.store, self.keys = members, members.store, keys
        self.key_space = {"put": keys, "get": 1 if reads_one_key else keys}

    def order(self, command: str, timeout_s: float, **order: object) -> str:
        leader = self.store.leader()
        if leader is None:
            raise RuntimeError(f"{self.members.name} has no leader")
        order.update(endpoint=self.store.endpoints[leader], certs=self.store.certs, valueBytes=VALUE_BYTES)
        return output_of([driver(), command, json.dumps(order)], self.members, timeout_s)

    def fill(self) -> None:
        self.order("fill", 1800, keys=self.keys)

    def prepare(self, call: str, clients: int) -> None:
        self.run(call, clients, 0.5)

    def run(self, call: str, clients: int, seconds: float) -> Load:
        return Load(**json.loads(self.order("calls", seconds + 90, call=call, keys=self.key_space[call],
                                            clients=clients, connections=CONNECTIONS[clients], seconds=seconds)))
