"""How long whole commands of `holdfast` take in a quiet cluster, also with slow syncs, and what a get costs."""
import itertools
import resource
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

from clients import ask, connect
from loads import Figure
from members import Members
from rig.stores import TOOLS, Holdfast, Store

SAMPLES, PATIENCE_S = 15, 60


def command(store: Holdfast, *words: str, at: str = "") -> list[str]:
    return ["timeout", str(PATIENCE_S), str(store.programs / "holdfast"), "--endpoints", at or store.own_endpoints,
            *(["--certs", store.certs] if store.certs else []), *words]


def run(store: Holdfast, *words: str, copies: int = 1) -> None:
    programs = [subprocess.Popen(command(store, *words), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
                for _ in range(copies)]
    for program in programs:
        error = program.communicate()[1]
        if program.returncode != 0:
            raise RuntimeError(f"holdfast {' '.join(words)}: {error}")


def median_ms(work: Callable[[], None], pause_s: float = 0) -> float:
    times = []
    for _ in range(SAMPLES):
        time.sleep(pause_s)
        began = time.perf_counter()
        work()
        times.append(time.perf_counter() - began)
    return 1000 * statistics.median(times)


def event_ms(store: Holdfast) -> float:
    leader = store.leader()
    connection, put = connect(store, leader), {"key": "aw==", "value": "dg=="}
    first = int(ask(connection, "kv/put", put)["header"]["revision"]) + 1
    words = command(store, "-w", "json", "watch", "k", "--rev", str(first),
                    at=store.own_endpoints.split(",")[leader - 1])
    with subprocess.Popen(words, stdout=subprocess.PIPE) as watch:
        def put_and_read() -> None:
            ask(connection, "kv/put", put)
            if not watch.stdout.readline():
                raise RuntimeError("holdfast watch has ended")
        try:
            return median_ms(put_and_read, 0.023)
        finally:
            watch.terminate()


def get_cpu_ms(store: Store) -> float:
    """Each endpoint is the first one in turn. etcd gets the etcdctl of `scripts/setup tests`."""
    endpoints = store.own_endpoints.split(",") if isinstance(store, Holdfast) else store.endpoints
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    for i in range(SAMPLES):
        first = i % len(endpoints)
        at = ",".join(endpoints[first:] + endpoints[:first])
        if isinstance(store, Holdfast):
            words = command(store, at=at)[2:]
        else:
            files = ("--cacert", f"{store.certs}/ca.crt", "--cert", f"{store.certs}/tls.crt", "--key",
                     f"{store.certs}/tls.key") if store.certs else ()
            words = [str(TOOLS / "etcd-client/usr/bin/etcdctl"), "--endpoints", at, *files]
        subprocess.run([*words, "get", "/ready"], stdout=subprocess.DEVNULL, check=True, timeout=PATIENCE_S)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1000 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) / SAMPLES


ROWS: dict[str, Callable[[Holdfast], float]] = {
    "holdfast put": lambda store: median_ms(lambda: run(store, "put", "p", "v")),
    "holdfast put --ttl": lambda store: median_ms(lambda: run(store, "put", "t", "v", "--ttl", "1m")),
    "holdfast lock": lambda store: median_ms(lambda: run(store, "lock", "l", "--", "true")),
    "holdfast lock, two at once": lambda store: median_ms(lambda: run(store, "lock", "l", "--", "true", copies=2)),
    "holdfast watch at a follower": event_ms,
}


def time_commands(everybody: list[Members], rounds: int) -> Iterator[Figure]:
    for turn, members in itertools.product(range(1, rounds + 1), everybody):
        yield Figure("get as a command", "CPU ms of the command", members.name, turn, get_cpu_ms(members.store), "")
    own = [each for each in everybody if isinstance(each.store, Holdfast)]
    for syncs in ("", ", syncs of 20 ms"):
        for members in own if syncs else ():
            members.store.act("slow-disk", "all", "--delay", "20ms")
        for (row, measure), turn, members in itertools.product(ROWS.items(), range(1, rounds + 1), own):
            yield Figure(row + syncs, "ms", members.name, turn, measure(members.store), "")
