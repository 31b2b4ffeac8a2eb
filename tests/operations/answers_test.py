"""Real members give no wrong answer in silence. The programs are those in PATH."""
import base64
import http.client
import json
import os
import shutil
import signal
import subprocess
import unittest
from typing import Any

from rig import PATIENCE_S, ROOT, namespaces, tier
from rig.calls import fetch
from rig.namespaces import isolate
from rig.operated import NAMES, Operated

ETCDCTL = str(ROOT / "build/tools/etcd-client/usr/bin/etcdctl")


def b64(data: str | bytes) -> str:
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def below(folder: str) -> dict[str, str]:
    return {"key": b64(folder + "/"), "range_end": b64(folder + "0")}


class Answers(Operated):
    def post(self, name: str, path: str, body: Any, headers: dict[str, str] | None = None) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.addresses[name]["etcd"], timeout=PATIENCE_S)
        self.addCleanup(connection.close)
        connection.request("POST", f"/v3/{path}", json.dumps(body), headers or {})
        return connection.getresponse()

    def call(self, name: str, path: str, /, **body: Any) -> Any:
        return json.load(self.post(name, path, body))

    def must(self, name: str, path: str, /, **body: Any) -> Any:
        """Repeats the call through an election."""
        return self.until(lambda: "header" in (said := self.call(name, path, **body)) and said)

    def at(self, name: str, *words: str) -> subprocess.CompletedProcess[str]:
        return self.run_holdfast("--endpoints", self.addresses[name]["client"], *words)

    def restart(self, name: str, *flags: str) -> None:
        self.start(name, *flags)
        self.until(lambda: fetch(f"http://{self.addresses[name]['etcd']}/version"))

    def kill(self, *names: str) -> None:
        for name in names:
            self.members[name].kill()
        for name in names:
            self.stop(name, signal.SIGKILL)

    def stale_value(self, name: str) -> str | None:
        """Of the key k. None: the read is refused."""
        said = self.call(name, "kv/range", key=b64("k"), serializable=True)
        return None if "error" in said else "".join(each["value"] for each in said.get("kvs", []))

    def save(self, name: str) -> subprocess.CompletedProcess[str]:
        return self.run_program(ETCDCTL, "--endpoints", self.addresses[name]["etcd"], "--dial-timeout=60s",
                                "snapshot", "save", "saved")

    def start_alone(self, *flags: str) -> None:
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all(*flags)


@tier("ci", cost=60)
class OldStates(Answers):
    def test_a_survivor_whose_log_has_more_refuses_or_warns(self) -> None:
        def is_set_back() -> bool:
            """Not if its state was flushed in time, or its log was not."""
            for name in set(NAMES) - set(self.members):
                self.start(name)
            for _ in range(20):
                self.must("n1", "kv/put", key=b64("k"), value=b64("new"))
            self.kill(*NAMES)
            self.restart("n1")
            return "log has more" in self.at("n1", "get", "k", "--consistency", "s").stderr

        self.start_all()
        self.must("n1", "kv/range", key=b64("k"))
        self.stop("n1")
        self.until(is_set_back)
        self.assertIsNone(self.stale_value("n1"))
        refused = self.save("n1")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("holdfast recover", refused.stderr)
        own = self.at("n1", "snapshot", "save", "own", "--consistency", "s")
        self.assertEqual(own.returncode, 0, own.stderr)
        self.assertIn("log has more", own.stderr)
        self.assertEqual(len(self.call("n1", "cluster/member/list")["members"]), 3)
        self.assertRaises(OSError, fetch, f"http://{self.addresses['n1']['etcd']}/readyz/serializable_read")
        self.start("n2")
        self.assertEqual(self.until(lambda: self.stale_value("n1")), b64("new"))
        self.assertEqual(self.at("n1", "get", "k", "--consistency", "s").stderr, "")

    def test_a_survivor_with_all_its_writes_serves_but_begins_no_watch_in_the_past(self) -> None:
        self.start_all()
        self.must("n1", "kv/put", key=b64("k"), value=b64("old"))
        self.must("n1", "kv/range", key=b64("k"))
        self.stop("n1")
        newest = self.must("n2", "kv/put", key=b64("k"), value=b64("new"))["header"]["revision"]
        self.kill("n2", "n3")
        self.restart("n1")
        self.assertEqual(self.until(lambda: self.stale_value("n1")), b64("old"))
        self.assertEqual(self.save("n1").returncode, 0)
        own = self.at("n1", "get", "k", "--consistency", "s")
        self.assertEqual((own.stdout, own.stderr), ("old\n", ""))
        self.start("n2")
        watch = self.post("n1", "watch", {"create_request": {"key": b64("k")}})
        self.assertEqual(json.loads(watch.readline())["result"]["header"]["revision"], newest)

    def test_a_member_with_a_new_disk_says_nothing_of_keys(self) -> None:
        self.start_all()
        self.must("n2", "kv/put", key=b64("k"), value=b64("v"))
        self.kill(*NAMES)
        shutil.rmtree(self.folder / "n1")
        self.restart("n1")
        self.assertIsNone(self.stale_value("n1"))
        own = ("--consistency", "s", "--timeout", "1s")
        self.until(lambda: "mount its volume" in self.at("n1", "get", "k", *own).stderr)
        self.until(lambda: "no leader" in self.at("n1", "snapshot", "save", "own", *own).stderr)

    def test_a_follower_shows_the_put_that_it_has_acknowledged_or_refuses(self) -> None:
        self.start_all("--time-scale", "2")
        self.until(lambda: self.run_holdfast("move-leader", "n2").returncode == 0)
        self.must("n1", "kv/range", key=b64("k"))
        self.assertEqual(self.at("n2", "fault", "drop-large", "peer=n1", "direction=out").returncode, 0)
        self.must("n1", "kv/put", key=b64("k"), value=b64("v" * 5000))
        self.kill("n2", "n3")
        self.until(lambda: self.metrics("n1")["etcd_server_has_leader"] == 0)
        self.assertIn(self.stale_value("n1"), (None, b64("v" * 5000)))

    def test_a_follower_serves_its_put_although_no_heartbeat_has_committed_it(self) -> None:
        self.start_all("--heartbeat-ms", "200", "--election-ms", "800")
        self.until(lambda: self.run_holdfast("move-leader", "n2").returncode == 0)
        self.kill("n3")  # so n1 has each committed entry
        self.must("n1", "kv/put", key=b64("k"), value=b64("v"))
        self.kill("n2")
        self.assertEqual(self.until(lambda: self.stale_value("n1")), b64("v"))


@tier("ci", cost=60)
class Outages(Answers):
    def test_a_dead_member_is_listed_and_a_lost_quorum_is_told(self) -> None:
        for name in NAMES:
            self.restart(name)
        self.init()
        for name in NAMES:
            self.must(name, "kv/put", key=b64("k"))
        self.kill("n1", "n3")
        self.restart("n1")
        self.must("n1", "kv/put", key=b64("k"))
        members = self.must("n1", "cluster/member/list")["members"]
        self.assertEqual(len({each["clientURLs"][0] for each in members}), 3)
        self.until(lambda: self.at("n1", "move-leader", "n1").returncode == 0)
        self.kill("n2")
        self.until(lambda: "No later leader is known" in self.at("n1", "why").stdout)
        self.assertIn("now: unavailable", self.at("n1", "why").stdout)


@tier("ci", cost=60)
class Streams(Answers):
    def test_a_watch_that_nobody_can_feed_ends(self) -> None:
        self.start_all()
        for i in range(4):
            self.must("n2", "kv/put", key=b64(f"values/{i}"), value=b64("v" * 500_000))
        for i in range(8):
            self.must("n2", "kv/txn", success=[{"request_put": {"key": b64(f"keys/{i}/{j}".ljust(4000))}}
                                               for j in range(120)])
        self.must("n1", "kv/range", key=b64("k"))
        watches = {each: self.post("n1", "watch", {"create_request": {**below(each), "prev_kv": each == "values"}},
                                   {"Grpc-Metadata-hasleader": "true"}) for each in ("values", "keys")}
        self.assertEqual(self.at("n1", "fault", "cut-link", "peer=all").returncode, 0)
        for each in watches:
            self.must("n2", "kv/deleterange", **below(each))
        for watch in watches.values():
            self.assertIn("error", json.loads(watch.read().splitlines()[-1]))

    def test_a_paused_range_frees_a_full_store_and_is_cut_short(self) -> None:
        def put(size: int) -> Any:
            return self.call("n1", "kv/put", key=b64(b"k/" + os.urandom(8)), value=b64(os.urandom(size)))

        self.start_alone("--quota-bytes", "24MiB")
        self.until(lambda: "space exceeded" in put(1 << 20).get("error", ""))
        whole, paused = (self.post("n1", "kv/range", below("k")) for _ in range(2))
        revision = self.must("n1", "kv/deleterange", **below("k"))["header"]["revision"]
        listed = json.load(whole)
        self.assertEqual(len(listed["kvs"]), int(listed["count"]))
        self.must("n1", "kv/compaction", revision=revision)
        self.until(lambda: self.metrics("n1")["etcd_mvcc_db_total_size_in_bytes"] < 8 << 20)
        self.until(lambda: "header" in put(1))
        self.assertRaises((OSError, http.client.IncompleteRead), paused.read)

    def test_a_revoked_role_is_no_compaction(self) -> None:
        self.start_alone()
        for name in ("root", "app"):
            self.call("n1", "auth/role/add", name=name)
            self.must("n1", "auth/user/add", name=name, password="a password")
            self.must("n1", "auth/user/grant", user=name, role=name)
        self.must("n1", "auth/role/grant", name="app", perm={"key": b64("started")})
        self.must("n1", "auth/enable")
        root, app = ({"Authorization": self.must("n1", "auth/authenticate", name=name, password="a password")["token"]}
                     for name in ("root", "app"))
        watch = self.post("n1", "watch", {"create_request": {"key": b64("started"), "start_revision": 1}}, app)
        self.until(lambda: b"events" in watch.readline())
        self.assertEqual(self.post("n1", "auth/user/revoke", {"name": "app", "role": "app"}, root).status, 200)
        last = json.loads(watch.read().splitlines()[-1])["result"]
        self.assertIn("permission denied", last["cancel_reason"])
        self.assertNotIn("compact_revision", last)


@tier("ci", cost=60)
class Settings(Answers):
    def test_only_a_wrong_setting_exits_with_2_and_print_config_finds_it(self) -> None:
        self.start_alone()
        for words in ("ca --cluster-token operated", "member n1", "member n2", "client me"):
            self.do("holdfast", "cert", *words.split())
        own = self.addresses["n1"]
        where = f"={own['peer']}@{own['client']}"
        (self.folder / "conf").write_text("name = n1\ndata-dir = n1\ncerts = certs/n1\ncluster-token = operated\n"
                                          f"initial-cluster = n1{where}\nlisten-http = {own['http']}\n")
        member = ("holdfastd", "--config-file", "conf")
        checked = self.run_program(*member, "--print-config")
        self.assertEqual((checked.returncode, checked.stderr), (0, ""))
        self.assertEqual(self.run_program(*member).returncode, 1, "the directory is locked")
        self.assertEqual(self.run_program(*member, "--data-dir=other").returncode, 1, "the ports are in use")
        self.stop("n1")
        for check in ((), ("--print-config",)):
            for slip in ("--certs=certs/n2", "--certs=nowhere", "--cluster-token=u",
                         "--cluster-token=u --data-dir=new --join=false",
                         f"--name=n2 --certs=certs/n2 --initial-cluster=n2{where}", "--data-dir=conf",
                         f"--listen-etcd={own['client']}"):
                self.assertEqual(self.run_program(*member, *slip.split(), *check).returncode, 2, f"{slip} {check}")
            self.assertIn("HOLDFAST_CERTS overrides file conf:3",
                          self.run_program("env", "HOLDFAST_CERTS=certs/me", *member, *check).stderr)
        self.assertFalse((self.folder / "new").exists())

    def test_txn_warns_only_of_input_that_is_not_utf8(self) -> None:
        self.start_alone()
        for encoding in ("utf-8", "latin-1"):
            (self.folder / "txn").write_bytes("\nput k Zoë\n\n".encode(encoding))
            done = self.run_program("sh", "-c", "holdfast txn <txn")
            self.assertEqual((done.returncode, "not UTF-8" in done.stderr), (0, encoding != "utf-8"), done.stderr)
            self.assertEqual(self.stale_value("n1"), b64("Zoë".encode(encoding)))

    def test_the_etcd_port_at_0_0_0_0_serves_ipv6(self) -> None:
        self.assertTrue(namespaces.is_inside(), "this needs the namespaces of isolate()")
        port = self.unused_ports.pop()
        self.addresses["n1"]["etcd"] = f"0.0.0.0:{port}"
        self.start_alone("--insecure")
        for host in ("127.0.0.1", "[::1]"):
            self.assertIn("etcdserver", fetch(f"http://{host}:{port}/version"))


if __name__ == "__main__":
    isolate()
    unittest.main()
