"""Ordinary load that fills the links or the disks of equal, healthy members, and what modest clients see meanwhile.

Puts come at a fixed rate. Each waits 2 s, and has three attempts. Beside them, a modest client at each member gets,
puts and holds a lock.

  steady-70          70% of the capacity of links of 5 Mbit/s
  burst-70           the same, tripled for 5 s
  storm, disk-storm  200% of these links, or of disks of 5 MB/s
  catch-up           30% of links of 10 Mbit/s, while a follower fetches 12 MB

A row holds if the modest clients stay fast and keep their locks, goodput stays up, no member is blamed, and the leader
stays. Full links may move it once.
"""
import itertools
import os
import time
from dataclasses import dataclass, replace
from functools import partial

from cluster import Cluster, Store
from network import Process
from real_faults import BANDWIDTH, Host, repeated
from rig.processes import Failure
from sandbox import Sandboxes

CALM_S, CONNECTIONS = 0.5, 12
BLAMES = {"slow", "stalled", "gray", "stuck", "unserved"}


@dataclass(frozen=True)
class Row:
    load: tuple[tuple[float, float], ...]  # seconds, and the share of the capacity that is offered then
    min_goodput: float
    max_terms: int = 0  # a leader whose links are full may try another member once
    mbit: float = 5  # of each link between two members
    disk_mb: float = 0  # a second
    value_bytes: int = 25_000
    at_all: bool = False  # else the load goes to the first leader
    behind_mb: int = 0  # a follower returns that lacks so much
    max_put_s: float = 1.5
    max_get_s: float = 1
    max_failed: int = 0
    blames: tuple[str, ...] = ()  # that members may get

    @property
    def capacity(self) -> float:
        """In puts a second. A packet has headers, and a disk gets each value for the log and for the state."""
        return (self.mbit * 125_000 * 1448 / 1500 or self.disk_mb * 500_000) / self.value_bytes


STORM = Row(((15, 2),), 0.5, max_terms=1, at_all=True)
ROWS = {
    "steady-70": Row(((15, 0.7),), 0.65),
    "burst-70": Row(((1, 0.7), (5, 2.1), (12, 0.7)), 0.6, max_terms=1),
    "storm": STORM,
    "catch-up": Row(((15, 0.3),), 0.27, mbit=10, value_bytes=10_000, behind_mb=12),
    "disk-storm": replace(STORM, min_goodput=0.4, max_terms=0, mbit=0, disk_mb=5, value_bytes=50_000, max_put_s=3),
}
# The bounds beyond which these rows have got worse. docs/limits.md explains each.
KNOWN_MISSES = {
    "burst-70": replace(ROWS["burst-70"], max_get_s=2),
    "storm": replace(STORM, max_get_s=3),
    "disk-storm": replace(ROWS["disk-storm"], min_goodput=0.28, max_get_s=3, max_put_s=6, max_failed=4, max_terms=3,
                          blames=("stalled",)),
}


@dataclass(frozen=True)
class Seen:
    goodput: float  # as a share of the capacity
    get_s: float = 0  # the longest of a modest client
    put_s: float = 0
    recovery_s: float = 0  # from the end of the load to that of the last slow call
    failed: int = 0
    lost_locks: int = 0
    terms: int = 0
    blames: tuple[str, ...] = ()
    lags: bool = False  # in the end, a member lacks what was applied during the load

    def __str__(self) -> str:
        return (f"goodput {self.goodput:.0%}, get {self.get_s:.1f} s, put {self.put_s:.1f} s, recovery "
                f"{self.recovery_s:.1f} s, {self.failed} failed, {self.lost_locks} locks lost, {self.terms} new terms")

    def misses(self, row: Row, bound: str = "bound") -> list[str]:
        figures = [("get", self.get_s, row.max_get_s, " s"), ("put", self.put_s, row.max_put_s, " s"),
                   ("recovery", self.recovery_s, row.max_put_s, " s"), ("failed", self.failed, row.max_failed, ""),
                   ("new terms", self.terms, row.max_terms, ""), ("locks lost", self.lost_locks, 0, "")]
        missed = [f"{name} {seen:.3g}{unit}, {bound} {most:g}{unit}"
                  for name, seen, most, unit in figures if seen > most]
        if self.goodput < row.min_goodput:
            missed.append(f"goodput {self.goodput:.1%}, {bound} {row.min_goodput:.0%}")
        if self.lags:
            missed.append("a member lags")
        return missed + [f"a member was called {each}" for each in self.blames if each not in row.blames]


def prepare(cluster: Cluster, row: Row) -> int:
    """Returns the leader."""
    hosts = [Host(cluster, i, "fuse" if row.disk_mb else "tmpfs") for i in cluster.members]
    leader = cluster.form()
    if row.behind_mb:
        cluster.kill(leader % len(hosts) + 1)
        if not all(cluster.put(leader, b"state/%d" % i, os.urandom(50_000)) for i in range(20 * row.behind_mb)):
            raise Failure(cluster.last_error)
    if row.mbit:
        cluster.network.impair(cluster.members, mbit=row.mbit)
    for host in hosts if row.disk_mb else []:
        host.fuse.ask(f"{BANDWIDTH} {round(1000 / row.disk_mb)} 0")
    return leader


def play(store: Store, row: Row) -> Seen:
    cluster = Cluster(store)
    leader, blames = prepare(cluster, row), set[str]()

    def rig(command: str, members: list[int], *flags: str) -> Process:
        return Process(command, store.rig, command, f"-certs={cluster.client_certs}", *flags,
                       *(f"https://{cluster.host_of(i)}:2379" for i in members))

    def told(i: int, field: str) -> int:
        return int(cluster.until("no status", 30, lambda: cluster.call(i, "maintenance/status", {})).get(field, 0))

    def look() -> None:
        if not store.is_etcd:
            blames.update(BLAMES & {each["condition"] for each in cluster.status()["conditions"]})

    modest = rig("clients", list(cluster.running), "-puts=5")
    targets = cluster.members if row.at_all else [leader]
    load = rig("load", targets * (CONNECTIONS // len(targets)), f"-bytes={row.value_bytes}", "-timeout=2s",
               "-attempts=3")
    modest.ask("write")
    time.sleep(7)  # a young leader treats leases in another way
    first_term, puts = told(leader, "raftTerm"), 0.0
    for i in set(cluster.members) - set(cluster.running):
        cluster.start(i)
    with repeated(look, 0.7):
        for seconds, share in row.load:
            load.ask(share * row.capacity)
            time.sleep(seconds)
            puts += load.ask()["rate"] * seconds
        load.popen.kill()
        ended, due = time.monotonic(), told(leader, "raftAppliedIndex")
        time.sleep(10)
    clients = modest.ask("stop")
    applied = min(told(i, "raftAppliedIndex") for i in cluster.members)
    calls = [each | {"took": each["ended"] - each["began"]} for client in clients for each in client["calls"]]
    get_s, put_s = (max(each["took"] for each in calls if each["kind"] == kind) for kind in ("get", "put"))
    return Seen(puts / row.capacity / sum(seconds for seconds, _ in row.load), get_s, put_s,
                max([0, *(each["ended"] - ended for each in calls if each["took"] > CALM_S)]),
                sum(each["failed"] for each in calls), sum(each["lost_lock"] for each in clients),
                told(leader, "raftTerm") - first_term, tuple(sorted(blames)), applied < due)


def saturation(sandboxes: Sandboxes, stores: list[Store], names: list[str]) -> bool:
    """Returns whether the first store holds in each row."""
    holds = True
    for name, store in itertools.product(names, stores):
        title = f"{name} {store.name}"
        seen = sandboxes.run(title, partial(play, store, ROWS[name]))
        misses = ["not played"] if isinstance(seen, Failure) else seen.misses(KNOWN_MISSES.get(name, ROWS[name]))
        print(f"{title:22} {seen}" + (f"\n    MISS: {'; '.join(misses)}" if misses else ""), flush=True)
        known = seen.misses(ROWS[name], "promised") if isinstance(seen, Seen) and not misses else []
        if known and store == stores[0]:
            print(f"    known miss: {name}: {'; '.join(known)}", flush=True)
        holds = holds and not (misses and store == stores[0])
    return holds
