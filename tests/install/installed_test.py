#!/usr/bin/env python3
"""What `cmake --install` has put into a prefix, and how its holdfastd behaves as a service.

  tests/install/installed_test.py PREFIX
"""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path

from rig import tier

ROOT = Path(__file__).resolve().parents[2]
PATIENCE_S = 60


def run(*words: str | Path) -> str:
    """All that a program says. It must end well."""
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S,
                          env={"PATH": f"{PREFIX}/bin:{os.environ['PATH']}", "LC_ALL": "C.UTF-8"})
    assert done.returncode == 0, f"{words} ended with {done.returncode}: {done.stdout}"
    return done.stdout


@tier("elsewhere")
class Files(unittest.TestCase):
    def test_scenarios_rules_and_dashboards_are_there(self) -> None:
        sources = [path for folder in ("tests/scenarios", "packaging/prometheus", "packaging/grafana")
                   for path in (ROOT / folder).glob("*")]
        self.assertGreater(len(sources), 20)
        for path in sources:
            self.assertEqual((PREFIX / "share/holdfast" / path.parent.name / path.name).read_bytes(), path.read_bytes())

    def test_each_program_has_a_manual_page_without_warnings(self) -> None:
        for page, word in (("holdfast.1", "holdfast member add"), ("holdfastd.8", "--config-file"),
                           ("holdfast-jepsen.1", "--nemesis"), ("holdfast-sim.1", "--seeds")):
            run(page[:-2], "--help")
            path = PREFIX / f"share/man/man{page[-1]}/{page}"
            self.assertEqual(run("groff", "-man", "-Tutf8", "-ww", "-z", path), "")
            self.assertIn(word, run("groff", "-man", "-Tutf8", "-P-cbou", path).replace("−", "-"))

    def test_bash_completes(self) -> None:
        script = 'source "$0"; COMP_WORDS=(holdfast playg); COMP_CWORD=1; _holdfast; echo "${COMPREPLY[*]}"'
        completion = PREFIX / "share/bash-completion/completions/holdfast"
        self.assertEqual(run("bash", "-c", script, completion), "playground\n")

    def test_systemd_accepts_the_unit(self) -> None:
        unit = PREFIX / "lib/systemd/system/holdfast.service"
        said = run("systemd-analyze", "verify", unit)
        self.assertNotIn("holdfast", said)
        run("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)

    def test_the_version_tells_the_commit(self) -> None:
        commit = run("git", "-C", ROOT, "rev-parse", "HEAD")[:8]
        for program in ("holdfast", "holdfastd"):
            self.assertRegex(run(program, "--version"), rf"^{program} [\d.]+ \({commit}")


@tier("elsewhere")
class Service(unittest.TestCase):
    def start(self, abstract: bool = False, **environment: str) -> None:
        """A member with the installed config file, filled in. Returns when it has said READY."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.systemd.bind(("\0" if abstract else "") + f"{folder}/notify")
        # While these are bound, the kernel gives their ports to nobody else.
        held = [self.enterContext(socket.socket()) for _ in range(3)]
        for each in held:
            each.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            each.bind(("127.0.0.1", 0))
        self.client, peer, http = (f"127.0.0.1:{each.getsockname()[1]}" for each in held)
        text = (PREFIX / "share/holdfast/holdfast.conf").read_text()
        for key, value in {"name": "n1", "data-dir": "data", "cluster-token": "t", "listen-http": http,
                           "initial-cluster": f"n1={peer}@{self.client}"}.items():
            text = text.replace(f"#{key} =", f"{key} = {value}")
        (folder / "holdfast.conf").write_text(text)
        self.log = folder / "log"
        self.member = subprocess.Popen(
            [PREFIX / "bin/holdfastd", "--config-file", folder / "holdfast.conf", "--allow-faults"],
            stderr=self.enterContext(self.log.open("w")),
            env={"NOTIFY_SOCKET": ("@" if abstract else "") + f"{folder}/notify", **environment})
        self.addCleanup(self.member.wait)
        self.addCleanup(self.member.kill)
        self.assertEqual(self.heard(PATIENCE_S), "READY=1", self.log.read_text())
        socket.create_connection(held[0].getsockname()).close()
        self.assertTrue((folder / "data").is_dir())
        self.assertIn("is founded", self.holdfast("init"))

    def heard(self, within_s: float) -> str | None:
        self.systemd.settimeout(within_s)
        try:
            return self.systemd.recv(4096).decode()
        except TimeoutError:
            return None

    def holdfast(self, *words: str) -> str:
        return run("holdfast", f"--endpoints={self.client}", f"--timeout={PATIENCE_S}s", *words)

    def soon(self, holds: Callable[[], bool], what: str) -> None:
        until = time.monotonic() + PATIENCE_S
        while not holds():
            self.assertLess(time.monotonic(), until, f"{what}\n{self.log.read_text()}")
            time.sleep(0.01)

    def test_the_watchdog_is_fed_only_while_the_loop_runs(self) -> None:
        self.start(WATCHDOG_USEC="200000")
        for _ in range(3):
            self.assertEqual(self.heard(PATIENCE_S), "WATCHDOG=1")
        self.holdfast("fault", "stall-loop")
        self.soon(lambda: self.heard(2) is None, "the watchdog is fed although the loop stands still")
        self.assertIsNone(self.member.poll())
        self.holdfast("fault", "clear")
        self.assertEqual(self.heard(PATIENCE_S), "WATCHDOG=1")
        self.member.terminate()
        self.soon(lambda: self.heard(1) == "STOPPING=1", "it has not said STOPPING")
        self.assertEqual(self.member.wait(PATIENCE_S), 0)

    def test_the_watchdog_of_another_process_is_not_fed(self) -> None:
        self.start(abstract=True, WATCHDOG_USEC="40000", WATCHDOG_PID=str(os.getpid()))
        self.holdfast("put", "key", "value")
        self.assertIsNone(self.heard(0.3))
        self.member.terminate()
        self.assertEqual(self.heard(PATIENCE_S), "STOPPING=1")

    def test_signals_for_log_files_end_no_member(self) -> None:
        self.start()
        for each in (signal.SIGUSR1, signal.SIGUSR2):
            self.member.send_signal(each)
        self.soon(lambda: all(f"SIGUSR{n} ignored" in self.log.read_text() for n in (1, 2)), "they are not logged")
        self.assertEqual(self.holdfast("put", "key", "value"), "OK\n")


if __name__ == "__main__":
    PREFIX = Path(sys.argv.pop(1)).resolve()
    unittest.main()
