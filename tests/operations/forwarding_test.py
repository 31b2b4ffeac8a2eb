"""A follower forwards for many identities over few connections. The programs are those in PATH."""
import base64
import subprocess
import unittest
import urllib.error
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig import ROOT
from rig.calls import call_etcd, tls_of
from rig.operated import NAMES, Operated
from rig.processes import member_flags
from rig.tiers import tier

MACHINES = [f"host{i}" for i in range(12)]


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Machines(Operated):
    """n1 leads, and machines with a certificate each call n2."""

    def found(self, old=()):
        self.do("holdfast", "cert", "ca", "--cluster-token", "operated")
        for kind, name in (*(("member", each) for each in NAMES), *(("client", each) for each in ["root", *MACHINES])):
            self.do("holdfast", "cert", kind, name)
        self.environment["HOLDFAST_CERTS"] = "certs/root"
        released = old and subprocess.check_output([ROOT / "tests/released/programs"], text=True).strip()
        for name in NAMES:
            folder = released if name in old else ""
            self.members[name] = self.spawn(name, Path(folder, "holdfastd"), "--certs=certs",
                                            *member_flags(name, self.addresses, "operated"))
        self.init()
        self.do("holdfast", "move-leader", "n1")

    def call(self, machine, method, **body):
        return call_etcd(self.addresses["n2"]["etcd"], method, body, tls_of(self.folder / "certs" / machine), 60)

    def all_write(self):
        def write(machine):
            lease = self.call(machine, "lease/grant", TTL=600)["ID"]
            self.call(machine, "kv/put", key=b64(machine), lease=lease)
            self.call(machine, "lease/timetolive", ID=lease)
        with ThreadPoolExecutor(len(MACHINES)) as pool:
            list(pool.map(write, MACHINES))

    def connections_at_leader(self):
        port = f":{int(self.addresses['n1']['peer'].split(':')[1]):04X}"
        rows = [row.split() for row in Path("/proc/net/tcp").read_text().splitlines()]
        return {row[2] for row in rows if row[1].endswith(port) and row[3] == "01"}

    def follower_checks_rights(self):
        """Only then does it take the name in a certificate for a user."""
        try:
            self.call("root", "maintenance/status")
        except urllib.error.HTTPError as refusal:
            return b"user name is empty" in refusal.read()
        return False

    def require_own_rights(self):
        """Each machine may write only its own key, and the name in its certificate says who it is."""
        for name in ("root", *MACHINES[:2]):
            self.call("root", "auth/role/add", name=name)
            self.call("root", "auth/user/add", name=name, password="pw")
            self.call("root", "auth/user/grant", user=name, role=name)
            self.call("root", "auth/role/grant", name=name, perm={"permType": "WRITE", "key": b64(name)})
        self.call("root", "auth/enable")
        self.until(self.follower_checks_rights)
        for machine in MACHINES[:2] * 2:
            for key in MACHINES[:2]:
                for login in ([], [f"--user={machine}:pw"]):
                    certs = f"certs/{MACHINES[5] if login else machine}"
                    done = self.run_program(
                        str(ROOT / "build/tools/etcd-client/usr/bin/etcdctl"), "--dial-timeout=30s", *login,
                        "--command-timeout=30s", f"--endpoints={self.addresses['n2']['etcd']}", "--cacert=certs/ca.crt",
                        f"--cert={certs}/tls.crt", f"--key={certs}/tls.key", "put", key, "v")
                    self.assertIn("OK" if key == machine else "permission denied", done.stdout + done.stderr)


class Forwarding(Machines):
    def test_identities_share_connections_and_keep_their_own_rights(self):
        self.found()
        self.all_write()
        shared = self.connections_at_leader()
        self.assertLessEqual(len(shared), 2 * (2 + 3), "two links and three lanes of each follower")
        self.do("holdfast", "cert", "revoke", MACHINES[-1])
        with self.assertRaises(urllib.error.URLError):
            self.call(MACHINES[-1], "kv/put", key=b64("stolen"))
        self.require_own_rights()
        self.assertLessEqual(len(self.connections_at_leader()), 2 * (2 + 3))


@tier("all", "operations.forwarding-beside-old")
class BesideTheLastRelease(Machines):
    def test_an_old_leader(self):
        self.found(old=["n1"])
        self.all_write()
        self.require_own_rights()

    def test_an_old_follower(self):
        self.found(old=["n2"])
        self.all_write()
        self.require_own_rights()


if __name__ == "__main__":
    unittest.main()
