"""The points of the map, which of them to run next, and what their runs mean. No process is started here."""
import json
import statistics
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass, replace
from pathlib import Path

HOLDFAST, ETCD = "Holdfast", "etcd"
MIN_SHARE = 0.7
# The known misses of docs/limits.md, by fault, place and strength.
KNOWN_SHARES: dict[tuple[str, str, float], float] = {("bandwidth", "leader", 20): 0.55}
KNOWN_UNNAMED: set[tuple[str, str, float]] = {("bandwidth", "leader", 20)}
NAMED_WITHIN_S = 5
PLACES = ("leader", "follower", "all")


@dataclass(frozen=True)
class Fault:
    title: str
    unit: str
    strengths: tuple[float, ...]  # from mild to severe


FAULTS = {
    "fsync": Fault("Slow fsync", "ms", (10, 100, 500)),
    "delay": Fault("Link delay", "ms", (3, 20, 150)),
    "loss": Fault("Packet loss", "%", (1, 5, 15)),
    "bandwidth": Fault("Link bandwidth", "Mbit/s", (20, 5, 1)),
    "cpu": Fault("CPU share", "%", (50, 25, 5)),
    "apply": Fault("Slow apply", "ms", (5, 50, 400)),
}


@dataclass(frozen=True)
class Point:
    store: str
    fault: str  # of FAULTS, or "kill"
    place: str
    strength: float = 0
    members: int = 3
    fresh: bool = False  # the leader was elected a moment ago

    @property
    def reference(self) -> "Point | None":
        """The same cluster with that member killed."""
        return None if self.place == "all" or self.fault == "kill" else replace(self, fault="kill", strength=0)

    @property
    def where(self) -> str:
        place = "all members" if self.place == "all" else f"new {self.place}" if self.fresh else self.place
        return place if self.members == 3 else f"{place} of {self.members}"

    def __str__(self) -> str:
        strength = f" {self.strength:g} {FAULTS[self.fault].unit}" if self.fault in FAULTS else ""
        return f"{self.fault}{strength} at {self.where}"


@dataclass(frozen=True)
class Run:
    point: Point
    build: str
    baseline: float  # puts a second
    rate: float
    p99_ms: float | None = None
    failed: int = 0
    failover_s: float | None = None
    named_s: float | None = None
    said: str = ""  # by `status`: when it named the member, or else at the end
    others: float = 0  # the share of the machine's CPU time that other programs took

    @property
    def ratio(self) -> float:
        return self.rate / self.baseline


def plan(stores: list[str], faults: list[str], places: list[str], strengths: list[float], members: int = 3,
         fresh: bool = False) -> list[Point]:
    """The stores take turns, so that a drift of the machine hits them alike."""
    return [Point(store, fault, place, strength, members, fresh)
            for place in places for fault in faults for strength in strengths or FAULTS[fault].strengths
            for store in stores if (store, fault) != (ETCD, "apply")]


def whole_map(stores: list[str]) -> list[Point]:
    return (plan(stores, list(FAULTS), list(PLACES), []) + plan(stores, ["loss"], ["leader"], [], members=5)
            + plan(stores, ["delay"], ["leader"], [], fresh=True))


def read_runs(path: Path) -> list[Run]:
    runs = []
    for number, line in enumerate(path.read_text().splitlines() if path.exists() else [], 1):
        try:
            fields = json.loads(line)
            runs.append(Run(**{**fields, "point": Point(**fields["point"])}))
        except (ValueError, TypeError, KeyError):
            raise ValueError(f"line {number} of {path} is no run; remove it, or name another file") from None
    return runs


def append_run(path: Path, run: Run) -> None:
    with path.open("a") as file:
        file.write(json.dumps(asdict(run)) + "\n")


class Results:
    def __init__(self, runs: Iterable[Run]) -> None:
        self.runs: dict[Point, list[Run]] = {}
        for run in runs:
            self.add(run)

    def add(self, run: Run) -> None:
        """A run of another build replaces the earlier runs of its point."""
        self.runs[run.point] = [each for each in self.runs.get(run.point, []) if each.build == run.build] + [run]

    def median(self, point: Point) -> Run:
        return sorted(self.runs[point], key=lambda run: run.ratio)[(len(self.runs[point]) - 1) // 2]

    def share(self, point: Point) -> float:
        """Of the lower of two rates: without the fault, and with that member killed.

        Each rate is taken relative to the baseline of its own cluster, since the speed of a machine drifts. A store
        that a kill stops altogether is measured against its baseline.
        """
        killed = self.median(point.reference).ratio if point.reference in self.runs else 1
        return self.median(point).ratio / (min(1, killed) or 1)

    def miss(self, point: Point) -> str | None:
        """What the store falls short of. Faults at all members have no goal."""
        if point.reference is None:
            return None
        key = (point.fault, point.place, point.strength)
        bound = KNOWN_SHARES.get(key, MIN_SHARE)
        if self.share(point) < bound:
            return f"below {bound}"
        if self.is_unnamed(point) and key not in KNOWN_UNNAMED:
            return f"not named in {NAMED_WITHIN_S} s"
        return None

    def is_unnamed(self, point: Point) -> bool:
        """What the fault would have cost is unknown once the leader is replaced. So each such fault must be named."""
        run = self.median(point)
        is_named = run.named_s is not None and run.named_s <= NAMED_WITHIN_S
        return point.store != ETCD and run.failover_s is not None and not is_named

    def known_miss(self, point: Point) -> str | None:
        key, share = (point.fault, point.place, point.strength), self.share(point)
        bound = KNOWN_SHARES.get(key, MIN_SHARE)
        misses = []
        if bound <= share < MIN_SHARE:
            misses.append(f"a share of {share:.2f}, promised {MIN_SHARE} (fails below {bound})")
        if self.is_unnamed(point) and key in KNOWN_UNNAMED:
            misses.append(f"the leader was replaced, but not named in {NAMED_WITHIN_S} s")
        return f"known miss: {point}: {'; '.join(misses)}" if misses else None

    def is_below_etcd(self, point: Point) -> bool:
        """By more than the noise of single runs."""
        etcd = replace(point, store=ETCD)
        return point.fault != "kill" and etcd in self.runs and self.share(point) < 0.7 * min(1, self.share(etcd))

    def to_run(self, points: list[Point], max_runs: int) -> Iterator[Point]:
        """Each point once, after its reference. Then those in doubt again, Holdfast's first. Add each run meanwhile."""
        needed = list(dict.fromkeys(each for point in points for each in (point.reference, point) if each))
        yield from (point for point in needed if point not in self.runs)
        for point in sorted(needed, key=lambda each: each.store != HOLDFAST):
            if point not in self.runs:
                continue
            # A reference that is low by chance would flatter all of its curves.
            in_doubt = self.median(point).ratio < 0.9 if point.fault == "kill" else self.miss(point)
            if in_doubt or len(self.runs[point]) > 1:
                yield from [point] * (max_runs - len(self.runs[point]))

    def others(self) -> float:
        return statistics.median(run.others for runs in self.runs.values() for run in runs)

    def row(self, point: Point) -> str:
        run = self.median(point)
        notes = [f"MISS: {self.miss(point)}"] if point.store == HOLDFAST and self.miss(point) else []
        notes += ["below etcd"] if self.is_below_etcd(point) else []
        times = [("-" if value is None else f"{value:.1f}") for value in (run.p99_ms, run.failover_s, run.named_s)]
        return ROW.format(str(point), point.store, f"{self.share(point):.2f}", len(self.runs[point]),
                          f"{run.baseline:.0f}", f"{run.rate:.0f}", run.failed, *times,
                          "; ".join(filter(None, [*notes, run.said]))).rstrip()


ROW = "{:36} {:10} {:>5} {:>4} {:>8} {:>6} {:>6} {:>7} {:>10} {:>7}  {}"
HEADER = ROW.format("fault", "store", "share", "runs", "before/s", "left/s", "failed", "p99 ms", "failover s",
                    "named s", "status")
