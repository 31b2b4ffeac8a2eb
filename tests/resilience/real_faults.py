"""Faults of a member's volume, links and process, made by the kernel. No member has --allow-faults. Runs in a sandbox.
"""
import contextlib
import errno
import os
import resource
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from cluster import Cluster
from network import Process
from rig.processes import Failure
from sandbox import FROZEN

VOLUME_MB = 256
READS, CHANGES, ALL_CALLS, SYNCS, TABLE_SYNCS, BANDWIDTH, FOR_EVER = 1, 2, 7, 8, 16, 32, -1  # see faulty_volume.c
# After so long, a member has dropped ACKS-AHEAD, and a leader that serves nobody hands over.
SETTLED_S = 11


def run(*words: object, stdin: str = "") -> str:
    done = subprocess.run([str(word) for word in words], input=stdin, capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"{' '.join(done.args)}: {done.stderr.strip()}")
    return done.stdout


@contextmanager
def repeated(step: Callable[[], object], period_s: float) -> Iterator[None]:
    """Calls `step` on a thread of its own, at most once in each period."""
    ending, errors = threading.Event(), []

    def repeat() -> None:
        due = time.monotonic()
        try:
            while not ending.wait(max(0, due - time.monotonic())):
                due = max(due + period_s, time.monotonic())
                step()
        except Exception as error:
            errors.append(error)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ending.set()
        thread.join()
    if errors:
        raise errors[0]


class Host:
    """Gives a member a volume of its own. It is in memory, so that the machine's disk adds no noise."""

    def __init__(self, cluster: Cluster, i: int, file_system: str) -> None:
        self.cluster, self.i, self.name = cluster, i, f"n{i}"
        self.volume, self.image = Path(self.name).resolve(), Path(f"{self.name}-memory/image").resolve()
        memory = self.volume if file_system == "tmpfs" else self.image.parent
        self.volume.mkdir()
        run("mount", "--mkdir", "-t", "tmpfs", "-o", f"size={VOLUME_MB}m,nr_inodes=2000", "tmpfs", memory)
        if file_system == "ext4":
            run("mkfs.ext4", "-q", "-m0", self.image, f"{VOLUME_MB}m")
            run("mount", "-o", "loop", self.image, self.volume)
        elif file_system == "fuse":
            self.fuse = Process(f"volume{i}", cluster.store.rig.with_name("faulty_volume"), memory, self.volume)
            self.fuse.ask()
        run(*cluster.network.enter(i), "ip", "link", "set", "eth0", "gso_max_segs", 1)  # packets as on a wire


Injection = Callable[[Host], AbstractContextManager[None]]


def switched(on: Callable[[Host], object], off: Callable[[Host], object]) -> Injection:
    @contextmanager
    def inject(host: Host) -> Iterator[None]:
        on(host)
        try:
            yield
        finally:
            off(host)
    return inject


def pulsed(inject: Injection, seconds: float, of_s: float) -> Injection:
    def pulse(host: Host) -> None:
        with inject(host):
            time.sleep(seconds)
    return lambda host: repeated(lambda: pulse(host), of_s)


def volume(calls: int, delay_ms: int = 0, error: int = 0) -> Injection:
    return switched(lambda host: host.fuse.ask(f"{calls} {delay_ms} {error}"), lambda host: host.fuse.ask("0 0 0"))


def freeze(host: Host) -> None:
    # Given a mere folder, fsfreeze would stop the machine's own file system.
    device = run("findmnt", "--noheadings", "--output=SOURCE", "--types=ext4", "--mountpoint", host.volume).strip()
    if Path(run("losetup", "--noheadings", "--output=BACK-FILE", device).strip()) != host.image:
        raise Failure(f"{host.volume} is not the mount of {host.image}")
    Path(FROZEN).write_text(str(host.volume))
    run("fsfreeze", "--freeze", host.volume)


def thaw(host: Host) -> None:
    run("fsfreeze", "--unfreeze", host.volume)
    Path(FROZEN).unlink()


def take_bytes(folder: str) -> None:
    with contextlib.suppress(OSError), open(Path(folder, "data"), "ab") as file:
        os.posix_fallocate(file.fileno(), 0, VOLUME_MB << 20)  # ext4 keeps what it could get


def take_inodes(folder: str) -> None:
    with contextlib.suppress(OSError):
        while True:
            os.close(tempfile.mkstemp(dir=folder)[0])


def neighbour(fill: Callable[[str], None]) -> Injection:
    """Another program takes all that is left, and whatever becomes free."""
    @contextmanager
    def inject(host: Host) -> Iterator[None]:
        with tempfile.TemporaryDirectory(dir=host.volume) as folder, repeated(lambda: fill(folder), 0.1):
            yield
    return inject


def firewall(*rules: str, clients_too: bool = False) -> Injection:
    """The router applies these rules to the packets from and to the member. Clients run on the router itself."""
    def on(host: Host) -> None:
        chains = [f"chain on_{hook} {{ type filter hook {hook} priority 0; "
                  f"iifname {host.name} jump faults; oifname {host.name} jump faults; }};"
                  for hook in ("forward", *(("input", "output") if clients_too else ()))]
        run("nft", "-f", "-", stdin=f"table ip fault {{ chain faults {{ {'; '.join(rules)}; }}; {' '.join(chains)} }}")
    return switched(on, lambda _: run("nft", "delete", "table", "ip", "fault"))


def narrowed(rate: str) -> Injection:
    def tc(host: Host, verb: str, *words: str) -> None:
        for enter, device in (([], host.name), (host.cluster.network.enter(host.i), "eth0")):
            run(*enter, "tc", "qdisc", verb, "dev", device, "root", *words)
    return switched(lambda host: tc(host, "add", "tbf", "rate", rate, "burst", "2kb", "latency", "200ms"),
                    lambda host: tc(host, "del"))


@contextmanager
def no_descriptors(host: Host) -> Iterator[None]:
    process = host.cluster.running[host.i].popen
    before = resource.prlimit(process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (8, before[1]))  # fewer than it has open
    yield
    if process.poll() is None:
        resource.prlimit(process.pid, resource.RLIMIT_NOFILE, before)


unplugged = switched(lambda host: run("ip", "link", "set", host.name, "down"),
                     lambda host: run("ip", "link", "set", host.name, "up"))
delayed = switched(lambda host: host.cluster.network.impair([host.i], delay_ms=25),
                   lambda host: host.cluster.network.impair([]))
stopped = switched(lambda host: host.cluster.signal(host.i, signal.SIGSTOP),
                   lambda host: host.cluster.signal(host.i, signal.SIGCONT))


@dataclass(frozen=True)
class Fault:
    inject: Injection
    truth: str  # a row of the table in jepsen/check/diagnoses.cc
    file_system: str = "tmpfs"
    must_be_named: bool = True  # False: it is mild
    comes_and_goes: bool = False
    serves: bool = True  # whether the member's own etcd port must go on, unless the member exits
    warm_s: float = 3  # the clients run for so long before the fault
    seconds: float = 6
    get_rate: int = 5
    value_bytes: int = 100
    cold: bool = False  # the clients' keys are on the disk, and in no cache
    quiet: bool = False  # the clients of etcd begin to write only with the fault
    logs_on_volume: bool = False


HANGS = Fault(volume(ALL_CALLS, FOR_EVER), "hang-disk", "fuse")
FREEZES = Fault(switched(freeze, thaw), "hang-disk", "ext4")
FULL = Fault(neighbour(take_bytes), "fill-volume", "ext4")
DROP = Fault(firewall("drop"), "lossy", serves=False)
MTU = replace(DROP, inject=firewall("meta length > 1400 drop"), value_bytes=2000)
FAULTS = {
    "none": Fault(volume(0), "none", "fuse"),
    "disk-hangs": HANGS,
    "disk-hangs-quiet": replace(HANGS, quiet=True, warm_s=SETTLED_S),
    "disk-hangs-output": replace(HANGS, logs_on_volume=True),
    "disk-frozen": FREEZES,
    "disk-frozen-quiet": replace(FREEZES, quiet=True, warm_s=SETTLED_S),
    "disk-slow": Fault(volume(ALL_CALLS, 50), "slow-disk", "fuse"),
    "disk-stalls": replace(HANGS, inject=pulsed(HANGS.inject, 1, 5), seconds=11.5, comes_and_goes=True),
    "disk-eio": Fault(volume(ALL_CALLS, error=errno.EIO), "fail-volume", "fuse"),
    "disk-read-only": Fault(volume(CHANGES, error=errno.EROFS), "fail-volume", "fuse"),
    "disk-full": replace(FULL, warm_s=SETTLED_S),
    "disk-full-early": FULL,
    "disk-no-inodes": Fault(neighbour(take_inodes), "fill-volume", value_bytes=8192),
    "reads-slow": Fault(volume(READS, 50), "slow-disk", "fuse", cold=True, get_rate=20),
    "reads-hang": Fault(volume(READS, FOR_EVER), "hang-disk", "fuse", cold=True),
    "reads-eio": Fault(volume(READS, error=errno.EIO), "fail-volume", "fuse", cold=True),
    "drop": DROP,
    "drop-long": replace(DROP, seconds=30),  # TCP backs off
    "drop-host": Fault(firewall("drop", clients_too=True), "unplug", serves=False),
    "reject": replace(DROP, inject=firewall("meta l4proto tcp reject with tcp reset")),
    "loss-2": Fault(firewall("numgen random mod 100 < 2 drop"), "narrow-link", must_be_named=False),
    "loss-5": Fault(firewall("numgen random mod 100 < 5 drop"), "slightly-lossy"),
    "loss-10": replace(DROP, inject=firewall("numgen random mod 100 < 10 drop"), comes_and_goes=True),
    "delay": Fault(delayed, "slow-link"),
    "flapping": Fault(pulsed(unplugged, 1, 2), "unplug", serves=False, seconds=7.5, comes_and_goes=True),
    "mtu": MTU,
    "mtu-long": replace(MTU, seconds=30),
    # Its connections to peers fall silent, and new ones pass.
    "nat-forgets": replace(DROP, inject=firewall("tcp flags syn ct mark set 1", "ct mark != 1 drop"),
                           must_be_named=False),
    "narrow": Fault(narrowed("1mbit"), "narrow-host", serves=False, value_bytes=1000),
    "cpu-quota": Fault(pulsed(stopped, 0.08, 0.1), "starve"),
    "no-descriptors": Fault(no_descriptors, "no-descriptors", warm_s=SETTLED_S),
}
# Load must excuse no fault. The four clients then put 400 kB a second.
FAULTS |= {f"{name}-loaded": replace(FAULTS[name], value_bytes=4000)
           for name in ("loss-5", "loss-10", "delay", "disk-slow")}
