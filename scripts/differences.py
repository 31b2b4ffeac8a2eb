"""Each lesson shows a failure without its defence, and with it. This says how the two halves must differ.

  python3 scripts/differences.py    runs scripts/demo, and exits with 1 if two halves of it look alike

scripts/check-readme holds the sessions of the manual to SECTIONS. It takes any number for the one that a page shows, so
only these see a difference in numbers.
"""
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

Differs = Callable[[str], bool]
ROOT = Path(__file__).resolve().parent.parent


def numbers(pattern: str, said: str) -> list[float]:
    return [float(each) for each in re.findall(pattern, said, re.MULTILINE)]


def has(*patterns: str) -> Differs:
    return lambda said: all(re.search(each, said, re.MULTILINE) for each in patterns)


def recovers_only_with_shedding(without: list[float], with_it: list[float]) -> bool:
    """The goodput in each of 20 and of 12 seconds. Four seconds offer 120 puts, and eight offer 240."""
    return (len(without), len(with_it)) == (20, 12) and sum(with_it[-4:]) >= 84 > sum(without[-8:])


def bursts_differ(said: str) -> bool:
    goodput = numbers(r"^ +\d+ +\d+ +(\d+) +\d+ +\d+$", said)
    return recovers_only_with_shedding(goodput[:20], goodput[20:])


def old_leader_cannot_commit(leaders: list[tuple[str, ...]]) -> bool:
    """Each is its term, its last index and its commit index."""
    rows = sorted([int(each) for each in row] for row in leaders)
    return len(rows) == 2 and rows[0][0] < rows[1][0] and rows[0][1] > rows[0][2]


def leaders_differ(said: str) -> bool:
    answered, kept = numbers(r"(\d+) operations", said), numbers(r"^(\d+)$", said)
    leaders = re.findall(r" leader +(\d+) +(\d+) +\d+ +(\d+) ", said)
    return old_leader_cannot_commit(leaders) and answered == kept and 0 < kept[0] < 4


def only_the_counter_rises(said: str) -> bool:
    stamps = [(int(ms), int(counter)) for ms, counter in re.findall(r'"hlc":"(\d+)-(\d+)"', said)]
    return stamps == sorted(set(stamps)) and stamps[0][0] < stamps[1][0] and stamps[2][0] == stamps[3][0]


def pauses_briefly(said: str) -> bool:
    """Without the defence, the put fails after 5 s or more."""
    return [each < 2.5 for each in numbers(r"^real\s+0m([\d.]+)s", said)] == [True]


# By the page, and the headings of the sections that have the two halves.
SECTIONS: dict[tuple[str, ...], Differs] = {
    ("README.md", "A leader that is stuck"): pauses_briefly,
    ("docs/failures/crash.md", "A lost answer, with a blind and an idempotent retry"):
        has(r"history order\n(.* pizza\n){2}\$", ": 6 operations", "^repeated +1 ", "^6$"),
    ("docs/failures/crash.md", "Heartbeats and elections"): has("^ *200 OK$"),
    ("docs/failures/crash.md", "Timing: phi accrual beside a fixed timeout"): has("^[1-3]$"),
    ("docs/failures/split-brain.md", "Two leaders, and quorum writes"): leaders_differ,
    ("docs/failures/split-brain.md", "A paused holder, with and without fencing tokens"):
        has(r"(?s)^by alice$.*stale fencing token.*^by bob$"),
    ("docs/failures/clock-skew.md", "The last write loses, or wins"): has(r"-k4.*\n.* red$", r"-k2.*\n.* blue$"),
    ("docs/failures/clock-skew.md", "Hybrid logical clocks stay in order"): only_the_counter_rises,
    ("docs/failures/clock-skew.md", "Certificates"): lambda said: numbers(r"tolerates (\d)", said) == [1, 0],
    ("docs/failures/cascading-failure.md", "A burst without load shedding", "The same burst with load shedding"):
        bursts_differ,
    ("docs/failures/gray-failure.md", "A stuck leader, with and without a deep health check"): pauses_briefly,
}


def row_of(title: str, said: str) -> list[float]:
    return numbers(r"\d+", "".join(re.findall(title + "(.*)", said)))


DEMO: dict[str, Differs] = {
    "crash": has("meant 1 put, and made 2", "meant 6 puts, and made 6. 1 had been applied"),
    "split-brain": lambda said: (
        old_leader_cannot_commit(re.findall(r"term (\d+): last entry (\d+), committed (\d+)", said))
        and has(r"[1-3] got an OK. The healing leaves [1-3]",
                "is by Alice", "is by Bob", "stale fencing token")(said)),
    "clock-skew": has("wall clock: blue .* then red", "hybrid timestamps: red .* then blue"),
    "cascading-failure": lambda said: recovers_only_with_shedding(
        row_of("in time, without shedding", said), row_of("in time, with shedding", said)),
    "gray-failure": lambda said: (
        has("0 of 5 puts succeed.*/livez says: ok")(said)
        and [each < 2500 for each in numbers(r"writes pause for (\d+) ms", said)] == [True]),
}


def main() -> int:
    done = subprocess.run([ROOT / "scripts/demo"], stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout)
    alike = [name for name, differs in DEMO.items() if not differs(done.stdout)]
    if alike:
        print("differences: the demo does not show the difference of", ", ".join(alike), file=sys.stderr)
    return done.returncode or int(bool(alike))


if __name__ == "__main__":
    sys.exit(main())
