#!/usr/bin/env python3
"""Redis with Sentinel, as `redis_sentinel.py node [APPENDFSYNC]` and `… client`, for the workload `set`."""
import json
import os
import socket
import sys
from pathlib import Path
from typing import Any

HOST, HOSTS = os.environ["JEPSEN_HOST"], os.environ["JEPSEN_HOSTS"].split(",")


def node(syncs: str = "always") -> None:
    os.chdir(os.environ["JEPSEN_DIR"])
    if not Path("sentinel.conf").exists():  # Sentinel keeps the roles in both files
        both = f"bind {HOST}\nbind-source-addr {HOST}\nprotected-mode no\n"
        follows = "" if HOSTS[0] == HOST else f"replicaof {HOSTS[0]} 6379\n"
        Path("redis.conf").write_text(f"{both}{follows}appendonly yes\nappendfsync {syncs}\nrepl-diskless-sync no\n")
        Path("sentinel.conf").write_text(f"{both}sentinel monitor main {HOSTS[0]} 6379 {len(HOSTS) // 2 + 1}\n"
                                         "sentinel down-after-milliseconds main 500\n"
                                         "sentinel failover-timeout main 1000\n")
    os.execvp("sh", ["sh", "-c", "redis-server ./sentinel.conf --sentinel & exec redis-server ./redis.conf"])


def ask(host: str, port: int, command: str) -> Any:
    def reply() -> Any:
        line = lines.readline().strip()
        if not line or line[0] == "-":
            raise ValueError(line) if line else OSError("no answer")
        return [reply() for _ in range(int(line[1:]))] if line[0] == "*" else line[0] == ":" or lines.readline().strip()

    with socket.create_connection((host, port), timeout=1) as connection, connection.makefile() as lines:
        connection.sendall(f"{command}\r\n".encode())
        return reply()


if sys.argv[1] == "node":
    node(*sys.argv[2:])
for call in map(json.loads, sys.stdin):
    try:
        primary = ask(HOST, 26379, "SENTINEL get-master-addr-by-name main")[0]
        found = ask(primary, 6379, "SMEMBERS set" if call["f"] == "read" else f"SADD set {call['value']}")
        answer = {"type": "ok", "value": found if call["f"] == "read" else None, "node": primary}
    except (ConnectionRefusedError, ValueError) as error:  # nothing was sent, or Redis has refused it
        answer = {"type": "fail", "error": str(error)}
    except OSError as error:
        answer = {"type": "info", "error": str(error)}
    print(json.dumps(answer), flush=True)
