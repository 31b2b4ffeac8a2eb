"""Counts the leader changes in clusters that have no cause for one, and beside a fault that comes and goes.

The leader must stay for ten minutes: in a quiet cluster, under threefold overload, and beside 20 busy processes. With a
fault that is on and off for 5 s each, it may change three times in five minutes.
"""
import json
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from cluster import Cluster, Store
from faults import Injection, cluster_for
from rig.processes import Failure
from sandbox import Sandboxes

BUSY_PROCESSES = 20
OVERLOAD, SOURCES = 3, 4  # times the capacity, from so many processes
FLAP_S = 5
MAX_FLAP_CHANGES, FLAP_WINDOW_S = 3, 300
HEAVY = ["overload", "busy"]  # each of these needs the machine for itself
TRIALS = ["quiet", "fsync:100", "delay:20", "loss:15", "cpu:25", "apply:50", *HEAVY]


@dataclass(frozen=True)
class Count:
    changes: list[float]  # in seconds from the start
    terms: int  # a leader that is elected again is no change, but was deposed
    note: str

    def is_calm(self, flaps: bool) -> bool:
        if not flaps:
            return not self.changes and not self.terms
        return all(later - first > FLAP_WINDOW_S for first, later in zip(self.changes, self.changes[MAX_FLAP_CHANGES:]))


def bench(cluster: Cluster, seconds: float, *flags: str) -> float:
    """The puts a second that `holdfast bench` gets done. A client of etcd is too slow to overload a cluster."""
    command = cluster.holdfast(cluster.members, "--write-out=json", "bench", "put", "--key-space=10000",
                               f"--duration={1000 * seconds:.0f}ms", *flags)
    with open("bench.log", "a") as log:
        sources = [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log) for _ in range(SOURCES)]
    try:
        return sum(json.loads(each.communicate()[0])["throughput_per_second"] for each in sources)
    except ValueError:
        raise Failure("holdfast bench has printed no report") from None


def overload(cluster: Cluster, seconds: float) -> str:
    capacity = bench(cluster, 3, "--clients=256")
    goodput = bench(cluster, seconds, "--clients=4000", f"--rate={max(1, OVERLOAD * capacity / SOURCES):.0f}")
    return f"a capacity of {capacity:.0f} puts a second, and a goodput of {goodput:.0f}"


def flap(injection: Injection, seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        injection.switch(not injection.is_on)
        time.sleep(FLAP_S)
    injection.switch(False)


def count(store: Store, name: str, seconds: float) -> Count:
    fault, _, strength = name.partition(":")
    cluster = cluster_for(fault, store)
    leader = cluster.form()

    def term() -> int:
        return cluster.until("no member answered", 30,
                             lambda: max((each.get("term", 0) for each in cluster.status(5)["members"]), default=0))

    first_term, note = term(), ""
    load = cluster.load([leader] if strength else [], "-rate=50", "-timeout=5s")
    load.ask()
    if strength:
        flap(Injection(cluster, fault, float(strength), [leader]), seconds)
    elif name == "overload":
        note = overload(cluster, seconds)
    else:
        for _ in range(BUSY_PROCESSES if name == "busy" else 0):
            subprocess.Popen(["sh", "-c", "while :; do :; done"])
        time.sleep(seconds)
    window = load.ask()
    cluster.check()
    return Count(window["leader_changes"], term() - first_term, note or f"{window['failed']} puts failed")


def calm(sandboxes: Sandboxes, stores: list[Store], names: list[str], seconds: float | None) -> bool:
    """Returns whether the first store is calm in all trials. The light ones run side by side."""
    holds = True
    for store in stores:
        trials: dict[str, Callable[[], Count]] = {
            name: partial(count, store, name, seconds or (FLAP_WINDOW_S if ":" in name else 600)) for name in names}
        light = [name for name in names if name not in HEAVY]
        for group in filter(None, [light, *([name] for name in names if name in HEAVY)]):
            results = sandboxes.run_all([(f"{store.name} {name}", trials[name]) for name in group], jobs=len(group))
            for name, result in results:
                if isinstance(result, Failure):
                    is_ok, words = False, f"FAILED: {result}"
                else:
                    is_ok = result.is_calm(flaps=":" in name)
                    times = "".join(f" {each:.0f}s" for each in result.changes[:10])
                    words = f"{len(result.changes)} leader changes{times}; {result.terms} new terms; {result.note}"
                print(f"{name:24} {'ok' if is_ok else 'MISS':4}  {words}", flush=True)
                holds &= is_ok or store is not stores[0]
    return holds
