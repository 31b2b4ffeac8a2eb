#!/usr/bin/env python3
"""What the scripts of CI let pass. Each runs in a scratch folder, on planted mistakes. Needs `scripts/setup lint`."""
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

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
                              text=True, timeout=600)
        return done.returncode, done.stdout


class SecondTry(InScratch):
    def suite_that_fails_once(self, name, says):
        """Returns the exit code of scripts/test, and its output."""
        shutil.rmtree(self.root / "build", ignore_errors=True)
        self.copy("scripts/test")
        self.write("scripts/build", "#!/bin/sh\n")
        self.write("build/release/tests.list", f"60 {name} build/suite\n")
        self.write("build/suite", f"""#!/bin/sh
            echo '[==========] Running 1 test'
            [ -e build/tried ] && echo '[       OK ] A.B (1 ms)' && exit 0
            touch build/tried; echo '{says}'; echo '[  FAILED  ] A.B (1 ms)'; exit 1""")
        return self.shell("scripts/test --no-setup")

    def test_a_test_of_cluster_gets_it_only_if_it_was_late(self):
        code, said = self.suite_that_fails_once("cluster", "[   LATE   ] A.B")
        self.assertEqual(code, 0, said)
        self.assertIn("unsteady: A.B", said)
        for name, says in (("cluster", "a write is lost"), ("cluster", "[   LATE   ] A.Bc"),
                           ("kv", "[   LATE   ] A.B")):
            code, said = self.suite_that_fails_once(name, says)
            self.assertEqual((code, said.splitlines()[-1]), (1, "0 passed, 1 failed"), said)

    def test_a_command_gets_it_only_after_exit_code_75(self):
        twice = re.search(r"^twice\(\) \{.*?^\}", (ROOT / ".ci/run").read_text(), re.M | re.S)[0]
        for first, expected in ((75, 0), (1, 1), (139, 139)):
            once = f"once() {{ [[ -v tried ]] && return; tried=1; return {first}; }}"
            self.assertEqual(self.shell(f"{twice}\n{once}\ntwice once")[0], expected)

    def test_the_page_gets_it_only_if_waits_ran_out(self):
        self.copy("scripts/page", "tests/page/lateness.js")
        for name in ("holdfast", "holdfastd"):
            self.write(f"build/release/bin/{name}", "")
        late = 'test("a", () => { throw Object.assign(new Error(), { name: "TimeoutError" }); });'
        wrong = 'test("b", () => require("node:assert").equal(1, 2));'
        died = """after(() => require("./lateness.js").note_deaths(() => '{"nodes": [{"restarts": 1}]}'));"""
        for body, expected in ((late, 75), (wrong, 1), (late + wrong, 1), (late + died, 1)):
            self.write("tests/page/words_test.js", 'const { after, test } = require("node:test");' + body)
            code, said = self.shell("scripts/page --live")
            self.assertEqual(code, expected, said)


class Fast(InScratch):
    def test_it_runs_no_cluster_and_counts_the_suites_that_run_beside_the_others(self):
        self.copy("scripts/test")
        self.write("scripts/build", "#!/bin/sh\n")
        self.write("build/good", "#!/bin/sh\necho '[==========] Running 1 test'; echo '[       OK ] A.B (1 ms)'\n")
        self.write("build/bad", "#!/bin/sh\nbuild/good; exit 1\n")  # as after a leak
        fast = re.search(r"^fast=(.*)", (ROOT / "scripts/test").read_text(), re.M)[1].split(",")
        lines = [f"60 {name} build/{'bad' if name in ('net', 'cluster') else 'good'}\n" for name in [*fast, "cluster"]]
        self.write("build/release/tests.list", "".join(lines))
        code, said = self.shell("scripts/test --fast --no-setup")
        self.assertEqual((code, said.splitlines()[-1]), (1, f"{len(fast)} passed, 1 failed"), said)


class Lint(InScratch):
    DIVIDES = "int divide(int a) {\n  int zero = 0;\n  return a / zero;\n}\n"
    PLANTED = {  # file: its text, and what must be said of it
        "net/new.cc": ("#ifdef OWN_FLAG\n" + DIVIDES + "#endif\n", "core.DivideZero"),
        "net/new.h": ("int defined_here() { return 1; }\n", "misc-definitions-in-headers"),
        "tests/net/new_test.cc": (DIVIDES, "core.DivideZero"),
        "tests/new.py": ("import os\n", "F401"),
        "scripts/new": ("#!/usr/bin/env python3\nnumber: int = ''\n", "[assignment]"),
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
        self.copy("scripts/lint", ".clang-tidy", "ruff.toml", "eslint.config.js")
        unit = self.root / "build/release/Unity/unity_0_cxx.cxx"
        self.write(unit, f'#include "{self.root}/net/new.cc"\n')
        self.write("build/release/compile_commands.json",
                   json.dumps([{"file": str(unit), "command": f"c++ -DOWN_FLAG -o unit.o -c {unit}"}]))
        (self.root / "build/tools").symlink_to(ROOT / "build/tools")

    def test_each_tool_finds_its_mistake(self):
        for name, (text, _) in self.PLANTED.items():
            self.write(name, text)
        code, said = self.shell("scripts/lint --last 0")
        self.assertEqual(code, 1, said)
        for name, (_, finding) in self.PLANTED.items():
            self.assertRegex(said, rf"{re.escape(name)}(\n.*|[:(].*){re.escape(finding)}")

    def test_files_of_the_release_are_left_alone_also_when_they_move(self):
        self.shell("git mv scripts/demo scripts/moved && git -c user.name=a -c user.email=a@example.org commit -qm a")
        for name in ("scripts/moved", "scripts/nightly"):
            self.write(name, "#!/bin/bash\nrm $1\n")
        self.write("tests/untyped.py", self.PLANTED["scripts/untyped.py"][0])
        code, said = self.shell("scripts/lint --last 0")
        self.assertEqual(code, 0, said)


if __name__ == "__main__":
    unittest.main()
