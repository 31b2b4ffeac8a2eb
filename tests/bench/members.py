"""What the members of a cluster cost: CPU time, memory and syncs. The kernel and their own metrics tell."""
import math
import os
import re
import time
from pathlib import Path

TICKS = os.sysconf("SC_CLK_TCK")
LOG_SYNCS = re.compile(
    r"^(?:holdfast_disk_wal_syncs_total|etcd_disk_wal_fsync_duration_seconds_count)(?:{.*})? (\S+)$", re.M)
QUIET = 0.25  # of one core: members that take less have nothing left to do but heartbeats
QUIET_AFTER_S = 10  # at the latest
RESTART_AFTER_S = 120  # at the latest


def machine_cpu_s():
    """The CPU time that all programs of this machine have taken so far, and other machines on the same hardware."""
    user, nice, system, _, _, irq, softirq, steal = Path("/proc/stat").read_text().split()[1:9]
    return sum(map(int, (user, nice, system, irq, softirq, steal))) / TICKS


class Members:
    """Raises RuntimeError from each function if a member has ended."""

    def __init__(self, name, store):
        self.name, self.store = name, store
        self.pids = store.pids()

    def read(self, pid, file):
        try:
            text = Path(f"/proc/{pid}/{file}").read_text()
        except OSError:
            text = ""
        if not text or re.search(r"^State:\s+Z|\) Z ", text, re.M):
            raise RuntimeError(f"a member of {self.name} has ended (process {pid})")
        return text

    def check(self):
        for pid in self.pids:
            self.read(pid, "stat")

    def cpu_s(self):
        ticks = 0
        for pid in self.pids:
            fields = self.read(pid, "stat").rsplit(")", 1)[1].split()
            ticks += int(fields[11]) + int(fields[12])  # in user mode, and in the kernel
        return ticks / TICKS

    def memory_mb(self):
        """What is in memory, with the parts of files that are mapped there."""
        return sum(int(re.search(r"VmRSS:\s+(\d+)", self.read(pid, "status"))[1]) for pid in self.pids) / 1024

    def log_syncs(self):
        """How often the logs were synced so far; NaN if a member does not tell."""
        found = [LOG_SYNCS.search(text) for text in self.store.metrics()]
        return sum(float(each[1]) if each else math.nan for each in found)

    def restart(self):
        """Kills all members and starts them again. Returns the seconds until a write succeeds."""
        self.store.kill_all()
        began = time.monotonic()
        self.store.heal()
        while True:
            try:
                self.store.call(0, "kv/put", {"key": "cmVzdGFydA=="})
                break
            except OSError:
                if time.monotonic() > began + RESTART_AFTER_S:
                    raise
                time.sleep(0.02)
        passed_s = time.monotonic() - began
        self.pids = self.store.pids()
        return passed_s

    def wait_until_quiet(self):
        """Returns when flushes and compactions are over. They belong to the writes before them."""
        deadline, step_s = time.monotonic() + QUIET_AFTER_S, 0.25
        while time.monotonic() < deadline:
            before, began_s = self.cpu_s(), time.monotonic()
            time.sleep(step_s)
            if self.cpu_s() - before < QUIET * (time.monotonic() - began_s):
                return
