"""Whether the promises hold for the faults of real_faults.py, while clients call each member, the sick one too.

At each member, etcd's Go client gets, watches, holds a lock, and begins 25 puts a second, whatever became of the
earlier ones. Holdfast's own client writes beside them. A member that exits is started again after 2 s. The rows
`…-loaded` repeat loss, delay and a slow disk under 400 kB of puts a second. Holdfast misses unless:

- puts and gets pause for at most 1.5 s, watches for 4 s, and the lock is kept, at each member with working links;
- `status` names the cause within 2 s, says nothing false, and clears (jepsen/check/diagnoses.h);
- each member and each watch has each acknowledged write.

A row of KNOWN_MISSES fails only beyond its own bounds.
"""
import base64
import itertools
import json
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from time import monotonic as now

from cluster import Cluster, Store, encoded
from network import Process
from real_faults import FAULTS, Host, repeated, run
from rig.processes import Failure
from sandbox import Sandboxes

MAX_CLEARING_S = 20
# A member first waits for its own state, and then lets another one feed its watches.
MAX_WATCH_PAUSE_S = 4
AFTER_S, RESTART_S = 4, 2
RATE, COLD_KEYS = 25, 600
LAYOUT = "{:38} {:>7} {:>7} {:>7} {:>7} {:>7} {:>7}  {:22} {}"


@dataclass(frozen=True)
class Bounds:
    pause_s: float = 1.5
    naming_s: int = 2
    sick_takes_puts: bool = True


PROMISED = Bounds()
# By fault and place: the bounds beyond which such a row has got worse. docs/limits.md explains each.
KNOWN_MISSES = {
    (FAULTS["reads-slow"], "follower"): Bounds(naming_s=4),
    (FAULTS["loss-10"], "leader"): Bounds(naming_s=4),
    (FAULTS["loss-5"], "leader"): Bounds(naming_s=4),
    (FAULTS["loss-5"], "follower"): Bounds(naming_s=4),
    (FAULTS["loss-5-loaded"], "leader"): Bounds(naming_s=4),
    (FAULTS["no-descriptors"], "leader"): Bounds(sick_takes_puts=False),  # it cannot connect to its successor
    (FAULTS["narrow"], "follower"): Bounds(naming_s=4),
    (FAULTS["narrow"], "leader"): Bounds(pause_s=4, naming_s=5),
}


@dataclass
class Verdict:
    cells: list[str] = field(default_factory=list)
    misses: list[str] = field(default_factory=list)
    known: list[str] = field(default_factory=list)

    def judge(self, what: str, seconds: float, promised_s: float, limit_s: float) -> None:
        words = f"{what} {seconds:.2f} s, promised {promised_s:g} s"
        if seconds > limit_s:
            self.misses.append(words)
        elif seconds > promised_s:
            self.known.append(f"{words} (fails above {limit_s:g} s)")


def longest_pause(times: list[float], began: float, ended: float) -> float:
    moments = [began, *(each for each in times if began < each < ended), ended]
    return max(later - earlier for earlier, later in itertools.pairwise(moments))


def make_cold_keys(cluster: Cluster) -> None:
    """Writes the keys that clients will use, each a block large, and empties the caches by a restart."""
    for i, first in itertools.product(cluster.members, range(0, COLD_KEYS, 50)):
        puts = [{"request_put": {"key": encoded(b"port/%d/%06d" % (i, number)), "value": encoded(bytes(4096))}}
                for number in range(first, first + 50)]
        cluster.until("no keys were written", 30, partial(cluster.call, 1, "kv/txn", {"success": puts}))
    for i in cluster.members:
        cluster.signal(i, signal.SIGTERM)
        cluster.running[i].popen.wait()
        cluster.start(i)
        cluster.until(f"n{i} has not returned", 30, partial(cluster.put, i, b"ready"))


class Trial:
    def __init__(self, store: Store, name: str) -> None:
        self.fault, self.cluster, self.is_holdfast = FAULTS[name], Cluster(store), not store.is_etcd
        self.hosts = {i: Host(self.cluster, i, self.fault.file_system) for i in self.cluster.members}
        self.cluster.logs_on_volume = self.fault.logs_on_volume
        self.exited_at: dict[int, float] = {}
        self.have_exited: set[int] = set()
        self.statuses: list[tuple[float, dict]] = []
        self.verdict = Verdict()
        self.cluster.form()
        if self.fault.cold:
            make_cold_keys(self.cluster)

    def wait(self, seconds: float, done: Callable[[], bool] = lambda: False) -> None:
        """Meanwhile a member that exits is started again, as by a service manager."""
        end = now() + seconds
        while now() < end and not done():
            for i, process in self.cluster.running.items():
                if process.popen.poll() is not None:
                    self.have_exited.add(i)
                    if now() > self.exited_at.setdefault(i, now()) + RESTART_S:
                        del self.exited_at[i]
                        self.cluster.start(i)
            time.sleep(0.05)

    def ask_status(self) -> None:
        told = self.cluster.status() if self.is_holdfast else {"healthy": bool(self.cluster.leader()), "summary": ""}
        self.statuses.append((now(), told))
        with open("status.log", "a") as log:
            print(f"{now():.2f}", told["summary"], file=log)

    def play(self, place: str) -> None:
        cluster, fault = self.cluster, self.fault
        self.bounds = KNOWN_MISSES.get((fault, place), PROMISED)
        self.clients = Process("clients", cluster.store.rig, "clients", f"-certs={cluster.client_certs}",
                               f"-puts={RATE}", f"-gets={fault.get_rate}", f"-bytes={fault.value_bytes}",
                               f"-keys={COLD_KEYS}", "-ttl=5",
                               *(f"https://{cluster.host_of(i)}:2379" for i in cluster.members))
        self.clients.ask("stop" if fault.quiet else "write")
        if self.is_holdfast:
            bench = subprocess.Popen(cluster.holdfast(
                cluster.members, "--write-out=json", "bench", "put", "--clients=1", f"--rate={RATE}",
                f"--value-size={fault.value_bytes}", f"--key-space={1 << 40}",
                f"--duration={1000 * (fault.warm_s + fault.seconds + AFTER_S):.0f}ms"), stdout=subprocess.PIPE)
        self.wait(fault.warm_s)
        leader = cluster.until("nobody leads", 30, cluster.leader)
        self.victim = leader if place == "leader" else leader % len(cluster.members) + 1
        self.began = now()
        with repeated(self.ask_status, 0.25):
            with fault.inject(self.hosts[self.victim]):
                self.clients.ask("write")
                self.wait(fault.seconds)
                self.healed = now()
            self.wait(AFTER_S)
            self.wait(MAX_CLEARING_S - AFTER_S, lambda: all(told.get("healthy") for _, told in self.statuses[-4:]))
            self.ended = now()
        self.wait(MAX_CLEARING_S, lambda: not any(each["pending"] for each in self.clients.ask("stop")))
        self.seen = dict(zip(cluster.members, self.clients.ask("stop")))
        self.native = json.loads(bench.communicate()[0]) if self.is_holdfast else {}

    def judge_pauses(self) -> None:
        def add(what: str, seconds: float, promised_s: float = PROMISED.pause_s, is_judged: bool = True) -> None:
            self.verdict.cells.append(f"{seconds:.1f}" if is_judged else f"({seconds:.1f})")
            if is_judged:
                self.verdict.judge(f"{what} paused for", seconds, promised_s, max(promised_s, self.bounds.pause_s))

        def pause(kind: str, members: list[int]) -> float:
            return max(longest_pause(self.seen[i][kind], self.began, self.ended) for i in members)

        serves = self.fault.serves and self.victim not in self.have_exited
        others = [i for i in self.seen if i != self.victim]
        serving = list(self.seen) if serves else others
        add("puts at other members", pause("puts", others))
        self.verdict.cells.append(str(sum(self.seen[i]["failed"] for i in others)))
        add(f"puts at n{self.victim} (last error: {self.seen[self.victim]['error'] or 'none'})",
            pause("puts", [self.victim]), is_judged=serves and self.bounds.sick_takes_puts)
        add("gets", pause("gets", serving))
        add("a watch", pause("events", serving), MAX_WATCH_PAUSE_S)
        if self.is_holdfast:
            add("Holdfast's own client", self.native["longest_gap_ms"] / 1000)
        else:
            self.verdict.cells.append("-")
        self.verdict.misses += [f"the lock at n{i} was lost" for i in serving if self.seen[i]["lost_lock"]]

    def judge_diagnoses(self, judge: Path) -> str:
        def ms(moment: float) -> int:
            return round(1000 * (moment - self.began))

        fault = self.fault
        lines = [f"{fault.truth} n{self.victim} 0 {ms(self.healed)} {fault.must_be_named:d} {fault.comes_and_goes:d} "
                 f"{1000 * self.bounds.naming_s} {1000 * MAX_CLEARING_S}"]
        for (at, told), (until, _) in itertools.pairwise([*self.statuses, (now(), {})]):
            said = [f"{each['condition']}/{each['stage']}".rstrip("/") +
                    f" {each['member']} {each['other'] or '-'} {each['reason']}" for each in told["conditions"]]
            said += [f"unreachable {each['name'] or '?'} - {each['error']}"
                     for each in told["members"] if not each["reachable"]]
            lines += [f"{ms(at)} {ms(until)} {each}" for each in said]
        first, *violations = run(judge, stdin="\n".join(lines) + "\n").splitlines()
        self.verdict.misses += violations
        if not self.statuses[-1][1].get("healthy"):
            self.verdict.misses.append(f"in the end: {self.statuses[-1][1]['summary']}")
        after_ms, _, cause = first.partition(" ")
        if cause and self.bounds.naming_s > PROMISED.naming_s and not violations:
            self.verdict.judge("named after", int(after_ms) / 1000, PROMISED.naming_s, self.bounds.naming_s)
        return f"{cause} {int(after_ms) / 1000:.1f}" if cause else "-"

    def below(self, i: int, folder: bytes) -> dict[str, int]:
        body = {"key": encoded(folder + b"/"), "range_end": encoded(folder + b"0"), "keys_only": True}
        reply = self.cluster.until(f"n{i} serves no read", 30, partial(self.cluster.call, i, "kv/range", body))
        return {base64.b64decode(each["key"]).decode(): int(each["mod_revision"]) for each in reply.get("kvs", [])}

    def judge_data(self) -> None:
        """Each member and each watch must have each acknowledged put. Those of Holdfast's client are only counted."""
        puts = {pair for each in self.seen.values() for pair in each["revisions"].items()}
        revisions = {revision for _, revision in puts}
        self.wait(MAX_CLEARING_S, lambda: all(revisions <= set(each["watched"]) for each in self.clients.ask("stop")))
        for i, each in zip(self.seen, self.clients.ask("stop")):
            if not revisions <= set(each["watched"]) or each["watched"] != sorted(set(each["watched"])):
                self.verdict.misses.append(f"the watch at n{i} has missed, repeated or reordered events")
            lost = len(puts - self.below(i, b"port").items())
            if lost := lost + max(0, self.native.get("operations", 0) - len(self.below(i, b"bench"))):
                self.verdict.misses.append(f"n{i} has LOST {lost} acknowledged writes")


def play(store: Store, name: str, place: str, judge: Path) -> Verdict:
    trial = Trial(store, name)
    trial.play(place)
    trial.judge_pauses()
    trial.verdict.cells.append(trial.judge_diagnoses(judge) if trial.is_holdfast else "-")
    trial.judge_data()
    return trial.verdict


def build_volume(rig: Path) -> None:
    run("cc", "-O2", Path(__file__).with_name("faulty_volume.c"), "-o", rig.with_name("faulty_volume"),
        *run("pkg-config", "--cflags", "--libs", "fuse3").split())


def real(sandboxes: Sandboxes, stores: list[Store], names: list[str], places: list[str], judge: Path,
         jobs: int) -> bool:
    """Returns whether each row was played, and the first store has kept the promises in all."""
    if not judge.exists():
        raise Failure(f"{judge} is missing; run: scripts/build release {judge.name}")
    rows = list(itertools.product(names, places, stores))
    trials = [(f"{name}/{place} {store.name}", partial(play, store, name, place, judge)) for name, place, store in rows]
    print("The longest pauses in seconds: of puts at the other members and at the sick one, of gets, of watches, and",
          "of Holdfast's own client. In brackets: that member cannot serve. Failed: puts at the others.", sep="\n")
    print(LAYOUT.format("", "others", "failed", "sick", "gets", "watches", "own", "named as, after", ""), flush=True)
    failed = 0
    for (*_, store), (title, result) in zip(rows, sandboxes.run_all(trials, jobs)):
        if isinstance(result, Failure):
            failed += 1
            print(f"{title}: {result}", flush=True)
            continue
        misses = result.misses if store == stores[0] else []
        failed += bool(misses)
        print(LAYOUT.format(title, *result.cells, "MISS" if misses else "").rstrip(), *misses, sep="\n    ", flush=True)
        if result.known and store == stores[0]:
            print(f"    known miss: {title}: {'; '.join(result.known)}", flush=True)
    print(f"{failed} of {len(rows)} rows have failed")
    return not failed
