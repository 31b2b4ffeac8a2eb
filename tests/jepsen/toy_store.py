"""A store for the tests of `holdfast-jepsen run --node`: `toy_store.py node [FLAW]` and `toy_store.py client`.

The first node holds all data, and the others forward to it. With `splits`, a node that cannot reach it answers itself,
and with `splits-late` it does so after 6 s. After a restart, a node that `forgets` lacks its last 50 calls, and one
that `sulks` refuses all calls. A node syncs nothing, unless $SYNCS names one of the ways of `open_log`.
"""
import ctypes
import errno
import json
import mmap
import os
import signal
import socket
import socketserver
import subprocess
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


def open_log(path, way):
    """Returns a function that appends a line."""
    file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND | (os.O_DSYNC if way == "O_DSYNC" else 0))
    libc = ctypes.CDLL(None, use_errno=True)
    if way == "io_uring" and (libc.syscall(425, 8, bytes(120)) >= 0 or ctypes.get_errno() != errno.ENOSYS):
        sys.exit("io_uring was not refused")

    def reopen(line):
        with open(os.open(path, os.O_WRONLY | os.O_APPEND | os.O_SYNC), "wb") as again:
            again.write(line)

    def msync():
        with mmap.mmap(file, 0) as mapped:
            mapped.flush()

    def fsync_amid_signals():  # it would take an interruption for success
        timer = threading.Timer(0.5, signal.pthread_kill, [threading.get_ident(), signal.SIGUSR1])
        timer.start()
        libc.fsync(file)
        timer.cancel()

    def fsync_or_exit():
        signal.alarm(1)
        if libc.fsync(file) != 0:
            os._exit(3)
        signal.alarm(0)

    signal.signal(signal.SIGUSR1, lambda *_: None)
    write = {"O_SYNC": reopen, "RWF_DSYNC": lambda line: os.pwritev(file, [line], -1, os.RWF_DSYNC)}.get(
        way, lambda line: os.write(file, line))
    sync = {"fsync": lambda: os.fsync(file), "io_uring": lambda: os.fdatasync(file), "msync": msync,
            "child": lambda: subprocess.run(["sync", path], check=True), "signals": fsync_amid_signals,
            "impatient": fsync_or_exit}.get(way, lambda: None)
    return lambda line: (write(line.encode()), sync())


def node(flaw):
    host, first = os.environ["JEPSEN_HOST"], os.environ["JEPSEN_HOSTS"].split(",")[0]
    path = Path(os.environ["JEPSEN_DIR"], "log")
    sulks = flaw == "sulks" and path.exists()
    append, lock, reached = open_log(path, os.getenv("SYNCS")), threading.Lock(), [time.monotonic()]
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
                    append(line)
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
