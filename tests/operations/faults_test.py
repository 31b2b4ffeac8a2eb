"""Each fault of the playground has an effect that a client or an operator sees. The programs are those in PATH."""
import http.client
import json
import re
import unittest

from answers_test import ETCDCTL
from development_test import Developer
from rig import ROOT, tier
from rig.terminal import Terminal

# An order, a command that shows its effect, and what that prints. NODE is a follower.
DOWN = ("status", "NODE.*(unreachable|dead|stopped)")
UNHEARD = ("status", "unheard|partitioned")
SLOW_LINKS = ("status", "slow.*network|slow-link|gray")
DAMAGED = ("why", "quarantine|no-member|lost")
EMPTIED = ("playground logs NODE", "(?s)epoch=1 .*epoch=1 ")
EFFECTS = {
    "kill NODE": DOWN, "stop NODE": DOWN, "pause NODE": DOWN, "power-loss NODE": DOWN,
    "torn-write NODE": ("playground logs NODE", "epoch=2"),
    "kill-all": ("put k v", "refused"), "power-loss-all": ("put k v", "refused"),
    "starve NODE": ("status", "slow.*cpu"),
    "stall NODE": ("status", "stuck"),
    "block-logs NODE": ("fault --endpoints ENDPOINT", r"(?m)^block-log-lines .*\b[1-9]"),
    "skew-clock NODE": ("status", "NODE: clock"), "clock-drift NODE": ("status", "NODE: clock"),
    "clock-jump NODE": ("status", "NODE: clock"),
    "isolate NODE": UNHEARD, "halves NODE": UNHEARD, "partition n1,n2/n3": UNHEARD, "one-way-out NODE": UNHEARD,
    "reset-link NODE": UNHEARD, "corrupt-link NODE": UNHEARD,
    "one-way-in NODE": ("status", "one-way"),
    "cut n1 n2": ("status", "partial"), "ring NODE": ("status", "partial"), "bridge NODE": ("status", "partial"),
    "chained NODE": ("status", "partial"),
    "slow-link NODE": SLOW_LINKS, "narrow-link NODE": SLOW_LINKS, "lossy NODE": SLOW_LINKS,
    "flaky-handshakes all --share 100%": ("put k v", "cannot connect"),
    "hang-disk NODE": ("status", "NODE: stalled"), "hang-volume NODE": ("status", "NODE: stalled"),
    "slow-disk NODE": ("status", "slow.*disk"), "slow-volume NODE": ("status", "slow.*disk"),
    "fail-disk NODE": ("why", "log-failed|log.*failed"),
    "fill-disk NODE": ("status", "NODE: full"),
    "bit-flip NODE": DAMAGED, "truncate NODE": DAMAGED, "old-copy NODE": DAMAGED,
    "wipe NODE": EMPTIED, "lose-volume NODE": EMPTIED,
    "transfer": ("why", "transfer|hand"),
    "membership NODE": ("member list", r"(?s)\A(?!.*NODE).*voter"),
    "compact": ("get k --rev 1", "compacted"),
    "lag NODE": DOWN,
    "fault NODE slow-apply": ("status", "slow.*apply"),
}
OF_CLIENTS = ("client-cut", "client-loss", "client-reset")


@tier("all", "commands.faults", alone=True)
class Table(Developer):
    def shown(self, line):
        done = self.run_holdfast(*line.split(), *([] if line.startswith("playground") else ["--timeout", "1s"]))
        return done.stdout + done.stderr

    def try_fault(self, order, command, pattern):
        nodes = self.up("--server-flag=--log-bytes-max=65536" + " --secure" * order.startswith("flaky"))
        variables = self.sh('unset HOLDFAST_CERTS; eval "$(holdfast playground env)"; env | grep ^HOLDFAST_')
        self.environment |= dict(each.split("=", 1) for each in variables.split())
        node = self.says("status", r"^(n\d) .* follower ")[1]
        endpoint = next(each["endpoint"] for each in nodes if each["name"] == node)
        order, command, pattern = (each.replace("NODE", node).replace("ENDPOINT", endpoint)
                                   for each in (order, command, pattern))
        self.until(lambda: not re.search(pattern, self.shown(command)), lambda: self.shown(command))
        load = self.spawn("load", "holdfast", "bench", "put", "--rate", "400", "--duration", "60s")
        try:
            if (command, pattern) == DAMAGED:  # an empty log cannot be damaged
                count = f"holdfast get --prefix bench/ --count-only --consistency s --pinned --endpoints {endpoint}"
                self.until(lambda: int(self.sh(count)) >= 20)
            self.assertEqual(self.run_holdfast("playground", *order.split()).stderr, "")
            self.until(lambda: re.search(pattern, self.shown(command)), lambda: self.shown(command))
        finally:
            load.kill()

    def test_each_fault_shows(self):
        for order, effect in EFFECTS.items():
            with self.subTest(order):
                self.try_fault(order, *effect)
            self.sh("holdfast playground down")
            self.environment.pop("HOLDFAST_CERTS", None)


@tier("ci", "commands.client-faults")
class Clients(Developer):
    def test_the_table_lacks_no_fault(self):
        manual = (ROOT / "docs/playground.md").read_text().split("| Fault |")[1].split("| `heal")[0]
        self.assertEqual(set(re.findall(r"(?m)^\| `([a-z-]+)", manual)),
                         {order.split()[0] for order in (*EFFECTS, *OF_CLIENTS)})

    def test_their_faults_hit_both_ports_and_spare_operators(self):
        def etcd(path, timeout):
            member = http.client.HTTPConnection(address, timeout=timeout)
            try:
                member.request("POST", "/v3/" + path, json.dumps({"key": "aw=="} if "kv/" in path else {}))
                return member.getresponse().status == 200
            except OSError:
                return False
            finally:
                member.close()

        def caught():
            return self.sh("holdfast fault --playground")

        clients = (lambda: etcd("kv/range", 0.3),
                   lambda: self.run_program(ETCDCTL, "get", "k", "--endpoints", address,
                                            "--command-timeout=300ms").stdout,
                   lambda: self.run_holdfast("get", "k", "--playground", "--timeout", "300ms").stdout)
        self.up("--nodes 1 --server-flag=--probe-ms=0")
        address = re.search(r"ETCDCTL_ENDPOINTS=([\d.:]+)", self.sh("holdfast playground env"))[1]
        self.sh("holdfast put k v --playground")
        for fault in OF_CLIENTS:
            self.sh(f"holdfast playground {fault} n1")
            for succeeds in clients:
                before = caught()
                while caught() == before:  # a busy machine may time out before the call is sent
                    self.assertFalse(succeeds() and (fault != "client-loss" or caught() == before), fault)
            self.assertTrue(etcd("maintenance/status", 60) and etcd("cluster/member/list", 60), fault)
            self.sh("holdfast status --playground; holdfast playground heal")
            for succeeds in clients:
                self.until(succeeds)

    def test_a_fault_that_can_do_nothing_warns(self):
        self.up("--nodes 1")
        for order, advice in (("flaky-handshakes n1", "--secure"), ("isolate n1", "--nodes"), ("ring n1", "--nodes"),
                              ("slow-link leader", "--nodes"), ("transfer", "--nodes"), ("client-cut n1", "^$"),
                              ("slow-disk n1", "^$"), ("fault n1 fail-dns", "no name"),
                              ("fault n1 hang-dns", "no name"), ("fault n1 slow-dns", "no name")):
            done = self.run_holdfast("playground", *order.split())
            self.assertEqual(done.returncode, int(order.startswith(("isolate", "slow-link"))), done.stderr)
            self.assertRegex(done.stderr, advice)
            self.sh("holdfast playground heal")


@tier("all", "commands.minority", alone=True)
class Minority(Developer):
    def test_a_detour_is_noted_and_can_be_refused(self):
        nodes = {each["name"]: each["endpoint"] for each in self.up()}
        name = re.search(r"(?m)^(n\d) .* follower ", self.sh("holdfast status --playground"))[1]
        put = ("holdfast", "put", "k", "v", "--endpoints", nodes[name], "--timeout")
        self.assertEqual(Terminal(self, *put, "60s").shows("OK").seen.strip(), "OK")
        self.sh(f"""export HOLDFAST_ENDPOINTS={nodes[name]}; holdfast --pinned lock l -- holdfast --pinned put k w
            holdfast --pinned lease timetolive $(holdfast --pinned lease grant 60s | grep -oE '[0-9a-f]{{16}}')
            holdfast playground isolate {name}""")
        self.until(lambda: "no quorum" in self.run_program(*put, "1s", "--pinned").stderr)
        self.assertEqual(self.run_program(*put, "1s", "--pinned").returncode, 4)
        self.assertEqual(self.run_holdfast("get", "k", *put[4:], "1s", "--pinned").returncode, 4)
        Terminal(self, *put, "60s").shows("could not serve (no quorum").shows("--pinned").shows("OK")
        self.assertEqual(self.run_program(*put, "60s").stderr, "")


@tier("all", "commands.cascade", alone=True)
class Cascade(Developer):
    def test_a_burst_outlasts_itself_only_without_shedding(self):
        commands = """holdfast playground narrow-link all --rate 500kB/s
            holdfast playground load --value-size 10kB --rate 30 --burst-rate 150 --duration 12s"""
        goodput = {}  # of the last five seconds, which offer 150 puts
        for flag in ("--no-shedding", "--no-shedding=false"):
            self.up("--keep " + flag)
            seconds = [json.loads(line) for line in self.sh(commands + " -w json").splitlines() if line[0] == "{"]
            self.assertEqual([each["offered"] for each in seconds], [30] * 2 + [150] * 3 + [30] * 7)
            goodput[flag] = sum(each["goodput"] for each in seconds[-5:])
            self.sh("holdfast playground kill-all")
            self.assertEqual(self.run_holdfast("playground", "load", "--duration", "1s").returncode, 1)
            self.sh("holdfast playground down")
        # Without shedding, a few succeed when a change of the leader empties the queue.
        self.assertGreater(goodput["--no-shedding=false"], max(100, 3 * goodput["--no-shedding"]), goodput)


if __name__ == "__main__":
    unittest.main()
