"""Faults that all members share. No other leader would do better, so each reaction can only do harm.

They are slow syncs, slow flushes, slow reads after a restart, little CPU, and five members under full load. Each call
must succeed, some member must stay ready, and `status` must say nothing false. The leader may change twice; once if
only flushes are slow, and never without a fault.
"""
import itertools
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from dataclasses import dataclass
from functools import partial

from cluster import Cluster, Store, encoded
from real import COLD_KEYS, make_cold_keys
from real_faults import READS, SYNCS, TABLE_SYNCS, Host, Injection, pulsed, repeated, stopped, volume
from rig.processes import Failure
from sandbox import Sandboxes

CALL_S = 30
# An election shows as these, and the changes of the leader are counted.
OF_ELECTIONS = ("no-leader", "catching-up")


@dataclass(frozen=True)
class SharedFault:
    inject: Injection
    true_causes: tuple[str, ...] = ()
    max_changes: int = 2
    file_system: str = "fuse"
    members: int = 3
    quiet_s: float = 0  # a pause of writes lets each member flush its state
    seconds: float = 20
    cold: bool = False  # clients list keys that are in no cache
    full_load: bool = False


FAULTS = {
    "all-syncs-slow": SharedFault(volume(SYNCS, 1500), ("all-slow/disk",), quiet_s=12, seconds=30),
    "all-flushes-slow": SharedFault(volume(TABLE_SYNCS, 9000), max_changes=1, quiet_s=12),
    "all-reads-slow": SharedFault(volume(READS, 50), ("all-slow/disk", "slow/disk"), cold=True),
    "all-cpu-quota": SharedFault(pulsed(stopped, 0.08, 0.1), ("all-slow/cpu", "slow/cpu"), file_system="tmpfs"),
    "five-loaded": SharedFault(lambda _: nullcontext(), max_changes=0, file_system="", members=5, seconds=40,
                               full_load=True),
}


def calls_at(cluster: Cluster, i: int, is_cold: bool) -> list[Callable[[], object]]:
    firsts = itertools.cycle(range(0, COLD_KEYS, 50))

    def read() -> object:
        first = next(firsts)
        key, end = (encoded(b"port/%d/%06d" % (i, each)) for each in (first, first + (50 if is_cold else 1)))
        return cluster.call(i, "kv/range", {"key": key, "range_end": end}, CALL_S)
    return [read, partial(cluster.put, i, b"ready", seconds=CALL_S)]


def judge(fault: SharedFault, statuses: list[dict]) -> tuple[str, list[str]]:
    """Returns the figures, and the misses."""
    terms = [max((each.get("term", 0) for each in told["members"]), default=0) for told in statuses]
    changes = max(terms) - terms[0]
    unready = sum(not any(each.get("ready") for each in told["members"]) for told in statuses)
    said = {f"{each['condition']}/{each['stage']}".rstrip("/"): each["reason"]
            for told in statuses for each in told["conditions"]}
    allowed = (*fault.true_causes, *(OF_ELECTIONS if changes else ()))
    misses = [f"false {cause}: {reason}" for cause, reason in said.items() if cause not in allowed]
    if changes > fault.max_changes:
        misses.append(f"{changes} elections")
    if unready > changes:  # one look may meet each election
        misses.append(f"no member was ready in {unready} of {len(statuses)} looks")
    return f"{changes} elections; said: {', '.join(said) or 'nothing'}", misses


def play(store: Store, name: str) -> tuple[str, list[str]]:
    fault = FAULTS[name]
    cluster = Cluster(store, fault.members)
    hosts = [Host(cluster, i, fault.file_system) for i in cluster.members if fault.file_system]
    cluster.form()
    if fault.cold:
        make_cold_keys(cluster)
    cluster.until("the cluster is not healthy", 30, lambda: cluster.status().get("healthy"))
    statuses, answered = [cluster.status()], []

    def count(call: Callable[[], object]) -> None:
        answered.append(bool(call()))

    with ExitStack() as running:
        for host in hosts:
            running.enter_context(fault.inject(host))
        running.enter_context(repeated(lambda: statuses.append(cluster.status(5)), 0.25))
        count(partial(cluster.put, 1, b"ready", seconds=CALL_S))
        time.sleep(fault.quiet_s)
        for i in cluster.members:
            for call in calls_at(cluster, i, fault.cold):
                running.enter_context(repeated(partial(count, call), 0.5))
        if fault.full_load:
            bench = cluster.holdfast(cluster.members, "bench", "put", "--clients=64", f"--duration={fault.seconds}s")
            count(lambda: subprocess.run(bench, capture_output=True).returncode == 0)
        else:
            time.sleep(fault.seconds)
    cluster.check()
    if fault.file_system == "fuse" and not all(host.fuse.ask("0 0 0") for host in hosts):
        raise Failure("the fault has hit no call of some member")
    figures, misses = judge(fault, statuses)
    if not all(answered):
        misses.append(f"{answered.count(False)} calls failed, the last with {cluster.last_error}")
    return f"{len(answered)} calls; {figures}", misses


def shared(sandboxes: Sandboxes, stores: list[Store], names: list[str]) -> bool:
    """Returns whether the first store holds in each row. They run one at a time, since some need the whole CPU."""
    holds = True
    for name, store in itertools.product(names, [each for each in stores if not each.is_etcd]):
        title = f"{name} {store.name}"
        result = sandboxes.run(title, partial(play, store, name))
        figures, misses = ("not played", [str(result)]) if isinstance(result, Failure) else result
        print(f"{title:38} {figures}{'  MISS' if misses else ''}", *misses, sep="\n    ", flush=True)
        holds = holds and not (misses and store == stores[0])
    return holds
