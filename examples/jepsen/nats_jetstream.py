#!/usr/bin/env python3
"""NATS JetStream, as `nats_jetstream.py node [SYNC_INTERVAL]`, `… setup` and `… client`, for the workload `set`."""
import json
import os
import socket
import sys
import time
from pathlib import Path
from typing import Any

HOST, HOSTS = os.environ["JEPSEN_HOST"], os.environ["JEPSEN_HOSTS"].split(",")
if sys.argv[1] == "node":
    os.chdir(os.environ["JEPSEN_DIR"])
    syncs = f", sync_interval: {sys.argv[2]}" if sys.argv[2:] else ""
    Path("nats.conf").write_text(f"""server_name: n{os.environ["JEPSEN_MEMBER"]}, listen: "{HOST}:4222"
        cluster {{name: test, listen: "{HOST}:6222", routes: {[f"nats://{each}:6222" for each in HOSTS]}}}
        jetstream {{store_dir: "."{syncs}}}\n""")
    os.execvp("nats-server", ["nats-server", "-c", "nats.conf"])


def ask(subject: str, body: Any) -> Any:
    inbox, text = os.urandom(8).hex(), json.dumps(body)
    with socket.create_connection((HOST, 4222), timeout=1) as connection, connection.makefile() as lines:
        connection.sendall(f"CONNECT {{}}\r\nSUB {inbox} 1\r\nPUB {subject} {inbox} {len(text)}\r\n{text}\r\n".encode())
        reply = json.loads(next((lines.readline() for line in lines if line.startswith("MSG")), '{"error": "closed"}'))
    if "error" in reply or not reply.get("cluster", {"leader": HOST}).get("leader"):  # a replica's state may be old
        raise OSError(reply.get("error", "the stream has no leader"))
    return reply


while sys.argv[1] == "setup":  # until the nodes have a leader
    try:
        ask("$JS.API.STREAM.CREATE.set", {"name": "set", "subjects": ["set.*"], "num_replicas": len(HOSTS)})
        sys.exit()
    except OSError as error:
        print(error, flush=True)
        time.sleep(0.2)
for call in map(json.loads, sys.stdin):  # each element is a subject with one message
    answer: dict[str, Any] = {"type": "ok"}
    try:
        if call["f"] == "add":
            ask(f"set.{call['value']}", "")
        else:
            state = ask("$JS.API.STREAM.INFO.set", {"subjects_filter": "set.*"})["state"]
            answer["value"] = [each.removeprefix("set.") for each in state.get("subjects", [])]
    except OSError as error:
        answer = {"type": "fail" if isinstance(error, ConnectionRefusedError) else "info", "error": str(error)}
    print(json.dumps(answer), flush=True)
