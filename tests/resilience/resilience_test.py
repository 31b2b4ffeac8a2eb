#!/usr/bin/env python3
"""How scripts/resilience judges, resumes and draws. No process is started."""
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

from calm import Count
from curves import ETCD, HOLDFAST, Point, Results, Run, append_run, plan, read_runs, whole_map
from drawing import draw, y_of
from real import Verdict
from sandbox import Sandboxes
from saturation import KNOWN_MISSES, ROWS, Seen
from rig import tier

LOSS = Point(HOLDFAST, "loss", "leader", 5)
KILL = Point(HOLDFAST, "kill", "leader")
SVG = "{http://www.w3.org/2000/svg}"


def run_of(point: Point, ratio: float, build: str = "a") -> Run:
    return Run(point, build, baseline=1000, rate=1000 * ratio)


def sweep(results: Results, points: list[Point], ratios: dict[Point, float]) -> list[Point]:
    ran = []
    for point in results.to_run(points, max_runs=3):
        ran.append(point)
        results.add(run_of(point, ratios.get(point, 1)))
    return ran


@tier("gate", "scripts.resilience")
class Judging(unittest.TestCase):
    def test_a_share_is_of_the_lower_of_baseline_and_kill(self) -> None:
        for killed, share in ((1.5, 0.4), (0.5, 0.8), (0, 0.4)):
            self.assertAlmostEqual(Results([run_of(KILL, killed), run_of(LOSS, 0.4)]).share(LOSS), share)

    def test_the_median_counts(self) -> None:
        self.assertIsNone(Results(run_of(LOSS, each) for each in (0.1, 0.9, 0.7)).miss(LOSS))
        self.assertEqual(Results(run_of(LOSS, each) for each in (0.69, 2, 0.6)).miss(LOSS), "below 0.7")

    def test_a_known_miss_has_a_bound_of_its_own(self) -> None:
        for place, share, miss in (("leader", 0.6, None), ("leader", 0.5, "below 0.55"),
                                   ("follower", 0.6, "below 0.7")):
            point = Point(HOLDFAST, "bandwidth", place, 20)
            self.assertEqual(Results([run_of(point, share)]).miss(point), miss)
            known = Results([run_of(point, share)]).known_miss(point) or ""
            self.assertEqual("0.60, promised 0.7" in known, not miss)

    def test_only_one_point_may_go_unnamed_and_says_so(self) -> None:
        for strength, named_s, is_known, is_miss in ((20, None, True, False), (20, 2, False, False),
                                                     (5, None, False, True)):
            point = Point(HOLDFAST, "bandwidth", "leader", strength)
            results = Results([replace(run_of(point, 1), failover_s=1, named_s=named_s)])
            self.assertEqual("not named" in (results.known_miss(point) or ""), is_known)
            self.assertEqual(results.miss(point) is not None, is_miss)

    def test_a_figure_is_kept_or_a_known_miss_or_worse(self) -> None:
        for seconds, limit_s, known, missed in ((1.5, 4, 0, 0), (1.6, 4, 1, 0), (4.1, 4, 0, 1), (1.6, 1.5, 0, 1)):
            verdict = Verdict()
            verdict.judge("puts paused for", seconds, 1.5, limit_s)
            self.assertEqual((len(verdict.known), len(verdict.misses)), (known, missed))

    def test_a_fault_at_all_members_has_no_goal(self) -> None:
        point = replace(LOSS, place="all")
        self.assertIsNone(Results([run_of(point, 0)]).miss(point))

    def test_a_fault_that_costs_the_leadership_must_be_named_in_time(self) -> None:
        for named_s, misses in ((None, True), (5.5, True), (4.5, False)):
            results = Results([replace(run_of(LOSS, 1), failover_s=2, named_s=named_s)])
            self.assertEqual("MISS" in results.row(LOSS), misses)

    def test_only_a_clear_lead_of_etcd_is_noted(self) -> None:
        for own, etcd, is_below in ((0.3, 0.9, True), (0.8, 0.9, False), (0.9, 1.6, False)):
            results = Results([run_of(LOSS, own), run_of(replace(LOSS, store=ETCD), etcd)])
            self.assertEqual(results.is_below_etcd(LOSS), is_below)

    def test_calm(self) -> None:
        self.assertTrue(Count([], 0, "").is_calm(flaps=False))
        self.assertFalse(Count([], 1, "").is_calm(flaps=False))
        self.assertTrue(Count([1, 20, 90, 310], 4, "").is_calm(flaps=True))
        self.assertFalse(Count([1, 310, 320, 330, 340], 5, "").is_calm(flaps=True))


@tier("gate", "scripts.resilience")
class Resuming(unittest.TestCase):
    def test_misses_and_low_references_run_three_times(self) -> None:
        self.assertEqual(sweep(Results([]), [LOSS], {}), [KILL, LOSS])
        self.assertEqual(sweep(Results([]), [LOSS], {LOSS: 0.5}), [KILL, LOSS, LOSS, LOSS])
        self.assertEqual(sweep(Results([]), [LOSS], {KILL: 0.5}), [KILL, LOSS, KILL, KILL])

    def test_a_file_is_resumed_between_two_repeats(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "results.jsonl")
        for run in (run_of(KILL, 1), run_of(LOSS, 0.5), run_of(LOSS, 0.9)):
            append_run(path, run)
        results = Results(read_runs(path))
        self.assertEqual(sweep(results, [LOSS], {}), [LOSS])
        self.assertEqual(sweep(results, [LOSS], {}), [])
        path.write_text(path.read_text()[:-9])
        self.assertRaisesRegex(ValueError, "line 3", read_runs, path)

    def test_builds_are_not_mixed(self) -> None:
        self.assertEqual(Results([run_of(LOSS, 0.1), run_of(LOSS, 0.1), run_of(LOSS, 1, "b")]).share(LOSS), 1)

    def test_stores_take_turns_and_etcd_has_no_slow_apply(self) -> None:
        points = plan([HOLDFAST, ETCD], ["loss", "apply"], ["leader"], [1, 2])
        self.assertEqual([each.store for each in points], [HOLDFAST, ETCD, HOLDFAST, ETCD, HOLDFAST, HOLDFAST])


@tier("gate", "scripts.resilience")
class Running(unittest.TestCase):
    def test_trials_run_after_a_batch_that_was_not_read_to_its_end(self) -> None:
        sandboxes, process = Sandboxes(Path(), Path()), mock.Mock(communicate=lambda timeout: (b"result", None))
        with mock.patch.object(sandboxes, "run", lambda *_: sandboxes.wait(process)):
            for _ in range(2):
                self.assertEqual(next(sandboxes.run_all([("trial", bytes)], jobs=1)), ("trial", b"result"))


@tier("gate", "scripts.resilience")
class Drawing(unittest.TestCase):
    def test_each_curve_has_a_panel(self) -> None:
        results = Results([])
        sweep(results, whole_map([HOLDFAST, ETCD, "<old>"]), {})
        panels = ElementTree.fromstring(draw(results)).findall(SVG + "g")
        self.assertEqual(len(panels), 6 * 3 + 2)
        self.assertEqual({len(each.findall(SVG + "polyline")) for each in panels}, {2, 3})

    def test_the_mildest_strength_is_on_the_left(self) -> None:
        results = Results(run_of(Point(HOLDFAST, "cpu", "leader", cpu), cpu / 100) for cpu in (5, 50))
        dots = ElementTree.fromstring(draw(results)).findall(f"{SVG}g/{SVG}circle")
        places = sorted((float(each.attrib["cx"]), float(each.attrib["cy"])) for each in dots)
        self.assertEqual([y for _, y in places], [y_of(0.5), y_of(0.05)])


@tier("gate", "scripts.resilience")
class Saturation(unittest.TestCase):
    def test_each_figure_alone_makes_a_miss(self) -> None:
        good = Seen(0.6, get_s=1, put_s=1.5, recovery_s=1.5, terms=1)
        self.assertEqual(good.misses(ROWS["burst-70"]), [])
        for bad in (Seen(0.59), Seen(1, get_s=1.1), Seen(1, put_s=1.6), Seen(1, recovery_s=1.6), Seen(1, failed=1),
                    Seen(1, lost_locks=1), Seen(1, terms=2), Seen(1, blames=("slow",)), Seen(1, lags=True)):
            self.assertEqual(len(bad.misses(ROWS["burst-70"])), 1, bad)

    def test_a_known_miss_tells_both_figures_and_fails_if_it_gets_worse(self) -> None:
        for name, bounds in KNOWN_MISSES.items():
            self.assertEqual(Seen(1, get_s=2).misses(bounds), [])
            self.assertEqual(Seen(1, get_s=2).misses(ROWS[name], "promised"), ["get 2 s, promised 1 s"])
            for worse in (Seen(1, get_s=3.1), Seen(1, lost_locks=1), Seen(1, lags=True), Seen(1, blames=("gray",))):
                self.assertEqual(len(worse.misses(bounds)), 1, worse)


if __name__ == "__main__":
    unittest.main()
