"""What a member that runs, but cannot serve, costs the clients that have all endpoints.

Six of etcd's Go clients each keep a lease of 5 s, and together begin 252 calls a second. Half of these are puts. Each
has a timeout of 10 s, and none is repeated. The member is cut off from its peers, restarts with an empty directory, or
is removed. Holdfast misses if a lease is lost, or if a call fails that begins more than 2 s after the fault.
"""
import itertools
import shutil
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial

from cluster import Cluster, Store
from network import Process
from real_faults import Host, firewall
from rig.processes import Failure, until
from sandbox import Sandboxes

WARM_S, FAULT_S, GRACE_S = 3, 15, 2
LAYOUT = "{:38} {:>7} {:>7} {:>10} {:>12}  {}"


def cut_off(host: Host, healing: ExitStack) -> None:
    healing.enter_context(firewall("drop")(host))


def empty(host: Host, _: ExitStack) -> None:
    cluster = host.cluster
    cluster.kill(host.i)
    for each in host.volume.iterdir():
        shutil.rmtree(each) if each.is_dir() else each.unlink()
    cluster.founds = False
    cluster.start(host.i)


def removed(host: Host, _: ExitStack) -> None:
    cluster = host.cluster
    member = cluster.call(host.i, "maintenance/status", {})["header"]["member_id"]
    other = host.i % len(cluster.members) + 1
    if not cluster.call(other, "cluster/member/remove", {"ID": member}, seconds=10):
        raise Failure(f"no member was removed: {cluster.last_error}")


FAULTS: dict[str, Callable[[Host, ExitStack], None]] = {
    "member-cut-off": cut_off, "member-empty": empty, "member-removed": removed}


def play(store: Store, name: str, place: str) -> tuple[list[int], list[str]]:
    """Returns the figures of the row, and the misses."""
    cluster = Cluster(store)
    hosts = {i: Host(cluster, i, "tmpfs") for i in cluster.members}
    cluster.form()
    time.sleep(WARM_S)  # etcd removes no member in its first 5 s
    clients = Process("clients", store.rig, "roam", f"-certs={cluster.client_certs}",
                      *(f"https://{cluster.host_of(i)}:2379" for i in cluster.members))
    clients.ask("call")
    time.sleep(WARM_S)
    leader = cluster.until("nobody leads", 30, cluster.leader)
    began = time.monotonic()
    with ExitStack() as healing:
        FAULTS[name](hosts[leader if place == "leader" else leader % len(cluster.members) + 1], healing)
        time.sleep(FAULT_S)
        if not until(lambda: not clients.ask("stop")["pending"], 30):
            raise Failure("calls have outlasted their timeout")
        seen = clients.ask("stop")
    calls = [each for each in seen["calls"] if each["ended"] > began]
    failed = [each["began"] - began for each in calls if each["failed"]]
    late = sum(after_s > GRACE_S for after_s in failed)
    misses = [f"{late} late calls have failed, the last with: {seen['error']}"] * bool(late)
    misses += [f"{seen['lost_leases']} leases were lost"] * bool(seen["lost_leases"])
    return [len(calls), len(failed), late, seen["lost_leases"]], misses


def roaming(sandboxes: Sandboxes, stores: list[Store], names: list[str], places: list[str], jobs: int) -> bool:
    """Returns whether each row was played, and the first store holds in all."""
    rows = list(itertools.product(names, places, stores))
    trials = [(f"{name}/{place} {store.name}", partial(play, store, name, place)) for name, place, store in rows]
    print(f"Clients with all endpoints. Late: the call began more than {GRACE_S} s after the fault.")
    print(LAYOUT.format("", "calls", "failed", "late ones", "lost leases", "").rstrip(), flush=True)
    holds = True
    for (*_, store), (title, result) in zip(rows, sandboxes.run_all(trials, jobs)):
        if isinstance(result, Failure):
            holds = False
            print(f"{title}: {result}", flush=True)
            continue
        figures, misses = result
        misses = misses if store == stores[0] else []
        holds = holds and not misses
        print(LAYOUT.format(title, *figures, "MISS" if misses else "").rstrip(), *misses, sep="\n    ", flush=True)
    return holds
