"""The command line of scripts/resilience."""
import argparse
import hashlib
import math
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import calm
import gaps
import real
import roaming
import saturation
import shared
import worlds
from cluster import MAX_MEMBERS, Store, make_certs
from curves import ETCD, FAULTS, HEADER, HOLDFAST, PLACES, Point, Results, plan, read_runs, whole_map
from drawing import draw
from rig.processes import Failure
from sandbox import Sandboxes, lacking
from rig import ROOT
from rig.stores import PROGRAMS, TOOLS, build
from sweep import sweep

OUT = ROOT / "build/resilience"
# For each mode: the names that stand alone, and those that take a strength, as in `rtt:280`.
NAMES = {"map": (list(FAULTS), list(FAULTS)), "worlds": ([], ["fsync", "rtt", "mbit"]),
         "calm": (["quiet", *calm.HEAVY], list(FAULTS)), "gaps": (list(gaps.GAPS), []), "draw": ([], []),
         "real": ([*real.FAULTS, *roaming.FAULTS, *shared.FAULTS], []), "saturation": (list(saturation.ROWS), [])}


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ValueError
    return float(text)


def is_name(mode: str, name: str) -> bool:
    plain, with_strength = NAMES[mode]
    kind, colon, strengths = name.partition(":")
    try:
        numbers = [positive(each) for each in (strengths.split(",") if mode == "map" else [strengths])]
    except ValueError:
        return not colon and kind in plain
    return kind in with_strength and (kind not in ("loss", "cpu") or max(numbers) <= 100)


def parse(usage: str) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=usage, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("mode", nargs="?", default="map", choices=NAMES)
    add("--only", metavar="NAME", action="append", default=[], help="a curve, point, world or trial; repeatable")
    add("--bin", metavar="DIR", type=Path, default=PROGRAMS, help="Holdfast's programs (default: the release build)")
    add("--with", metavar="DIR", dest="others", type=Path, action="append", default=[],
        help="also another Holdfast: a folder with its programs, or a checkout with a release build")
    add("--seconds", type=positive, help="map: of the rate that counts (3); worlds: for each step, beside "
                                         "its fsyncs (120); "
                                         "calm: of each trial (600, or 300 with a fault); gaps: after the fault (2)")
    add("--runs", type=int, choices=range(1, 100), metavar="N", help="map: of a point that misses (3); gaps: (7)")
    add("--jobs", type=int, choices=range(1, 17), metavar="N", default=2, help="real: rows side by side (2)")
    add = parser.add_argument_group("the map; `real` takes --at and --no-etcd, `saturation` the latter").add_argument
    add("--at", action="append", choices=PLACES, help="where the fault is; repeatable (default: each)")
    add("--members", type=int, choices=range(3, MAX_MEMBERS + 1, 2), default=3)
    add("--fresh", action="store_true", help="the leader was elected a moment before the fault")
    add("--warm-up", metavar="SECONDS", type=positive, default=1, help="of load before the baseline (1)")
    add("--no-etcd", dest="etcd", action="store_false")
    add("--results", metavar="FILE", type=Path, help="gets each run; what it has of the same builds is not run again")
    add("--svg", metavar="FILE", type=Path, help="default: beside the results")
    options = parser.parse_args()
    plain, with_strength = NAMES[options.mode]
    for name in options.only:
        if not is_name(options.mode, name):
            known = ", ".join([*plain, *(f"{each}:STRENGTH" for each in with_strength)]) or "no --only"
            parser.error(f"there is no {name}; {options.mode} takes {known}")
    if options.mode == "draw" and not (options.results and options.results.exists()):
        parser.error("draw needs --results with a file that exists")
    return options


def build_rig() -> Path:
    rig, sources = TOOLS / "bin/rig", sorted(Path(__file__).with_name("go").glob("*.go"))
    if not rig.exists() or rig.stat().st_mtime < max(each.stat().st_mtime for each in sources):
        if not shutil.which("go"):
            raise Failure("there is no Go, which builds the client and etcd; install it from https://go.dev/dl/")
        subprocess.run(["go", "build", "-o", rig, *sources], cwd=ROOT / "tests/tools", check=True)
    return rig


def stores_of(options: argparse.Namespace, folder: Path) -> list[Store]:
    """The programs of Holdfast are copied, so that a build meanwhile changes nothing."""
    servers: dict[str, Path] = {}
    for name, given in [(HOLDFAST, options.bin), *((each.resolve().name, each) for each in options.others)]:
        if name in servers or name == ETCD:
            raise Failure(f"each folder after --with needs a name of its own, and {name} is taken")
        programs = given if (given / "holdfastd").exists() or name == HOLDFAST else given / "build/release/bin"
        copies = folder / f"bin-{len(servers)}"
        copies.mkdir()
        for program in (programs / "holdfastd", programs / "holdfast"):
            if not program.is_file():
                raise Failure(f"{program} is missing; run in its checkout: scripts/build release {program.name}")
            shutil.copy(program, copies)
        servers[name] = copies / "holdfastd"
    if options.mode in ("map", "real", "saturation") and options.etcd:
        own = os.environ.get("ETCD")
        servers[ETCD] = Path(own, "etcd").absolute() if own else build("etcd", "go.etcd.io/etcd/server/v3")
    rig, certs = build_rig(), folder / "certs"
    make_certs(servers[HOLDFAST].with_name("holdfast"), certs)
    stores = [Store(name, server, hashlib.sha256(server.read_bytes()).hexdigest()[:12], rig, certs)
              for name, server in servers.items()]
    os.sync()  # or else the first baseline waits for these copies
    return stores


def points_of(options: argparse.Namespace, stores: list[str]) -> list[Point]:
    if not (options.only or options.at or options.fresh or options.members != 3):
        return whole_map(stores)
    points = []
    for name in options.only or FAULTS:
        fault, _, strengths = name.partition(":")
        points += plan(stores, [fault], options.at or (["leader"] if options.fresh else list(PLACES)),
                       [float(each) for each in strengths.split(",") if each], options.members, options.fresh)
    return points


def report(results: Results, points: list[Point], svg: Path) -> bool:
    """Prints the table and draws the map. Returns whether Holdfast meets the goal at these points."""
    if not results.runs:
        return False
    shown = [each for each in results.runs if each in points or any(each == point.reference for point in points)]
    print(HEADER, *map(results.row, shown), sep="\n")
    svg.write_text(draw(results))
    goals = [each for each in shown if each.store == HOLDFAST and each.reference]
    misses = [each for each in goals if results.miss(each)]
    for line in filter(None, map(results.known_miss, goals)):
        print(line)
    print(f"\nOther programs took {100 * results.others():.0f}% of the CPU time."
          + (" So the machine was not quiet, and these figures say little." if results.others() > 0.1 else ""))
    print(f"Holdfast misses at {len(misses)} of {len(goals)} points. The map: {svg}")
    return not misses


def run_map(options: argparse.Namespace, sandboxes: Sandboxes, stores: list[Store]) -> bool:
    path = options.results or sandboxes.logs / "results.jsonl"
    path.parent.mkdir(parents=True, exist_ok=True)
    builds = {store.name: store.build for store in stores}
    results = Results(run for run in read_runs(path) if builds.get(run.point.store, run.build) == run.build)
    points = points_of(options, list(builds))
    print(f"{len(points)} points. To resume: --results {path}", flush=True)
    try:
        is_complete = sweep(sandboxes, stores, points, results, path, options.runs or 3, options.warm_up,
                            options.seconds or 3)
    finally:
        print()
        holds = report(results, points, options.svg or path.with_suffix(".svg"))
    return holds and is_complete


def run_real(options: argparse.Namespace, sandboxes: Sandboxes, stores: list[Store]) -> bool:
    names, places = options.only or NAMES["real"][0], options.at or list(PLACES)
    victims = [each for each in places if each != "all"]
    of_one = [each for each in names if each in real.FAULTS and victims]
    of_all = [each for each in names if each in shared.FAULTS and "all" in places]
    of_clients = [each for each in names if each in roaming.FAULTS and victims]
    if not of_one and not of_all and not of_clients:
        raise Failure("none of these faults has a row at this place; leave out --at")
    real.build_volume(stores[0].rig)
    holds = not of_one or real.real(sandboxes, stores, of_one, victims, PROGRAMS / "judge_diagnoses", options.jobs)
    holds = (not of_clients or roaming.roaming(sandboxes, stores, of_clients, victims, options.jobs)) and holds
    return shared.shared(sandboxes, stores, of_all) and holds


def run(options: argparse.Namespace, folder: Path) -> bool:
    stores = stores_of(options, folder)
    sandboxes = Sandboxes(folder, OUT / f"{options.mode}-{time.strftime('%Y%m%d-%H%M%S')}")
    print(f"The logs go to {sandboxes.logs}", flush=True)
    if options.mode == "worlds":
        return worlds.worlds(sandboxes, stores, options.only or worlds.WORLDS, options.seconds or 120)
    if options.mode == "calm":
        return calm.calm(sandboxes, stores, options.only or calm.TRIALS, options.seconds)
    if options.mode == "real":
        return run_real(options, sandboxes, stores)
    if options.mode == "saturation":
        real.build_volume(stores[0].rig)
        return saturation.saturation(sandboxes, stores, options.only or list(saturation.ROWS))
    if options.mode == "gaps":
        return gaps.gaps(sandboxes, stores, options.only or list(gaps.GAPS), options.seconds or 2, options.runs or 7)
    return run_map(options, sandboxes, stores)


def main(usage: str) -> int:
    options = parse(usage)
    for each in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(each, signal.default_int_handler)
    folder = OUT / f"data-{os.getpid()}"  # not in /tmp, which may be in memory, where fsyncs cost nothing
    try:
        if options.mode == "draw":
            results = Results(read_runs(options.results))
            return 0 if report(results, list(results.runs), options.svg or options.results.with_suffix(".svg")) else 1
        if complaint := lacking():
            raise Failure(complaint)
        for old in OUT.glob("data-*"):  # of runs that were killed
            if old == folder or not Path("/proc", old.name.removeprefix("data-")).exists():
                shutil.rmtree(old, ignore_errors=True)
        folder.mkdir(parents=True)
        return 0 if run(options, folder) else 1
    except KeyboardInterrupt:
        print("resilience: interrupted", file=sys.stderr)
    except (Failure, OSError, RuntimeError, ValueError, subprocess.CalledProcessError) as error:
        print(f"resilience: {error}", file=sys.stderr)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return 2
