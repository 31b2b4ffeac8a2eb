"""A write, a sync or a rename that fails once in a running member costs no data.

Each kind of work runs once without an error, which lists its calls. Then it runs once for each of these calls, and
tests/runner/failing_call.cc makes that one fail. HOLDFAST_CALLS=N tries N calls of each kind, and not all.
HOLDFAST_WORK=Flush,Defrag chooses kinds.
"""
import base64
import collections
import contextlib
import http.client
import os
import random
import signal
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from rig import ROOT, tier
from rig.calls import call_etcd
from rig.namespaces import ISOLATED
from rig.operated import Operated
from rig.processes import member_flags, until
from rig.released import SIGNS_OF_LOSS

# A member ends at its first write after an error. Without probes it lives on, and its timers fire.
FLAGS = ("--log-bytes-max", "262144", "--probe-ms", "0")
# The longest timer of a member's storage is the search for obsolete tables, every ten seconds.
LONGER_THAN_EACH_TIMER_S = 12
NO_CALL = "none"


def b64(data):
    return base64.b64encode(data).decode()


class Work(Operated):
    """Does the work at n1, which is the only voter unless prepare() adds one. So nobody repairs it."""

    def start_victim(self):
        self.members["n1"] = self.spawn(
            "n1", "env", f"LD_PRELOAD={ROOT}/build/release/tests/runner/libfailing_call.so",
            f"FAILING_CALL_FOLDER={self.data}", "holdfastd", *member_flags("n1", self.addresses, "operated"), *FLAGS)

    def call(self, method, at="n1", **body):
        return call_etcd(self.addresses[at]["etcd"], method, body, timeout_s=30)

    def put(self, count, size, at="n1"):
        for _ in range(count):
            key, value = b64(os.urandom(8)), b64(os.urandom(size))
            self.call("kv/put", at, key=key, value=value)
            self.acknowledged[key] = value

    def tables(self, database):
        return {each.name for each in (self.data / "member" / database).glob("*.sst")}

    def wait(self, holds):
        """After the error it may never hold."""
        self.until(lambda: self.members["n1"].poll() is not None or self.has_failed() or holds(),
                   lambda: self.last_words("n1"))

    def has_failed(self):
        return self.is_working and any(each.endswith(" failed") for each in self.calls())

    def flush(self):
        """A member flushes its state after a change of the permissions."""
        before = self.tables("state")
        self.call("auth/role/add", name=os.urandom(4).hex())
        self.wait(lambda: self.tables("state") - before)

    def cut_log(self, at="n1"):
        last = self.metrics(at)["holdfast_raft_commit_index"]
        while not until(lambda: self.has_failed() or self.metrics(at)["holdfast_raft_first_index"] > last + 1, 0.5):
            self.put(3, 100_000, at)

    def prepare(self):
        """The log lacks the first keys, so that it cannot replace the state."""
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_victim()
        self.init()
        self.until(lambda: self.call("kv/put", key=b64(b"started")))
        self.cut_log()
        self.put(3, 1000)

    def calls(self):
        listed = self.folder / "n1.calls"
        return listed.read_text().splitlines() if listed.exists() else []

    def set_aside(self):
        return [path.name for sign in SIGNS_OF_LOSS for path in self.data.glob(f"member/{sign}")]

    def runTest(self):
        self.data, self.acknowledged, self.is_working = self.folder.resolve() / "n1", {}, False
        self.prepare()
        (self.folder / "n1.plan").write_text(self.plan)
        self.is_working = True
        with contextlib.suppress(*([] if self.plan == NO_CALL else [OSError, http.client.HTTPException])):
            self.work()
        self.is_working = False
        patience_s = 1 if self.plan == NO_CALL else LONGER_THAN_EACH_TIMER_S
        until(lambda: self.members["n1"].poll() is not None, patience_s)
        self.stop("n1", signal.SIGKILL)
        self.start("n1", *FLAGS)
        self.wait(lambda: self.metrics("n1"))  # the start has judged the data by then
        self.assertEqual((self.set_aside(), self.members["n1"].poll()), ([], None), self.last_words("n1", 12))

        def has_all():
            items = self.call("kv/range", key="AA==", range_end="AA==", serializable=True).get("kvs", [])
            return self.acknowledged.items() <= {each["key"]: each.get("value") for each in items}.items()
        self.until(has_all)
        self.seen = self.calls()


class Flush(Work):
    def prepare(self):
        """A compaction that is still due would write a new MANIFEST after the error, and so hide a loss."""
        super().prepare()
        self.flush()
        self.call("maintenance/defragment")  # for ten seconds, the member then compacts and searches each second
        before = None
        while before != (before := self.tables("state")):
            until(lambda before=before: self.tables("state") != before, 2.5)

    def work(self):
        self.flush()


class Compaction(Work):
    """RocksDB merges the tables of a column family once it has four new ones."""

    def prepare(self):
        super().prepare()
        self.flush()

    def work(self):
        before = self.tables("state")
        while before <= self.tables("state") and not self.has_failed():
            self.put(1, 1000)
            self.flush()


class Defrag(Work):
    def prepare(self):
        super().prepare()
        key, _ = self.acknowledged.popitem()
        self.call("kv/compaction", revision=self.call("kv/deleterange", key=key)["header"]["revision"])

    def work(self):
        self.call("maintenance/defragment")


class LogCut(Work):
    """The log's memtable of 8 MiB fills and becomes a table, which the cut deletes."""

    def prepare(self):
        super().prepare()
        self.put(6, 1_000_000)

    def work(self):
        self.put(4, 1_000_000)
        self.cut_log()


class Snapshot(Work):
    def prepare(self):
        self.start_all(*FLAGS)
        self.stop("n1")
        self.until(lambda: self.call("kv/put", "n2", key=b64(b"without n1")))
        for name in ("n2", "n3"):
            self.cut_log(name)
        for name in ("n2", "n3"):
            self.members[name].send_signal(signal.SIGSTOP)
        self.start_victim()
        self.until(lambda: self.metrics("n1"))

    def work(self):
        for name in ("n2", "n3"):
            self.members[name].send_signal(signal.SIGCONT)
        self.wait(lambda: self.metrics("n1")["holdfast_snapshots_installed_total"] > 0)


KINDS = {kind.__name__: kind for kind in (Flush, Compaction, Defrag, LogCut, Snapshot)}
for each in (Work, *KINDS.values()):
    tier("elsewhere")(each)


def run_work(kind, plan):
    """Returns the calls of the member. Raises what the work has raised."""
    work = KINDS[kind]()
    work.plan = plan
    try:
        work.debug()
    finally:
        work.doCleanups()
    return work.seen


@tier("elsewhere")
class EachCall(unittest.TestCase):
    def test_no_call_that_fails_once_costs_data(self):
        def attempt(kind, plan):
            return subprocess.run([ISOLATED, sys.executable, __file__, "--work", kind, plan], capture_output=True,
                                  text=True)

        for kind in os.environ.get("HOLDFAST_WORK", ",".join(KINDS)).split(","):
            counts = collections.Counter(run_work(kind, NO_CALL))
            plans = [f"{number + 1} {name}" for name, count in counts.items() for number in range(count)]
            plans = random.sample(plans, min(len(plans), int(os.environ.get("HOLDFAST_CALLS", len(plans)))))
            with ThreadPoolExecutor(16) as pool:  # they mostly wait
                results = list(pool.map(attempt, [kind] * len(plans), plans))
            for plan, result in zip(plans, results):
                with self.subTest(f"{kind}: {plan}"):
                    self.assertEqual(result.returncode, 0, result.stderr)
            # Background work does not make the same calls in each run.
            failed = sum(" failed" in result.stdout for result in results)
            print(f"{kind}: {failed} of {len(plans)} planned calls have failed, of {len(counts)} names", flush=True)
            self.assertGreater(failed, len(plans) / 2)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--work"]:
        print(*run_work(*sys.argv[2:]), sep="\n")
    else:
        unittest.main(defaultTest="EachCall")
