"""A quota of the file system counts as a full disk. Needs root, loop devices and `scripts/setup power`."""
import base64
import json
import os
import shutil
import subprocess
import unittest
import urllib.error

from rig import tier
from rig.calls import call_etcd
from rig.operated import Operated
from rig.processes import member_flags

NOBODY = "65534"


@tier("elsewhere")
class Quotas(Operated):
    def mount(self, options, *make):
        self.addresses = {"n1": self.addresses["n1"]}
        with open(self.folder / "image", "w") as image:
            image.truncate(4 << 30)
        (self.folder / "volume").mkdir()
        self.do(*make, "-q", "image")
        if self.run_program("mount", "-o", "loop" + options, "image", "volume").returncode != 0:
            self.skipTest("this kernel lacks that file system, or its quotas")
        self.addCleanup(subprocess.run, ["umount", self.folder / "volume"], check=True)

    def put(self, key):
        body = {"key": base64.b64encode(key.encode()).decode(), "value": base64.b64encode(os.urandom(500_000)).decode()}
        try:
            return "header" in call_etcd(self.addresses["n1"]["etcd"], "kv/put", body)
        except urllib.error.HTTPError:
            return False

    def fill_and_empty(self):
        """The member is no root, whom quotas do not bind."""
        self.folder.chmod(0o755)
        self.do("chown", NOBODY, "volume/n1")
        self.members["n1"] = self.spawn(
            "n1", "setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups",
            shutil.copy(shutil.which("holdfastd"), self.folder), *member_flags("n1", self.addresses, "t", "volume/n1"))
        self.init()
        for _ in range(2):
            self.until(lambda: self.put("big/first"))
            stored = next(i for i in range(1000) if not self.put(f"big/{i}"))
            self.assertGreater(stored, 100)
            deleted = json.loads(self.do("holdfast", "del", "big/", "--prefix", "-w", "json"))
            self.do("holdfast", "compact", str(deleted["header"]["revision"]))
            self.until(lambda: self.metrics("n1")["holdfast_disk_free_bytes"] > 150 << 20)
        self.require_alive()

    def test_that_of_a_btrfs_subvolume(self):
        self.mount("", "mkfs.btrfs", "-K")
        self.do("btrfs", "quota", "enable", "volume")
        self.do("btrfs", "subvolume", "create", "volume/n1")
        self.do("btrfs", "qgroup", "limit", "250M", "volume/n1")
        self.fill_and_empty()

    def test_that_of_a_user_on_ext4(self):
        self.mount(",usrquota", "mkfs.ext4", "-O", "quota")
        self.do("setquota", "-u", NOBODY, "0", "250M", "0", "0", str(self.folder / "volume"))
        (self.folder / "volume/n1").mkdir()
        self.fill_and_empty()


if __name__ == "__main__":
    unittest.main()
