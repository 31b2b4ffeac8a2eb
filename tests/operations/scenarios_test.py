"""In a playground, each `expect` fails when it should, and shipped scenarios hold. The programs are those in PATH."""
import os
import re
import unittest

from development_test import Developer
from rig import ROOT, tier

RUN = ("holdfast", "playground", "run", "a.scenario", "--clients", "2")


@tier("all", "commands.scenarios", alone=True)
class Expectations(Developer):
    def setUp(self):
        super().setUp()
        self.up()

    def write(self, steps, *expected):
        (self.folder / "a.scenario").write_text("\n".join([*steps.split("; "), *(f"expect {e}" for e in expected)]))

    def play(self, answer, steps, *expected, under=()):
        self.write(steps, *expected)
        done = self.run_program(*under, *RUN)
        self.assertEqual(re.findall(r"(?m)^expected: .*?: (yes|no)\b", done.stdout), [answer] * len(expected), done)
        self.assertEqual(done.returncode, int(answer == "no"))
        return done.stdout

    def test_bounds_that_are_missed(self):
        self.play("no", "500ms pause leader; 3s end", "leader moves within 10ms", "dead within 100ms",
                  "writes pause at most 10ms", "healthy within 500ms", "unheard within 2s", "split-brain within 2s")

    def test_a_condition_counts_only_if_the_scenario_brought_it_about(self):
        self.play("yes", "500ms isolate follower", "unheard within 6s", "dead within 6s")
        self.assertIn("before the first fault", self.play("no", "500ms skew-clock leader", "dead within 1s"))

    def test_a_write_that_vanishes(self):
        self.write("1s heal; 3s end", "no write is lost")
        run = self.spawn("run", *RUN)
        while run.poll() is None:
            self.sh("holdfast del --prefix holdfast-playground/scenario/ --playground")
        self.assertRegex(self.log("run"), r"no write is lost: no: \d+ of \d+ are gone")
        self.assertEqual(run.returncode, 1)

    def test_a_busy_machine_explains_only_a_missed_time(self):
        core = ("taskset", "-c", str(min(os.sched_getaffinity(0))))
        for _ in range(4):
            self.spawn("hog", *core, "sh", "-c", "while :; do :; done")
        starved = (*core, "nice", "-n", "15")
        self.assertIn("was busy", self.play("no", "1s heal; 3s end", "writes pause at most 1ms", under=starved))
        self.assertNotIn("was busy", self.play("no", "1s kill leader; 3s end", "leader stays", under=starved))


@tier("all", "commands.controls", alone=True)
class Controls(Developer):
    def test_a_lesson_fails_without_its_protection(self):
        for name, flag, expected in (("cascading-failure", "--no-shedding", "goodput"),
                                     ("gray-failure", "--server-flag=--stall-reactions=false", "writes pause")):
            for flags, answer in ((flag, "no"), ("", "yes")):
                with self.subTest(f"{name} {flags}"):
                    self.up(flags)
                    done = self.run_holdfast("playground", "run", name)
                    self.assertRegex(done.stdout, f"expected: {expected}.*?: {answer}")
                    self.assertEqual(done.returncode, int(answer == "no"), done.stdout)
                self.sh("holdfast playground down")


@tier("all", "commands.scenario-histories", alone=True)
class Histories(Developer):
    """The cluster reacts to each of these in another way. holdfast-jepsen checks every answer meanwhile."""
    NAMES = ("leader-stopped", "one-way-all-to-leader", "large-packets-lost-leader", "loop-thread-stuck",
             "partial-partition-3", "partial-partition-5", "slow-link-follower")

    def play(self, name, flags):
        with self.subTest(f"{name} {flags}"):
            endpoints = ",".join(node["etcd"] for node in self.up(flags))
            tls = '--cacert "$ETCDCTL_CACERT" --cert "$ETCDCTL_CERT" --key "$ETCDCTL_KEY"' * ("--secure" in flags)
            done = self.run_program("bash", "-ec", f"""eval "$(holdfast playground env)"
                holdfast-jepsen run --endpoints {endpoints} {tls} --duration 3s --heal true \\
                  --fault 'holdfast playground run {name} --clients 4'""")
            played = (self.folder / "runs/latest/nemesis.log").read_text()
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr + played)
            self.assertIn("no write is lost: yes", played)
        self.sh("holdfast playground down")

    def test_each_is_linearizable_and_applies_each_write_once(self):
        for name in self.NAMES:
            text = (ROOT / f"tests/scenarios/{name}.scenario").read_text()
            for nodes in re.search(r"(?m)^nodes (.*)", text)[1].split():
                self.play(name, f"--nodes {nodes}")

    def test_flipped_bits_alter_nothing(self):
        for nodes in (3, 5):
            self.play("corrupt-frames", f"--nodes {nodes} --secure")
            self.play("corrupt-frames", f"--nodes {nodes}")


@tier("elsewhere")
class Shipped(Developer):
    def test_each_meets_what_it_expects(self):
        files = sorted((ROOT / "tests/scenarios").glob("*.scenario"))
        self.assertTrue(files)
        for file in files:
            with self.subTest(file.stem):
                self.up("--nodes " + re.search(r"(?m)^nodes (\d)", file.read_text())[1])
                self.do("holdfast", "playground", "run", file.stem, "--clients", "4")
            self.sh("holdfast playground down")


if __name__ == "__main__":
    unittest.main()
