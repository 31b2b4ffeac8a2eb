"""The metrics behind alerts move when their fault is real."""
import os
import unittest

from rig import tier
from rig.operated import Operated



@tier("ci", "operations.gauges")
class Gauges(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}

    def test_log_output_on_a_full_disk(self):
        (self.folder / "n1.log").symlink_to("/dev/full")
        self.start_all()
        self.until(lambda: self.metrics("n1")["holdfast_log_lines_dropped_total"])

    def test_a_hung_call_while_no_write_waits(self):
        self.start_all("--probe-ms", "0")
        self.until(lambda: self.metrics("n1")["holdfast_server_sessions"] == 0)
        self.until(lambda: self.metrics("n1")["holdfast_server_stalled"] == 0)
        self.do("holdfast", "fault", "hang-volume")
        self.until(lambda: self.metrics("n1")["holdfast_server_stalled"])

    def test_an_overload_is_named_while_it_lasts(self):
        self.start_all()
        self.do("holdfast", "fault", "slow-apply")
        load = self.spawn("load", "holdfast", "bench", "put", "--clients", "2000", "--duration", "60s",
                          "--key-space", "100", "--endpoints", self.addresses["n1"]["client"])
        self.until(lambda: self.metrics("n1")["holdfast_door_overloaded"])
        self.says("status", "overloaded")
        load.kill()
        self.until(lambda: not self.metrics("n1")["holdfast_door_overloaded"])
        self.says("why", "overloaded")

    def test_a_scrub_that_takes_longer_than_its_interval(self):
        self.start_all()
        (self.folder / "value").write_bytes(os.urandom(100_000))
        self.do("sh", "-ec", "for i in $(seq 40); do holdfast put $i <value; done")
        self.assertEqual(self.metrics("n1")["holdfast_scrubs_failed_total"], 0)
        self.stop("n1")
        self.start_all("--scrub-ms", "1000")
        self.do("holdfast", "fault", "slow-volume", "delay=50ms")
        self.until(lambda: self.metrics("n1")["holdfast_scrubs_failed_total"])
        self.logs("n1", "raise --scrub-ms")


if __name__ == "__main__":
    unittest.main()
