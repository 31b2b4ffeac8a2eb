"""Three PostgreSQL servers, each with a Patroni of its own."""
import itertools
import json
import os
import pwd
import signal
import subprocess
import time
import urllib.request
from datetime import datetime
from pathlib import Path

import psutil

from rig.processes import free_ports
from rig.stores import TOOLS

PROGRAMS = TOOLS / "postgresql-15/usr/lib/postgresql/15/bin"

# Times are Patroni's defaults. With synchronous_mode no acknowledged write may be lost with the primary.
CONFIGURATION = """
scope: judged
name: {name}
restapi: {{listen: "127.0.0.1:{rest}", connect_address: "127.0.0.1:{rest}"}}
etcd3: {{hosts: [{store}]}}
bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    postgresql: {{use_pg_rewind: true, parameters: {{wal_log_hints: "on"}}}}
  initdb: [{{encoding: UTF8}}, {{locale: C}}]
postgresql:
  listen: 127.0.0.1:{port}
  connect_address: 127.0.0.1:{port}
  data_dir: {folder}/{name}
  bin_dir: {programs}
  pgpass: {folder}/{name}.pgpass
  remove_data_directory_on_diverged_timelines: true
  authentication:
    superuser: {{username: postgres, password: postgres}}
    replication: {{username: replicator, password: replicator}}
    rewind: {{username: rewinder, password: rewinder}}
  pg_hba: ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"]
  parameters: {{unix_socket_directories: "{folder}", shared_buffers: 16MB, jit: "off"}}
"""


class Servers:
    """Runs as the user `nobody` if this program is root, because PostgreSQL refuses to be root."""

    def __init__(self, folder, endpoints):
        self.folder = folder / "postgresql"
        self.folder.mkdir()
        self.user = {}
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            os.chown(self.folder, nobody.pw_uid, nobody.pw_gid)
            self.user = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
        ports = free_ports(6)
        self.ports, self.rest = ports[:3], ports[3:]
        self.patronis = [None] * 3
        for i in range(3):
            text = CONFIGURATION.format(name=f"pg{i}", rest=self.rest[i], port=self.ports[i], folder=self.folder,
                                        store=", ".join(f'"{each}"' for each in endpoints), programs=PROGRAMS)
            (self.folder / f"pg{i}.yml").write_text(text)
            self.start(i)

    def start(self, i):
        with (self.folder.parent / f"patroni{i}.log").open("a") as log:
            self.patronis[i] = subprocess.Popen(
                [TOOLS / "patroni/bin/patroni", self.folder / f"pg{i}.yml"], stdout=log, stderr=log,
                cwd=self.folder, start_new_session=True, env={"PATH": os.environ["PATH"], "HOME": str(self.folder)},
                **self.user)

    def kill(self, i):
        """What a power cut does: Patroni and all processes of PostgreSQL end at once."""
        for pid in [self.patronis[i].pid, *self.processes(i)]:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        self.patronis[i].wait()

    def processes(self, i):
        """The server's first process, and all that it has started."""
        try:
            first = int((self.folder / f"pg{i}/postmaster.pid").read_text().split()[0])
            children = Path(f"/proc/{first}/task/{first}/children").read_text()
        except (OSError, IndexError):
            return []  # it does not run
        return [first, *map(int, children.split())]

    def states(self):
        """What Patroni says of each server, such as {"pg0": "leader running", "pg1": "replica streaming"}."""
        for port in self.rest:
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{port}/cluster", timeout=5) as reply:
                    members = json.load(reply)["members"]
                return {each["name"]: f"{each['role']} {each['state']}" for each in members}
            except OSError:
                pass
        return {}

    def ports_of_store(self, i):
        """The ports to which this Patroni is connected. Those of the store are among them."""
        return {each.raddr.port for each in psutil.Process(self.patronis[i].pid).net_connections() if each.raddr}

    def longest_between_renewals_s(self, i, since, until):
        """How long this Patroni went without extending its lock, by its log. Usually it does so every ten seconds."""
        moments = [since, until]
        for line in (self.folder.parent / f"patroni{i}.log").read_text().splitlines():
            if "the leader with the lock" in line:
                moments.append(datetime.strptime(line[:23], "%Y-%m-%d %H:%M:%S,%f"))
        moments = sorted(each for each in moments if since <= each <= until)
        return max((later - sooner).total_seconds() for sooner, later in itertools.pairwise(moments))

    def wait_until_whole(self, timeout_s=180):
        """Waits for a primary and two replicas that follow it, one of them synchronously."""
        deadline = time.monotonic() + timeout_s
        wanted = ["leader running", "replica streaming", "sync_standby streaming"]
        while sorted(self.states().values()) != wanted:
            if time.monotonic() > deadline:
                raise RuntimeError(f"PostgreSQL is not whole after {timeout_s} s: {self.states()}; see {self.folder}")
            time.sleep(0.5)

    def stop(self):
        for i in range(3):
            self.kill(i)
