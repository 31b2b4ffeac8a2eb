"""The clusters that are measured: Holdfast of this checkout and of others, and etcd."""
import argparse
import contextlib
import os
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from clients import EtcdClient, HoldfastBench, ask, connect
from members import Members
from rig import ROOT
from rig.stores import Etcd, Holdfast, Store, build

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)  # they end a run
ETCD_FLAGS = ["--quota-backend-bytes", str(8 << 30), "--log-level", "warn"]
Makers = dict[str, Callable[[Path], Store]]  # by the name of a system: what starts its cluster in a folder


class System:
    """A cluster that is measured, with the clients that load it."""

    def __init__(self, members, options, own_client):
        self.members, self.is_checked = members, isinstance(members.store, Holdfast)
        client = HoldfastBench if own_client and self.is_checked else EtcdClient
        self.client = client(members, options.keys, options.one_key)
        self.name, self.store = members.name, members.store

    def fill(self, keys):
        """Writes that many keys, and makes sure that they are there."""
        self.client.fill()
        everything = {"key": "AA==", "range_end": "AA==", "count_only": True}  # from the lowest key on
        there = int(ask(connect(self.store, 0), "kv/range", everything).get("count", 0))
        if there < keys:
            raise RuntimeError(f"{self.name} has {there:,} keys, not {keys:,}")


def etcd_program():
    """From the folder that ETCD names, or built from etcd's modules."""
    if os.environ.get("ETCD"):
        return Path(os.environ["ETCD"]).absolute() / "etcd"
    return build("etcd", "go.etcd.io/etcd/server/v3")


def stop(store):
    """Nothing may interrupt this, or else members would be left behind."""
    for each in SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    store.stop()


def makers_of(options: argparse.Namespace) -> Makers:
    makers = {}
    for secure in (False, True) if options.tls else (False,):
        tls = " with TLS" if secure else ""
        makers["Holdfast" + tls] = partial(Holdfast, secure=secure, tag="bench")
        for i, checkout in enumerate(options.others):
            makers[checkout.name + tls] = partial(Holdfast, secure=secure, tag=f"bench-{i}",
                                                  programs=checkout / "build/release/bin")
        if options.etcd:
            makers["etcd" + tls] = partial(Etcd, secure=secure, program=etcd_program(), flags=ETCD_FLAGS)
    return makers


@contextlib.contextmanager
def clusters(makers: Makers, parent: Path, say: Callable[[str], None]) -> Iterator[list[Members]]:
    """Starts new clusters, and yields their members. It ends them, also if one of them does not start. Only their
    logs stay in `parent`."""
    folder = Path(tempfile.mkdtemp(dir=parent))
    handlers = {each: signal.getsignal(each) for each in SIGNALS}
    with contextlib.ExitStack() as stack:
        started = []
        for name, make in makers.items():
            say(f"starting {name}")
            try:
                store = make(folder)
                stack.callback(stop, store)
                store.wait_for_leader(lambda _: True)
            except (RuntimeError, OSError) as error:
                raise RuntimeError(f"{name} did not start: {error}") from error
            started.append(Members(name, store))
        yield started
    for file in list(folder.rglob("*")):
        if file.is_file() and file.suffix != ".log":
            file.unlink()
    for each, handler in handlers.items():
        signal.signal(each, handler)


def pairs_of(names):
    """Holdfast of this checkout is compared with all others. With and without TLS are compared, too."""
    plain = [(names[0], name) for name in names[1:] if not name.endswith(" with TLS")]
    secure = [(f"{a} with TLS", f"{b} with TLS") for a, b in plain if f"{b} with TLS" in names]
    return plain + secure + [(f"{name} with TLS", name) for name in ("Holdfast", "etcd") if f"{name} with TLS" in names]


def versions(options):
    """What was compared, such as "Holdfast is 4f2a1b3"."""
    told = []
    for name, checkout in [("Holdfast", ROOT), *((each.name, each) for each in options.others)]:
        done = subprocess.run(["git", "-C", checkout, "describe", "--always", "--dirty"],
                              capture_output=True, text=True, check=False)
        told.append(f"{name} is {done.stdout.strip() or checkout}")
    if options.etcd:
        etcd = subprocess.run([etcd_program(), "--version"], capture_output=True, text=True, check=True)
        told.append(f"etcd is {etcd.stdout.split()[2]}")
    return ", ".join(told) + "."
