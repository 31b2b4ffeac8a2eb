"""Prints a declare() of tests/runner/suites.cmake for the tests in each tests/**/*_test.py.

    python3 -m rig.discover        from tests/

A file whose tests could not run is declared as a test that fails, so that none is left out silently.
"""
import importlib
import os
import subprocess
import sys
import unittest
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import get_args

from . import ROOT
from .tiers import Level, Mark, mark_of


def classes_of(file: Path) -> dict[Mark, list[str]]:
    module = importlib.import_module(file.stem)
    found = defaultdict(list)
    for name, each in vars(module).items():
        is_own = isinstance(each, type) and issubclass(each, unittest.TestCase) and each.__module__ == module.__name__
        if is_own and unittest.defaultTestLoader.getTestCaseNames(each):
            mark = mark_of(each)
            if mark.level not in get_args(Level):
                raise ValueError(f"{name} has the tier {mark.level}, which is none of {', '.join(get_args(Level))}")
            found[replace(mark, name=mark.name or f"{file.parent.name}.{name}")].append(name)
    if not found:
        raise ValueError("it has no class with tests")
    if "unittest.main(" not in file.read_text():
        raise ValueError("it never calls unittest.main()")
    return found


def declarations_of(file: Path) -> Iterator[str]:
    path = file.relative_to(ROOT)
    try:
        found = classes_of(file)
    except (Exception, SystemExit) as error:
        yield (f"declare({file.parent.name}.{file.stem} gate "
               f"RUN sh -c [==[echo \"$0\" && false]==] [==[{path} cannot run: {str(error).replace(';', ',')}]==])")
        return
    for mark, classes in found.items():
        if mark.level != "elsewhere":
            how = "ALONE " * mark.alone + f"COST {mark.cost} " * bool(mark.cost)
            yield f"declare({mark.name} {mark.level} {how}RUN {mark.python} {path} {mark.flags} {' '.join(classes)})"


def main() -> int:
    if sys.argv[1:] == ["here"]:
        for file in sorted(Path.cwd().glob("*_test.py")):
            print(*declarations_of(file), sep="\n")
        return 0
    # Each folder has a process of its own, in which its files can import each other.
    folders = sorted({file.parent for file in (ROOT / "tests").rglob("*_test.py")})
    return max((subprocess.run([sys.executable, "-B", "-m", "rig.discover", "here"], cwd=folder,
                               env={**os.environ, "PYTHONPATH": str(ROOT / "tests")}).returncode
                for folder in folders), default=0)


if __name__ == "__main__":
    sys.exit(main())
