"""A playground belongs to the account that has started it. The programs are those in PATH."""
import fcntl
import os
import select
import shutil
import stat
import subprocess
import unittest

from answers_test import ETCDCTL
from development_test import Developer
from rig import PATIENCE_S, tier

OTHER = 65534


def can_be_another_account():
    return subprocess.run(["setpriv", f"--reuid={OTHER}", "true"], capture_output=True).returncode == 0


@tier("ci", "commands.accounts")
class Accounts(Developer):
    def address(self, port):
        return self.sh(f"holdfast playground address n1 --port {port}").strip()

    def as_other(self, program, *words):
        with open(shutil.which(program), "rb") as file:  # its folder may be closed to others
            done = subprocess.run([f"/proc/self/fd/{file.fileno()}", *words], user=OTHER, cwd="/", text=True,
                                  pass_fds=[file.fileno()], env={}, capture_output=True, timeout=PATIENCE_S)
        return done.stdout + done.stderr

    def reads(self):
        etcd = self.address("etcd").removeprefix("http://")
        return [self.as_other("holdfast", "--endpoints", self.address("client"), "get", "k"),
                self.as_other(ETCDCTL, "--endpoints", etcd, "get", "k"),
                self.as_other("curl", "-s", f"{etcd}/v3/kv/range", "-d", '{"key":"aw=="}').replace("bWluZQ==", "mine")]

    @unittest.skipUnless(can_be_another_account(), "it needs root")
    def test_another_account_is_told_how_the_owner_can_let_it_in(self):
        node, = self.up("--nodes 1 --keep")
        self.sh("holdfast put k mine --playground")
        peer = next(word for word in self.sh(f"tr '\\0' ' ' </proc/{node['pid']}/cmdline").split("--")
                    if word.startswith("listen-peer")).split()[1]
        for said in [*self.reads(), self.as_other("curl", "-s", peer)]:
            self.assertRegex(said, "only the account that has started it.*up --shared")
            self.assertNotIn("mine", said)
        self.assertEqual(self.as_other("curl", "-s", self.address("http") + "/livez"), "ok\n")
        for variables, flags, is_open in (("SUDO_UID=65534", "", True), ("", "--shared", True), ("", "", True),
                                          ("", "--shared=false", False)):
            self.sh(f"holdfast playground down; {variables} holdfast playground up --detach --wait 100s {flags}")
            self.assertEqual(["mine" in said for said in self.reads()], [is_open] * 3, flags)

    def test_its_files_are_private_and_it_keeps_none_of_its_caller(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        with open(self.folder / "job.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            subprocess.run("holdfast playground up --detach --nodes 1 --wait 100s".split(), umask=0o002, check=True,
                           env=self.environment, pass_fds=[writer, lock.fileno()], stdout=subprocess.DEVNULL)
        os.close(writer)
        self.assertEqual(select.select([reader], [], [], PATIENCE_S)[0], [reader])
        self.sh("flock --nonblock job.lock holdfast put k v --playground")
        self.assertEqual([stat.S_IMODE((self.data.parent / name).stat().st_mode) for name in (".", "control.sock")],
                         [0o700, 0o600])


if __name__ == "__main__":
    unittest.main()
