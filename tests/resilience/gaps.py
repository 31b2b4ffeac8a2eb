"""The longest gap between acknowledged writes when the leader is killed, and when its disk hangs.

Holdfast misses if its median gap is more than 10 ms above the longest gap of the other build.
"""
import statistics
import time
from functools import partial

from cluster import Store
from faults import Injection, cluster_for
from rig.processes import Failure
from sandbox import Sandboxes

GAPS = {"kill": ("kill", 0), "hang": ("fsync", 3_600_000)}
RATE = 500
RESOLUTION_MS = 10


def measure(store: Store, name: str, seconds: float) -> tuple[float, float]:
    """Returns the gap, and the time until another member leads. Both are milliseconds."""
    fault, strength = GAPS[name]
    cluster = cluster_for(fault, store)
    leader = cluster.form()
    # Puts begin at a fixed rate, so the gap does not depend on when a client gives up.
    load = cluster.load([leader], f"-rate={RATE}", "-timeout=2s")
    time.sleep(1)
    load.ask()
    Injection(cluster, fault, strength, [leader]).switch(True)
    time.sleep(seconds)
    window = load.ask()
    return window["max_gap_ms"], 1000 * min(window["leader_changes"], default=float("inf"))


def spread(values: list[float]) -> str:
    return f"{min(values):.0f} / {statistics.median(values):.0f} / {max(values):.0f}"


def gaps(sandboxes: Sandboxes, stores: list[Store], names: list[str], seconds: float, runs: int) -> bool:
    """Returns whether the median gap of the first store is within what each other store shows."""
    holds = True
    print(f"{'':16} {'gap, ms':22} failover, ms (min / median / max of {runs} runs)", flush=True)
    for name in names:
        measured: dict[Store, list[tuple[float, float]]] = {store: [] for store in stores}
        for turn in range(runs):
            for store in stores:
                result = sandboxes.run(f"{store.name} {name} {turn + 1}", partial(measure, store, name, seconds))
                if isinstance(result, Failure):
                    raise result
                measured[store].append(result)
        gaps_ms = {store: [gap for gap, _ in each] for store, each in measured.items()}
        for store in stores:
            is_shorter = max(gaps_ms[store]) + RESOLUTION_MS < statistics.median(gaps_ms[stores[0]])
            note = f"MISS: the gaps of {stores[0].name} are longer" if is_shorter else ""
            failovers = spread([failover for _, failover in measured[store]])
            print(f"{name:5} {store.name:10} {spread(gaps_ms[store]):22} {failovers:22} {note}".rstrip(), flush=True)
            holds &= not is_shorter
    return holds
