"""Runs the parts that checks.cmake declares with nightly(), one after the other.

CTest does not run them: their logs must grow while they run, and at the time limit they must get to remove their
mounts and namespaces.
"""
import contextlib
import functools
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

PASSED, FAILED, LATE, NOT_RUN = "passed", "FAILED", "LATE", "not run"
KNOWN_MISS = "known miss: "  # a part prints such a line for each row that misses its promise, but has not got worse
CLEANUP_S, FETCH_S = 60, 1800
SHOWN_LINES = 30
STOPS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


@dataclass
class Part:
    name: str
    line: str
    minutes: int
    limit_s: float
    needs: list[str]

    def __str__(self) -> str:
        needs = f"  # needs {' '.join(self.needs)}" if self.needs else ""
        return f"{self.name.partition('.')[2]:<13}{self.minutes:4} min  {self.line}{needs}"


def failure_of(*words: str) -> str:
    done = subprocess.run(["timeout", "--foreground", str(FETCH_S), *words], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    if done.returncode:
        print(done.stdout, end="")
    last_line = done.stdout.strip().rpartition("\n")[2]
    return f"`{' '.join(words)}` has failed: {last_line}" if done.returncode else ""


@functools.cache
def lack_of(need: str) -> str:
    """Why this machine does not meet a need. Empty: it does."""
    match need.split(":"):
        case ["root"]:
            return "it needs root" if os.geteuid() else ""
        case ["linux", version]:
            has, wanted = ([int(each) for each in re.findall(r"\d+", text)] for text in (os.uname().release, version))
            return f"it needs Linux {version}" if has < wanted else ""
        case ["setup", name]:
            return failure_of("scripts/setup", name)
        case ["go", module]:
            return lack_of("go") or failure_of("go", "-C", module, "mod", "download")
    return "" if (os.path.exists(need) if "/" in need else shutil.which(need)) else f"there is no {need}"


def digest_of_sources() -> str:
    """Without git it is never the same twice."""
    line = "git rev-parse HEAD; git diff --binary HEAD; git ls-files -zo --exclude-standard | xargs -0r sha256sum"
    done = subprocess.run(["sh", "-ec", line], capture_output=True)
    return hashlib.sha256(done.stdout if done.returncode == 0 else os.urandom(16)).hexdigest()


def run_in_group(part: Part, log: Path) -> int | None:
    """Returns the exit code, or None at the time limit. Then, and at a stop, it interrupts the part as ctrl-C would."""
    def prepare() -> None:
        os.setpgid(0, 0)
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOPS)

    # A stop has to wait until the process is known, or the part would run on.
    signal.pthread_sigmask(signal.SIG_BLOCK, STOPS)
    with log.open("w") as file:
        # With the trap, the shell waits for the cleanup.
        process = subprocess.Popen(["sh", "-c", f"trap 'exit 1' INT; {part.line}"], stdin=subprocess.DEVNULL,
                                   stdout=file, stderr=file, preexec_fn=prepare)
    try:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOPS)
        return process.wait(part.limit_s)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, signal.SIGINT)
            os.killpg(process.pid, signal.SIGCONT)
            process.wait(CLEANUP_S)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def run_part(part: Part, log: Path) -> list[Any]:
    """Returns the verdict, and what else to say."""
    log.unlink(missing_ok=True)
    if lack := next(filter(None, map(lack_of, part.needs)), ""):
        return [NOT_RUN, lack]
    print(f"nightly: {part}\n  its log is {os.path.relpath(log)}", flush=True)
    began_s = time.monotonic()
    code = run_in_group(part, log)
    took_s = time.monotonic() - began_s
    lines = log.read_text(errors="replace").splitlines()
    took = f"{took_s / 60:.1f} min"
    notes = [line.strip() for line in lines if line.lstrip().startswith(("unsteady: ", KNOWN_MISS))]
    if code != 0:
        why = "cut off at its time limit" if code is None else f"exit code {code}"
    elif any(line.startswith(("[==========] Running 0 tests", "[  SKIPPED ]")) for line in lines):
        why = "it ran no test, or skipped one"
    else:
        return [PASSED, "\n".join([took, *notes])]
    print(*(f"    {line[:400]}" for line in lines[-SHOWN_LINES:]), sep="\n")
    return [FAILED, "\n".join([f"{took}, {why}", *notes])]


def resume(steps: dict[str, Callable[[], list[Any]]], key: object, logs: Path) -> dict[str, list[Any]]:
    """Takes each step, prints a table of the verdicts, and returns them. A step returns its verdict, what else to say,
    and anything more. The verdicts of a run that was stopped stand, for the same key and the same sources."""
    for number in STOPS:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda *_: sys.exit("test: stopped; the same command resumes with this part"))
    logs.mkdir(exist_ok=True)
    progress = logs / f"progress-{hashlib.sha256(repr((key, digest_of_sources())).encode()).hexdigest()[:16]}.json"
    verdicts = json.loads(progress.read_text()) if progress.exists() else {}
    for name, step in steps.items():
        stands = verdicts.get(name, [NOT_RUN])[0] != NOT_RUN
        if not stands:
            verdicts[name] = step()
            progress.with_suffix(".new").write_text(json.dumps(verdicts))
            progress.with_suffix(".new").replace(progress)
        print(f"test: {name}: {verdicts[name][0]}{' before the stop' * stands}", flush=True)
    progress.unlink()
    print()
    for name, (verdict, more, *_) in verdicts.items():
        print(f"  {name:<21} {verdict:<8} {more}")
    return verdicts


def run(parts: list[Part], logs: Path) -> Counter[str]:
    """Counts the verdicts."""
    # scripts/test has chosen these for the release build, and parts may have other builds.
    os.environ.pop("HOLDFAST_UNITY", None)
    if os.environ.get("HOLDFAST_TIME_SCALE") == "1":
        del os.environ["HOLDFAST_TIME_SCALE"]
    # Parts may need a proxy for what they fetch, but not for their members.
    direct = os.environ.get("no_proxy") or os.environ.get("NO_PROXY") or "localhost"
    if direct != "*":
        os.environ["no_proxy"] = os.environ["NO_PROXY"] = f"{direct},localhost,127.0.0.1"
    verdicts = resume({part.name: functools.partial(run_part, part, logs / f"{part.name}.log") for part in parts},
                      parts, logs)
    print(f"rows with a known miss: {sum(more.count(KNOWN_MISS) for _, more in verdicts.values())}")
    return Counter(verdict for verdict, _ in verdicts.values())
