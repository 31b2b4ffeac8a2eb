"""Three members, each on a disk of disks.py with another file system, and clients that note what was acknowledged.

This process serves the disks, so only its children may touch the file systems: it could not be killed in such a call.
"""
import base64
import contextlib
import hashlib
import http.client
import itertools
import random
import re
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from disks import Disk, Power, State
from rig import PATIENCE_S
from rig.calls import call_etcd
from rig.processes import Processes, member_flags, until

MKFS = {"ext4": ["-F", "-N", "4096"], "xfs": ["-f"], "btrfs": ["-f"]}
SIZES = (10, 10, 100, 300, 1000, 3000, 5000, 9000, 20000, 70000)


def run(*words: str, check: bool = True) -> str:
    done = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE_S)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: {done.stderr}")
    return done.stdout.strip()


def value_of(key: str) -> str:
    """Both in base64."""
    stream = hashlib.shake_128(key.encode())
    return base64.b64encode(stream.digest(SIZES[stream.digest(1)[0] % len(SIZES)])).decode()


class Machine(Processes):
    def __init__(self, number: int, file_system: str, power: Power) -> None:
        self.begin_in(Path())
        self.name, self.data, self.file_system, self.judged = f"n{number}", f"n{number}/data", file_system, 0
        self.addresses = {kind: f"127.0.0.1:{7000 + 100 * number + i}"
                          for i, kind in enumerate(("client", "peer", "http", "etcd"))}
        run("truncate", "--size", "2G", f"{self.name}.image")
        run(f"mkfs.{file_system}", "-q", *MKFS[file_system], f"{self.name}.image")
        self.disk = Disk(power, Path(f"{self.name}.image"), Path(f"{self.name}.disk"))
        Path(self.name).mkdir()
        self.mount()

    def mount(self) -> None:
        run("mount", "-t", self.file_system, "-o", "loop", f"{self.name}.disk", self.name)

    def start(self, cluster: list["Machine"]) -> None:
        flags = member_flags(self.name, {each.name: each.addresses for each in cluster}, "power", self.data)
        if not self.members:
            self.members[self.name] = self.spawn(self.name, "holdfastd", *flags, "--log-bytes-max", "65536",
                                                 "--memory-bytes", "32MiB", "--join=false",
                                                 *["--auto-join"] * (len(cluster) > 1))

    def send(self, number: int) -> None:
        if self.members:
            self.members[self.name].send_signal(number)

    def kill(self) -> None:
        if self.members:
            self.stop(self.name, signal.SIGKILL)

    def wipe(self) -> None:
        self.kill()
        run("rm", "-rf", self.data)
        run("sync", "--file-system", self.name)

    def reboot(self) -> None:
        """Requires: its disk is cut, and its member has got SIGKILL."""
        self.disk.become(State.DRAINING)
        self.kill()
        device = run("findmnt", "--noheadings", "--output", "SOURCE", self.name)
        run("umount", self.name)
        if self.file_system == "btrfs":  # Older kernels remember its generation.
            run("btrfs", "device", "scan", "--forget", device, check=False)
        # A loop device that stayed would keep its page cache.
        assert until(lambda: not run("losetup", "--associated", f"{self.name}.disk"))
        self.disk.become(State.ON)
        self.mount()

    def call(self, method: str, **body: Any) -> Any:
        """None if it fails."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            return call_etcd(self.addresses["etcd"], f"kv/{method}", body, timeout_s=20)
        return None

    def damage(self) -> list[str]:
        """What it has reported since the last call. A repair by its peers would hide that from clients."""
        text = self.log(self.name)[self.judged:]
        self.judged += len(text)
        return [line for line in text.splitlines()
                if re.search("quarantine(?!d=false)|aside|cannot start|member ends", line)][:1]


class Site:
    def __init__(self) -> None:
        self.power = Power()
        self.all = [Machine(number, each, self.power) for number, each in enumerate(MKFS, 1)]
        self.are_alone = False  # each is a cluster of its own
        self.acknowledged: dict[str, tuple[Machine, str]] = {}  # by whom, and at which revision
        self.numbers, self.cuts, self.puts = itertools.count(), 0, 0

    def start(self) -> None:
        for each in self.all:
            each.start([each] if self.are_alone else self.all)

    def wipe(self) -> None:
        for each in self.all:
            each.wipe()
        self.acknowledged.clear()

    @contextlib.contextmanager
    def writers(self, first_puts: int) -> Iterator[None]:
        def write(machine: Machine) -> None:
            while not ends.is_set():
                key = base64.b64encode(b"%d" % next(self.numbers)).decode()
                if answer := machine.call("put", key=key, value=value_of(key)):
                    self.acknowledged[key] = machine, answer["header"]["revision"]
                else:
                    ends.wait(0.05)

        ends, before = threading.Event(), len(self.acknowledged)
        threads = [threading.Thread(target=write, args=[each], daemon=True) for each in self.all * 2]
        for each in threads:
            each.start()
        assert until(lambda: len(self.acknowledged) >= before + first_puts, pause_s=0.01), "no puts succeed"
        yield
        ends.set()
        for each in threads:
            each.join()
        self.puts += len(self.acknowledged) - before

    def write(self, puts: int) -> None:
        with self.writers(puts):
            pass

    def cut(self, machines: list[Machine], within_flushes: int, timeout_s: float = 3) -> None:
        self.power.cut([each.disk for each in machines], random.randint(1, within_flushes), timeout_s)
        time.sleep(0.15)  # An answer that does not wait for its sync gets out now.
        for each in machines:
            each.send(signal.SIGKILL)
        self.power.ignores_flushes = False
        for each in machines:
            each.reboot()
        self.cuts += 1

    def wrong_at(self, machine: Machine) -> list[str]:
        def own_state() -> Any:
            newest = machine.call("range", key="AA==")
            own = newest and machine.call("range", key="AA==", range_end="AA==", serializable=True)
            return own and int(own["header"]["revision"]) >= int(newest["header"]["revision"]) and own

        if not (state := until(own_state)):
            return [f"{machine.name} does not serve", *machine.damage()]
        found = {each["key"]: each for each in state.get("kvs", [])}
        lost = [key for key, (by, revision) in self.acknowledged.items()
                if (by is machine or not self.are_alone) and found.get(key, {}).get("mod_revision") != revision]
        altered = [key for key, each in found.items() if each.get("value") != value_of(key)]
        return [f"{machine.name} has {what} {len(keys)} puts"
                for what, keys in (("lost", lost), ("altered", altered)) if keys] + machine.damage()

    def judge(self) -> list[str]:
        self.start()
        return [line for each in self.all for line in self.wrong_at(each)]
