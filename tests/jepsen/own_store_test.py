"""holdfast-jepsen with --node and --client: a toy store, and the examples. It is the one in PATH."""
import json
import signal
import unittest
from pathlib import Path

from own_stores import CLIENT, NODE, TOY, OwnStore
from rig import tier
from rig.namespaces import isolate


@tier("ci", "runs.OwnStore", cost=30)
class Partition(OwnStore):
    def test_the_writes_that_a_cut_node_takes_alone_are_counted(self):
        out = self.expect("invalid", r"\ninvalid: \d+ lost writes", "--node", f"{TOY} node splits", *CLIENT,
                          "--workload", "set", "--nemesis", "isolate", "--clients", "3")
        self.assertIn('href="logs/n1.log"', (out / "index.html").read_text())
        self.assertRegex((out / "logs/n1.log").read_text(), rf"^ +\d+\.\d{{3}} serving as user {self.user}\n$")
        self.assertRegex((out / "index.html").read_text(), "(?s)around these calls.*serving as user.*<h2>Checkers")

    def test_what_cannot_work_is_refused(self):
        for words, why in (("--node x", "needs --client"), ("--node 5 --client x", "--nodes says"),
                           ("--client x --nemesis kill", "needs --node"), ("--client x --workload watch", "append"),
                           ("--node x --client x --nemesis bit-flip", "Holdfast's members"),
                           ("--client x --setup x", "needs --node"),
                           ("--node x --client x --nodes 1 --nemesis isolate", "more --nodes"),
                           ("--client x --model snapshot-isolation", "give --workload append"),
                           ("--client x --workload txn --model serializable", "give --workload append"),
                           ("--node x --client x --target leader", "drawn"), ("--nodes 4", "3 or 5")):
            done = self.run_program(*self.tester, *words.split())
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(why, done.stderr)


@tier("all", "runs.OwnFaults", alone=True)
class Faults(OwnStore):
    def test_a_sound_store_is_valid_with_each_workload_and_fault(self):
        for workload, faults in (("register", "kill,pause,stop,halves"), ("set", "one-way-in,one-way-out"),
                                 ("append", "bridge,ring,kill-all"), ("txn", "chained,isolate")):
            out = self.expect("valid", "two faults at once", *NODE, *CLIENT, "--overlap", "--workload", workload,
                              "--nemesis", faults)
            self.assertEqual({each["number"] for each in self.notes(out, "proof")},
                             set(range(1, len(faults.split(",")) + 1)))

    def test_a_fault_reaches_processes_that_have_detached_themselves(self):
        out = self.expect("valid", "2 faults", "--node", f"(setsid sleep 1000 &); (setsid {TOY} node &)", *CLIENT,
                          "--nodes", "1", "--nemesis", "pause,kill")
        self.assertEqual(self.proofs(out),
                         ["2 processes of n1 stood still to the end", "SIGKILL ended 2 processes of n1"])

    def test_all_processes_end_if_the_run_is_killed_during_a_pause(self):
        run = self.spawn("run", *self.tester, "--node", f"(setsid {TOY} node &)", *CLIENT, "--nemesis", "pause")
        self.until(lambda: "pause of n" in self.log("run"), lambda: self.log("run"))
        self.assertGreater(len(self.survivors()), 3)
        run.send_signal(signal.SIGKILL)
        self.until(lambda: not self.survivors(), lambda: str(self.survivors()))

    def test_nodes_have_no_route_to_the_outside_and_no_ipv6(self):
        out = self.expect("valid", "run: valid", *CLIENT, "--node",
                          f"tail -n +2 /proc/net/route | cut -f 2,8; grep -s eth0 /proc/net/if_inet6; {TOY} node")
        lines = (out / "logs/n2.log").read_text().splitlines()
        self.assertEqual([each.split()[1:] for each in lines[:-1]], [["00004D0A", "00FFFFFF"]])

    def test_setup_and_the_users_faults_reach_the_nodes_by_name(self):
        call = f"""echo '{{"f": "read", "key": -5, "value": null}}' | JEPSEN_HOST=n$JEPSEN_MEMBER {TOY} client"""
        node = f"uname -n; getent hosts n2; echo $$ >$JEPSEN_DIR/pid; exec {TOY} node"
        out = self.expect("valid", r"(?s)kill of n.*fault1 of n.*fault2 of (n.).*\1 has exited, and starts again",
                          "--node", node, *CLIENT, "--nodes", "2", "--nemesis", "kill", "--setup", f"{call} >>set-up",
                          "--fault", f"{call} >>hit", "--heal", f"{call} >>hit",
                          "--fault", "kill $(cat $JEPSEN_DIR/pid)", "--heal", "true")
        self.assertEqual([(self.folder / each).read_text().count('"ok"') for each in ("set-up", "hit")], [1, 2])
        self.assertRegex((out / "logs/n1.log").read_text(), r"^.{10}n1\n.{10}10\.77\.0\.2 +n2\n")
        self.assertNotIn("10.77.0.2", Path("/etc/hosts").read_text())
        self.expect("unknown", "--setup exited with code 4: no", *NODE, *CLIENT, "--setup", "echo no; exit 4")

    def test_a_node_has_one_name_in_the_history(self):
        client = f"""{TOY} client | sed -u 's/}}$/, "node": "10.77.0.3:7000"}}/'"""
        out = self.expect("valid", "run: valid", *NODE, "--client", client)
        events = map(json.loads, (out / "history.jsonl").read_text().splitlines())
        self.assertEqual({each["node"] for each in events if each["type"] == "ok"}, {"n3"})

    def test_without_namespaces_only_partitions_are_refused(self):
        forbids = 'for each in user net; do echo 0 >/proc/sys/user/max_${each}_namespaces; done; exec "$@"'
        self.tester[-2:-2] = ["unshare", "--map-root-user", "sh", "-ec", forbids, "sh"]
        self.expect("valid", r"(?s)nodes at 127\..*hit only 1 of 3 nodes", *NODE, *CLIENT, "--nemesis", "kill")
        done = self.run_program(*self.tester, *NODE, *CLIENT, "--nemesis", "kill,isolate")
        self.assertEqual(done.returncode, 2)
        self.assertRegex(done.stderr, "`isolate` needs network namespaces.*user.max_user_namespaces")

    def test_a_store_that_the_user_has_started_needs_no_endpoints(self):
        self.environment.update(JEPSEN_HOST="127.0.0.1", JEPSEN_HOSTS="127.0.0.1", JEPSEN_DIR=str(self.folder))
        self.spawn("store", *f"{TOY} node".split())
        self.expect("valid", "whether a fault took effect", *CLIENT, "--fault", "touch hit$JEPSEN_MEMBER",
                    "--heal", "mv hit$JEPSEN_MEMBER healed")
        self.assertTrue((self.folder / "healed").exists())
        self.expect("unknown", "although nothing was written", *CLIENT)
        program = """record() { echo '{"process":0,"type":"'$1'","f":"'$2'","value":'$3'}' >>$JEPSEN_HISTORY; }
            record invoke write 1; record ok write 1; SECONDS=0
            while ((SECONDS < JEPSEN_SECONDS)); do record invoke read null; record ok read 1; sleep 0.1; done"""
        self.expect("valid", "calls ran during a fault", "--fault", "true", "--heal", "true",
                    "--", "bash", "-c", program)


@tier("all", "runs.OwnHardCases", alone=True)
class HardCases(OwnStore):
    FEW = ("--clients", "3", "--rate", "60")

    def test_a_fault_outlasts_a_slow_failover(self):
        # The second and third node go on by themselves, as an old leader would.
        self.expect("invalid", r"\ninvalid: \d+ lost write", "--node", f"{TOY} node splits-late", *CLIENT, *self.FEW,
                    "--workload", "set", "--nemesis", "isolate", "--duration", "20s")

    def test_a_store_without_failover_passes_with_a_word_on_it(self):
        client = f"JEPSEN_HOST=${{JEPSEN_HOSTS%%,*}} {TOY} client"
        self.expect("valid", r"\nvalid: .*writes did not resume during kill of n1, so no failover", *NODE, *self.FEW,
                    "--client", client, "--workload", "set", "--nemesis", "kill+kill+kill")

    def test_a_node_that_never_returns_is_named_and_costs_no_coverage(self):
        flaw = "$([ $JEPSEN_MEMBER = 1 ] || echo sulks)"
        self.expect("valid", r"\nvalid: .*n2 and n3 served at first, but not the last reads", *CLIENT, *self.FEW,
                    "--node", f"{TOY} node {flaw}", "--nemesis", "kill-all")

    def test_no_model_hides_writes_that_a_crash_has_lost(self):
        for workload, model in (("register", "serializable"), ("append", "read-committed")):
            self.expect("invalid", rf"\ninvalid: \d+ lost write.*; model: {model}", "--node", f"{TOY} node forgets",
                        *CLIENT, "--nemesis", "kill-all", "--workload", workload, "--model", model)


@tier("all", "runs.OwnMistakes", alone=True)
class Mistakes(OwnStore):
    def test_a_client_that_hangs_or_dies_is_replaced(self):
        for end, error in (("sleep 1000", "did not answer in time"), ("echo oh >&2; exit 3", "exited with code 3: oh")):
            client = f"for i in $(seq 20); do read -r call; echo \"$call\"; done | {TOY} client; read -r call; {end}"
            out = self.expect("valid", "run: valid", *NODE, "--client", client, "--duration", "6s", "--clients", "4")
            events = [json.loads(each) for each in (out / "history.jsonl").read_text().splitlines()]
            self.assertTrue(any(each["type"] == "info" and error in each.get("error", "") for each in events))
            self.assertTrue(any(each["type"] == "ok" and each["process"] >= 4 for each in events))

    def test_nonsense_is_named(self):
        for client, why in (("while read -r call; do echo hello; done", "`hello`: that is no JSON object"),
                            ("no-such-program", "the client exited with code 127"),
                            ("cat", "must be ok, fail or info"), (f"{TOY} client | sed -u p", "after an answer"),
                            ("""sed -u 's/.*/{"type": "ok", "value": 5}/'""", "first read returns 5")):
            self.expect("unknown", f"\nunknown: .*{why}", *NODE, "--client", client)
        self.expect("invalid", "stale read", *NODE, "--client", """sed -u 's/.*/{"type": "ok", "value": null}/'""")

    def test_a_node_that_does_not_start_or_ends_is_named(self):
        for node, why in (("no-such-program", "n. has ended by itself: it exited with code 127: .*no-such"),
                          ("true", "exited with code 0"), (f"{TOY} node & sleep 2; exit 9", "exited with code 9"),
                          (f"[ $JEPSEN_MEMBER != 2 ] || sleep 1000; {TOY} node", "n2 has opened no socket")):
            self.expect("unknown", f"\nunknown: .*{why}", "--node", node, *CLIENT, "--duration", "5s")

    def test_a_store_that_never_serves_is_named(self):
        self.expect("unknown", r"\nunknown: .*never served a read \(.*refused",
                    "--node", f"JEPSEN_HOST=127.0.0.1 {TOY} node", *CLIENT)
        self.expect("unknown", r"\nunknown: .*takes no write.*\(read-only\)", *NODE, "--client",
                    """sed -u '/"read"/{s/invoke/ok/;b};s/.*/{"type": "fail", "error": "read-only"}/'""")


@tier("elsewhere")
class Examples(OwnStore):
    """It needs `scripts/setup stores`."""

    def setUp(self):
        super().setUp()
        self.bring_stores()

    def test_redis_loses_writes_in_a_partition(self):
        store = ("--node", "./redis_sentinel.py node", "--client", "./redis_sentinel.py client", "--workload", "set")
        for seed in "123":
            self.expect("valid", "set: valid", *store, "--seed", seed, "--duration", "3s")
            self.expect("invalid", r"\ninvalid: \d+ lost writes", *store, "--seed", seed, "--nemesis", "isolate",
                        "--duration", "30s")

    def test_postgresql_keeps_the_promise_of_each_level(self):
        def store(level):
            return ("--node", "./postgres_replica.py node", "--client", f"./postgres_replica.py client {level}",
                    "--nodes", "2", "--workload", "append", "--duration", "8s")

        for seed in "123":
            self.expect("valid", "append: valid", *store("serializable"), "--seed", seed, "--nemesis", "kill,isolate")
            for level, kept, broken in (("repeatable read", "strong-snapshot-isolation", "serializable"),
                                        ("read committed", "read-committed", "snapshot-isolation")):
                out = self.expect("valid", f"model: {kept}", *store(level), "--seed", seed, "--model", kept)
                done = self.run_program("holdfast-jepsen", "check", "--model", broken, out / "history.jsonl")
                self.assertRegex(done.stdout, r": invalid, .*\n  anomalies: \d+ G")


if __name__ == "__main__":
    isolate()
    unittest.main()
