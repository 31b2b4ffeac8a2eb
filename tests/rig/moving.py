"""A store that moves between three members of etcd and of Holdfast, by the commands in docs/from-etcd.md."""
import contextlib
import os
import re
import subprocess
import time
from pathlib import Path

from . import ROOT
from .processes import free_ports
from .stores import PROGRAMS, TOOLS, Etcd, build


class MovingStore(Etcd):  # type: ignore[misc]
    """Begins as etcd. Clients keep its addresses, and their certificates."""

    def __init__(self, folder: Path, secure: bool = False) -> None:
        build("etcdutl", "go.etcd.io/etcd/etcdutl/v3")
        build("bbolt", "go.etcd.io/bbolt/cmd/bbolt")
        super().__init__(folder, secure)
        ports = free_ports(6)
        self.own, self.http = ([f"127.0.0.1:{port}" for port in some] for some in (ports[:3], ports[3:]))
        self.cluster = ",".join(f"n{i}={self.peers[i].split('//')[1]}@{self.own[i]}" for i in range(3))
        programs = [PROGRAMS, TOOLS / "bin", TOOLS / "etcd-client/usr/bin", os.environ["PATH"]]
        self.environment = {"PATH": ":".join(map(str, programs)), "HOLDFAST_ENDPOINTS": ",".join(self.own)}
        if secure:
            self.environment |= {"HOLDFAST_CERTS": self.certs, "ETCDCTL_CACERT": f"{self.certs}/ca.crt",
                                 "ETCDCTL_CERT": f"{self.certs}/tls.crt", "ETCDCTL_KEY": f"{self.certs}/tls.key"}
            for i in range(3):
                self.shell(f"holdfast cert member n{i} --dir certs")

    def shell(self, script: str, **variables: str) -> str:
        done = subprocess.run(["bash", "-ec", script], cwd=self.folder, env=self.environment | variables,
                              capture_output=True, text=True, timeout=600, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{script}: {done.stdout}{done.stderr}")
        return done.stdout

    def manual(self, words: str, **variables: str) -> str:
        """Runs the one block of the manual that has these words."""
        blocks = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/from-etcd.md").read_text(), re.DOTALL)
        (block,) = (each for each in blocks if words in each)
        return self.shell(block, **variables)

    def start_holdfast(self, serves_clients: bool) -> None:
        for i in range(3):
            flags = ["--listen-etcd", self.endpoints[i]] if serves_clients else []
            flags += ["--certs", f"certs/n{i}"] if self.certs else []
            with (self.folder / f"n{i}.log").open("a") as log:
                self.members[i] = subprocess.Popen(
                    [PROGRAMS / "holdfastd", "--name", f"n{i}", "--data-dir", f"n{i}", "--cluster-token", "etcd",
                     "--initial-cluster", self.cluster, "--listen-http", self.http[i], *flags],
                    cwd=self.folder, stdout=log, stderr=log)

    def to_holdfast(self) -> float:
        """Returns for how many seconds no store had a leader."""
        leader = self.leader()
        term = self.call(leader, "maintenance/status", {})["raftTerm"]
        began = time.monotonic()
        for member in self.members:
            if member is not self.members[leader]:
                member.kill()
                member.wait()
        while (status := self.call(leader, "maintenance/status", {}))["raftAppliedIndex"] != status["raftIndex"]:
            time.sleep(0.01)
        if status["raftTerm"] != term:
            raise RuntimeError("etcd's term has changed")
        self.saved = re.findall(r"revision (\d+)", self.manual("snapshot from-etcd", LEADER=self.url(leader)))[0]
        self.kill_all()
        told = [self.manual("snapshot restore moved.snap", NAME=f"n{i}", DIR=f"n{i}", TOKEN="etcd",
                            CLUSTER=self.cluster) for i in range(3)]
        self.restored = re.findall(r"revision (\d+)", told[0])[-1]
        self.start_holdfast(serves_clients=True)
        self.wait_for_leader(lambda _: True)
        return time.monotonic() - began

    def verify(self) -> str:
        """Compares Holdfast with an etcd that is restored from the same file."""
        client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        self.shell(f"etcdutl snapshot restore etcd.db --data-dir spare --initial-cluster default={peer} "
                   f"--initial-advertise-peer-urls {peer}")
        with contextlib.ExitStack() as stack:
            spare = subprocess.Popen(
                [self.program, "--data-dir", "spare", "--listen-client-urls", client, "--advertise-client-urls", client,
                 "--listen-peer-urls", peer], cwd=self.folder, stderr=subprocess.DEVNULL)
            stack.callback(spare.wait)
            stack.callback(spare.kill)
            self.shell(f"until curl -sf {client}/health; do sleep 0.1; done")
            return self.manual("--verify-at", SPARE=client.split("//")[1], REVISION=self.restored,
                               ETCD_REVISION=self.saved).strip()

    def to_etcd(self) -> float:
        """Returns for how many seconds clients were shut out."""
        began = time.monotonic()
        self.kill_all()
        self.start_holdfast(serves_clients=False)
        self.shell("until holdfast get none; (($? == 3)); do sleep 0.1; done")  # 3: it serves, and has no such key
        self.manual("snapshot to-etcd")
        self.kill_all()
        cluster = ",".join(f"e{i}={url}" for i, url in enumerate(self.peers))
        for i in range(3):
            (self.folder / f"etcd{i}").rename(self.folder / f"before{i}")
            self.manual("snapshot restore back.db", NAME=f"e{i}", DIR=f"etcd{i}", PEER=self.peers[i], CLUSTER=cluster)
        self.heal()
        self.wait_for_leader(lambda _: True)
        paused = time.monotonic() - began
        self.shell("etcdutl snapshot status back.db && bbolt check back.db")
        return paused
