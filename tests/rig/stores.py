"""Clusters of Holdfast and of etcd behind one interface, for tests that compare them."""
import json
import os
import shutil
import subprocess
import time
from pathlib import Path

from . import PATIENCE_S, ROOT
from .calls import call_etcd, fetch, tls_of
from .processes import free_ports

TOOLS = ROOT / "build/tools"
PROGRAMS = ROOT / "build/release/bin"


def build(name, package, module="."):
    """Builds a program of Go that tests/tools/MODULE/go.mod names, and returns its path. Go fetches the sources."""
    program, here = TOOLS / "bin" / name, ROOT / "tests/tools" / module
    if not program.exists() or program.stat().st_mtime < (here / "go.mod").stat().st_mtime:
        if not shutil.which("go"):
            raise RuntimeError(f"there is no Go, which builds {name}; install it from https://go.dev/dl/")
        subprocess.run(["go", "build", "-o", program, package], cwd=here, check=True)
    return program


def holdfast(*words):
    """Runs `holdfast` of the release build, and returns what it prints."""
    done = subprocess.run([PROGRAMS / "holdfast", *words], capture_output=True, text=True, timeout=120)
    if done.returncode != 0:
        raise RuntimeError(f"holdfast {' '.join(words)}: {done.stderr}")
    return done.stdout


class Store:
    """What Holdfast and etcd have in common: the API, by which one finds the leader, and moves it."""
    endpoints = []
    certs = None  # the folder with ca.crt, tls.crt and tls.key of a client; None: there is no TLS

    def tls(self):
        """What a client of the API needs for TLS; None if there is none."""
        return tls_of(self.certs) if self.certs else None

    def url(self, i):
        return f"{'https' if self.certs else 'http'}://{self.endpoints[i]}"

    def fetch(self, url):
        """Returns the text of a page."""
        return fetch(url, tls=self.tls(), timeout_s=5)

    def metrics(self):
        """The metrics of each member, as Prometheus reads them."""
        return [self.fetch(f"{self.url(i)}/metrics") for i in range(len(self.endpoints))]

    def call(self, i, method, body):
        """Calls a method such as `kv/put` through member `i`, and returns the reply. All of it is JSON."""
        return call_etcd(self.endpoints[i], method, body, self.tls(), 5)

    def has_ended(self):
        """Whether all members have ended, so that there is nothing to wait for."""
        return False

    def leader(self):
        """The index of the member that leads, or None. One whose disk hangs may still say so, but in an old term."""
        leaders = []
        for i in range(len(self.endpoints)):
            try:
                told = self.call(i, "maintenance/status", {})
                if told.get("leader") == told["header"]["member_id"]:
                    leaders.append((int(told["raftTerm"]), i))
            except OSError:
                pass
        return max(leaders)[1] if leaders else None

    def wait_for_leader(self, suits):
        deadline = time.monotonic() + PATIENCE_S
        while (leader := self.leader()) is None or not suits(leader):
            if self.has_ended():
                raise RuntimeError("all members have ended")
            if time.monotonic() > deadline:
                raise RuntimeError(f"the store has no such leader after {PATIENCE_S} s, but {leader}")
            time.sleep(0.2)

    def lead_at(self, endpoint):
        """Moves the leadership to the member with this endpoint."""
        target = self.endpoints.index(endpoint)
        self.wait_for_leader(lambda _: True)
        if self.leader() != target:
            member = self.call(target, "maintenance/status", {})["header"]["member_id"]
            self.call(self.leader(), "maintenance/transfer-leadership", {"targetID": member})
            self.wait_for_leader(lambda leader: leader == target)


class Holdfast(Store):
    """A playground of its own, with the programs of the release build or of another folder. `folder` gets its data."""

    def __init__(self, folder, nodes=3, secure=False, programs=PROGRAMS, tag="test", shared=False):
        self.programs = Path(programs)
        self.tag = f"{tag}-{os.getpid()}" + ("-secure" if secure else "")
        self.log = folder / f"{self.tag}.log"
        try:
            self.act("up", "--nodes", str(nodes), "--detach", "--data", str(folder / self.tag),
                     *["--secure"] * secure, *["--shared"] * shared)
            told = dict(line.removeprefix("export ").split("=", 1) for line in self.act("env").splitlines())
        except BaseException:
            self.stop()
            raise
        self.own_endpoints = told["HOLDFAST_ENDPOINTS"]  # those of Holdfast's own clients
        self.endpoints = told["ETCDCTL_ENDPOINTS"].split(",")
        self.certs = told.get("HOLDFAST_CERTS")

    def pids(self):
        return [node["pid"] for node in self.nodes()]

    def nodes(self):
        return json.loads(self.act("status", "-w", "json"))["nodes"]

    def metrics(self):
        """From the port that members have for this. It has no other work."""
        return [self.fetch(f"{node['http']}/metrics") for node in self.nodes()]

    def act(self, *words):
        command = [self.programs / "holdfast", "playground", *words, "--tag", self.tag]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        with self.log.open("a") as log:
            log.write(f"{' '.join(words)}\n{done.stdout}{done.stderr}")
        if done.returncode != 0:
            raise RuntimeError(f"holdfast playground {' '.join(words)}: {done.stderr}")
        return done.stdout

    def kill_leader(self):
        self.act("kill", "leader")

    def kill_all(self):
        self.act("kill-all")

    def hang_disk_of_leader(self):
        self.act("hang-volume", "leader")

    def heal(self):
        self.act("heal")

    def stop(self):
        self.act("down")


class Etcd(Store):
    """Three processes of the etcd that tests/tools/go.mod names, or of another program."""

    def __init__(self, folder, secure=False, program=None, flags=()):
        self.folder = folder / ("etcd-secure" if secure else "etcd")
        self.folder.mkdir()
        self.program = program or build("etcd", "go.etcd.io/etcd/server/v3")
        self.flags = flags
        ports = free_ports(6)
        self.scheme = "https" if secure else "http"
        self.endpoints = [f"127.0.0.1:{port}" for port in ports[:3]]
        self.peers = [f"{self.scheme}://127.0.0.1:{port}" for port in ports[3:]]
        if secure:
            certs = str(self.folder / "certs")
            holdfast("cert", "ca", "--cluster-token", "etcd", "--dir", certs)
            holdfast("cert", "member", "member", "--dir", certs)
            holdfast("cert", "client", "client", "--dir", certs)
            self.certs = f"{certs}/client"
        self.members = [None] * 3
        self.strace = None
        try:
            self.heal()
            self.wait_for_leader(lambda _: True)
        except BaseException:
            self.stop()
            raise

    def pids(self):
        return [member.pid for member in self.members]

    def has_ended(self):
        return all(member.poll() is not None for member in self.members)

    def start(self, i):
        client, peer = f"{self.scheme}://{self.endpoints[i]}", self.peers[i]
        own, tls = self.folder / "certs/member", []
        if self.certs:
            for kind in ("", "peer-"):
                tls += [f"--{kind}cert-file", own / "tls.crt", f"--{kind}key-file", own / "tls.key",
                        f"--{kind}trusted-ca-file", own / "ca.crt", f"--{kind}client-cert-auth"]
        cluster = ",".join(f"e{j}={url}" for j, url in enumerate(self.peers))
        with (self.folder / f"etcd{i}.log").open("a") as log:
            self.members[i] = subprocess.Popen(
                [self.program, "--name", f"e{i}", "--data-dir", self.folder / f"etcd{i}",
                 "--listen-client-urls", client, "--advertise-client-urls", client,
                 "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster,
                 *tls, *self.flags],
                stdout=log, stderr=log)

    def kill_leader(self):
        self.members[self.leader()].kill()

    def kill_all(self):
        for member in self.members:
            member.kill()
        for member in self.members:
            member.wait()

    def hang_disk_of_leader(self):
        """Each sync waits in the kernel's door for an hour. All else in the process goes on."""
        member = self.members[self.leader()]
        self.strace = subprocess.Popen(
            ["strace", "-f", "-p", str(member.pid), "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
             "-e", "inject=fsync,fdatasync:delay_enter=3600s"], stderr=subprocess.DEVNULL)

    def heal(self):
        if self.strace:
            self.strace.kill()
            self.strace.wait()
            self.strace = None
        for i, member in enumerate(self.members):
            if member is None or member.poll() is not None:
                self.start(i)

    def stop(self):
        if self.strace:
            self.strace.kill()
        members = [member for member in self.members if member]
        for member in members:
            member.kill()
        for member in members:
            member.wait()
