"""What scripts/nightly and `scripts/test --changed` run, and what they say of it."""
import re
import subprocess
import time
import unittest

from ci_test import ROOT, WithSuites
from rig import tier

COMMIT = "git add -A && git -c user.name=a -c user.email=a@example.org commit -qm a --allow-empty"


class WithParts(WithSuites):
    def parts(self, *rows):
        self.given({"kv": self.GOOD}, "include(${source}/tests/runner/checks.cmake)")
        self.copy("scripts/nightly", ".gitignore")
        self.write("tests/runner/checks.cmake", "\n".join(rows))
        self.write("scripts/setup", '#!/bin/sh\n[ "$1" != absent ] || { echo no network; exit 1; }\n')
        self.assertEqual(self.shell(f"git init -q && {COMMIT}")[0], 0)

    def nightly(self, flags, code, last_line):
        got, said = self.shell(f"scripts/nightly {flags}")
        self.assertEqual((got, said.splitlines()[-1]), (code, last_line), said)
        return said


@tier("ci", "scripts.nightly")
class Nightly(WithParts):
    def test_sizes_and_names(self):
        self.parts('nightly(a 1 "false" SHORT 1 "true")', 'nightly(a-b 1 "true" SHORT)', 'nightly(c 1 "true")')
        self.nightly("", 1, "2 passed, 1 failed")
        self.nightly("--short", 0, "2 passed, 0 failed")
        self.nightly("a --short", 0, "1 passed, 0 failed")
        self.nightly("a-b c", 0, "2 passed, 0 failed")
        self.nightly("d", 2, "nightly: there is no part d; --list shows them")
        self.assertIn("there are: short.a short.a-b", self.nightly("--short c", 1, "0 passed, 1 failed"))
        self.expect(1, 0, "--all")

    def test_what_lacks_a_need_has_neither_passed_nor_failed(self):
        for need, why in (("no-such-tool", "there is no no-such-tool"), ("build/absent", "there is no build/absent"),
                          ("setup:absent", "no network"), ("linux:100.1", "Linux 100.1"), ("go:absent", "go")):
            self.parts(f'nightly(a 1 "false" NEEDS sh {need})', 'nightly(b 1 "true" NEEDS /dev/null setup:b linux:3.2)')
            self.assertRegex(self.nightly("", 3, "1 passed, 0 failed, 1 not run"), f"not run .*{why}")

    def test_a_filter_without_a_match_has_failed(self):
        self.parts("""nightly(a 1 "echo '[==========] Running 0 tests'")""")
        self.nightly("", 1, "0 passed, 1 failed")

    def test_known_misses_are_shown_and_counted(self):
        self.parts('nightly(a 1 "echo known miss: x; echo no known miss: y")',
                   """nightly(b 1 "echo '  known miss: z'; false")""")
        self.assertRegex(self.nightly("", 1, "1 passed, 1 failed"), "(?s)miss: x\n.*miss: z\nrows with a known miss: 2")

    def test_fresh_diagnoses_forgive_few_seeds_and_nothing_but_diagnoses(self):
        self.copy("tests/sim/fresh-diagnoses")
        for failed, finding, end, code in ((0, "", 0, 0), (1, "lingers dead of n1", 1, 0), (1, "false alarm: ", 1, 1),
                                           (4, "false dead of n1", 1, 1), (1, "false dead of n1", 134, 1)):
            said = f"seed 1 FAILED: kill\n  {finding}\n  again: …\n" * failed + f"300 seeds, {failed} failed"
            self.write("bin/holdfast-sim", f"#!/bin/sh\necho '{said}'\nexit {end}\n")
            got, said = self.shell("PATH=$PWD/bin:$PATH tests/sim/fresh-diagnoses 300")
            self.assertEqual((got, "known miss" in said), (code, failed > 0 and code == 0), said)

    def test_a_hang_is_cut_off(self):
        self.parts('nightly(a 1 "sleep 500")', "set_tests_properties(nightly.a PROPERTIES TIMEOUT 1)",
                   'nightly(b 1 "true")')
        self.assertIn("time limit", self.nightly("", 1, "1 passed, 1 failed"))

    def test_it_resumes_only_a_stopped_run_of_the_same_sources(self):
        self.write("waits", "#!/bin/sh\n[ -e build/cleaned ] && exit\ntrap 'touch build/cleaned; exit' INT\n"
                            "echo waiting\nwhile :; do sleep 0.1; done\n")
        for change, runs in (("true", "ab"), ("touch new", "abab"), ("echo >>waits", "abab")):
            self.parts('nightly(a 1 "printf a >>build/ran")', 'nightly(b 1 "printf b >>build/ran; false")',
                       'nightly(c 1 "./waits")')
            log = self.root / "build/release/test-logs/nightly.c.log"
            with subprocess.Popen(self.root / "scripts/nightly", stdout=subprocess.DEVNULL) as first:
                while first.poll() is None and not (log.exists() and log.read_text()):
                    time.sleep(0.01)
                first.terminate()
            self.assertNotEqual(first.returncode, 0)
            self.assertTrue((self.root / "build/cleaned").exists())
            self.shell(change)
            for expected in (runs, runs + "ab"):
                self.nightly("", 1, "2 passed, 1 failed")
                self.assertEqual((self.root / "build/ran").read_text(), expected)


@tier("ci", "scripts.nightly")
class All(WithParts):
    def test_each_test_is_in_one_part_which_has_its_own_verdict_and_logs(self):
        self.write("late", "#!/bin/sh\nexit 75\n")
        self.parts("declare(a.x all RUN false)", "declare(a.y ci RUN true)", "declare(c all RUN true)",
                   "declare(b all RUN tests/runner/may-be-late b ./late)",
                   "part(quick 1 tier:ci)", "part(first 1 a)", "part(second 1 a b)")
        self.assertRegex(self.expect(3, 2, "--all"),
                         r"(?s)late: b .*quick +passed.*first +FAILED .* a.x\n +second +LATE .* b\n +rest +passed")
        self.assertTrue((self.root / "build/release/test-logs/first/a.x.log").exists())
        self.expect(2, 0, "--part quick")
        self.assertIn("there are: quick first second rest", self.expect(0, 1, "--part third"))

    def test_it_resumes_with_the_part_that_was_stopped(self):
        self.write("counts", "#!/bin/sh\nprintf a >>build/ran\n")
        self.write("waits", "#!/bin/sh\ntouch build/waits\nuntil [ -e build/go ]; do sleep 0.1; done\n")
        self.parts("declare(a all RUN ./counts)", "declare(b all RUN ./waits)", "part(first 1 a kv)")
        with subprocess.Popen([self.root / "scripts/test", "--all"], stdout=subprocess.DEVNULL) as first:
            while first.poll() is None and not (self.root / "build/waits").exists():
                time.sleep(0.01)
            first.terminate()
            self.write("build/go", "")
        for ran in ("a", "aa"):
            self.expect(3, 0, "--all")
            self.assertEqual((self.root / "build/ran").read_text(), ran)


@tier("ci", "scripts.nightly")
class Changed(WithParts):
    def test_a_file_counts_if_it_is_new_edited_or_moved_away(self):
        self.parts('nightly(a 1 "false" SHORT 1 "true")', "declare(other all RUN false)")
        self.write("tests/runner/guards.txt", "# a comment\n\n1  k*,short.a  kv *.proto\n1  other  net\n")
        self.write("kv/old", "text")
        self.shell(COMMIT)
        for change in ("touch kv/new", "echo >>kv/old", "git mv kv/old old", "touch scripts/a.proto"):
            self.assertIn("need nothing", self.shell("scripts/test --changed")[1])
            self.shell(change)
            self.expect(2, 0, "--changed")
            self.shell(COMMIT)
        self.expect(2, 0, "--changed HEAD~")
        self.assertEqual(self.shell("scripts/test --changed nowhere"), (2, "test: git knows no revision nowhere\n"))

    def test_it_names_what_does_not_fit_into_20_minutes(self):
        self.parts("declare(first all RUN true)", "declare(long all RUN false)", "declare(last all RUN true)")
        self.write("tests/runner/guards.txt", "12  first  kv\n9  long  kv\n8  last  kv\n21  long  net\n")
        self.shell(COMMIT)
        self.write("kv/new", "")
        self.assertRegex(self.expect(2, 0, "--changed"), "left out.*\n +scripts/test --only long\n")
        self.shell(COMMIT)
        self.write("net/new", "")
        self.assertEqual(self.shell("scripts/test --changed")[0], 3, "nothing has run")


@tier("ci", "scripts.nightly")
class Declared(unittest.TestCase):
    """Of this checkout. It needs the release build."""

    def output(self, *words):
        return subprocess.check_output(words, cwd=ROOT, text=True)

    def test_guards_name_checks_and_files_that_exist(self):
        rows = [line.split() for line in re.findall(r"(?m)^[^#\n].*", (ROOT / "tests/runner/guards.txt").read_text())]
        self.output("scripts/test", "--list", "--only", ",".join(row[1] for row in rows))
        self.output("git", "ls-files", "--error-unmatch", *{path for row in rows for path in row[2:]})

    def test_the_schedule_has_a_job_for_each_part(self):
        jobs = self.output("tests/runner/jobs")
        for flag, listing in (("--part", "scripts/test --all --list"), ("--short", "scripts/nightly --short --list")):
            parts = set(re.findall(r"(?m)^[\w-]+", self.output(*listing.split())))
            self.assertEqual(set(re.findall(rf"{flag} (.*)", jobs)), parts)

    def test_the_short_parts_fit_into_two_hours_and_each_part_into_20_minutes(self):
        minutes = re.findall(r"(\d+) min ", self.output("scripts/nightly", "--short", "--list"))
        self.assertIn(sum(map(int, minutes)), range(1, 121))
        minutes += re.findall(r"(?m)^part\(\S+ (\d+)", (ROOT / "tests/runner/checks.cmake").read_text())
        self.assertLessEqual(max(map(int, minutes)), 20)


if __name__ == "__main__":
    unittest.main()
