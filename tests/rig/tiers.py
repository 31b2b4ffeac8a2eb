"""The mark by which a class of tests says when it runs. A class without one runs in `.ci/run`, as FOLDER.CLASS.

    @tier("all", "operations.drill", alone=True)
    class Drill(Operated): ...
"""
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal, TypeVar

Class = TypeVar("Class", bound=type)
Level = Literal["gate", "ci", "all", "elsewhere"]


@dataclass(frozen=True)
class Mark:
    level: Level = "ci"  # "elsewhere": a script or a part of the nightly names this class, and runs it
    name: str = ""  # for `scripts/test --only`. Classes of one file that have the same mark run in one process
    alone: bool = False  # it bounds a time, so no other test may run beside it
    cost: int = 0  # the test with the highest cost begins first
    python: str = "python3"
    flags: str = ""  # for its file


def tier(level: Level, name: str = "", *, alone: bool = False, cost: int = 0, python: str = "python3",
         flags: str = "") -> Callable[[Class], Class]:
    def mark(tests: Class) -> Class:
        tests.declared = Mark(level, name, alone, cost, python, flags)  # type: ignore[attr-defined]
        return tests
    return mark


def mark_of(tests: type) -> Mark:
    """A class does not inherit the mark of its base."""
    return vars(tests).get("declared", Mark())
