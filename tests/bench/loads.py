"""The loads of Kubernetes and of service discovery. driver/ makes them; this starts it, and makes a table of its
figures."""
import itertools
import json
import statistics
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from clients import driver
from figures import spread
from members import Members

# The loads of one group share their clusters. Each group gets new ones, so that no load pays for an earlier one.
GROUPS = (("idle",), ("writes", "lists", "compaction"), ("hot",), ("watchers",), ("fanout",), ("leases",),
          ("large",), ("lasting",), ("steady",), ("quiet", "commands", "links"))
LOADS = [load for group in GROUPS for load in group]
SIZES = {"pods": 20_000, "updates": 3000, "versions": 100_000, "watchers": 10_000, "subscribers": 1000, "leases": 5000,
         "records": 187_500, "kept": 100_000}
GROWING = ["writes", "lists", "hot", "watchers"]  # the loads that are compared at two sizes
GROWTH = 10


@dataclass
class Figure:
    """What one system has used in one turn."""
    row: str
    unit: str  # empty if what has failed was not measured
    system: str
    turn: int  # the number of the round; 0: one figure for all rounds
    value: float
    failure: str


def sizes_at(scale: float, rounds: int) -> dict[str, int]:
    return {name: max(rounds, round(scale * size)) for name, size in SIZES.items()}


def grown(sizes: dict[str, int]) -> dict[str, int]:
    """The store is larger, and the turns are the same."""
    return {name: size if name == "updates" else GROWTH * size for name, size in sizes.items()}


def size_words(sizes: dict[str, int]) -> str:
    return ("{pods:,} pods of 2 to 8 KB, {versions:,} versions of the hot key, {watchers:,} watchers of own keys"
            .format(**sizes))


def run_loads(sized: list[tuple[Members, dict[str, int]]], loads: list[str], rounds: int,
              growth: bool, folder: Path) -> Iterator[Figure]:
    """Raises RuntimeError if the driver or a member ends."""
    stores = [{"name": members.name, "endpoints": members.store.endpoints, "certs": members.store.certs,
               "pids": members.pids, "size": sizes, "folder": str(folder)} for members, sizes in sized]
    order = {"stores": stores, "loads": [each for each in loads if each not in ("commands", "links")],
             "rounds": rounds, "growth": growth}
    with subprocess.Popen([driver(), "loads", json.dumps(order)], stdout=subprocess.PIPE, encoding="utf-8") as program:
        try:
            for line in program.stdout or ():
                for members, _ in sized:
                    members.check()
                yield Figure(**json.loads(line))
            if program.wait() != 0:
                raise RuntimeError(f"the driver of {', '.join(loads)} ended with {program.returncode}")
        finally:
            program.kill()


def time_restarts(everybody: list[Members], rounds: int) -> Iterator[Figure]:
    for turn, members in itertools.product(range(1, rounds + 1), everybody):
        seconds = members.restart()
        members.wait_until_quiet()
        yield Figure("large state: kill all members", "s until a write", members.name, turn, seconds, "")


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}"


@dataclass
class LoadResults:
    title: str
    about: list[str] = field(default_factory=list)
    pairs: list[tuple[str, str]] = field(default_factory=list)  # (A, B): A is to be divided by B
    figures: list[Figure] = field(default_factory=list)

    def add(self, figure: Figure, say: Callable[[str], None]) -> None:
        self.figures.append(figure)
        say(f"{figure.row}: {figure.system}: "
            + (f"FAILED: {figure.failure}" if figure.failure else f"{number(figure.value)} {figure.unit}"))

    def failures(self) -> list[str]:
        return list(dict.fromkeys(f"FAILED: {each.system}, {each.row}: {each.failure}"
                                  for each in self.figures if each.failure))

    def table(self) -> list[list[str]]:
        """The median of each system, and the ratios within the rounds. A row in which a system has failed has none."""
        systems = list(dict.fromkeys(each.system for each in self.figures))
        failed = {(each.row, each.system) for each in self.figures if each.failure}
        values: dict[tuple[str, str], dict[str, dict[int, float]]] = {}
        for each in self.figures:
            if each.unit:
                turns = values.setdefault((each.row, each.unit), {}).setdefault(each.system, {})
                if (each.row, each.system) not in failed:
                    turns[each.turn] = each.value
        rows = [["Load", "Unit", *systems, *(" / ".join(pair) for pair in self.pairs)]]
        for (row, unit), of in values.items():
            medians = [number(statistics.median(of[system].values())) if of.get(system)
                       else "FAILED" if (row, system) in failed else "unknown" for system in systems]
            ratios = [spread([value / of[b][turn] for turn, value in of.get(a, {}).items()
                              if value > 0 and of.get(b, {}).get(turn, 0) > 0], 2) for a, b in self.pairs]
            rows.append([row, unit, *medians, *ratios])
        return rows
