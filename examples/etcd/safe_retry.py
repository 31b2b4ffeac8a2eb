#!/usr/bin/env python3
"""Puts a key at most once through etcd's API, however often the call is repeated. Prints the revision of the write.

    safe_retry.py http://127.0.0.1:2379 KEY VALUE

After a timeout, a client of etcd cannot ask whether its write was applied. A plain retry could overwrite what another
client has written since. So the transaction also puts a marker key, and runs only if that is missing. The marker has a
lease, which removes it later. An attempt that arrives after that names an expired lease, and is refused.

Any client of etcd can send this transaction. This one uses the JSON gateway, and needs no library.
"""
import base64
import http.client
import json
import sys
import time
import urllib.error
import urllib.request
import uuid
from typing import Any

RETRY_FOR_S = 60


def call(url: str, request: dict[str, Any]) -> Any:
    """Repeats the request until it is answered or refused."""
    deadline = time.monotonic() + RETRY_FOR_S
    while True:
        try:
            with urllib.request.urlopen(url, json.dumps(request).encode(), timeout=5) as response:
                return json.load(response)
        except (OSError, http.client.HTTPException) as error:
            is_refused = isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code != 429
            if is_refused or time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def put_once(endpoint: str, key: str, value: str) -> int:
    """If this raises, the write was applied once or not at all."""
    lease = call(f"{endpoint}/v3/lease/grant", {"TTL": 2 * RETRY_FOR_S})["ID"]  # a busy program shares one among writes
    marker = encode(f"markers/{uuid.uuid4()}")
    reply = call(f"{endpoint}/v3/kv/txn", {
        "compare": [{"key": marker, "target": "CREATE", "result": "EQUAL", "create_revision": 0}],
        "success": [{"request_put": {"key": encode(key), "value": encode(value)}},
                    {"request_put": {"key": marker, "lease": lease}}],
        "failure": [{"request_range": {"key": marker}}],
    })
    if reply.get("succeeded"):
        return int(reply["header"]["revision"])
    return int(reply["responses"][0]["response_range"]["kvs"][0]["create_revision"])  # of an earlier attempt


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    print(put_once(*sys.argv[1:]))
