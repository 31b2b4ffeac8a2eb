"""One member lives for days within minutes. What it holds must level off, or grow only with its data.

    aging_test.py [--days DAYS] [-k LIFE]

The programs are those in PATH, or else of the release build. The test moves the member's clocks between its calls, so
a slow machine sees the same life. Only a life of two days or more judges CPU time.

The lives are: idle; a write every 5 s; a lease and a login every minute; a restart each day. The test judges files,
disk, descriptors, threads, heap, sessions, leases, tokens, the journal and the CPU time of a write. The gate runs about
an hour of each life, and `scripts/nightly aging` a month. Timers keep their real length, so the member probes itself
less often than it would.
"""
import argparse
import base64
import ctypes
import http.client
import json
import mmap
import os
import re
import signal
import statistics
import sys
import time
import unittest
from pathlib import Path

from rig import PATIENCE_S, ROOT, tier
from rig.namespaces import isolate
from rig.operated import Operated

DAY_S = 86400
SAMPLES = 20
MAX_FILES = 120
MAX_TOKENS = 100
ERROR_LINE = r"(?m)^\S+Z +error "
# How far the second half of a life may exceed the first. Memtables, write-ahead files, the MANIFEST and the journal
# fill and empty in turn.
SLACK = {"files": MAX_FILES, "descriptors": 16, "threads": 2, "heap KiB": 20_000, "log KiB": 20_000,
         "state KiB": 4_500, "journal KiB": 2048, "sessions": 2, "leases": 2}


def encoded(text):
    return base64.b64encode(str(text).encode()).decode()


@tier("gate", "operations.aging", cost=60, flags="--days 0.05")
class Aging(Operated):
    days = 2.0

    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        (self.folder / "offset").write_bytes(bytes(8))
        with open(self.folder / "offset", "r+b") as file:
            self.age_s = ctypes.c_int64.from_buffer(mmap.mmap(file.fileno(), 8))
        self.environment |= {"LD_PRELOAD": str(ROOT / "build/release/tests/runner/libclock_offset.so"),
                             "CLOCK_OFFSET_FILE": str(self.folder / "offset")}
        self.headers = {}
        self.ended_cpu_s = 0

    def begin(self, *flags, probe_ms=20):
        """With long timeouts, no step of the clocks looks like a stall. With small budgets, they are soon used up."""
        self.start("n1", "--time-scale", "100", "--memory-bytes", "32MiB", "--log-bytes-max", "1MiB",
                   "--probe-ms", str(probe_ms), "--join=false", *flags)

        def is_ready():
            self.age_s.value += 2  # a longer step would count as a pause, which starts no election
            return self.metrics("n1")['holdfast_health_ready{purpose="write"}']

        self.until(is_ready, lambda: self.log("n1"))
        self.port = http.client.HTTPConnection(self.addresses["n1"]["etcd"], timeout=PATIENCE_S)
        self.addCleanup(self.port.close)

    def answer(self, method, **body):
        self.port.request("POST", f"/v3/{method}", json.dumps(body).encode(), self.headers)
        return json.load(self.port.getresponse())

    def call(self, method, **body):
        answer = self.answer(method, **body)
        self.assertIn("header", answer, f"{method} after {self.age_s.value} s")
        return answer

    def wait(self, seconds):
        """A read wakes the member's threads, as their timers would have."""
        for left in range(seconds, 0, -15):
            self.age_s.value += min(left, 15)
            self.call("kv/range", key=encoded("k"))

    def put(self, key, **more):
        self.call("kv/put", key=encoded(key), value=encoded(self.age_s.value), **more)

    def cpu_s(self):
        fields = Path(f"/proc/{self.members['n1'].pid}/stat").read_text().split()
        return self.ended_cpu_s + (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def holdings(self):
        """Raises OSError if RocksDB removes a file meanwhile."""
        member, process = self.folder / "n1/member", Path(f"/proc/{self.members['n1'].pid}")
        status, metrics = (process / "status").read_text(), self.metrics("n1")
        opened = [os.readlink(each) for each in (process / "fd").iterdir()]
        return {"files": len(list(member.rglob("*"))),
                # Each table may have one. The name of a removed table ends in "(deleted)".
                "descriptors": len(opened) - len({each for each in opened if each.endswith(".sst")}),
                "threads": len(os.listdir(process / "task")),
                "heap KiB": int(re.search(r"RssAnon:\s*(\d+)", status)[1]),
                **{f"{name} KiB": sum(each.stat().st_size for each in (member / name).iterdir()) >> 10
                   for name in ("log", "state")},
                "journal KiB": (member / "journal").stat().st_size >> 10,
                "sessions": int(metrics["holdfast_server_sessions"]),
                "leases": int(metrics["holdfast_server_leases"])}

    def live(self, step_s, step, growth_a_day=None):
        """`growth_a_day`: what the data of this life, or a bounded record of it, may add to each figure."""
        steps = max(1, round(self.days * DAY_S / step_s / SAMPLES))
        samples, costs, max_files = [], [], MAX_FILES + 2 * self.days
        for sample in range(SAMPLES):
            began_s = self.cpu_s()
            for number in range(sample * steps, (sample + 1) * steps):
                step(number)
                self.wait(step_s)
            costs.append(round((self.cpu_s() - began_s) / steps * 1e6))
            samples.append(self.until(lambda: (held := self.holdings())["files"] <= max_files and held,
                                      lambda: f"too many files: {self.holdings()}"))
        half = SAMPLES // 2
        print(f"\n{self.id()}: {self.age_s.value / DAY_S:.2f} days\n{'CPU µs':12}", *costs)
        for name, slack in SLACK.items():
            figures = [each[name] for each in samples]
            print(f"{name:12}", *figures, flush=True)
            growth = (growth_a_day or {}).get(name, 0) * self.days / 2
            with self.subTest(name):
                self.assertLessEqual(max(figures[half:]), max(figures[:half]) + slack + growth)
        if self.days >= 2:
            self.assertLessEqual(statistics.median(costs[half:]), 1.5 * statistics.median(costs[:half]))
        self.assertNotRegex(self.log("n1"), ERROR_LINE)
        self.put("last")
        stamped = int(re.search(r'"time_ms":(\d+)', self.do("holdfast", "history", "last", "-w", "json"))[1])
        self.assertAlmostEqual(stamped / 1000, time.time() + self.age_s.value, delta=PATIENCE_S)

    def test_an_error_in_the_log_would_be_seen(self):
        self.begin("--allow-faults")
        self.run_program("holdfast", "fault", "fail-log-write")
        self.until(lambda: re.search(ERROR_LINE, self.log("n1")), lambda: self.log("n1"))

    def test_idle(self):
        """Its own probes are its only writes. They run by a real timer, so they need real time."""
        self.begin(probe_ms=1)
        self.live(15, lambda _: time.sleep(0.005))

    def test_writes(self):
        self.begin()
        self.live(5, lambda number: self.put(f"config/{number % 3}"), {"state KiB": 2000})

    def test_leases_and_logins(self):
        tokens = []

        def register(number):
            self.headers = {}
            tokens.append(self.call("auth/authenticate", name="app", password="pw")["token"])
            self.headers = {"Authorization": tokens[-1]}
            self.put(f"job/{number:08}", lease=self.call("lease/grant", TTL=150)["ID"])

        def is_valid(token):
            self.headers = {"Authorization": token}
            return "header" in self.answer("kv/range", key=encoded("k"))

        self.begin()
        self.do("holdfast", "compact", "--keep-age", "1h")
        self.enable_users(app="READWRITE")
        self.environment["HOLDFAST_USER"] = "root"
        self.live(60, register)
        self.assertIn(sum(map(is_valid, set(tokens))), range(1, min(MAX_TOKENS, len(tokens) // 4) + 1))
        if self.days >= 2:
            self.assertFalse(is_valid(tokens[0]))

    def test_restarts(self):
        def work(minute):
            day, minute_of_day = divmod(minute, DAY_S // 60)
            if minute_of_day == 10:
                self.ended_cpu_s = self.cpu_s()
                self.stop("n1", signal.SIGTERM if day % 2 else signal.SIGKILL)
                self.begin()
            self.put("k")

        self.begin()
        # A process leaves the sessions of its probe and its etcd port, until the cluster's limit evicts them.
        self.live(60, work, {"state KiB": 200, "sessions": 2})


if __name__ == "__main__":
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--days", type=float, default=Aging.days)
    options, for_unittest = parser.parse_known_args()
    Aging.days = options.days
    os.environ["PATH"] += f":{ROOT}/build/release/bin"
    isolate()
    unittest.main(argv=[sys.argv[0], *for_unittest])
