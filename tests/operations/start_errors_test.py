"""An error at a start that is no damage costs no data. The member is the only one, so nobody repairs it."""
import collections
import fcntl
import os
import random
import re
import shutil
import signal
import unittest

from rig import tier
from rig.operated import Operated
from rig.processes import member_flags, until

FLAGS = ("--log-bytes-max", "65536")
ERRORS = ("EIO", "ENOENT", "EACCES", "ENOMEM")


class Stored(Operated):
    def setUp(self):
        """The log lacks the first keys, and the last one is only in its write-ahead file."""
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.data = self.folder / "n1"
        self.start_all(*FLAGS)
        for i in range(8):
            self.do("holdfast", "put", f"k{i}", "v" * 100_000)
        self.until(lambda: self.metrics("n1")["holdfast_raft_first_index"] > 6)
        self.stop("n1")
        self.start("n1", *FLAGS)
        self.do("holdfast", "put", "last", "v")
        self.keys = self.do("holdfast", "get", "--prefix", "")
        self.stop("n1", signal.SIGKILL)

    def require_whole(self):
        self.start("n1", *FLAGS)
        until(lambda: self.members["n1"].poll() is not None or
              self.run_holdfast("--timeout", "300ms", "get", "last").returncode == 0, 10, 0.02)
        got = self.run_holdfast("--timeout", "3s", "get", "--prefix", "")
        self.stop("n1", signal.SIGKILL)
        names = set(os.listdir(self.data / "member"))
        set_aside = names & {"discarded-state", "discarded-log", "evidence", "QUARANTINE"}
        self.assertTrue(got.stdout == self.keys and not set_aside, f"{set_aside} {got.stderr}{self.last_words('n1')}")


@tier("ci", "operations.start-obstacles")
class Obstacles(Stored):
    def refuses(self, pattern):
        self.start("n1", *FLAGS)
        self.assertEqual(self.members["n1"].wait(60), 1)
        self.assertRegex(self.last_words("n1"), pattern)

    def test_a_member_names_the_obstacle_and_starts_whole_without_it(self):
        for database in ("log", "state"):
            folder = self.data / "member" / database
            with self.subTest(f"{database}/LOCK"), open(folder / "LOCK", "w") as lock:
                fcntl.lockf(lock, fcntl.LOCK_EX)
                self.refuses(f"{database}/LOCK: Resource temporarily unavailable")
            for pattern in ("CURRENT", "MANIFEST-*", "*.sst"):
                with self.subTest(f"{database}/{pattern}"):
                    # Unlike a missing permission, a link to itself stops root, too.
                    file = max(folder.glob(pattern))
                    file.rename(self.folder / "kept")
                    file.symlink_to(file.name)
                    self.refuses(f"{file.name}.*Too many levels of symbolic links")
                    (self.folder / "kept").replace(file)
                    self.require_whole()


@tier("elsewhere")
class EachCall(Stored):
    """Needs strace. HOLDFAST_CALLS=N tries N pairs of a call and an error, and not all."""

    def traced_start(self, *flags):
        """Returns the calls of the thread that opens the data, until the member listens or exits."""
        shutil.rmtree(self.data)
        shutil.copytree(self.folder / "stored", self.data)
        self.members.clear()
        (self.folder / "traced.log").unlink(missing_ok=True)
        member = self.spawn("traced", "strace", "-Dqqy", "-s0", "-o", "calls", "-e", "trace=%file,%desc,%fstatfs",
                            *flags, "holdfastd", *member_flags("n1", self.addresses, "operated"), *FLAGS)
        self.assertTrue(until(lambda: member.poll() is not None or "listening" in self.log("traced"), pause_s=0.005))
        # Debian builds RocksDB with its assertions, and two of them are on system calls.
        self.assertIn(member.poll(), (None, 1, -signal.SIGABRT), self.last_words("traced"))
        member.kill()
        member.wait()
        return self.until(lambda: (self.folder / "calls").read_text().splitlines())

    def test_no_call_that_fails_once_costs_data(self):
        shutil.copytree(self.data, self.folder / "stored")
        counts, trials = collections.Counter(), []
        for line in self.traced_start():
            name = line.split("(")[0]
            counts[name] += 1
            if re.search(r'["/]n1\b|"/proc/self/fd/', line):
                trials += [(line, f"inject={name}:error={error}:when={counts[name]}") for error in ERRORS]
        self.assertGreater(len(trials), 100 * len(ERRORS))
        for line, injection in random.sample(trials, int(os.environ.get("HOLDFAST_CALLS", len(trials)))):
            with self.subTest(f"{injection} {line}"):
                self.traced_start("-e", injection)
                self.require_whole()
        print(f"{len(trials) // len(ERRORS)} calls touch the data directory")


if __name__ == "__main__":
    unittest.main()
