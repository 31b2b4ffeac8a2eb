"""A network namespace for each member, around a router. Runs in a sandbox, whose own namespace is the router.

Clients run on the router, so no fault touches their links. The kernel forwards between members. Only the links with a
fault take a detour through the relay of go/relay.go.
"""
import itertools
import json
import subprocess
from pathlib import Path
from typing import Any

from rig.processes import Failure


def host_of(member: int) -> str:
    return f"10.0.{member}.1"


def ip(lines: list[str], *flags: str) -> None:
    done = subprocess.run(["ip", *flags, "-batch", "-"], input="\n".join(lines), capture_output=True, text=True)
    if done.returncode != 0:
        raise Failure(f"ip: {done.stderr.strip()}")


class Process:
    """In a process group of its own. Those of the rig take orders."""

    def __init__(self, name: str, *words: object) -> None:
        self.name = name
        with open(f"{name}.log", "a") as log:
            self.popen = subprocess.Popen([str(word) for word in words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                          stderr=log, text=True, process_group=0)

    def ask(self, order: object = "") -> Any:
        assert self.popen.stdin and self.popen.stdout
        try:
            print(order, file=self.popen.stdin, flush=True)
            return json.loads(self.popen.stdout.readline())
        except (OSError, ValueError):
            raise self.ended() from None

    def ended(self) -> Failure:
        last_lines = Path(f"{self.name}.log").read_text(errors="replace").splitlines()[-2:]
        return Failure(f"{self.name} has ended: {' '.join(last_lines)}")


class Network:
    def __init__(self, members: list[int], rig: Path) -> None:
        self.members, self.order = members, "0 0 0"
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)  # `ip netns` keeps its names there
        for setting, value in (("ip_forward", 1), ("conf/all/rp_filter", 0), ("conf/default/rp_filter", 0)):
            Path("/proc/sys/net/ipv4", setting).write_text(str(value))
        self.relay = Process("relay", rig, "relay", "relay", len(members))
        self.carried()  # now its device exists
        lines = ["link set lo up", "link set relay up txqueuelen 10000"]
        for i in members:
            lines += [f"netns add n{i}", f"link add n{i} up type veth peer name eth0 netns n{i}",
                      f"addr add 10.0.{i}.254/24 dev n{i}", f"rule add iif n{i} lookup {i}"]
        ip(lines)
        for i in members:
            ip(["link set lo up", "link set eth0 up", f"addr add {host_of(i)}/24 dev eth0",
                f"route add default via 10.0.{i}.254"], "-netns", f"n{i}")
        self.detours: set[tuple[int, int]] = set()

    def enter(self, member: int) -> list[str]:
        return ["nsenter", f"--net=/run/netns/n{member}"]

    def impair(self, victims: list[int], delay_ms: float = 0, loss_percent: float = 0, mbit: float = 0) -> None:
        """From now on this holds for each direction of each link of the victims, and for no other link."""
        self.order = f"{delay_ms} {loss_percent} {mbit}"
        self.relay.ask(self.order)
        detours = {(a, b) for a, b in itertools.permutations(self.members, 2) if a in victims or b in victims}
        ip([f"route {'add' if (a, b) in detours else 'del'} {host_of(b)} dev relay table {a}"
            for a, b in detours ^ self.detours])
        self.detours = detours

    def carried(self) -> list[int]:
        """The bytes that have crossed each link while it was impaired, with the headers of IP and TCP."""
        return self.relay.ask(self.order)
