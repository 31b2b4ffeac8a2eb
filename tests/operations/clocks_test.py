"""What a member makes of its own pauses and of its clock, with the real event loop."""
import json
import signal
import time
import unittest

from rig import tier
from rig.operated import Operated


@tier("ci", "operations.clocks")
class Clocks(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all()
        self.do("holdfast", "put", "k", "before")

    def moment(self):
        """A time that lies a second after all earlier calls, and a second before all later ones."""
        time.sleep(1)
        now = time.time()
        time.sleep(1)
        return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now)) + f".{int(now % 1 * 1000):03}Z"

    def put_is_ahead(self, value):
        self.do("holdfast", "put", "k", value)
        stored = json.loads(self.do("holdfast", "get", "k", "-w", "json"))["kvs"][0]
        return stored["time_ms"] / 1000 > time.time() + 2

    def test_a_pause_is_no_jump(self):
        time.sleep(0.5)  # the member falls idle
        self.members["n1"].send_signal(signal.SIGSTOP)
        paused = self.moment()
        self.members["n1"].send_signal(signal.SIGCONT)
        self.do("holdfast", "put", "k", "after")
        self.assertEqual(self.do("holdfast", "get", "k", "--at-time", paused), "before\n")

    def test_a_jump_is_refused_for_good_and_an_earlier_time_is_not(self):
        earlier = self.moment()
        self.do("holdfast", "fault", "clock-ahead", "by=3s")
        self.until(lambda: self.put_is_ahead("good"))
        self.do("holdfast", "fault", "clear")
        during = self.moment()
        self.do("holdfast", "put", "k", "bad")
        self.says("status", "^healthy")
        self.stop("n1")
        self.start("n1")
        self.until(lambda: self.run_holdfast("get", "k").returncode == 0)
        self.do("holdfast", "snapshot", "save", "file")
        for words in (("get", "k", "--at-time"), ("undo", "--prefix", "k", "--yes", "--to"),
                      ("snapshot", "rewind", "file", "rewound", "--to")):
            refused = self.run_holdfast(*words, during)
            self.assertNotEqual(refused.returncode, 0, words)
            self.assertIn("--rev", refused.stderr)
        self.assertEqual(self.do("holdfast", "get", "k", "--at-time", earlier), "before\n")


if __name__ == "__main__":
    unittest.main()
