"""Runs the points of the map: a new cluster for each, a baseline, the fault, and the rate that is left.

Sixteen writers call only members without the fault. A point's share is the rate from 3 to 6 s after the fault began,
divided by the lower of two rates: before the fault, and with that member killed. With a fault at one member, Holdfast
misses if the share is below 0.7. It also misses if the leader changes and `status` does not name the member within 5 s.
A point that misses is run three times, and its median counts. What loss costs depends on the machine's TCP congestion
control.
"""
import os
import threading
import time
from functools import partial
from pathlib import Path
from typing import Any

from cluster import Cluster, Store
from curves import HEADER, Point, Results, Run, append_run
from faults import Injection, cluster_for
from network import Process
from rig.processes import Failure
from sandbox import Sandboxes

WRITERS = 16
BASELINE_S, REACTION_S = 2, 3
STATUS_EVERY_S = 0.4  # so that one answer comes shortly before 5 s


def cpu_s() -> tuple[float, float]:
    """The CPU time of this machine, and that of this sandbox."""
    user, nice, system, _, _, irq, softirq, steal = map(int, Path("/proc/stat").read_text().split()[1:9])
    own = 0
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            own += sum(map(int, stat.read_text().rsplit(")", 1)[1].split()[11:15]))
        except OSError:
            pass  # it has just ended
    ticks = os.sysconf("SC_CLK_TCK")
    return (user + nice + system + irq + softirq + steal) / ticks, own / ticks


def names(status: dict[str, Any], victims: list[int]) -> bool:
    wanted = {f"n{i}" for i in victims}
    return any({each["member"], each["other"]} & wanted for each in status["conditions"])


class StatusWatch(threading.Thread):
    """Notes when `holdfast status` first names a victim. It asks from the baseline to the end, since that costs CPU."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.cluster, self.began = cluster, time.monotonic()
        self.victims: list[int] = []
        self.named_s: float | None = None
        self.said = ""

    def expect(self, victims: list[int]) -> None:
        self.began, self.victims = time.monotonic(), victims

    def run(self) -> None:
        while not self.cluster.store.is_etcd:
            time.sleep(STATUS_EVERY_S - (time.monotonic() - self.began) % STATUS_EVERY_S)
            victims, status = self.victims, self.cluster.status()
            if self.named_s is None:
                self.said = status["summary"]
                self.named_s = time.monotonic() - self.began if names(status, victims) else None


def begin_load(cluster: Cluster, place: str, leader: int) -> tuple[list[int], Process]:
    """Returns the members that will get the fault, and a load that does not call them."""
    if place == "all":
        return cluster.members, cluster.load([], f"-writers={WRITERS}", "-timeout=10s")
    victims = [leader if place == "leader" else leader % len(cluster.members) + 1]
    # etcd loses the puts that it has forwarded to a dead leader. Their writers must be back before the rate counts.
    return victims, cluster.load(victims, f"-writers={WRITERS}", "-timeout=2s")


def elect_another(cluster: Cluster, leader: int) -> int:
    """The leader crashes, and comes back as a follower."""
    cluster.kill(leader)
    cluster.until("nobody was elected", 30, cluster.leader)
    cluster.start(leader)
    cluster.until("the old leader did not come back", 30, lambda: cluster.put(leader, b"ready"))
    return cluster.until("nobody leads", 30, cluster.leader)


def measure(store: Store, point: Point, warm_up_s: float, seconds: float) -> Run:
    cluster = cluster_for(point.fault, store, point.members)
    leader = cluster.form()
    began, cpu_before = time.monotonic(), cpu_s()
    victims, load = begin_load(cluster, point.place, leader)
    watch = StatusWatch(cluster)
    watch.start()
    time.sleep(warm_up_s)
    load.ask()
    time.sleep(BASELINE_S)
    baseline = load.ask()
    if not baseline["rate"]:
        raise Failure("the cluster took no write before the fault")
    if cluster.until("nobody leads", 30, cluster.leader) != leader:
        raise Failure("the leader changed before the fault")
    if point.fresh:
        load.popen.kill()
        victims, load = begin_load(cluster, point.place, elect_another(cluster, leader))
        time.sleep(0.2)  # the load learns who leads

    load.ask()
    watch.expect(victims)
    Injection(cluster, point.fault, point.strength, victims).switch(True)
    time.sleep(max(0, watch.began + REACTION_S - time.monotonic()))
    reaction = load.ask()
    time.sleep(seconds)
    left = load.ask()

    cluster.check()
    changes = reaction["leader_changes"] + [REACTION_S + each for each in left["leader_changes"]]
    machine_s, own_s = (now - then for now, then in zip(cpu_s(), cpu_before))
    return Run(point, store.build, baseline["rate"], left["rate"], left["p99_ms"], left["failed"],
               failover_s=min(changes, default=None), named_s=watch.named_s, said=watch.said,
               others=max(0, machine_s - own_s) / (time.monotonic() - began) / (os.cpu_count() or 1))


def sweep(sandboxes: Sandboxes, stores: list[Store], points: list[Point], results: Results, path: Path, max_runs: int,
          warm_up_s: float, seconds: float) -> bool:
    """Adds runs to `results` and to the file. Returns whether each point has one."""
    by_name = {store.name: store for store in stores}
    is_complete = True
    print(HEADER, flush=True)
    for point in results.to_run(points, max_runs):
        name = f"{point.store} {point} {len(results.runs.get(point, [])) + 1}"
        run = sandboxes.run(name, partial(measure, by_name[point.store], point, warm_up_s, seconds))
        if isinstance(run, Failure):
            is_complete = False
            print(f"{point!s:36} {point.store:10} FAILED: {run}", flush=True)
            continue
        append_run(path, run)
        results.add(run)
        print(results.row(point), flush=True)
    return is_complete
