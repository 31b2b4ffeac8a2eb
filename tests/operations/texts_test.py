"""What users have named stays one word and one line, and no reader takes an endless file."""
import re
import shlex
import unittest

from rig import tier
from rig.namespaces import isolate
from rig.terminal import Terminal
from slips_test import OneMember


@tier("ci", "operations.texts")
class Texts(OneMember):
    def test_a_suggested_command_has_each_name_as_one_word(self):
        for folder in ("report data", "it's;touch made", "$(touch made)"):
            (self.folder / folder).mkdir()
            (self.folder / folder / "mark").write_text("damaged")
            (self.folder / "report").write_text("precious")
            guard = ["guard", "run", "--mark", f"{folder}/mark", "--token", "99", "--", "true"]
            self.do("sh", "-c", re.search("holdfast lock NAME .*", self.call(guard).stderr)[0])
            self.assertEqual(self.call(guard).returncode, 0)
            self.assertEqual([(self.folder / name).exists() for name in ("report", "made")], [True, False])
        said = self.call(["member", "add", "rack 1;n2", "--peer-address", "0.0.0.0:9", "--learner", "-w", "json"])
        self.assertEqual(shlex.split(re.search("`(holdfast member update .*?)`", said.stderr)[1])[3], "rack 1;n2")

    def test_a_key_is_one_line_on_a_terminal(self):
        self.do("holdfast", "put", "app/a\nb", "c\nd")
        self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["client"]
        for line, shown in (("ls app/", "app/a\\x0ab\n"), ("get --prefix app/", "app/a\\x0ab\nc\nd\n"),
                            ("watch --prefix app/ --initial", "PUT\napp/a\\x0ab\nc\nd\n")):
            Terminal(self, "holdfast", *line.split()).shows(shown)
        self.assertEqual(self.do("holdfast", "get", "--prefix", "app/"), "app/a\nb\nc\nd\n")

    def test_a_name_may_have_a_colon_where_it_can_hold_no_password(self):
        self.assertEqual(self.call(["user", "add", "alice:secret"]).returncode, 2)
        self.do("holdfast", "user", "add", "system:backup", "--no-password")
        self.assertEqual(self.call(["user", "passwd", "system:backup", "--new-password-file", "-"], "pw").returncode, 0)
        self.enable_users()
        self.assertIn("system:backup", self.do("holdfast", "--user", "system:backup", "user", "get", "system:backup"))

    def test_an_endless_file_is_refused(self):
        self.do("sh", "-c", "echo '{\"process\": 0, \"type\": \"invoke\", \"f\": \"read\"}' >long")
        self.do("truncate", "--size", "5G", "long")
        for line, says in (("holdfast-jepsen check /dev/zero", "a zero byte"), ("yes | holdfast-jepsen check -", "map"),
                           ("holdfast-jepsen check long", "4 GiB"), ("holdfast playground run /dev/zero", "16 MiB"),
                           ("holdfast-sim --scenario /dev/zero", "16 MiB"),
                           ("holdfast get a --user a --password-file /dev/zero", "64 KiB")):
            done = self.run_program("sh", "-c", f"ulimit -t 10; {line}")
            self.assertIn(done.returncode, (1, 2), line)
            self.assertIn(says, done.stdout + done.stderr, line)


if __name__ == "__main__":
    isolate()
    unittest.main()
