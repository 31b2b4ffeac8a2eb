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
class Changed(WithParts):
    def test_a_file_counts_if_it_is_new_edited_or_moved_away(self):
        self.parts('nightly(a 1 "false" SHORT 1 "true")', "declare(other all RUN false)")
        self.write("tests/runner/guards.txt", "# a comment\n\nk*,short.a  kv *.proto\nother  net\n")
        self.write("kv/old", "text")
        self.shell(COMMIT)
        for change in ("touch kv/new", "echo >>kv/old", "git mv kv/old old", "touch scripts/a.proto"):
            self.assertIn("need nothing", self.shell("scripts/test --changed")[1])
            self.shell(change)
            self.expect(2, 0, "--changed")
            self.shell(COMMIT)
        self.expect(2, 0, "--changed HEAD~")
        self.assertEqual(self.shell("scripts/test --changed nowhere"), (2, "test: git knows no revision nowhere\n"))


@tier("ci", "scripts.nightly")
class Declared(unittest.TestCase):
    """Of this checkout. It needs the release build."""

    def output(self, *words):
        return subprocess.check_output(words, cwd=ROOT, text=True)

    def test_guards_name_checks_and_files_that_exist(self):
        rows = [line.split() for line in re.findall(r"(?m)^\w.*", (ROOT / "tests/runner/guards.txt").read_text())]
        self.output("scripts/test", "--list", "--only", ",".join(row[0] for row in rows))
        self.output("git", "ls-files", "--error-unmatch", *{path for row in rows for path in row[1:]})

    def test_the_short_parts_fit_into_two_hours(self):
        minutes = re.findall(r"(\d+) min ", self.output("scripts/nightly", "--short", "--list"))
        self.assertIn(sum(map(int, minutes)), range(1, 121))


if __name__ == "__main__":
    unittest.main()
