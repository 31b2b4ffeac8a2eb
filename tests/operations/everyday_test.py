"""Each common job takes one line. The programs are those in PATH."""
import base64
import json
import os
import re
import shlex
import signal
import time
import unittest
import urllib.error

from rig import tier
from rig.calls import fetch
from rig.namespaces import isolate
from rig.operated import Operated


@tier("ci", "operations.everyday")
class Everyday(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all()

    def hf(self, line, code=0):
        done = self.run_holdfast(*shlex.split(line))
        self.assertEqual(done.returncode, code, f"{line}: {done.stdout}{done.stderr}")
        return done.stderr if code else done.stdout

    def rows(self, line):
        return [row.split() for row in self.hf(line).splitlines()]

    def test_conditions_and_expiry(self):
        leases = self.hf("lease list")
        self.assertIn("revision 2", self.hf("put started no --if-absent --ttl 1h", 3))
        self.assertIn("does not exist", self.hf("put other no --if-rev 2 --ttl 1h", 3))
        self.assertEqual(self.hf("lease list"), leases)
        self.assertEqual(self.hf("put started again --if-rev 2 --ttl 1h --prev-kv"), "OK\nstarted\nyes\n")
        self.hf("del started --if-rev 2", 3)
        self.assertEqual(self.hf("del started --if-rev 3"), "1\n")
        self.assertIn("lease", json.loads(self.hf("put brief v --if-absent --ttl 500ms -w json")))
        self.until(lambda: self.run_holdfast("get", "brief").returncode == 3)
        for line in ("put k v --ttl 0", "put k v --ttl 1h --lease 1", "put k v --if-absent --if-rev 2",
                     "put k v --if-rev ''", "del --prefix k --if-rev 2", "get --prefix k --raw"):
            self.hf(line, 2)

    def test_a_value_is_taken_as_it_is_or_the_command_says_otherwise(self):
        for value in ("-", "--", "", "-h", "--help", "--prev-kv", "--endpoints", "++", "[a,b]", "[[1]]", "=x", " a b "):
            for words in (["--value", value, "k"], ["k", f"--value={value}"], [f"--value={value}", "--", "k"]):
                self.hf("put k before")
                self.assertEqual(self.run_holdfast("put", *words).stderr, "", words)
                self.assertEqual(self.hf("get k --raw"), value, words)
        self.hf("put k one --value two", 2)
        self.do("sh", "-c", "printf piped | holdfast put -- k")
        self.assertEqual(self.hf("get k --raw"), "piped")

    def test_a_wildcard_address_is_accepted_with_a_warning(self):
        port = self.addresses["n1"]["peer"].rpartition(":")[2]
        add = f"member add n2 --learner -w json --peer-address {self.new_addresses()['peer']}"
        self.assertEqual(self.run_holdfast(*add.split()).stderr, "")
        self.hf(f"member update n1 --peer-address 0.0.0.0:{port}")
        self.assertRegex(self.run_holdfast(*add.split()).stderr,
                         "warning: n1 has the address 0.0.0.0.*member update n1")
        self.assertNotIn("wildcard", self.log("n1"))
        self.addresses["n2"] = self.new_addresses()
        self.start("n2", peers={"n1": f"[::]:{port}"})
        self.logs("n2", "--initial-cluster has a wildcard address")

    def test_only_the_serializable_probe_passes_without_a_quorum(self):
        def page(query):
            try:
                return 200, json.loads(fetch(f"http://{self.addresses['n1']['http']}/health{query}"))
            except urllib.error.HTTPError as error:
                return error.code, json.load(error)

        self.until(lambda: page("?serializable=false")[0] == 200)
        self.addresses["n2"] = self.new_addresses()
        self.start("n2")
        self.hf(f"member add n2 --wait --peer-address {self.addresses['n2']['peer']}")
        self.stop("n2", signal.SIGKILL)
        self.until(lambda: page("?serializable=false")[0] == 503)
        self.assertEqual([page(query)[0] for query in ("", "?exclude=NOSPACE&serializable=true")], [503, 200])
        self.assertEqual(page("?serializable=false")[1].keys(), page("")[1].keys())

    def test_the_timestamp_of_a_key_reads_that_version(self):
        self.hf("put started again")
        item = json.loads(self.hf("get started -w json"))["kvs"][0]
        self.hf("del started")
        self.assertRegex(item["hlc"], rf"^{item['time_ms']}-\d{{5}}$")
        self.assertEqual(self.hf(f"get started --at-time {item['hlc']}"), "again\n")
        for wrong in ("0-00000", f"{item['time_ms']}-65536", f"{item['time_ms']}000-00001"):
            self.hf(f"get started --at-time {wrong}", 2)

    def test_a_refresh_renews_only_its_own_lease(self):
        def put(flags=""):
            self.hf(f"put k v {flags or '--ttl 1h'}")
            return json.loads(self.hf("get k -w json"))["kvs"][0]["lease"]

        def left(lease):
            return int(re.search(r"remaining\((\d+)", self.hf(f"lease timetolive {lease}"))[1])

        own = put()
        self.until(lambda: left(own) < 3598)
        self.hf("put k v --ttl 1h --if-rev 1", 3)
        self.hf("put k v --ttl 1h --fence nobody:1", 3)
        self.assertLess(left(own), 3598)
        began = time.monotonic()
        self.assertEqual(put(), own)
        self.assertGreaterEqual(left(own) + time.monotonic() - began, 3598.9)
        self.hf(f"put guest v --lease {own}")
        foreign = self.hf("lease grant 1h").split()[1]
        leases = {own, foreign, put(), put("--ttl 2h")}
        self.hf(f"put k v --lease {foreign}")
        self.assertEqual(len(leases | {put()}), 5)
        self.hf("get guest")
        for first, second in (("1h -w json", "1h -w json"), ("1h -w json", "1h"), ("1h", "1h -w json"), ("1m", "1m")):
            old = put(f"--ttl {first}")
            self.assertNotEqual(put(f"--ttl {second}"), old, "it is printed, or may expire within --timeout")
            self.hf(f"lease revoke {old}")
            self.hf("get k")

    def test_a_lease_without_an_owner_is_renewed_only_by_writers_of_its_keys(self):
        lease = json.loads(self.hf("put k v --ttl 1h -w json"))["lease"]
        self.enable_users(writer="WRITE", reader="READ")
        self.hf(f"--user reader lease keep-alive --once {lease}", 3)
        self.hf(f"--user writer lease keep-alive --once {lease}")
        self.hf("--user writer put k v --ttl 1h")

    def test_listings(self):
        for key in ("a/x/1", "a/x/2", "a/y", "a/gone"):
            self.hf(f"put {key} value")
        self.hf("del a/gone")
        self.assertEqual(self.hf("ls"), "a/\nstarted\n")
        self.assertEqual(self.rows("ls -l a/")[1:], [["-", "-", "-", "a/x/"], ["5", "5", "-", "a/y"]])
        self.assertEqual(self.rows("du a/")[1:], [["20", "2", "a/x/"], ["8", "1", "a/"], ["28", "3", "(total)"]])
        self.assertIn("are now as they were", self.hf("undo --prefix a/gone --to -10m --dry-run"))
        self.hf("put elsewhere v")
        for revision in (4, 5):
            self.assertEqual([row[0] for row in self.rows("history --prefix a/")], list("76543"))
            self.assertEqual([row[3] for row in self.rows("history --prefix a/ --before 6 --limit 2")],
                             ["a/y", "a/x/2"])
            self.hf(f"compact {revision}")
        self.hf("history --prefix nothing/", 3)

    def test_files(self):
        (self.folder / "in").write_bytes(bytes(range(256)) + b"\n")
        (self.folder / "conf").write_text(
            "name = m\ndata-dir = m\ncluster-token = new\ninitial-cluster = m=127.0.0.1:1\n")
        self.do("sh", "-ec", """holdfast put file <in; holdfast get file --raw | cmp - in
            holdfast snapshot save - | tee saved | holdfast snapshot status -
            holdfast snapshot restore saved --config-file conf; test -d m""")
        for line, code in (("snapshot status missing", 1), ("snapshot save missing/file", 1),
                           ("playground run missing", 2)):
            self.assertNotIn("disk or socket", self.hf(line, code))
        self.assertIn("`put`", self.hf("set k v", 2))
        self.assertIn('unexpected argument "c"', self.hf("put a b c d", 2))

    def test_certificates_that_are_made_side_by_side_are_all_recorded(self):
        self.hf("cert ca --cluster-token t")
        self.do("sh", "-c", "seq -f c%g 24 | xargs -n 1 -P 8 holdfast cert client")
        self.assertEqual(len((self.folder / "certs/ca.issued").read_text().splitlines()), 24)

    def test_a_watch_names_a_command_that_fails_and_goes_on(self):
        self.spawn("watch", "holdfast", "--endpoints", self.addresses["n1"]["client"], "watch", "k", "--rev", "1",
                   "--", "sh", "-c", "exit $HOLDFAST_WATCH_VALUE")
        for code in "708":
            self.hf(f"put k {code}")
        self.logs("watch", "exited with 8")
        self.assertEqual(re.findall(r"exited with (\d+) for 'k'", self.log("watch")), ["7", "8"])

    def test_a_watch_outlives_a_large_delete(self):
        keys = [f"many/{i:05}/{'x' * 200}" for i in range(15_000)]
        (self.folder / "in").write_text("".join(json.dumps({"key": key, "value": "v"}) + "\n" for key in keys))
        start = json.loads(self.hf("import file in -w json"))["holdfast_revision"] + 1
        self.spawn("watch", "holdfast", "--endpoints", self.addresses["n1"]["client"], "watch", "many/", "--prefix",
                   "--prev-kv", "--rev", str(start), "-w", "json")
        self.hf("del many/ --prefix")
        self.hf("put many/last v")
        self.until(lambda: '"PUT"' in self.log("watch") and self.log("watch").endswith("\n"))
        batches = [json.loads(line)["events"] for line in self.log("watch").splitlines()]
        self.assertEqual([base64.b64decode(event["kv"]["key"]).decode() for event in batches[0]], keys)
        self.assertIn("prev_kv", batches[0][0])
        self.assertEqual([event["type"] for event in batches[1]], ["PUT"])

    def start_holder(self, *words):
        """Its command has a child that ignores SIGTERM, and holds a flock on `works` for as long as it runs."""
        ready = self.folder / "ready"
        holder = self.spawn("holder", "setsid", "holdfast", "--endpoints", self.addresses["n1"]["client"], *words,
                            "--ttl", "1h", "--", "sh", "-c",
                            "(trap '' TERM; flock works sh -c 'touch ready; sleep 100'); true")
        self.until(lambda: ready.exists() and self.metrics("n1")["holdfast_door_watches"] == 2)
        return holder

    def command_has_stopped(self):
        return self.run_program("flock", "-n", "works", "true").returncode == 0

    def test_a_command_stops_when_its_holder_is_killed(self):
        os.killpg(self.start_holder("lock", "job").pid, signal.SIGKILL)
        self.until(self.command_has_stopped)

    def test_a_command_stops_when_the_key_is_deleted(self):
        holder = self.start_holder("elect", "job", "me")
        holder.send_signal(signal.SIGSTOP)  # it misses the delete, which is compacted when its watch resumes
        self.stop("n1")
        self.start_all()
        self.hf("del job")
        self.hf("put a v")
        self.hf(f"compact {json.loads(self.hf('put b v -w json'))['header']['revision']}")
        holder.send_signal(signal.SIGCONT)
        self.assertEqual(self.until(holder.poll), 1)
        self.assertTrue(self.command_has_stopped())
        self.assertIn("was deleted", self.log("holder"))

    def test_the_wait_for_a_lock_is_bounded(self):
        leases = self.hf("lease list")
        self.assertIn("--wait is over", self.hf("lock job --wait 0 -- holdfast lock job --wait 200ms -- touch ran", 3))
        self.assertIn("ordinary key", self.hf("lock started --wait 0 -- touch ran", 3))
        self.assertFalse((self.folder / "ran").exists())
        self.assertEqual(self.hf("lease list"), leases)


if __name__ == "__main__":
    isolate()
    unittest.main()
