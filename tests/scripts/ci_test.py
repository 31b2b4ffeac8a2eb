#!/usr/bin/env python3
"""What the scripts of CI let pass. Each runs in a scratch folder, on planted mistakes.

`Lint` needs `scripts/setup lint`, and `Page` needs Node.js.
"""
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from rig import tier

ROOT = Path(__file__).resolve().parents[2]


class InScratch(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def copy(self, *names):
        for name in names:
            self.write(name, (ROOT / name).read_text())

    def shell(self, line):
        done = subprocess.run(["bash", "-c", line], cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=600, env={**os.environ, "XDG_CACHE_HOME": f"{self.root}/.cache"})
        return done.returncode, done.stdout


class WithSuites(InScratch):
    RUNS, OK = "echo '[==========] Running 1 test'", "echo '[       OK ] A.B (1 ms)'"
    GOOD = f"{RUNS}; {OK}"
    LISTS = """[ "$1" = --gtest_list_tests ] && printf 'A.\\n  B\\n  C  # GetParam() = [1;\\n' && exit"""

    def given(self, suites, checks="", gate="A.B", sanitizers=""):
        """`suites` has a line of shell for each program."""
        shutil.rmtree(self.root / "build", ignore_errors=True)
        self.copy("scripts/test", "scripts/toolchain")
        self.copy(*(f"tests/runner/{file.name}" for file in (ROOT / "tests/runner").iterdir() if file.is_file()))
        self.copy(*(f"tests/rig/{file.name}" for file in (ROOT / "tests/rig").glob("*.py")))
        if not (self.root / "tests/runner/rig").exists():
            (self.root / "tests/runner/rig").symlink_to("../rig")
        self.write("scripts/build", "#!/bin/sh\n")
        self.write("tests/cluster/gate.txt", f"# a comment\n{gate}\n")
        build = self.root / "build/release"
        self.write(build / "tests.list", "".join(f"{name} waits {build}/{name}\n" for name in suites))
        for name, line in suites.items():
            self.write(build / name, f"#!/bin/sh\n{self.LISTS}\n{line}\n")
        self.write(build / "CTestTestfile.cmake", f"""set(source {self.root})
            set(build {build})
            set(sanitizers {sanitizers})
            include({self.root}/tests/runner/suites.cmake)
            {checks}""")

    def expect(self, passed, failed, flags=""):
        code, said = self.shell(f"scripts/test --no-setup {flags}")
        self.assertEqual((code, said.splitlines()[-1]), (int(failed > 0), f"{passed} passed, {failed} failed"), said)
        return said

    def fails_once(self, how):
        return f"{self.RUNS}; [ -e build/tried ] && {self.OK} && exit; touch build/tried; {how}"


@tier("gate", "scripts.runner")
class Runner(WithSuites):
    def test_only_a_test_that_ran_and_said_ok_has_passed(self):
        for line, passed in ((f"{self.RUNS}; echo '[  SKIPPED ] A.B (0 ms)'", 0),
                             (f"{self.GOOD}; echo '  YOU HAVE 1 DISABLED TEST'", 1),
                             (f"{self.RUNS}; kill -SEGV $$", 0),
                             (f"{self.RUNS}; exit 0", 0),
                             (f"{self.GOOD}; exit 1", 1),  # as after a leak
                             ("echo '[==========] Running 0 tests'", 0),
                             ("true", 0)):
            for suite in ("kv", "cluster"):
                with self.subTest(line=line, suite=suite):
                    self.given({suite: line})
                    self.expect(passed, 1)

    def test_a_hang_is_cut_off(self):
        self.given({"kv": f"{self.RUNS}; sleep 500"}, "set_tests_properties(kv PROPERTIES TIMEOUT 1)")
        self.expect(0, 1)

    def test_a_program_that_is_missing_has_failed(self):
        self.given({"kv": self.GOOD, "cluster": self.GOOD})
        (self.root / "build/release/cluster").unlink()
        self.expect(1, 1)

    def test_each_tier_includes_those_before_it(self):
        self.given({"kv": self.GOOD, "cluster": self.GOOD}, "declare(style.x ci RUN true)\ndeclare(page all RUN true)")
        for flags, passed in (("", 2), ("--ci", 3), ("--all", 5), ("--only cluster", 2), ("--only cluster --gate", 1),
                              ("--only cluster.A.C,style", 2), ("--all --skip cluster", 3)):
            self.expect(passed, 0, flags)
        self.assertIn("there is no suite kw", self.expect(0, 1, "--only kw"))

    def test_the_suites_of_cli_have_its_name_too(self):
        self.given({"ctl": self.GOOD, "playground": self.GOOD, "client": self.GOOD})
        for flags, passed in (("--only cli", 2), ("--only client,cli", 3), ("--only ctl", 1), ("--skip cli", 1)):
            self.expect(passed, 0, flags)

    def test_no_class_in_python_is_left_out(self):
        def given(**files):
            shutil.rmtree(self.root / "tests/x", ignore_errors=True)
            for name, text in files.items():
                self.write(f"tests/x/{name}_test.py", f"import unittest\nfrom rig import tier\n{text}")
            (self.root / "tests/x/rig").symlink_to("../rig")
            self.given({"kv": self.GOOD}, re.search(r"(?s)execute_process.*?\n\n", checks)[0])

        def tests(name, mark="", base="unittest.TestCase", passes=True):
            return f"{mark}\nclass {name}({base}):\n    def test_{name}(self):\n        assert {passes}\n"

        checks, main = (ROOT / "tests/runner/checks.cmake").read_text(), "if __name__ == '__main__': unittest.main()"
        given(a=tests("Early", "@tier('gate', 'named')") + tests("Late", "@tier('all')") + main,
              b="from a_test import Late\n" + tests("Unmarked", base="Late")
              + tests("Other", "@tier('elsewhere')", passes=False) + main)
        self.assertIn("named", self.expect(2, 0))
        self.assertIn("x.Unmarked", self.expect(3, 0, "--ci"))
        self.expect(4, 0, "--all")
        given(broken="import nothing_of_this_name", empty=main, mute=tests("A"), typo=tests("A", "@tier('cj')") + main)
        self.expect(1, 4)

    def test_a_test_can_be_left_out_of_a_pattern(self):
        self.given({"cluster": self.GOOD}, gate="-A.C\nA.*")
        self.assertNotIn("A.C", self.expect(1, 0))
        self.expect(2, 0, "--all")

    def test_no_test_leaves_the_gate_by_a_new_name(self):
        self.given({"cluster": self.GOOD}, gate="A.B\nA.Renamed")
        self.assertIn("A.Renamed", self.expect(1, 1))

    def test_fast_runs_no_cluster(self):
        fast = re.search(r"^fast=(.*)", (ROOT / "scripts/test").read_text(), re.M)[1].split(",")
        self.given({**dict.fromkeys(fast, self.GOOD), "cluster": "exit 1"})
        self.expect(len(fast), 0, "--fast")

    def test_two_tests_may_listen_on_the_same_port(self):
        self.write("listen.py", """if True:
            import os, pathlib, socket, sys, time
            with socket.create_server(("127.0.0.1", 17409)):
                pathlib.Path("build", sys.argv[1]).touch()
                while "TESTS_SHARE_PORTS" not in os.environ and not os.path.exists("build/" + sys.argv[2]):
                    time.sleep(0.01)""")
        self.given({}, "declare(a gate RUN python3 listen.py a b)\ndeclare(b gate RUN python3 listen.py b a)")
        self.expect(2, 0)

    def test_one_that_computes_runs_beside_those_that_wait_and_gives_way_to_them(self):
        cores = os.sched_getaffinity(0)
        self.addCleanup(os.sched_setaffinity, 0, cores)
        os.sched_setaffinity(0, [min(cores)])
        self.write("meet.py", """if True:
            import os, pathlib, sys, time
            assert (os.sched_getscheduler(0) == os.SCHED_IDLE) == (sys.argv[1] == "c")
            pathlib.Path("build", sys.argv[1]).touch()
            while "TESTS_SHARE_PORTS" not in os.environ and not {"a", "b", "c"} <= set(os.listdir("build")):
                time.sleep(0.01)""")
        self.given({}, """declare(a gate RUN python3 meet.py a)
            declare(b gate RUN python3 meet.py b)
            declare(c gate COMPUTES RUN python3 meet.py c)""")
        self.expect(3, 0)

    def test_a_test_of_cluster_gets_a_second_try_only_if_it_was_late(self):
        self.given({"cluster": self.fails_once("echo '[   LATE   ] A.B'; exit 1")})
        self.assertIn("unsteady: cluster.A.B", self.expect(1, 0))
        self.given({"cluster": f"{self.RUNS}; echo '[   LATE   ] A.B'; exit 1"})
        self.expect(0, 1)
        for name, says in (("cluster", "a write is lost"), ("cluster", "[   LATE   ] A.Bc"),
                           ("kv", "[   LATE   ] A.B")):
            self.given({name: self.fails_once(f"echo '{says}'; exit 1")})
            self.assertIn(says, self.expect(0, 1))

    def test_a_check_gets_a_second_try_only_after_exit_code_75(self):
        for code, passed in ((75, 1), (1, 0), (139, 0)):
            self.write("once", f"#!/bin/sh\n{self.fails_once(f'exit {code}')}\n")
            self.given({}, "declare(docs.x gate RUN tests/runner/may-be-late docs.x ./once)")
            self.expect(passed, 1 - passed)


@tier("all", "scripts.sanitizers")
class Sanitizers(WithSuites):
    def test_a_report_by_any_process_fails_the_test_without_a_second_try(self):
        options = (ROOT / "cmake/HoldfastOptions.cmake").as_posix()
        self.write("member/CMakeLists.txt", f"""cmake_minimum_required(VERSION 3.25)
            project(member CXX)
            include("{options}")
            add_executable(member member.cc)
            target_compile_options(member PRIVATE -w)""")
        for sanitizers, bug, report in (
                ("address,undefined", "delete p; return *p;", "heap-use-after-free"),
                ("address,undefined", "return *p << (32 + n);", "shift exponent"),
                ("thread", "std::thread t([&] { ++*p; done.store(1, relaxed); }); while (!done.load(relaxed)); "
                           "++*p; t.join();", "data race")):
            with self.subTest(report):
                self.write("member/member.cc", f"""#include <atomic>\n#include <thread>
                    int* p = new int(); std::atomic<int> done; constexpr auto relaxed = std::memory_order_relaxed;
                    int main(int n, char**) {{ if (n > 1) {{ {bug} }} }}""")
                code, said = self.shell("cmake -GNinja -S member -B made -DCMAKE_BUILD_TYPE=Debug "
                                        f"-DHOLDFAST_SANITIZE={sanitizers} && ninja -C made")
                self.assertEqual(code, 0, said)
                unseen = "made/member bug >/dev/null 2>&1"
                self.given({"cluster": f"made/member; {self.GOOD}"}, sanitizers=sanitizers)
                self.expect(1, 0)
                self.given({"cluster": f"{unseen}; {self.GOOD}"}, sanitizers=sanitizers)
                self.assertIn(report, self.expect(1, 1))
                self.given({"cluster": self.fails_once(f"{unseen}; echo '[   LATE   ] A.B'")}, sanitizers=sanitizers)
                self.expect(0, 1)


@tier("ci", "scripts.build")
class Build(InScratch):
    def test_an_edited_source_leaves_its_unit_until_ci_runs(self):
        self.copy("scripts/build", "scripts/toolchain", "scripts/compile_commands.py", "cmake/HoldfastTargets.cmake",
                  "CMakePresets.json", ".gitignore")
        self.write("CMakeLists.txt", """cmake_minimum_required(VERSION 3.25)
            project(a CXX)
            set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
            include(cmake/HoldfastTargets.cmake)
            holdfast_library(a)""")
        commit = "git add -A && git -c user.name=a -c user.email=a@example.org commit -qm a"
        for before, unity, joined in ((f"touch a.cc b.cc c.cc && git init -q && {commit}", "ON", "abc"),
                                      ("echo >>a.cc", "", "bc"), (commit, "", "bc"), ("echo >>b.cc", "", "ac"),
                                      ("true", "ON", "abc"), ("true", "", "ac"), ("rm b.cc", "", "ac")):
            code, said = self.shell(f"{before} && HOLDFAST_UNITY={unity} scripts/build release")
            self.assertEqual(code, 0, said)
            unit = next(self.root.rglob("unity_0_cxx.cxx")).read_text()
            self.assertEqual("".join(re.findall(r"(\w)\.cc", unit)), joined, before)


@tier("all", "scripts.page")
class Page(InScratch):
    def test_it_gets_a_second_try_only_if_waits_ran_out(self):
        self.copy("scripts/page", "tests/page/lateness.js")
        for name in ("holdfast", "holdfastd"):
            self.write(f"build/release/bin/{name}", "")
        late = 'test("a", () => { throw Object.assign(new Error(), { name: "TimeoutError" }); });'
        wrong = 'test("b", () => require("node:assert").equal(1, 2));'
        died = """after(() => require("./lateness.js").note_deaths(() => '{"nodes": [{"restarts": 1}]}'));"""
        for body, expected in ((late, 75), (wrong, 1), (late + wrong, 1), (late + died, 1)):
            self.write("tests/page/words_test.js", 'const { after, test } = require("node:test");' + body)
            code, said = self.shell("scripts/page")
            self.assertEqual(code, expected, said)


@tier("ci", "scripts.lint", cost=90)
class Lint(InScratch):
    DIVIDES = "int divide(int a) {\n  int zero = 0;\n  return a / zero;\n}\n"
    PLANTED = {  # file: its text, and what must be said of it
        "net/new.cc": ("#ifdef OWN_FLAG\n" + DIVIDES + "#endif\n", "core.DivideZero"),
        "net/new.h": ("int defined_here() { return 1; }\n", "misc-definitions-in-headers"),
        "tests/net/new_test.cc": (DIVIDES, "core.DivideZero"),
        "tests/new.py": ("import os\n", "F401"),
        "scripts/new": ("#!/usr/bin/env python3\nnumber: int = ''\n", "[assignment]"),
        "tests/resilience/main.py": ("def f(a: int | None) -> int:\n    return 2 * a\n", "[operator]"),
        "scripts/untyped.py": ("def f(a):\n    return a\n", "[no-untyped-def]"),
        "tests/new": ("#!/bin/bash\nrm $1\n", "SC2086"),
        "tests/page/new.js": ("nobody_has_this();\n", "no-undef"),
        "page/new.js": ("new Guide().has_no_such_method();\n", "TS2339"),
        "scripts/new.js": ("require('node:fs').has_no_such_function();\n", "TS2339"),
    }

    def setUp(self):
        super().setUp()
        code, said = self.shell(f"git clone -qsn '{ROOT}' . && git checkout -q 6f76f62")
        self.assertEqual(code, 0, said)
        self.copy("scripts/lint", "scripts/lint_cache.py", "scripts/compile_commands.py", ".clang-tidy", "ruff.toml",
                  "eslint.config.js")
        unit = self.root / "build/release/Unity/unity_0_cxx.cxx"
        self.write(unit, f'#include "{self.root}/net/new.cc"\n')
        self.write("build/release/compile_commands.json",
                   json.dumps([{"file": str(unit), "command": f"c++ -DOWN_FLAG -o unit.o -c {unit}"}]))
        (self.root / "build/tools").symlink_to(ROOT / "build/tools")

    def test_clangd_gets_the_flags_of_a_source_within_a_unit(self):
        self.assertEqual(self.shell("python3 scripts/compile_commands.py build/release"), (0, ""))
        entry, = json.loads((self.root / "build/compile_commands.json").read_text())
        self.assertEqual(entry["file"], f"{self.root}/net/new.cc")
        self.assertIn("-DOWN_FLAG", entry["arguments"])

    def test_each_tool_finds_its_mistake(self):
        for name, (text, _) in self.PLANTED.items():
            self.write(name, text)
        code, said = self.shell("scripts/lint --last 0")
        self.assertEqual(code, 1, said)
        for name, (_, finding) in self.PLANTED.items():
            self.assertRegex(said, rf"{re.escape(name)}(\n.*|[:(].*){re.escape(finding)}")

    def test_only_what_has_changed_since_it_passed_is_linted_again(self):
        def expect(checks, failed):
            code, said = self.shell("scripts/lint net/new.cc")
            self.assertRegex(said, rf" {checks} checks.*, {failed} failed")
            self.assertEqual(code, failed, said)

        self.write("net/new.cc", '#include "outer.h"\nint divide(int a) { return a / kDivisor; }\n')
        self.write("net/outer.h", '#include "inner.h"\n')
        self.write("net/inner.h", "constexpr int kDivisor = 1;\n")
        expect(1, 0)
        expect(0, 0)
        self.write(".clang-tidy", (ROOT / ".clang-tidy").read_text() + "# another setting\n")
        expect(1, 0)
        self.write("net/inner.h", "constexpr int kDivisor = 0;\n")
        expect(1, 1)
        expect(1, 1)

    def test_files_of_the_release_are_left_alone_also_when_they_move(self):
        self.shell("git mv scripts/demo scripts/moved && git -c user.name=a -c user.email=a@example.org commit -qm a")
        for name in ("scripts/moved", "scripts/nightly"):
            self.write(name, "#!/bin/bash\nrm $1\n")
        self.write("tests/untyped.py", self.PLANTED["scripts/untyped.py"][0])
        code, said = self.shell("scripts/lint --last 0")
        self.assertEqual(code, 0, said)


if __name__ == "__main__":
    unittest.main()
