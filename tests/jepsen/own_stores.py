"""Runs holdfast-jepsen with --node and --client. It is the one in PATH."""
import itertools
import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig import PATIENCE_S, ROOT
from rig.operated import Operated

TOY = "/usr/bin/python3 toy_store.py" if Path("/usr/bin/python3").exists() else f"{sys.executable} toy_store.py"
NODE, CLIENT = ("--node", f"{TOY} node"), ("--client", f"{TOY} client")
NOBODY = 65534


class OwnStore(Operated):
    """Root runs the tester as an ordinary user, who gets copies of what it needs."""

    def setUp(self):
        super().setUp()
        self.runs = itertools.count(1)
        self.user = os.geteuid() or NOBODY
        self.tester = ["holdfast-jepsen", "run"]
        shutil.copy(ROOT / "tests/jepsen/toy_store.py", self.folder)
        if os.geteuid() == 0:
            shutil.copy(shutil.which("holdfast-jepsen"), self.folder)
            os.chown(self.folder, NOBODY, NOBODY)
            self.tester = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups",
                           "./holdfast-jepsen", "run"]

    def expect(self, verdict, pattern, *words, before=()):
        """Returns the folder of the run."""
        out = self.folder / f"run{next(self.runs)}"
        duration = () if "--duration" in words else ("--duration", "1s")
        done = subprocess.run([*before, *self.tester, *duration, "--out", out, *words], cwd=self.folder, text=True,
                              env=self.environment, capture_output=True, timeout=4 * PATIENCE_S)
        said = done.stderr + done.stdout
        self.assertRegex(said, rf"(?m)^{verdict}: ")
        self.assertRegex(said, pattern)
        self.assertNotIn("events not looked at", said)
        self.assertEqual(done.returncode, int(verdict != "valid"), said)
        self.assertEqual(self.survivors(f"{out.name}/"), [])
        return out

    def survivors(self, below=""):
        """The processes that a run in this folder has started."""
        def is_ours(process):
            try:
                return f"JEPSEN_DIR={self.folder}/{below}".encode() in (process / "environ").read_bytes()
            except OSError:
                return False
        return [each.name for each in Path("/proc").glob("[0-9]*") if is_ours(each)]

    def notes(self, out, kind):
        events = map(json.loads, (out / "history.jsonl").read_text().splitlines())
        return [each["value"] for each in events if each["process"] == "nemesis" and each["f"] == kind]

    def proofs(self, out):
        return [each["text"] for each in self.notes(out, "proof")]

    def each_of(self, cases, play, at_once=4):
        """Runs mostly wait, so several go at once."""
        with ThreadPoolExecutor(at_once) as pool:
            for case, played in [(each, pool.submit(play, each)) for each in cases]:
                with self.subTest(case):
                    played.result()

    def bring_stores(self):
        """Copies the examples, and what `scripts/setup stores` has unpacked."""
        for each in ("redis_sentinel.py", "postgres_replica.py", "nats_jetstream.py"):
            shutil.copy(ROOT / "examples/jepsen" / each, self.folder)
        for each in ("redis-tools", "postgresql-15"):
            shutil.copytree(ROOT / "build/tools" / each / "usr", self.folder / "usr", symlinks=True, dirs_exist_ok=True)
        self.environment["PATH"] = ":".join([f"{self.folder}/usr/bin", f"{self.folder}/usr/lib/postgresql/15/bin",
                                             "/usr/bin", self.environment["PATH"]])
