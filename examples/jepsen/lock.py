#!/usr/bin/env python3
"""Three clients increment a counter under a lock. One of them pauses beyond its lease, and then writes.

With the argument `unfenced` that write loses updates. With `fenced` the store refuses it. Needs python-etcd3, which
Debian has as python3-etcd3.

holdfast-jepsen run --nemesis kill --duration 10s -- python3 lock.py unfenced
"""
import json
import os
import random
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import Any

import etcd3  # type: ignore
import grpc  # type: ignore

FENCES = {"unfenced": False, "fenced": True}[sys.argv[1]]
LOCK, COUNTER = (os.environ["JEPSEN_PREFIX"] + each for each in ("lock", "counter"))
END = time.monotonic() + int(os.environ["JEPSEN_SECONDS"])
TTL_S = 2
ERRORS = (etcd3.exceptions.Etcd3Exception, grpc.RpcError)
MEMBERS = [etcd3.client(*url.split("/")[2].rsplit(":", 1), timeout=1, grpc_options=[("grpc.enable_http_proxy", 0)])
           for url in os.environ["ETCDCTL_ENDPOINTS"].split(",")]
TXN = etcd3.Transactions()
recording, incremented, has_paused = threading.Lock(), threading.Event(), threading.Event()


@contextmanager
def call(**event: Any) -> Iterator[dict[str, Any]]:
    """Records a call. It ends as `info`, unless the block sets another `type`."""
    def record(kind: str) -> None:
        with recording, open(os.environ["JEPSEN_HISTORY"], "a") as history:
            history.write(json.dumps(event | {"type": kind, "time": time.monotonic_ns()}) + "\n")

    record("invoke")
    with suppress(*ERRORS):
        yield event
    record(event.get("type", "info"))


def acquire(store: Any, process: int) -> int | None:
    """Returns the fencing token: the revision that has created the lock's key."""
    with call(process=process, f="acquire", key="lock", ttl_ms=TTL_S * 1000) as end:
        take = [TXN.put(LOCK, str(process), store.lease(TTL_S)), TXN.get(LOCK)]
        is_mine, replies = store.transaction([TXN.create(LOCK) == 0], take, [])
        end |= {"type": "ok", "token": replies[1][0][1].create_revision} if is_mine else {"type": "fail"}
    return end.get("token")


def increment(store: Any, process: int, token: int) -> None:
    stored = store.get(COUNTER)[0]
    old = int(stored) if stored else None
    new = (old or 0) + 1
    pauses = process == 0 and not has_paused.is_set()
    if pauses:  # as in a long garbage collection
        incremented.clear()
        incremented.wait(10 * TTL_S)
    fence = [TXN.create(LOCK) == token] if FENCES else []
    with call(process=process, f="cas", key="counter", value=[old, new], token=token) as end:
        end["type"] = "ok" if store.transaction(fence, [TXN.put(COUNTER, str(new))], [])[0] else "fail"
    if end.get("type") == "ok":
        incremented.set()
    if pauses and "type" in end:
        has_paused.set()


def work(process: int) -> None:
    while time.monotonic() < END or not has_paused.is_set():
        time.sleep(random.random() / 10)
        store = random.choice(MEMBERS)
        if (token := acquire(store, process)) is None:
            continue
        with suppress(*ERRORS):
            increment(store, process, token)
        with call(process=process, f="release", key="lock") as end:
            end["type"] = "ok" if store.transaction([TXN.create(LOCK) == token], [TXN.delete(LOCK)], [])[0] else "fail"


with ThreadPoolExecutor(3) as clients:
    list(clients.map(work, range(3)))
