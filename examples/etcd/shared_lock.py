#!/usr/bin/env python3
"""Works under a lock that it shares with `holdfast lock NAME`, through etcd's API.

    shared_lock.py http://127.0.0.1:2379 NAME SECONDS

It prints its fencing token, and holds the lock for so long. Any client of etcd has these calls. This one uses the JSON
gateway, and needs no library.
"""
import base64
import contextlib
import http.client
import json
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

TTL_S = 10


@contextlib.contextmanager
def lock(endpoint: str, name: str) -> Iterator[tuple[int, threading.Event]]:
    """Waits for the lock. Gives its token, and an event that is set when the lock may be lost."""
    def call(method: str, request: dict[str, Any], timeout_s: float | None = TTL_S / 4) -> Any:
        with urllib.request.urlopen(f"{endpoint}/v3/{method}", json.dumps(request).encode(), timeout_s) as response:
            return json.load(response)

    def renew(renewed_s: float) -> None:
        while not over.wait(TTL_S / 10) and time.monotonic() < renewed_s + TTL_S / 2:
            asked_s = time.monotonic()
            with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
                if "TTL" in call("lease/keepalive", {"ID": lease}).get("result", {}):
                    renewed_s = asked_s
        over.set()

    over, granted_s = threading.Event(), time.monotonic()
    lease = call("lease/grant", {"TTL": TTL_S})["ID"]
    threading.Thread(target=renew, args=[granted_s], daemon=True).start()
    try:
        held = call("lock/lock", {"name": base64.b64encode(name.encode()).decode(), "lease": lease}, timeout_s=None)
        yield int(held["header"]["revision"]), over
    finally:
        over.set()
        with contextlib.suppress(OSError):  # then the lease expires
            call("lease/revoke", {"ID": lease})


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    with lock(sys.argv[1], sys.argv[2]) as (token, is_lost):
        print(token, flush=True)
        if is_lost.wait(float(sys.argv[3])):
            sys.exit("the lock may be lost")
