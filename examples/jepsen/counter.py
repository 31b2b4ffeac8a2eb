#!/usr/bin/env python3
"""Five clients increment one counter. With the argument `racy` they lose updates; with `safe` they compare and swap.

holdfast-jepsen run --nemesis kill --duration 10s -- python3 counter.py racy
"""
import json
import os
import random
import sys
import time
from base64 import b64decode, b64encode
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from typing import Any

COMPARES = {"racy": False, "safe": True}[sys.argv[1]]
KEY = b64encode(f"{os.environ['JEPSEN_PREFIX']}counter".encode()).decode()
END = time.monotonic() + int(os.environ["JEPSEN_SECONDS"])


def record(process: int, kind: str, old: int | None, new: int) -> None:
    """An increment claims that it has replaced `old` by `new`. To the checker that is a `cas`."""
    with open(os.environ["JEPSEN_HISTORY"], "a") as history:
        history.write(json.dumps({"process": process, "type": kind, "f": "cas", "value": [old, new]}) + "\n")


def call(method: str, request: dict[str, Any]) -> Any:
    """Calls etcd's JSON gateway at any member. None: nobody knows what became of the request."""
    member = HTTPConnection(random.choice(os.environ["ETCDCTL_ENDPOINTS"].split(",")).split("/")[2], timeout=1)
    try:
        member.request("POST", f"/v3/kv/{method}", json.dumps(request))
        reply = member.getresponse()
        return json.load(reply) if reply.status == 200 else None
    except (OSError, HTTPException):
        return None


def increment(process: int) -> None:
    while time.monotonic() < END:
        read = call("range", {"key": KEY})
        time.sleep(random.random() / 20)  # the work between a read and a write
        if read is None:
            continue
        item = read.get("kvs", [{"mod_revision": 0}])[0]
        old = int(b64decode(item["value"])) if "value" in item else None
        new = (old or 0) + 1
        unchanged = {"key": KEY, "target": "MOD", "mod_revision": item["mod_revision"]}
        put = {"request_put": {"key": KEY, "value": b64encode(b"%d" % new).decode()}}
        record(process, "invoke", old, new)
        reply = call("txn", {"compare": [unchanged] if COMPARES else [], "success": [put]})
        record(process, "info" if reply is None else "ok" if reply.get("succeeded") else "fail", old, new)


with ThreadPoolExecutor(5) as clients:
    list(clients.map(increment, range(5)))
