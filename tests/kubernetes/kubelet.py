"""Plays scheduler, kubelet, volume provisioner and name server for the pods of one namespace.

Each pod runs its command from the files of the image, as its user, with a read-only root, in a network namespace with a
new address. Its volumes and its readiness probe are those of its spec. Requires: root, and network and mount namespaces
of the caller's own, since it makes a bridge and hides /etc/hosts.
"""
import base64
import contextlib
import http.client
import itertools
import json
import os
import re
import shlex
import ssl
import subprocess
import tarfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

NET = "192.0.2."  # reserved for documentation
API = "/api/v1/namespaces/default"
Json = Any


def sh(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True)


def unpack(image: Path, root: Path) -> Json:
    """Unpacks an OCI archive, and returns what it says of its process."""
    with tarfile.open(image) as archive:
        def blob(entry: Json) -> bytes:
            return archive.extractfile("blobs/" + entry["digest"].replace(":", "/")).read()
        manifest = json.loads(blob(json.load(archive.extractfile("index.json"))["manifests"][0]))
        root.mkdir()
        for layer in manifest["layers"]:
            subprocess.run(["tar", "-xz", "--numeric-owner", "-C", root], input=blob(layer), check=True)
        return json.loads(blob(manifest["config"]))["config"]


class Pod:
    def __init__(self, kubelet: "Kubelet", spec: Json, number: int) -> None:
        self.kubelet, self.spec, self.name = kubelet, spec["spec"], spec["metadata"]["name"]
        self.container = self.spec["containers"][0]
        self.ip, self.link, self.folder = f"{NET}{number}", f"v{number}", kubelet.folder / f"pod{number}"
        self.ready, self.told, self.restarts, self.is_stopping = False, None, 0, False
        self.has_passed = False
        self.sandbox = subprocess.Popen(["unshare", "--net", "--mount", "sleep", "3600"])
        while Path(f"/proc/{self.sandbox.pid}/comm").read_text() != "sleep\n":
            time.sleep(0.01)
        self.inside = ["nsenter", "--net", "--mount", "--target", str(self.sandbox.pid)]
        sh(f"ip link add {self.link} type veth peer eth0 netns {self.sandbox.pid}")
        sh(f"ip link set {self.link} master br0 up")
        self.root = self.folder / "root"
        self.folder.mkdir()
        sh(f"cp -al {kubelet.folder}/image {self.root}; mkdir -p {self.root}/etc {self.root}/proc {self.root}/dev")
        (self.root / "etc/hosts").touch()
        binds = [("/proc", "/proc", "rw"), ("/dev", "/dev", "rw"), (kubelet.hosts, "/etc/hosts", "ro")]
        for mount in self.container.get("volumeMounts", []):
            (self.root / mount["mountPath"][1:]).mkdir(parents=True, exist_ok=True)
            binds.append((self.volume(mount["name"]), mount["mountPath"], "ro" if mount.get("readOnly") else "rw"))
        sh(shlex.join([*self.inside, "sh", "-ec", "; ".join([
            f"ip link set lo up; ip addr add {self.ip}/24 dev eth0; ip link set eth0 up",
            f"mount --bind -o ro {self.root} {self.root}",
            *(f"mount --bind -o {mode} {source} {self.root}{target}" for source, target, mode in binds)])]))
        self.start()

    def volume(self, name: str) -> Path:
        volume = next(each for each in self.spec["volumes"] if each["name"] == name)
        folder, mode, files = self.folder / name, 0o644, {}
        if "persistentVolumeClaim" in volume:
            folder = self.kubelet.volume(volume["persistentVolumeClaim"]["claimName"])
        elif "configMap" in volume:
            data = self.kubelet.call("GET", f"{API}/configmaps/{volume['configMap']['name']}")["data"]
            files = {key: text.encode() for key, text in data.items()}
        else:
            mode = volume["projected"]["defaultMode"]
            secrets = {each["metadata"]["name"]: each["data"] for each in self.kubelet.items("secrets")}
            for source in (each["secret"] for each in volume["projected"]["sources"]):
                if source["name"] in secrets or not source.get("optional"):
                    data = secrets[source["name"]]
                    items = source.get("items", [{"key": key, "path": key} for key in data])
                    files |= {item["path"]: base64.b64decode(data[item["key"]]) for item in items}
        folder.mkdir(exist_ok=True)
        group = self.spec["securityContext"]["fsGroup"]
        os.chown(folder, 0, group)
        folder.chmod(0o2775)
        for path, content in files.items():
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_bytes(content)
            (folder / path).chmod(mode)
        return folder

    def start(self) -> None:
        image, user = self.kubelet.image, self.spec["securityContext"]
        variables = dict(each.split("=", 1) for each in image["Env"])
        variables |= {each["name"]: each.get("value", self.name) for each in self.container.get("env", [])}
        words = [*self.container.get("command", image["Entrypoint"]), *self.container.get("args", [])]
        words = [re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], each) for each in words]
        with (self.kubelet.folder / f"{self.name}.log").open("a") as log:
            self.process = subprocess.Popen(
                [*self.inside, "env", "-i", *(f"{key}={value}" for key, value in variables.items()), "/usr/sbin/chroot",
                 f"--userspec={user['runAsUser']}:{user['runAsGroup']}", self.root, *words], stdout=log, stderr=log)

    def passes(self, probe: str) -> bool:
        if probe not in self.container:
            return True
        get = self.container[probe]["httpGet"]
        port = next(each["containerPort"] for each in self.container["ports"] if each["name"] == get["port"])
        # As the kubelet, it shows no certificate, and checks none.
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        assert get["scheme"] == "HTTPS"
        try:
            connection = http.client.HTTPSConnection(self.ip, port, context=tls, timeout=2)
            connection.request("GET", get["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False

    def status(self) -> Json:
        code = self.process.poll()
        if code is not None and self.spec["restartPolicy"] == "Never":
            return {"phase": "Succeeded" if code == 0 else "Failed"}
        if code is not None and not self.is_stopping:
            self.restarts += 1
            self.start()
        passes = all(self.passes(each) for each in ("startupProbe", "livenessProbe", "readinessProbe"))
        # As with the kubelet's failureThreshold, one probe that meets a leadership transfer changes nothing.
        self.ready = not self.is_stopping and code is None and (passes or self.has_passed)
        self.has_passed = passes
        return {"phase": "Running", "conditions": [{"type": "Ready", "status": str(self.ready),
                                                    "lastTransitionTime": "2000-01-01T00:00:00Z"}]}

    def remove(self) -> None:
        self.ready = False
        for process in (self.process, self.sandbox):
            process.kill()
            process.wait()


class Kubelet:
    def __init__(self, call: Callable[..., Json], image: Path, folder: Path) -> None:
        self.call, self.folder, self.hosts = call, folder, folder / "hosts"
        self.image = unpack(image, folder / "image")
        self.pods: dict[str, Pod] = {}  # by uid
        self.names: dict[str, str] = {}
        self.names_follow = True  # False: a name keeps the address that it has, as in a cache
        self.numbers, self.ends = itertools.count(10), threading.Event()
        self.publish()
        sh(f"ip link add br0 address 02:00:00:00:00:01 type bridge; ip addr add {NET}1/24 dev br0; ip link set br0 up; "
           f"mount --bind {self.hosts} /etc/hosts")
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def items(self, kind: str) -> list[Json]:
        return self.call("GET", f"{API}/{kind}")["items"]

    def volume(self, claim: str) -> Path:
        """A claim that was deleted and made again has an empty one."""
        return self.folder / ("volume-" + self.call("GET", f"{API}/persistentvolumeclaims/{claim}")["metadata"]["uid"])

    def publish(self) -> None:
        """In place and in one write, since the pods have this very file."""
        text = "127.0.0.1 localhost\n" + "".join(f"{ip} {name}\n" for name, ip in self.names.items())
        with os.fdopen(os.open(self.hosts, os.O_WRONLY | os.O_CREAT, 0o644), "w") as file:
            file.write(text.ljust(2000))

    def bind(self, claim: Json) -> None:
        """`helm --wait` waits for that."""
        if claim["status"]["phase"] == "Pending":
            with contextlib.suppress(RuntimeError):  # it has changed meanwhile
                self.call("PUT", f"{API}/persistentvolumeclaims/{claim['metadata']['name']}/status",
                          claim | {"status": {"phase": "Bound"}})

    def sync(self, spec: Json) -> None:
        meta = spec["metadata"]
        path, pod = f"{API}/pods/{meta['name']}", self.pods.get(meta["uid"])
        if "deletionTimestamp" in meta:
            if pod is not None and not pod.is_stopping:
                pod.is_stopping, pod.ready = True, False
                pod.process.terminate()
            if pod is None or pod.process.poll() is not None:
                self.call("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": meta["uid"]}})
            return
        if "nodeName" not in spec["spec"]:
            claims = {each["metadata"]["name"] for each in self.items("persistentvolumeclaims")
                      if "deletionTimestamp" not in each["metadata"]}
            if all(each["persistentVolumeClaim"]["claimName"] in claims
                   for each in spec["spec"].get("volumes", []) if "persistentVolumeClaim" in each):
                self.call("POST", f"{path}/binding", {"metadata": {"name": meta["name"]}, "target": {"name": "node"}})
            return
        if pod is None:
            pod = self.pods[meta["uid"]] = Pod(self, spec, next(self.numbers))
        if "subdomain" in pod.spec and self.names_follow:
            self.names[f"{pod.spec['hostname']}.{pod.spec['subdomain']}.default.svc.cluster.local"] = pod.ip
        if (status := pod.status()) != pod.told:
            self.call("PUT", f"{path}/status", spec | {"status": status})
            pod.told = status

    def run(self) -> None:
        while not self.ends.wait(0.2):
            for claim in self.items("persistentvolumeclaims"):
                self.bind(claim)
            specs = self.items("pods")
            for uid in self.pods.keys() - {each["metadata"]["uid"] for each in specs}:
                self.pods.pop(uid).remove()
            for spec in specs:
                try:
                    self.sync(spec)
                except RuntimeError as error:
                    if not re.search(r": (404|409) ", str(error)):  # it has changed meanwhile
                        raise
            self.publish()

    def stop(self) -> None:
        self.ends.set()
        self.thread.join()
        for pod in self.pods.values():
            pod.remove()
