"""Calls to the HTTP ports of a member, which never go through a proxy."""
import json
import ssl
import urllib.request
from typing import Any


def fetch(url: str, body: dict[str, Any] | None = None, tls: ssl.SSLContext | None = None,
          timeout_s: float = 10) -> str:
    """The text of a page. A body is posted as JSON. Raises HTTPError, which is an OSError, unless the status is 200."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    with opener.open(url, None if body is None else json.dumps(body).encode(), timeout_s) as answer:
        return answer.read().decode()


def call_etcd(address: str, method: str, body: dict[str, Any], tls: ssl.SSLContext | None = None,
              timeout_s: float = 10) -> dict[str, Any]:
    """Calls a method such as `kv/put` at an etcd port."""
    return json.loads(fetch(f"{'https' if tls else 'http'}://{address}/v3/{method}", body, tls, timeout_s))


def read_metrics(address: str, timeout_s: float = 10) -> dict[str, float]:
    """The value of each series, whose name includes its labels."""
    lines = fetch(f"http://{address}/metrics", timeout_s=timeout_s).splitlines()
    return {series: float(value) for series, _, value in (line.rpartition(" ") for line in lines if line[0] != "#")}


def tls_of(certs: object) -> ssl.SSLContext:
    """For a client whose ca.crt, tls.crt and tls.key are in this folder."""
    context = ssl.create_default_context(cafile=f"{certs}/ca.crt")
    context.load_cert_chain(f"{certs}/tls.crt", f"{certs}/tls.key")
    return context
