"""Runs a function as the first process of new PID, network and mount namespaces.

When it ends, however that happens, the kernel ends all that it started and removes its network. So no trial cleans up,
and trials that run side by side have the same addresses.
"""
import os
import pickle
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

from rig.processes import Failure

T = TypeVar("T")
ENTER = ["setpriv", "--pdeathsig", "KILL", "unshare", "--kill-child", "--pid", "--net", "--mount-proc"]
PACKAGES = {"setpriv": "util-linux", "unshare": "util-linux", "nsenter": "util-linux", "mount": "mount",
            "ip": "iproute2"}
# A trial that freezes a volume names it in this file. No kill ends a process that waits there.
FROZEN = "frozen"


def lacking() -> str | None:
    """What this machine lacks, and what to do about it."""
    if os.geteuid() != 0:
        return "this needs root, for network namespaces; run it with sudo"
    for program, package in PACKAGES.items():
        if not shutil.which(program):
            return f"there is no `{program}` ({package}); run scripts/setup resilience"
    if not Path("/dev/net/tun").exists():
        return "there is no /dev/net/tun; run `modprobe tun`, or give the container this device"
    if (done := subprocess.run([*ENTER, "true"], capture_output=True, text=True)).returncode != 0:
        return f"cannot make namespaces ({done.stderr.strip()}); a container needs --privileged"
    return None


class Sandboxes:
    """Each trial works in an empty folder below `folder`. What it logs there is kept in `logs`."""

    def __init__(self, folder: Path, logs: Path) -> None:
        self.folder, self.logs = folder, logs
        self.ending = threading.Event()

    def run(self, name: str, trial: Callable[[], T]) -> T | Failure:
        with tempfile.TemporaryDirectory(dir=self.folder, ignore_cleanup_errors=True) as there:
            Path(there, "trial").write_bytes(pickle.dumps(trial))
            # No proxy and no HOLDFAST_ variable of the caller reaches the members.
            with subprocess.Popen([*ENTER, sys.executable, "-B", __file__], cwd=there, stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, env={"PATH": os.environ["PATH"]}, process_group=0) as process:
                try:
                    output = self.wait(process)
                finally:
                    if process.poll() is None and (frozen := Path(there, FROZEN)).exists():
                        subprocess.run(["nsenter", f"--mount=/proc/{process.pid}/ns/mnt", "fsfreeze", "--unfreeze",
                                        frozen.read_text()])
                    process.kill()
            kept = self.logs / name.replace(" ", "-").replace("/", "-")
            kept.mkdir(parents=True, exist_ok=True)
            for log in Path(there).glob("*.log"):
                shutil.copy(log, kept)
        if not output:
            return Failure(f"the trial ended without a result; its logs are in {kept}")
        result = pickle.loads(output)
        return Failure(f"{result}; the logs are in {kept}") if isinstance(result, Failure) else result

    def wait(self, process: subprocess.Popen[bytes]) -> bytes:
        while not self.ending.is_set():
            try:
                return process.communicate(timeout=0.5)[0]
            except subprocess.TimeoutExpired:
                pass
        return b""

    def run_all(self, trials: Iterable[tuple[str, Callable[[], T]]], jobs: int) -> Iterator[tuple[str, T | Failure]]:
        with ThreadPoolExecutor(jobs) as pool:
            try:
                for name, future in [(name, pool.submit(self.run, name, trial)) for name, trial in trials]:
                    yield name, future.result()
            except BaseException:
                self.ending.set()
                pool.shutdown(cancel_futures=True)
                self.ending.clear()  # a caller that only stopped reading may run more trials
                raise


def first_process() -> None:
    result: Any
    try:
        result = pickle.loads(Path("trial").read_bytes())()
    except Failure as error:
        result = error
    sys.stdout.buffer.write(pickle.dumps(result))
    sys.stdout.flush()
    os._exit(0)  # without a wait for threads


if __name__ == "__main__":
    first_process()
