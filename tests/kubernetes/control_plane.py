"""kube-apiserver and kube-controller-manager on a store of tests/rig/stores.py, and how the tests here report."""
import base64
import contextlib
import http.client
import json
import os
import ssl
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from rig.processes import free_ports
from rig.stores import TOOLS, Store

PROGRAMS = Path(os.environ.get("KUBERNETES", TOOLS / "kubernetes/bin"))
TOKEN = base64.b32encode(os.urandom(20)).decode()
failures: list[str] = []


def check(holds: bool, what: str) -> None:
    print(f"{'ok  ' if holds else 'FAIL'} {what}", flush=True)
    if not holds:
        failures.append(what)


def wait_for(what: str, seconds: float, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if holds():
                return
        time.sleep(0.5)
    raise RuntimeError(f"{what}: not within {seconds} s")


class ApiServer:
    def __init__(self, store: Store, folder: Path, stack: contextlib.ExitStack) -> None:
        self.store, self.folder, self.stack, self.port = store, folder, stack, free_ports(1)[0]
        folder.mkdir()
        (folder / "tokens").write_text(f"{TOKEN},admin,1,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", folder / "accounts.key", "2048"], check=True, capture_output=True)
        self.start()

    def run(self, program: str, *flags: str) -> subprocess.Popen[bytes]:
        with (self.folder / f"{program}.log").open("a") as log:
            process = subprocess.Popen([str(PROGRAMS / program), *flags], cwd=self.folder, stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def start(self) -> None:
        certs, urls = self.store.certs, ",".join(self.store.url(i) for i in range(3))
        self.process = self.run(
            "kube-apiserver", f"--etcd-servers={urls}", f"--etcd-cafile={certs}/ca.crt",
            f"--etcd-certfile={certs}/tls.crt", f"--etcd-keyfile={certs}/tls.key", "--bind-address=127.0.0.1",
            f"--secure-port={self.port}", "--cert-dir=.", "--token-auth-file=tokens", "--authorization-mode=RBAC",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.0.0.0/24", "--service-account-issuer=test",
            "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key")
        wait_for("the apiserver is ready", 240, lambda: self.request("GET", "/readyz").status == 200)

    def restart(self) -> None:
        self.process.kill()
        self.process.wait()
        self.start()

    def start_controllers(self, *flags: str) -> subprocess.Popen[bytes]:
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": "apiserver.crt"}
        (self.folder / "kubeconfig").write_text(json.dumps({
            "clusters": [{"name": "test", "cluster": cluster}], "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}], "current-context": "test"}))
        # With an election it would end while the only apiserver restarts.
        return self.run("kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false",
                        "--service-account-private-key-file=accounts.key", "--flex-volume-plugin-dir=volumes", *flags)

    def connect(self) -> http.client.HTTPSConnection:
        tls = ssl.create_default_context(cafile=self.folder / "apiserver.crt")
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=tls, timeout=300)

    def request(self, method: str, path: str, body: Any = None,
                connection: http.client.HTTPSConnection | None = None) -> http.client.HTTPResponse:
        connection = connection or self.connect()
        connection.request(method, path, body and json.dumps(body),
                           {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"})
        return connection.getresponse()

    def call(self, method: str, path: str, body: Any = None,
             connection: http.client.HTTPSConnection | None = None) -> Any:
        response = self.request(method, path, body, connection)
        if response.status >= 300:
            raise RuntimeError(f"{method} {path}: {response.status} {response.read()[:300]!r}")
        return json.load(response)
