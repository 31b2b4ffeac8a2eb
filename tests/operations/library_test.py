"""Each public call of the C++ library, through each event in the life of a service. And the example of a service."""
import re
import signal
import subprocess
import unittest

from rig import PATIENCE_S, tier
from rig.operated import NAMES, Operated


CALLS = ["put", "del", "del_range", "compare_and_swap", "update", "write", "write_async", "get", "serializable",
         "get_range", "get_timed", "get_at", "read", "read_async", "grant", "lock", "watch"]
OF_HANDLES = ["next", "proclaim"]  # which `hold` has made before the event
DEFAULT_MS = 5000


class Program:
    """library_calls.cc, which is given the address of n1 alone, or `endpoints`."""

    def __init__(self, test, timeout_ms=40_000, certs=(), endpoints=None):
        endpoints = endpoints or test.addresses["n1"]["client"]
        self.test, self.name = test, f"program-{timeout_ms}"
        with open(test.folder / f"{self.name}.log", "wb") as log:
            self.process = subprocess.Popen(["library-calls", endpoints, str(timeout_ms), *certs],
                                            cwd=test.folder, stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)
        self.asked_at = {}
        test.addCleanup(self.process.communicate)
        test.addCleanup(self.process.kill)

    def ask(self, *names):
        self.asked_at |= dict.fromkeys(names, len(self.test.log(self.name)))
        self.process.stdin.write(" ".join(names).encode() + b"\n")
        return self

    def result(self, name):
        def said():
            return self.test.log(self.name)[self.asked_at[name]:]
        return self.test.until(lambda: re.search(rf"(?m)^{name} (.*)\n", said()), said)[1]

    def expect(self, result, *names):
        results = {name: self.result(name) for name in names}
        self.test.assertEqual({name: said for name, said in results.items() if said.split()[0] != result}, {})
        return self

    def gets(self, result, *names):
        return self.ask(*names).expect(result, *names)

    def exit(self):
        self.process.stdin.close()
        self.process.stdin = None
        self.test.assertEqual(self.process.wait(PATIENCE_S), 0, self.test.log(self.name))


class Members(Operated):
    def start_one(self, *flags):
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all(*flags)

    def stop_all(self):
        for name in list(self.members):
            self.stop(name, signal.SIGKILL)

    def keys(self, prefix):
        return self.do("holdfast", "get", prefix, "--prefix", "--keys-only").split()

    def kill_leader(self):
        leader = self.says("status", r"^healthy.*led by (n\d)")[1]
        self.stop(leader, signal.SIGKILL)
        return leader


@tier("ci", "library.table", cost=60)
class Table(Members):
    def test_its_one_endpoint_dies(self):
        self.start_all()
        program = Program(self).gets("ok", "put")
        self.stop("n1", signal.SIGKILL)
        program.gets("ok", "hold").gets("ok", *CALLS, *OF_HANDLES).exit()

    def test_an_outage_longer_than_a_ttl(self):
        self.start_one()
        patient = Program(self).gets("ok", "hold")
        self.stop_all()
        patient.ask(*CALLS, *OF_HANDLES)
        Program(self, DEFAULT_MS).gets("unavailable", *CALLS).exit()  # update() takes its 5 s
        patient.gets("long", "silence")
        self.start("n1")
        patient.expect("ok", *CALLS, *OF_HANDLES).gets("short", "silence").exit()

    def test_a_restore(self):
        self.start_all()
        self.do("holdfast", "snapshot", "save", "backup")
        program = Program(self).gets("ok", "hold").ask("standby", "lock_lost", "lease_lost")
        self.until(lambda: self.run_holdfast("get", "app/held/", "--prefix").stdout)
        self.stop_all()
        cluster = ",".join(f"{name}={at['peer']}@{at['client']}" for name, at in self.addresses.items())
        for name in NAMES:
            self.do("rm", "-r", name)
            self.do("holdfast", "snapshot", "restore", "backup", "--name", name, "--data-dir", name,
                    "--cluster-token", "restored", "--initial-cluster", cluster)
            self.start(name, token="restored")
        program.expect("other-history", "standby", "lock_lost", "lease_lost")
        program.gets("other-history", *CALLS, "next").gets("fenced", "proclaim").exit()
        self.assertEqual(self.run_holdfast("get", "app/", "--prefix").stdout, "")

    def test_a_recovery(self):
        self.start_one()
        program = Program(self).gets("ok", "hold").gets("ok", "next")
        self.stop_all()
        self.recover("n1")
        self.start_all()
        program.gets("other-history", *CALLS, "next", "lock_lost")
        self.assertIn("generation", program.result("next"))
        program.exit()

    def test_a_user_with_one_prefix_at_the_exit_of_the_process(self):
        self.do("sh", "-ec", "holdfast cert ca --cluster-token operated; holdfast cert member n1;"
                             "holdfast cert client root; holdfast cert client app")
        self.environment["HOLDFAST_CERTS"] = "certs/root"
        self.start_one("--certs", "certs")
        for line in ("user add root --no-password", "user add app --no-password", "role add app",
                     "role grant-permission app readwrite --prefix app/", "user grant-role app app", "auth enable"):
            self.do("holdfast", *line.split())
        program = Program(self, certs=["certs/app"]).gets("ok", "hold")
        self.stop("n1")  # so that each connection needs a new handshake
        self.start_all("--certs", "certs")
        program.ask("at-exit", *CALLS, *OF_HANDLES).exit()
        program.expect("ok", *CALLS, *OF_HANDLES)
        self.assertFalse({"app/held", "app/registered"} & set(self.keys("app/")))

    def test_a_lack_of_descriptors_is_an_error(self):
        self.start_one()
        Program(self).gets("ok", "no_descriptors").exit()


@tier("all", "library.services", alone=True)
class Services(Members):
    def grows(self, key):
        def count():
            return int(self.run_holdfast("get", key).stdout or 0)
        before = self.until(count)
        self.until(lambda: count() > before + 2)

    def test_a_counter_stays_exact(self):
        self.start_all()
        threads = [f"count{number}" for number in range(8)]
        program = Program(self).ask(*threads)
        for _ in range(3):
            self.grows("app/count")
            self.start(self.kill_leader())
        self.do("holdfast", "put", "app/stop", "now")
        applied = sum(int(program.result(each)) for each in threads)
        self.assertEqual(int(self.do("holdfast", "get", "app/count")), applied)
        program.exit()

    def test_the_example(self):
        self.start_all()
        services = {name: self.spawn(name, "example-service", self.addresses["n1"]["client"], name) for name in "ab"}
        self.grows("service/count")
        self.kill_leader()
        self.grows("service/count")
        self.stop_all()
        for name in services:
            self.logs(name, "the lease may have expired")
        self.start_all()
        self.do("holdfast", "put", "service/config/step", "10")
        self.until(lambda: "added 10" in self.log("a") + self.log("b"))
        for name in services:
            self.logs(name, r"may have expired[\s\S]*\nregistered")
        self.assertEqual(self.keys("service/instances/"), ["service/instances/a", "service/instances/b"])
        leader = self.until(lambda: self.run_holdfast("get", "service/leader").stdout.strip())
        for name in sorted(services, key=leader.__eq__):  # the standby first, which waits in lock()
            services[name].terminate()
            self.assertEqual(services[name].wait(PATIENCE_S), 0)
        self.assertEqual(self.keys("service/"), ["service/config/step", "service/count"])


if __name__ == "__main__":
    unittest.main()
