"""A command that succeeds has given its whole answer. The programs are those in PATH."""
import base64
import http.client
import json
import signal
import socket
import subprocess
import threading
import unittest

from rig import PATIENCE_S, tier
from rig.calls import call_etcd
from rig.namespaces import isolate
from rig.operated import Operated
from slips_test import OneMember

LARGE = "x" * 100_000


class LosingRelay:
    """Passes connections on to a member. It loses the first large answer, and closes that connection."""

    def __init__(self, test, address):
        self.member, self.has_lost = ("127.0.0.1", int(address.partition(":")[2])), False
        self.listener = test.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.flags = ["--pinned", f"--endpoints=127.0.0.1:{self.listener.getsockname()[1]}", "--timeout=30s"]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                client, server = self.listener.accept()[0], socket.create_connection(self.member)
            except OSError:
                return
            for ends in ((client, server, False), (server, client, True)):
                threading.Thread(target=self.pump, args=ends, daemon=True).start()

    def pump(self, source, sink, is_answer):
        with source:
            try:
                while data := source.recv(1 << 20):
                    if is_answer and LARGE[:1000].encode() in data and not self.has_lost:
                        self.has_lost = True
                        break
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


@tier("ci", "operations.whole-answers")
class WholeAnswers(OneMember):
    def put_large(self, count):
        for i in range(count):
            self.assertEqual(self.call(["put", f"app/{i:02}"], LARGE).returncode, 0)

    def watch(self, *words):
        self.spawn("watch", "holdfast", "--endpoints", self.addresses["n1"]["client"], "watch", *words)

    def test_a_transaction_and_a_watch_have_all_their_data(self):
        self.put_large(25)
        done = self.call(["txn", "-w", "json"], "\nget app/ --prefix\ndel app/ --prefix\nget app/ --prefix\n")
        before, _, after = json.loads(done.stdout)["responses"]
        self.assertEqual([len(each["response_range"]["kvs"]) for each in (before, after)], [25, 0])
        self.assertEqual((before["response_range"]["more"], done.stderr), (False, ""))
        self.watch("app/", "--prefix", "--prev-kv", "-w", "json", "--rev", str(json.loads(done.stdout)["revision"]))
        self.logs("watch", r"\n")
        self.assertEqual([base64.b64decode(each["prev_kv"]["value"]).decode()
                          for each in json.loads(self.log("watch"))["events"]], [LARGE] * 25)

    def test_a_watch_at_the_etcd_port_is_cancelled_rather_than_lack_previous_values(self):
        def call(method, **body):
            return call_etcd(self.addresses["n1"]["etcd"], method, body)

        def watch(start):
            connection = http.client.HTTPConnection(self.addresses["n1"]["etcd"], timeout=PATIENCE_S)
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/watch", json.dumps(
                {"create_request": {**everything, "start_revision": start, "prev_kv": True, "filters": ["NOPUT"]}}))
            return [json.loads(line)["result"] for line in connection.getresponse()][1:]

        everything, value = {"key": "YQ==", "range_end": "Yg=="}, "A" * 1_400_000
        for i in range(68):
            call("kv/put", key=base64.b64encode(f"a{i:02}".encode()).decode(), value=value)
        first = int(call("kv/deleterange", key="YTAw", range_end="YTAy")["header"]["revision"])
        call("kv/deleterange", **everything)
        whole, cancelled = watch(first)
        self.assertEqual([each["prev_kv"]["value"] == value for each in whole["events"]], [True, True])
        self.assertEqual((cancelled["canceled"], int(cancelled["compact_revision"])), (True, first + 1))
        self.assertRegex(cancelled["cancel_reason"], f"compacted.*previous values of revision {first + 1}")
        # A client that goes on from the revision that it was told must not be told the same again.
        self.assertEqual([int(each["compact_revision"]) for each in watch(first + 1)], [first + 2])

    def test_an_empty_prefix_exports_nothing(self):
        for line in (["export", ""], ["export", "--prefix", ""], ["export", "", "--prefix", "app/"]):
            done = self.call(line)
            self.assertEqual((done.returncode, done.stdout), (2, ""), line)
        self.assertIn('"started"', self.call(["export"]).stdout)

    def test_a_repeated_write_has_its_results_or_says_that_it_was_applied(self):
        for line, text, code, says in (
                ("txn", "\ndel app/00 --prev-kv\n", 5, "was applied at revision"),
                ("del app/00 --prev-kv -w json", "", 5, '"applied":"yes","retryable":false'),
                ("put app/00 v --prev-kv", "", 5, "Do not repeat"),
                ("put app/00 v --if-absent", "", 3, "nothing was changed"),
                ("txn", 'exists("app/00") = 0\n\nput app/00 v\n\nget app/00\n', 3, LARGE)):
            self.put_large(1)
            relay = LosingRelay(self, self.addresses["n1"]["client"])
            done = self.call(relay.flags + line.split(), text)
            self.assertEqual((relay.has_lost, done.returncode), (True, code), f"{line}: {done.stderr}")
            self.assertTrue(says in done.stdout + done.stderr, f"{line}: {done.stderr}")
            self.assertEqual(self.call(["get", "app/00", "--raw"]).stdout == LARGE, code == 3, line)

    def test_the_program_of_a_watch_gets_the_value_or_does_not_run(self):
        self.call(["txn"], '\nput app/a 1\nput app/b "\\x00"\nput app/c 3\n')
        self.call(["put", "app/d"], 2 * LARGE)
        script = ["--", "sh", "-c", "echo $HOLDFAST_WATCH_REMAINING ${HOLDFAST_WATCH_VALUE-unset} "
                  '$(wc -c <"$HOLDFAST_WATCH_VALUE_FILE")']
        for keys, printed in ((["app/", "--prefix"], "2 1 1\n"), (["app/d"], "")):
            done = self.call(["watch", *keys, "--rev", "2", *script])
            self.assertEqual((done.returncode, done.stdout), (1, printed))
            self.assertIn("--no-value-variable", done.stderr)
        self.environment["HOLDFAST_WATCH_VALUE"] = "outer"
        self.watch("app/", "--prefix", "--rev", "2", "--no-value-variable", *script)
        self.logs("watch", "^2 unset 1\n1 unset 1\n0 unset 1\n0 unset 200000\n$")

    def test_the_header_of_a_write_has_its_revision(self):
        self.do("holdfast", "fault", "slow-log-sync", "delay=50ms")  # so writes share a sync
        flags = ["-w", "json", "--endpoints", self.addresses["n1"]["client"]]
        lines = [["put", f"k{i}", "v"] for i in range(8)] + [["del", "zone"], ["del", "account"]]
        for each in [subprocess.Popen(["holdfast", *line, *flags], stdout=subprocess.PIPE) for line in lines]:
            answer = json.loads(each.communicate()[0])
            self.assertEqual(answer["header"]["revision"], answer["revision"])


@tier("ci", "operations.whole-answers")
class PeerAddressesOnly(Operated):
    def start(self, name, *_):
        at = self.addresses[name]
        self.members[name] = self.spawn(
            name, "holdfastd", "--name", name, "--data-dir", name, "--cluster-token", "t", "--join=false",
            "--initial-cluster", ",".join(f"{each}=http://{its['peer']}" for each, its in self.addresses.items()),
            *(f"--listen-{kind}={at[kind]}" for kind in ("client", "http", "etcd")))

    def urls(self):
        try:
            members = call_etcd(self.addresses["n1"]["etcd"], "cluster/member/list", {})["members"]
        except OSError:
            return {}
        return {each["name"]: each.get("clientURLs") for each in members}

    def test_the_list_of_members_has_a_client_url_for_each(self):
        for name in self.addresses:
            self.start(name)
        wanted = {name: [f"http://{at['etcd']}"] for name, at in self.addresses.items()}
        self.until(lambda: self.run_holdfast("put", "k", "v").returncode == 0 and self.urls() == wanted)
        self.stop("n3", signal.SIGKILL)
        self.assertEqual(self.urls(), wanted)
        # It has never heard of the dead member's port, and must not name that of a living one.
        self.stop("n1")
        self.start("n1")
        self.until(lambda: self.urls() == wanted | {"n3": [f"http://{self.addresses['n3']['peer']}"]})


if __name__ == "__main__":
    isolate()
    unittest.main()
