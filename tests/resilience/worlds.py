"""Worlds in which all disks or all links are slow. In each, a cluster must live through the same steps.

With all fsyncs at 200, 700 or 1,500 ms, round trips of 150, 280 or 400 ms, or links of 10 Mbit/s, it must form, serve
at each member, fail over, and repair a member by snapshot. At 10 Mbit/s no link may carry more than 1.3 times the
values, or the snapshot. Only the snapshot needs a flag, --log-bytes-max.
"""
import os
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from cluster import Cluster, Store, encoded
from rig.processes import Failure
from sandbox import Sandboxes

CALL_S = 30
ROUNDS = 3
MAX_OVERHEAD = 1.3


@dataclass(frozen=True)
class World:
    fsync_ms: float | None = None
    rtt_ms: float = 0
    mbit: float = 0
    value_bytes: int = 0


def world_of(name: str) -> World:
    kind, _, strength = name.partition(":")
    worlds = {"fsync": World(fsync_ms=float(strength)), "rtt": World(rtt_ms=float(strength)),
              "mbit": World(rtt_ms=20, mbit=float(strength), value_bytes=1_400_000)}
    return worlds[kind]


REPAIR_FSYNCS = 100  # of a start and the install of a snapshot
WORLDS = ["fsync:200", "fsync:700", "fsync:1500", "rtt:150", "rtt:280", "rtt:400", "mbit:10"]


class Life:
    """Each step raises Failure, or returns what is worth saying."""

    def __init__(self, store: Store, world: World, seconds: float) -> None:
        self.cluster, self.world, self.seconds = Cluster(store, fsync_ms=world.fsync_ms), world, seconds
        self.seconds += REPAIR_FSYNCS * (world.fsync_ms or 0) / 1000
        self.payload = 0  # the bytes of all large values
        self.dead = self.snapshot_bytes = 0

    def until(self, complaint: str, attempt: Callable[[], int | None]) -> int:
        return self.cluster.until(complaint, self.seconds, attempt)

    def slow_down(self, on: bool) -> None:
        cluster, world = self.cluster, self.world
        if world.fsync_ms is None:
            cluster.network.impair(cluster.members if on else [], delay_ms=world.rtt_ms / 2, mbit=world.mbit)
            return
        for i in cluster.members:
            cluster.delay_fsyncs(i, world.fsync_ms if on else 0)

    def indexes(self, field: str) -> dict[int, int]:
        return {int(each["name"][1:]): each[field] for each in self.cluster.status(5)["members"] if field in each}

    def catch_up(self, *members: int) -> None:
        goal = max(self.indexes("commit").values(), default=1)

        def have_applied() -> bool:
            applied = self.indexes("applied")
            return all(applied.get(i, 0) >= goal for i in members)

        self.until(f"index {goal} was not applied", have_applied)

    def put_large(self, i: int, size: int) -> None:
        if not self.cluster.put(i, b"large-%d" % self.payload, os.urandom(size), CALL_S):
            raise Failure(f"a put of {size:,} bytes at n{i} failed")
        self.payload += size

    def overhead_since(self, before: list[int], payload: int) -> str:
        overhead = max(now - then for now, then in zip(self.cluster.network.carried(), before)) / payload
        words = f"{overhead:.2f} times the payload of {payload / 1e6:.1f} MB crossed the busiest link"
        if overhead > MAX_OVERHEAD:
            raise Failure(words)
        return words

    def first_write(self) -> str:
        self.until("no write succeeded", lambda: any(self.cluster.put(i, b"k", seconds=CALL_S)
                                                     for i in self.cluster.running))
        return ""

    def forms(self) -> str:
        self.slow_down(True)
        self.cluster.start()
        return self.first_write()

    def serves_at(self, i: int) -> int:
        """Writes and reads until that has worked several times in a row. Returns how often it failed."""
        key, rounds = b"n%d" % i, []

        def works_steadily() -> bool:
            value = os.urandom(8)
            read = self.cluster.put(i, key, value, CALL_S) and self.cluster.call(i, "kv/range", {"key": encoded(key)},
                                                                                 CALL_S)
            if read and [each["value"] for each in read.get("kvs", [])] != [encoded(value)]:
                raise Failure(f"n{i} did not return the value that it had just acknowledged")
            rounds.append(bool(read))
            return rounds[-ROUNDS:] == [True] * ROUNDS

        self.until(f"n{i} did not serve {ROUNDS} puts and linearizable reads in a row", works_steadily)
        return rounds.count(False)

    def serves(self) -> str:
        with ThreadPoolExecutor() as pool:
            failed = sum(pool.map(self.serves_at, self.cluster.running))
        return f"after {failed} failed calls" if failed else ""

    def carries_large_values(self) -> str:
        before = self.cluster.network.carried()
        for i in self.cluster.members:
            self.put_large(i, self.world.value_bytes)
        self.catch_up(*self.cluster.members)
        self.serves()  # what is still queued on a link counts, too
        return self.overhead_since(before, self.payload)

    def status(self) -> str:
        return self.cluster.status(5)["summary"]

    def fails_over(self) -> str:
        self.dead = self.until("nobody leads", self.cluster.leader)
        self.cluster.kill(self.dead)
        return self.first_write()

    def cuts_its_log(self) -> str:
        """With default flags that takes 256 MB of writes. So the others restart with a short log, in a fast world."""
        cluster, others = self.cluster, list(self.cluster.running)
        dead_last = max(self.indexes("last").values(), default=0)
        self.slow_down(False)
        cluster.flags.append("--log-bytes-max=65536")
        for i in others:
            cluster.kill(i)
        cluster.start(*others)
        self.first_write()

        def is_cut() -> bool:
            self.put_large(others[0], 100_000)
            return min(self.indexes("first").values(), default=0) > dead_last + 1

        self.until("the log was not cut", is_cut)
        save = cluster.holdfast(others, f"--timeout={CALL_S}s", "snapshot", "save", "snapshot")
        self.until("no snapshot was saved", lambda: subprocess.run(save, capture_output=True).returncode == 0)
        self.snapshot_bytes = os.path.getsize("snapshot")
        return f"a snapshot has {self.snapshot_bytes / 1e6:.1f} MB, for {self.payload / 1e6:.1f} MB of values"

    def repairs_by_snapshot(self) -> str:
        self.slow_down(True)
        before = self.cluster.network.carried()
        self.cluster.start(self.dead)
        self.catch_up(self.dead)
        return self.overhead_since(before, self.snapshot_bytes) if self.world.mbit else ""


def live(store: Store, world: World, seconds: float) -> tuple[bool, list[str]]:
    life = Life(store, world, seconds)
    lines: list[str] = []
    steps = [life.forms, life.serves, *([life.carries_large_values] if world.value_bytes else []), life.status,
             life.fails_over, life.serves, life.cuts_its_log, life.repairs_by_snapshot, life.serves]
    for step in steps:
        name, began = step.__name__.replace("_", " "), time.monotonic()
        life.cluster.last_error = "none"
        try:
            words = step()
        except Failure as error:
            return False, [*lines, f"{name:21} FAILED: {error}", f"{'last failed call':30} {life.cluster.last_error}",
                           f"{'status':30} {life.status()}"]
        lines.append(f"{name:21} {time.monotonic() - began:5.1f} s  {words}".rstrip())
    return True, lines


def worlds(sandboxes: Sandboxes, stores: list[Store], names: list[str], seconds: float) -> bool:
    """Returns whether the first store holds in all of them. They mostly wait, so they run side by side."""
    holds = True
    for store in stores:
        trials = [(f"{store.name} {name}", partial(live, store, world_of(name), seconds)) for name in names]
        for name, result in sandboxes.run_all(trials, jobs=len(trials)):
            is_ok, lines = (False, [str(result)]) if isinstance(result, Failure) else result
            print(f"{name}: {'ok' if is_ok else 'MISS'}", *lines, sep="\n  ", flush=True)
            holds &= is_ok or store is not stores[0]
    return holds
