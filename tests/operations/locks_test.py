"""Holdfast's locks beside those of etcd, the causes of deletes, and leases, with the programs in PATH."""
import base64
import json
import random
import signal
import subprocess
import sys
import unittest

from answers_test import ETCDCTL, b64
from rig import PATIENCE_S, ROOT, tier
from rig.calls import call_etcd
from slips_test import OneMember

# Notes that it runs, and ends when it is told to. Signals do not end it.
JOB = 'trap "echo $0 >>signalled" TERM; echo $0 >>order; until [ -e $0.done ] || [ -e done ]; do sleep 0.02; done'


class Locking(OneMember):
    def setUp(self):
        super().setUp()
        self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["client"]
        self.etcdctl = [ETCDCTL, "--endpoints", self.addresses["n1"]["etcd"]]

    def etcd(self, method, **body):
        return call_etcd(self.addresses["n1"]["etcd"], method, body)

    def lines(self, file):
        return (self.folder / file).read_text().split() if (self.folder / file).exists() else []

    def queue(self, name="job"):
        return self.do("holdfast", "get", f"{name}/", "--prefix", "--keys-only").split()

    def join(self, kind, who, *flags):
        """Returns once it is in the queue."""
        before = len(self.queue())
        program = ["holdfast"] if kind == "own" else self.etcdctl
        process = self.spawn(who, *program, "lock", "job", *flags, "--", "sh", "-c", JOB, who)
        self.addCleanup(process.wait, PATIENCE_S)
        self.addCleanup((self.folder / "done").touch)
        self.until(lambda: len(self.queue()) > before)
        return process

    def runs(self, *order):
        self.until(lambda: len(self.lines("order")) >= len(order))
        self.assertEqual(self.lines("order"), list(order))

    def finish(self, who):
        (self.folder / f"{who}.done").touch()

    def revision(self):
        return json.loads(self.do("holdfast", "get", "started", "-w", "json"))["header"]["revision"]


@tier("ci", "operations.locks", cost=15)
class SharedLocks(Locking):
    def test_both_kinds_wait_in_one_queue(self):
        for kinds in ("own etcd own own etcd etcd own", "etcd own etcd"):
            names = [f"{kind}{i}-{len(kinds)}" for i, kind in enumerate(kinds.split())]
            (self.folder / "order").write_text("")
            waiters = [self.join(kind, who) for kind, who in zip(kinds.split(), names)]
            for i, who in enumerate(names):
                self.runs(*names[:i + 1])
                self.assertEqual(self.run_holdfast("lock", "job", "--wait", "0", "--", "true").returncode, 3)
                self.runs(*names[:i + 1])
                self.finish(who)
                self.assertEqual(waiters[i].wait(PATIENCE_S), 0, self.log(who))
            self.assertEqual(self.queue(), [])

    def test_the_python_example_gets_a_token_between_those_of_its_neighbours(self):
        self.join("own", "first")
        self.runs("first")
        tokens = [json.loads(self.do("holdfast", "get", "job", "-w", "json"))["kvs"][0]["create_revision"]]
        example = self.spawn("example", sys.executable, ROOT / "examples/etcd/shared_lock.py",
                             f"http://{self.addresses['n1']['etcd']}", "job", "0")
        self.until(lambda: len(self.queue()) == 2)
        last = self.spawn("last", "holdfast", "lock", "job", "--", "sh", "-c", "echo $HOLDFAST_LOCK_TOKEN >token")
        self.until(lambda: len(self.queue()) == 3)
        self.assertEqual(self.log("example"), "")
        self.finish("first")
        self.assertEqual((example.wait(PATIENCE_S), last.wait(PATIENCE_S)), (0, 0))
        tokens += [int(self.log("example")), int(*self.lines("token"))]
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_only_a_key_that_ends_with_its_own_lease_is_in_the_queue(self):
        for lease in (0x7, 0x1234, -5):
            self.etcd("lease/grant", ID=lease, TTL=600)
        for key, lease, blocks in (("job/7", 0, False), ("job/7", 0x1234, False), ("job/x/7", 7, False),
                                   ("job/7x", 7, False), ("job/7", 7, True), ("job/1234", 0x1234, True),
                                   ("job/-5", -5, True), ("job/fffffffffffffffb", -5, True), ("job/5", -5, False),
                                   ("job/4660", 0x1234, True), ("job/04660", 0x1234, False), ("job/4660", 7, False)):
            self.etcd("kv/put", key=b64(key), lease=lease)
            tried = self.run_holdfast("lock", "job", "--wait", "0", "--", "true")
            self.assertEqual(tried.returncode, 3 if blocks else 0, f"{key} {lease}: {tried.stderr}")
            self.do("holdfast", "del", key)
        self.do("holdfast", "lock", "job/inner", "--", "holdfast", "lock", "job", "--wait", "0", "--", "true")

    def test_a_broken_lock_passes_on_only_after_its_job(self):
        holder = self.join("own", "holder", "--ttl", "600")
        self.runs("holder")
        self.join("etcd", "next")
        self.do("holdfast", "del", "job")
        self.until(lambda: self.lines("signalled"))
        self.assertEqual(len(self.queue()), 2)
        self.runs("holder")
        self.finish("holder")
        self.assertEqual(holder.wait(PATIENCE_S), 1)
        self.runs("holder", "next")
        self.finish("next")

    def test_a_key_that_leaves_the_queue_by_a_put_holds_up_nobody(self):
        self.join("own", "holder")
        self.runs("holder")
        key, = self.queue()
        self.join("own", "next")
        self.do("holdfast", "put", key, "without a lease")
        self.finish("holder")
        self.runs("holder", "next")

    def test_a_waiter_names_the_lease_of_a_dead_holder_whose_lock_was_broken(self):
        self.etcd("lease/grant", ID=9, TTL=600)
        self.etcd("kv/put", key=b64(f"job/{9:016x}"), lease=9)
        self.assertIn("lease 0000000000000009", self.run_holdfast("lock", "job", "--wait", "0", "--", "true").stderr)
        self.join("own", "next")
        self.logs("next", "lease 0000000000000009")
        self.etcd("lease/revoke", ID=9)
        self.runs("next")

    def test_a_holder_without_a_key_in_the_queue_is_waited_for(self):
        """The client of etcd for Node holds a lock so."""
        self.etcd("lease/grant", ID=9, TTL=600)
        self.etcd("kv/put", key=b64("job"), lease=9)
        self.join("own", "next")
        self.logs("next", "waiting")
        self.runs()
        self.etcd("lease/revoke", ID=9)
        self.runs("next")
        self.finish("next")

    def test_observers_of_both_kinds_see_leaders_of_both_kinds(self):
        self.spawn("listener", "holdfast", "elect", "-l", "job")
        leaders = []
        for program, value in ((["holdfast"], "anna"), (self.etcdctl, "bert"), (["holdfast"], "cleo")):
            leaders.append(self.spawn(value, *program, "elect", "job", value))
            self.until(lambda: len(self.queue()) == len(leaders))
        self.spawn("observer", *self.etcdctl, "elect", "-l", "job")
        for leader, value in zip(leaders, ("anna", "bert", "cleo")):
            for log in ("listener", "observer"):
                self.logs(log, value)
            leader.send_signal(signal.SIGINT)
        self.assertEqual([each for each in self.log("listener").split() if each in ("anna", "bert", "cleo")],
                         ["anna", "bert", "cleo"])


@tier("ci", "operations.cleared-queue", cost=8)
class ClearedQueue(Locking):
    """Somebody deletes the key that a holder has in the queue."""

    def oldest_first(self):
        items = self.etcd("kv/range", key=b64("job/"), range_end=b64("job0"), sort_target="CREATE", sort_order="ASCEND")
        return [base64.b64decode(each["key"]).decode() for each in items.get("kvs", [])]

    def clear(self):
        self.do("holdfast", "del", "--prefix", "job/")

    def begin(self, *flags):
        holder = self.join("own", "holder", "--ttl", "600", *flags)
        self.runs("holder")
        return holder, *self.queue()

    def require_loss(self, holder, pattern):
        self.logs("holder", pattern)
        self.finish("holder")
        self.assertEqual(holder.wait(PATIENCE_S), 1)

    def test_a_job_clears_the_prefix_of_its_own_lock(self):
        job = ('for i in 1 2 3; do holdfast put job/a old; holdfast del --prefix job/;'
               ' until holdfast get --prefix job/0; do sleep 0.02; done; done; holdfast put job/a new')
        self.do("holdfast", "lock", "job", "--", "sh", "-ec", job)
        self.assertEqual(self.queue(), ["job/a"])

    def test_waiters_queue_behind_the_key_that_comes_back(self):
        holder, key = self.begin()
        for who in ("second", "third"):
            self.join("own", who)
        for delete in (self.clear, lambda: self.do("holdfast", "del", key)):
            holder.send_signal(signal.SIGSTOP)
            delete()
            self.until(lambda: len(self.queue()) == 2)
            holder.send_signal(signal.SIGCONT)
            self.until(lambda: len(queue := self.oldest_first()) == 3 and queue[0] == key)
        self.join("etcd", "last")
        self.runs("holder")
        self.assertEqual(self.lines("signalled"), [])
        (self.folder / "done").touch()
        self.assertEqual(holder.wait(PATIENCE_S), 0)
        self.until(lambda: len(self.lines("order")) == 4)

    def test_a_leader_has_its_value_again(self):
        self.spawn("leader", "holdfast", "elect", "job", "anna")
        key, = self.until(self.queue)
        lease = self.etcd("kv/range", key=b64("job"))["kvs"][0]["lease"]
        self.etcd("kv/put", key=b64("job"), value=b64("newest"), lease=lease)
        self.clear()
        self.until(self.queue)
        self.assertEqual(self.do("holdfast", "get", key).split()[-1], "newest")

    def test_a_waiting_campaign_of_go_ends_the_holder(self):
        holder, key = self.begin()
        self.spawn("campaign", *self.etcdctl, "elect", "job", "bert")
        self.until(lambda: len(self.queue()) == 2)
        self.clear()
        self.require_loss(holder, f"'{key}' in the queue was deleted, and a client of etcd")

    def test_a_holder_that_cannot_know_who_came_gives_up(self):
        holder, _ = self.begin()
        holder.send_signal(signal.SIGSTOP)
        self.clear()
        self.do("holdfast", "put", "started", "again")
        self.do("holdfast", "compact", str(self.revision()))
        holder.send_signal(signal.SIGCONT)
        self.require_loss(holder, "in the queue was deleted, and .*compacted")

    def test_the_holder_gives_up_just_if_a_key_of_etcds_kind_was_in_the_gap(self):
        """The holder is stopped while the steps run, so its put comes after all of them."""
        keys = {"hex": "job/1234", "decimal": "job/4660", "own kind": f"job/{0x1234:016x}", "data": "job/12"}
        self.etcd("lease/grant", ID=0x1234, TTL=600)
        for seed in range(16):
            draw, present, in_gap = random.Random(seed), set(), None
            (self.folder / "order").write_text("")
            (self.folder / "holder.done").unlink(missing_ok=True)
            holder, key = self.begin()
            holder.send_signal(signal.SIGSTOP)
            steps = draw.choices(list(keys), k=draw.randrange(5)) + [draw.choice(["clear", "delete"])]
            draw.shuffle(steps)
            for step in steps:
                if step in ("clear", "delete"):
                    in_gap = set(present)
                    self.clear() if step == "clear" else self.do("holdfast", "del", key)
                    present = set() if step == "clear" else present
                elif step in present:
                    self.etcd("kv/deleterange", key=b64(keys[step]))
                    present.remove(step)
                else:
                    self.etcd("kv/put", key=b64(keys[step]), lease=0x1234)
                    present.add(step)
                    in_gap = None if in_gap is None else in_gap | {step}
            holder.send_signal(signal.SIGCONT)
            if in_gap & {"hex", "decimal"}:
                self.until(lambda: self.lines("signalled"), lambda steps=steps: f"a loss after {steps}")
                (self.folder / "signalled").unlink()
            else:
                for _ in range(2):  # the second put shows that the holder has judged the first gap
                    self.until(lambda key=key: key in self.queue(), lambda steps=steps: f"the key after {steps}")
                    self.clear()
            self.finish("holder")
            self.assertEqual(holder.wait(PATIENCE_S), 1 if in_gap & {"hex", "decimal"} else 0, steps)
            self.clear()


@tier("ci", "operations.waiting", cost=8)
class Waiting(Locking):
    def test_a_single_try_writes_nothing_and_has_its_own_exit_code(self):
        for kind in ("own", "etcd"):
            holder = self.join(kind, kind)
            self.until(lambda kind=kind: kind in self.lines("order"))
            before = self.revision(), self.do("holdfast", "lease", "list")
            tried = self.run_holdfast("lock", "job", "--wait", "0", "--busy-exit-code", "75", "--", "true")
            self.assertEqual(tried.returncode, 75, tried.stderr)
            self.assertEqual((self.revision(), self.do("holdfast", "lease", "list")), before)
            self.finish(kind)
            holder.wait(PATIENCE_S)
        free = self.run_holdfast("lock", "job", "--wait", "0", "--busy-exit-code", "75", "--", "sh", "-c", "exit 3")
        self.assertEqual(free.returncode, 3)

    def test_who_waits_says_for_whom(self):
        self.join("etcd", "holder")
        self.join("own", "waiter", "--timeout", "5s")
        self.logs("waiter", "a client of etcd.*--wait")
        self.finish("holder")
        self.finish("waiter")
        guard = ["holdfast", "guard", "run", "--mark", "mark", "--token"]
        first = self.spawn("first", *guard, "7", "--", "sh", "-c", JOB, "first")
        self.until(lambda: "first" in self.lines("order"))
        second = self.spawn("second", *guard, "8", "--", "true")
        self.logs("second", f"waiting for process {first.pid}, with token 7")
        self.finish("first")
        self.assertEqual(second.wait(PATIENCE_S), 0)

    def test_a_parent_that_ignores_sigchld_changes_nothing(self):
        for words in ("lock job", "elect job me", "guard run --mark mark --token 7"):
            ended = subprocess.run(["env", "--ignore-signal=CHLD", "holdfast", *words.split(), "--", "sh", "-c",
                                    "exit 42"], cwd=self.folder, env=self.environment, capture_output=True,
                                   text=True, timeout=PATIENCE_S)
            self.assertEqual(ended.returncode, 42, f"{words}: {ended.stderr}")
        self.spawn("watch", "env", "--ignore-signal=CHLD", "holdfast", "watch", "started", "--initial", "--", "sh",
                   "-c", "exit 42")
        self.logs("watch", "42")


@tier("ci", "operations.leases", cost=8)
class Leases(Locking):
    def test_a_delete_has_its_cause(self):
        first = self.revision() + 1
        self.do("holdfast", "put", "k", "v")
        self.do("holdfast", "del", "k")
        self.etcd("lease/grant", ID=0xAB, TTL=600)
        self.etcd("kv/put", key=b64("k"), lease=0xAB)
        self.etcd("lease/revoke", ID=0xAB)
        self.do("holdfast", "put", "k", "v", "--ttl", "2")
        self.until(lambda: self.run_holdfast("get", "k").returncode == 3)
        self.assertRegex(self.do("holdfast", "history", "k"),
                         r"(?s)\(lease \w{16} expired\).*\(lease 0{14}ab revoked\).*\(by a call\)")
        events = json.loads(self.do("holdfast", "history", "k", "-w", "json"))["events"]
        self.assertEqual([each.get("cause") for each in events], ["expired", None, "revoked", None, "call", None])
        self.assertEqual(events[2]["lease"], f"{0xAB:016x}")
        watch = ["holdfast", "watch", "k", "--rev", str(first)]
        self.spawn("plain", *watch)
        self.spawn("json", *watch, "-w", "json")
        self.spawn("program", *watch, "--filter", "put", "--", "sh", "-c",
                   "echo $HOLDFAST_WATCH_CAUSE:$HOLDFAST_WATCH_LEASE")
        self.logs("plain", r"(?s)by a call.*0ab revoked.*expired")
        self.logs("json", r'(?s)"cause":"call".*"cause":"revoked","lease":"0{14}ab".*"cause":"expired"')
        self.logs("program", r"call:\nrevoked:0{14}ab\nexpired:\w{16}\n")

    def test_the_long_list_has_time_and_keys(self):
        self.etcd("lease/grant", ID=0xAB, TTL=600)
        for key in "abc":
            self.etcd("kv/put", key=b64(key), lease=0xAB)
        self.assertRegex(self.do("holdfast", "lease", "list", "-l"), r"\n0{14}ab +600s +(5\d\d|600)[.\d]*s +3\n")
        listed, = json.loads(self.do("holdfast", "lease", "list", "-l", "-w", "json"))["leases"]
        self.assertTrue(0 < listed["remaining_ms"] <= listed["ttl_ms"])

    def test_the_lease_of_a_key_with_a_ttl_is_renewed_and_tells_nothing_of_the_key(self):
        ids = []
        for _ in range(4):
            for _ in range(2):
                self.do("holdfast", "put", "k", "v", "--ttl", "600")
                ids.append(self.etcd("kv/range", key=b64("k"))["kvs"][0]["lease"])
            self.etcd("lease/revoke", ID=ids[-1])
        self.assertEqual(ids[::2], ids[1::2])
        self.assertGreater(len({int(each) >> 48 for each in ids}), 1)

    def test_the_holder_of_an_imported_lease_renews_it(self):
        self.enable_users(worker="READWRITE", reader="READ")
        line = {"key": "k", "value": "v", "lease": f"{0xAB:016x}", "ttl_ms": 600_000}
        plain = [{"key": f"a/{i}", "value": "v"} for i in range(2000)]
        (self.folder / "keys").write_text("".join(json.dumps(each) + "\n" for each in (*plain, line)))
        load = ["import", "file", "keys", "--with-leases", "--user"]
        self.assertIn("only 'root'", self.run_holdfast(*load, "worker").stderr)
        self.assertEqual(self.run_holdfast("get", "a/0", "--user", "root").returncode, 3)
        self.do("holdfast", *load, "root")
        renew = ["lease", "keep-alive", "--once", line["lease"], "--user"]
        self.do("holdfast", *renew, "worker")
        self.assertNotEqual(self.run_holdfast(*renew, "reader").returncode, 0)

    def test_ids_compare_with_their_sign(self):
        ids = (-2**63, -5, 0, 7, 2**63 - 1)
        for lease in ids:
            if lease:
                self.etcd("lease/grant", ID=lease, TTL=600)
            self.etcd("kv/put", key=b64("k"), lease=lease)
            for other in ids:
                for result, holds in (("EQUAL", lease == other), ("LESS", lease < other), ("GREATER", lease > other)):
                    compare = {"key": b64("k"), "target": "LEASE", "result": result, "lease": str(other)}
                    self.assertEqual(self.etcd("kv/txn", compare=[compare]).get("succeeded", False), holds, compare)


if __name__ == "__main__":
    unittest.main()
