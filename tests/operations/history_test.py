"""Old versions on small volumes: when they are compacted for room, and when never. Makes a mount namespace."""
import base64
import json
import os
import re
import time
import unittest
import urllib.error

from rig import namespaces, tier
from rig.calls import fetch
from rig.operated import NAMES, Operated


MIB = 1 << 20
VALUE = base64.b64encode(os.urandom(MIB // 4)).decode()


class OnVolumes(Operated):
    def start_on(self, sizes_mib, *flags):
        self.addresses = {name: self.addresses[name] for name in NAMES[:len(sizes_mib)]}
        for name, size in zip(self.addresses, sizes_mib, strict=True):
            (self.folder / name).mkdir()
            self.do("mount", "-t", "tmpfs", "-o", f"size={size}m", "volume", name)
            self.addCleanup(self.do, "umount", "--lazy", name)
        self.start_all(*flags)
        self.until(lambda: self.run_holdfast("move-leader", "n1").returncode == 0)
        self.puts = 0

    def call(self, method, **body):
        return json.loads(fetch(f"http://{list(self.addresses.values())[-1]['etcd']}/v3/{method}", body))

    def put(self, key="document"):
        """Returns whether it was accepted."""
        time.sleep(0.02)  # at most 12 MiB a second
        self.puts += 1
        try:
            return self.call("kv/put", key=base64.b64encode(key.format(self.puts).encode()).decode(), value=VALUE)
        except urllib.error.HTTPError:
            return False

    def write(self, mib, key="document"):
        for _ in range(4 * mib):
            self.until(lambda: self.put(key))

    def free_mib(self):
        return self.metrics("n1")["holdfast_disk_free_bytes"] / MIB

    def fill(self, key="document"):
        while self.put(key):
            self.assertLess(self.puts, 2000, "no put is refused")

    def expect_advice(self, pattern, key="document"):
        """Advice on old versions also shows that they were sampled, and so judged."""
        self.until(lambda: self.fill(key) or re.search(pattern, self.run_holdfast("put", "k", "v").stderr))

    def expect_whole_history(self):
        for _ in range(30):  # commits, behind which a compaction would show
            self.until(lambda: self.run_holdfast("del", "nothing").returncode == 3)
        self.assertEqual(self.do("holdfast", "get", "started", "--rev", "2"), "yes\n")
        self.assertNotIn("compacted", self.do("holdfast", "why"))

    def expect_steps(self):
        self.says("why", r"compacted the history up to revision \d+: old versions had nearly filled the volume of n")
        self.assertEqual(self.do("holdfast", "get", "started"), "yes\n")
        self.do("holdfast", "get", "document", "--keys-only", "--rev", str(self.revision() - 100))
        self.assertEqual([each.poll() for each in self.members.values()], [None] * len(self.members))

    def fault(self, name):
        for each in self.addresses.values():
            self.until(lambda at=each["client"]: self.run_holdfast("--endpoints", at, "fault", name).returncode == 0)

    def revision(self):
        return json.loads(self.do("holdfast", "get", "started", "-w", "json"))["header"]["revision"]


@tier("ci", "operations.history", cost=60)
class Briefly(OnVolumes):
    def test_writes_go_on(self):
        self.start_on([160])
        self.write(200)
        self.expect_steps()

    def test_defrag_frees_the_newest_revision(self):
        self.start_on([400])
        self.write(10, "k{}")
        self.until(lambda: int(self.call("maintenance/status")["dbSize"]) > 5 * MIB)
        self.do("holdfast", "del", "--prefix", "k")
        self.do("holdfast", "compact", str(self.revision()))
        self.call("maintenance/defragment")
        self.until(lambda: int(self.call("maintenance/status")["dbSize"]) < MIB)


@tier("all", "operations.history-advice", alone=True)
class Advice(OnVolumes):
    def test_a_compaction_lets_a_snapshot_fit(self):
        self.start_on([2000, 160, 2000], "--log-bytes-max", "1MiB")
        self.write(40, "k{}")
        self.stop("n2")
        self.write(100)
        self.start("n2")
        self.assertNotIn("delete keys", self.says("status", "n2: full.* snapshot .*`holdfast compact`").string)
        self.logs("n2", "MiB are free, and the leader's snapshot")
        self.do("holdfast", "compact", str(self.revision()))
        self.says("status", "^healthy")

    def test_members_that_share_a_volume_name_their_history(self):
        self.do("mount", "-t", "tmpfs", "-o", "size=600m", "volume", str(self.folder))
        self.addCleanup(self.do, "umount", "--lazy", str(self.folder))
        self.do("fallocate", "--length", "150M", "other")
        self.start_all("--compact-when-full", "false")
        self.puts = 0
        self.expect_advice("old versions take about .*`holdfast compact`")
        self.do("holdfast", "compact", str(self.revision()))
        self.write(10)


@tier("all", "operations.history-compacts", alone=True)
class Compacts(OnVolumes):
    def test_three_members_write_five_times_their_volumes_also_after_a_restart(self):
        self.start_on([200] * 3)
        self.write(500)
        self.stop("n1")
        self.start("n1")
        self.write(500)
        self.expect_steps()

    def test_a_leader_with_room_compacts_for_a_majority_without(self):
        self.start_on([2000, 200, 200])
        self.write(300)
        self.expect_steps()

    def test_with_authentication(self):
        self.start_on([160])
        self.enable_users()
        self.environment["HOLDFAST_USER"] = "root"
        (self.folder / "value").write_bytes(os.urandom(MIB // 4))
        for _ in range(800):
            self.until(lambda: self.run_program("sh", "-c", "holdfast put document <value").returncode == 0)
        self.expect_steps()

    def test_a_wrong_delete_outlasts_a_step(self):
        self.start_on([200] * 3)
        self.write(2, "kept/{}")
        while self.free_mib() > 85:
            self.write(1)
        before = self.revision()
        self.do("holdfast", "del", "--prefix", "kept/")
        self.until(lambda: self.put() and "compacted" in self.do("holdfast", "why"))
        self.until(lambda: self.run_holdfast("undo", "--prefix", "kept/", "--to", str(before), "--yes").returncode == 0)
        self.assertEqual(len(self.do("holdfast", "get", "--prefix", "kept/", "--keys-only").split()), 8)


@tier("all", "operations.history-keeps", alone=True)
class Keeps(OnVolumes):
    def test_with_the_flag_and_at_a_start_without_it(self):
        self.start_on([160], "--compact-when-full", "false")
        self.expect_advice("old versions take about")
        self.stop("n1", 9)
        self.start("n1")
        self.fault("fill-disk")  # in case the start has freed some
        self.says("status", "old versions take about")
        self.expect_whole_history()

    def test_under_another_policy(self):
        self.start_on([160] * 3)
        self.do("holdfast", "compact", "--keep-revisions", "1000000", "--keep-age", "7d")
        self.expect_advice("old versions take about")
        self.expect_whole_history()

    def test_at_the_quota(self):
        self.start_on([400] * 3, "--quota-bytes", "32MiB")
        self.expect_advice("quota.*old versions take about")
        self.expect_whole_history()

    def test_with_an_injected_fault_and_with_the_files_of_another_program(self):
        self.start_on([200] * 3)
        self.write(85)
        self.fault("fill-disk")
        self.expect_advice("old versions take about")
        self.fault("clear")
        self.write(1)
        for name in NAMES:
            free = int(self.metrics(name)["holdfast_disk_free_bytes"])
            self.do("fallocate", "--length", str(free - 43 * MIB), f"{name}/other")
        self.expect_advice("old versions take about")
        self.expect_whole_history()

    def test_if_a_majority_has_room(self):
        self.start_on([160, 2000, 2000])
        self.write(160)
        self.says("why", "n1 gave up: .*full")
        self.expect_whole_history()

    def test_after_a_wrong_delete_of_current_data(self):
        self.start_on([200] * 3)
        self.write(2, "data/small/{}")
        while self.free_mib() > 62:
            self.write(1, "data/large/{}")
        before = self.revision()
        self.do("holdfast", "del", "--prefix", "data/")
        self.write(2)
        self.do("holdfast", "undo", "--prefix", "data/small/", "--to", str(before), "--yes")
        self.expect_advice("old versions take about", "data/large/{}")
        self.expect_whole_history()

    def test_if_current_data_fills_the_volume(self):
        self.start_on([160])
        self.fill("k{}")
        self.expect_whole_history()
        self.expect_advice("deletes: delete keys", "k{}")


if __name__ == "__main__":
    namespaces.enter_as_root()
    unittest.main()
