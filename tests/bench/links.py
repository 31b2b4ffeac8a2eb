"""The bytes that members send each other, with the headers of TCP and IP: when they are idle, and for a lone put."""
import base64
import itertools
import os
import re
import subprocess
import time
from collections.abc import Iterator

from clients import VALUE_BYTES, ask, connect
from loads import Figure
from members import Members

HEADER_BYTES, IDLE_S, PUTS = 52, 4, 150


def sent_by_socket(members: Members) -> dict[tuple[str, str], int]:
    """Of the connections whose ends both belong to members."""
    found = {}
    for text in re.split(r"\n(?=\S)", subprocess.check_output(["ss", "-tinpH", "state", "established"], text=True)):
        if any(f"pid={pid}," in text for pid in members.pids):
            counts = {name: int(count) for name, count in re.findall(r"\b(bytes_sent|segs_out):(\d+)", text)}
            own, other = text.split()[2:4]
            found[own, other] = counts.get("bytes_sent", 0) + HEADER_BYTES * counts.get("segs_out", 0)
    return {ends: count for ends, count in found.items() if ends[::-1] in found}


def traffic(members: Members, puts: int) -> tuple[int, float]:
    """Returns the bytes and the seconds."""
    connection = connect(members.store, members.store.leader())
    before, began = sent_by_socket(members), time.monotonic()
    for _ in range(puts):
        ask(connection, "kv/put", {"key": "aw==", "value": base64.b64encode(os.urandom(VALUE_BYTES)).decode()})
        time.sleep(0.01)
    time.sleep(0 if puts else IDLE_S)
    sent = sum(count - before.get(ends, 0) for ends, count in sent_by_socket(members).items())
    return sent, time.monotonic() - began


def count_bytes(everybody: list[Members], rounds: int) -> Iterator[Figure]:
    for turn, members in itertools.product(range(1, rounds + 1), everybody):
        (idle, idle_s), (busy, busy_s) = traffic(members, 0), traffic(members, PUTS)
        yield Figure("between members: idle", "bytes a second", members.name, turn, idle / idle_s, "")
        yield Figure("between members: a lone put", "bytes above idle", members.name, turn,
                     (busy - idle / idle_s * busy_s) / PUTS, "")
