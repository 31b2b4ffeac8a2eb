"""How commands fail: for people, and with -w json. The programs are those in PATH."""
import json
import unittest

from rig import tier
from rig.operated import Operated


@tier("ci", "operations.failures")
class Failures(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment["XDG_STATE_HOME"] = str(self.folder)
        self.start_all()

    def shell(self, line):
        return self.run_program("sh", "-c", f"holdfast {line} </dev/null")

    def test_each_kind_of_failure_is_one_object_of_json(self):
        nobody = f"--endpoints=127.0.0.1:{self.unused_ports.pop()} --timeout 200ms"
        for line in ("frobnicate", "get", "get k --at-time ''", "get k --rev 999", "put k", "txn", "auth enable",
                     "put k v --fence db:5", "lock db -- no-such-command", "trace 00000000000000ff",
                     "guard write --mark m --token 1 f", "playground status", "playground run missing",
                     "snapshot status missing", "snapshot status", "snapshot from-etcd missing out",
                     "watch started --rev 2 -- no-such-command",
                     "snapshot restore missing", "export --snapshot missing", "recover --data-dir missing",
                     f"{nobody} health", f"{nobody} why", f"{nobody} del --prefix k --in-parts"):
            with self.subTest(line):
                plain, done = self.shell(line), self.shell(f"-w json {line}")
                self.assertNotEqual(plain.returncode, 0)
                self.assertFalse(plain.stderr.startswith("{"))
                self.assertEqual(done.returncode, plain.returncode)
                self.assertEqual(json.loads(done.stderr)["error"]["exit_code"], done.returncode)

    def test_the_cause_comes_first(self):
        self.assertRegex(self.shell("lock db -- no-such-command").stderr, '^holdfast: lock: cannot run "no-such')
        self.assertRegex(self.shell("put k v --fence db:5").stderr, "^holdfast: put: stale fencing token: lock 'db'")

    def test_only_a_missing_folder_gets_a_hint_at_prefix(self):
        done = self.shell("get app/")
        self.assertEqual((done.returncode, done.stdout), (3, ""))
        self.assertIn("--prefix", done.stderr)
        self.assertEqual(self.shell("get app").stderr, "")


if __name__ == "__main__":
    unittest.main()
