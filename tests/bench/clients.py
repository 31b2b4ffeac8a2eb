"""The clients that load a cluster: `holdfast bench`, and etcd's own `benchmark`. Both fill a cluster with keys, and
then make as many calls as they can for some seconds."""
import base64
import http.client
import json
import os
import re
import subprocess
import threading
import time
from dataclasses import dataclass

VALUE_BYTES = 256
KEY_BYTES = 16  # of etcd's benchmark; those of `holdfast bench` have 18
FILL_OPERATIONS = 100  # in one transaction; both systems allow 128
FILL_CLIENTS = 16
CONNECTIONS = {1: 1, 64: 8, 1000: 100}  # of etcd's benchmark, by the number of clients, as its manual advises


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
    name = " ".join([os.path.basename(command[0]), *command[1:3]])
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


class EtcdBenchmark:
    """Etcd's `benchmark`. It speaks gRPC with the leader, writes random keys, and reads a single key."""
    name = "etcd's `benchmark`"
    READ = "one"  # the key that is read
    SIZES = (f"--key-size={KEY_BYTES}", f"--val-size={VALUE_BYTES}")

    def __init__(self, members, keys, program):
        self.members, self.store, self.keys, self.program = members, members.store, keys, str(program)
        self.rates = {}  # calls a second, by kind of call and number of clients

    def benchmark(self, words, clients, timeout_s):
        leader = self.store.leader()
        if leader is None:
            raise RuntimeError("the cluster has no leader")
        certs = [f"--{flag}={self.store.certs}/{file}" for flag, file in
                 (("cacert", "ca.crt"), ("cert", "tls.crt"), ("key", "tls.key"))] if self.store.certs else []
        scheme = "https://" if self.store.certs else ""
        command = [self.program, *words, "--precise", f"--endpoints={scheme}{self.store.endpoints[leader]}",
                   f"--clients={clients}", f"--conns={CONNECTIONS.get(clients, 8)}", *certs]
        return output_of(command, self.members, timeout_s)

    def fill(self):
        operations = min(FILL_OPERATIONS, self.keys)
        told = self.benchmark(
            ["txn-put", f"--txn-ops={operations}", f"--total={-(-self.keys // operations)}",
             f"--key-space-size={self.keys}", *self.SIZES], FILL_CLIENTS, 1800)
        if "Error distribution" in told:
            raise RuntimeError("the keys could not be written: " + told.split("Error distribution")[1].strip())
        self.store.call(0, "kv/put", {"key": base64.b64encode(self.READ.encode()).decode(),
                                      "value": base64.b64encode(os.urandom(VALUE_BYTES)).decode()})

    def prepare(self, call, clients):
        """The benchmark is told how many calls to make, not for how long. So a first run finds out the rate."""
        self.count(call, clients, 100 + 5 * clients, 120)

    def run(self, call, clients, seconds):
        calls = max(clients, int(seconds * self.rates[call, clients]))
        return self.count(call, clients, calls, 60 + 20 * seconds)

    def count(self, call, clients, calls, timeout_s):
        words = {"put": ["put", f"--key-space-size={self.keys}", *self.SIZES],
                 "get": ["range", self.READ]}[call]
        told = self.benchmark([*words, f"--total={calls}"], clients, timeout_s)
        errors = told.partition("Error distribution")[2]
        failed = sum(int(each) for each in re.findall(r"^\s+\[(\d+)\]\s", errors, re.M))
        rate = re.search(r"Requests/sec:\s+([\d.e+-]+)", told)
        latency_ms = {percentile: 1000 * float(second)
                      for percentile, second in re.findall(r"([\d.]+)% in ([\d.e+-]+) secs", told)}
        slowest = re.search(r"Slowest:\s+([\d.e+-]+) secs", told)
        if failed >= calls or not rate or not slowest:
            raise RuntimeError(f"no call succeeded: {told.strip()[-500:]}")
        for percentile in ("99", "99.9"):  # left out if there were too few calls
            latency_ms.setdefault(percentile, 1000 * float(slowest.group(1)))
        self.rates[call, clients] = float(rate.group(1))
        return Load(calls - failed, failed, float(rate.group(1)), latency_ms, 1000 * float(slowest.group(1)))
