"""A store for the tests of `holdfast-jepsen run --node`: `toy_store.py node [FLAW]` and `toy_store.py client`.

The first node holds all data, and the others forward to it. With `splits`, a node that cannot reach it answers itself,
and with `splits-late` it does so after 6 s. After a restart, a node that `forgets` lacks its last 50 calls, and one
that `sulks` refuses all calls.
"""
import json
import os
import socket
import socketserver
import sys
import threading
import time
from pathlib import Path

PORT = 7000
data = {}


def apply(call):
    key, value = call.get("key"), call["value"]
    if call["f"] == "txn":
        for part in value:
            if part[0] == "r":
                part[2] = data.get(part[1])
            else:
                data[part[1]] = part[2] if part[0] == "w" else [*data.get(part[1], []), part[2]]
    elif call["f"] == "read":
        value = data.get(key)
    elif call["f"] == "add":
        data[key] = [*data.get(key, []), value]
    elif call["f"] == "cas" and data.get(key) != value[0]:
        return {"type": "fail"}
    else:
        data[key] = value[1] if call["f"] == "cas" else value
    return {"type": "ok", "value": value}


def ask(host, line, connects_s):
    try:
        connection = socket.create_connection((host, PORT), connects_s)
    except OSError as error:
        return json.dumps({"type": "fail", "error": str(error)})
    with connection:
        connection.settimeout(None)
        connection.sendall(line.encode())
        return connection.makefile().readline().strip() or json.dumps({"type": "info"})


def node(flaw):
    host, first = os.environ["JEPSEN_HOST"], os.environ["JEPSEN_HOSTS"].split(",")[0]
    path = Path(os.environ["JEPSEN_DIR"], "log")
    sulks = flaw == "sulks" and path.exists()
    log, lock, reached = path.open("a+", buffering=1), threading.Lock(), [time.monotonic()]
    for line in path.read_text().splitlines()[:-50 if flaw == "forgets" else None]:
        apply(json.loads(line))

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            line = self.rfile.readline().decode()
            if not line or sulks:
                return
            answer = "" if host == first else ask(first, line, 0.3)
            if "timed out" not in answer:
                reached[0] = time.monotonic()
            splits = flaw == "splits" or (flaw == "splits-late" and time.monotonic() > reached[0] + 6)
            if host == first or (splits and "timed out" in answer):
                with lock:
                    log.write(line)
                    answer = json.dumps(apply(json.loads(line)))
            self.wfile.write(answer.encode() + b"\n")

    socketserver.ThreadingTCPServer.allow_reuse_address = socketserver.ThreadingTCPServer.daemon_threads = True
    socketserver.ThreadingTCPServer.request_queue_size = 64
    server = socketserver.ThreadingTCPServer((host, PORT), Handler)
    print("serving as user", os.getuid(), flush=True)
    server.serve_forever()


if sys.argv[1] == "node":
    node(sys.argv[-1])
for each in sys.stdin:
    print(ask(os.environ["JEPSEN_HOST"], each, 1), flush=True)
