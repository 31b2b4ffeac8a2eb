"""The playground as a development cluster, and the commands that people type at it. The programs are those in PATH."""
import json
import os
import re
import signal
import socket
import subprocess
import unittest
from pathlib import Path

from rig import tier
from rig.operated import Operated
from rig.processes import runs
from rig.terminal import CTRL_C, Terminal


class Developer(Operated):
    def setUp(self):
        super().setUp()
        self.environment |= {"XDG_STATE_HOME": str(self.folder), "TMPDIR": str(self.folder)}
        self.data = self.folder / "holdfast/playground/default/data"
        self.addCleanup(self.sh, "holdfast playground down")

    def sh(self, script):
        return self.do("bash", "-ec", script)

    def up(self, flags=""):
        return json.loads(self.sh(f"holdfast playground up --detach --wait 100s -w json {flags}"))["nodes"]


@tier("ci", "commands.kept")
class Kept(Developer):
    def test_a_deleted_playground_ends_and_leaves_the_next_one_alone(self):
        node, = self.up("--nodes 1")
        supervisor = int(Path(f"/proc/{node['pid']}/stat").read_text().rpartition(") ")[2].split()[1])
        os.kill(supervisor, signal.SIGSTOP)  # so it notices only once the next one runs
        try:
            self.sh("mv holdfast deleted")
            self.up("--nodes 1 --keep")
            self.sh("holdfast put k v --playground")
        finally:
            os.kill(supervisor, signal.SIGCONT)
        self.until(lambda: not runs(supervisor) and not runs(node["pid"]))
        self.sh("holdfast playground down")
        self.up()
        self.assertEqual(self.sh("holdfast get k --playground"), "v\n")

    def test_a_plain_up_brings_back_data_settings_and_ports(self):
        first, = self.up("--nodes 1 --keep --secure --server-flag=--quota-bytes=1GB --server-flag=--log-level=warn")
        self.sh("holdfast put k v --playground; holdfast playground down")
        file = self.data / "cluster.json"  # as 0.5.0 writes it
        file.write_text(re.sub(r'"(is_users_folder|serves_page)":false,', "", file.read_text()))
        self.assertIn("with its kept data", self.run_holdfast("get", "k", "--playground").stderr)
        for wrong in ("--nodes=3", "--server-flag=--nonsense"):
            self.assertEqual(self.run_holdfast("playground", "up", "--detach", wrong).returncode, 1)
        for flags, quota, tls in (("", "1GB", True), ("--server-flag=--quota-bytes=2GB --secure=false", "2GB", False),
                                  ("", "2GB", False)):
            node, = self.up(flags)
            words = Path(f"/proc/{node['pid']}/cmdline").read_text().split("\0")
            self.assertLess({f"--quota-bytes={quota}", "--log-level=warn"}, set(words))
            self.assertEqual(("--certs" in words, node["endpoint"]), (tls, first["endpoint"]))
            self.assertEqual(self.sh("holdfast get k --playground"), "v\n")
            self.assertIn(f"kept in {self.data}", self.sh("holdfast playground down"))
        self.assertIn(f"{self.data} were deleted", self.sh("holdfast playground down --delete"))
        self.assertFalse(self.data.parent.exists())

    def test_up_and_status_say_what_was_kept_and_the_advice_ends_that(self):
        def start(*flags):
            said = self.run_holdfast("playground", "up", "--detach", "--wait=100s", *flags).stderr
            # On a busy disk, a member that was ready may be without a leader for a moment.
            status = self.until(lambda: (it := self.run_holdfast("status", "--playground")).returncode == 0 and it)
            self.sh("holdfast playground down")
            return said, status.stdout

        said, status = start("--nodes=1", "--keep")
        self.assertNotRegex(said + status, "resumed|protections")
        start("--no-shedding", "--server-flag=--stall-reactions=false")
        said, status = start()
        off = "protections off: shedding at n1; stall-reactions at n1"
        self.assertIn(f"resumed the data in {self.data}", said)
        self.assertIn(off, said)
        self.assertIn(f"\n  - {off}\n", status)
        said, status = start(*re.search("the next `up` (.*)", said)[1].split())
        self.assertNotIn("protections", said + status)

    def test_slow_motion_reaches_members_and_shell_but_not_the_next_up(self):
        def is_slow(node):
            process = Path(f"/proc/{node['pid']}")
            return b"--time-scale\x0010" in (process / "cmdline").read_bytes() or \
                b"TIME_SCALE=10" in (process / "environ").read_bytes()

        self.assertTrue(is_slow(self.up("--keep --nodes 1 --slow-motion")[0]))
        env = self.sh("holdfast playground env")
        self.assertIn("export HOLDFAST_TIME_SCALE=10\n", env)
        again = self.sh(f"{env}holdfast playground down >&2; holdfast playground up --detach -w json")
        self.assertFalse(is_slow(json.loads(again)["nodes"][0]))
        self.assertIn("unset HOLDFAST_TIME_SCALE\n", self.sh(f"{env}holdfast playground env"))
        self.assertNotIn("TIME_SCALE", self.sh("holdfast playground env"))

    def test_only_ports_that_are_taken_change(self):
        before = self.up("--keep")
        self.sh("holdfast put k v --playground; holdfast playground down")
        for address in (before[0]["endpoint"], *(each["peer"] for each in before)):
            self.addCleanup(socket.create_server(("127.0.0.1", int(address.split(":")[1]))).close)
        now = self.up()
        self.assertEqual([each["endpoint"] for each in now[1:]], [each["endpoint"] for each in before[1:]])
        self.assertNotIn(before[0]["endpoint"], self.sh("holdfast member list --playground"))
        self.until(lambda: self.run_holdfast("status", "--playground").stdout.startswith("healthy"))
        self.assertEqual(self.sh("holdfast get k --playground"), "v\n")
        self.assertIn("were deleted", self.sh("holdfast playground down --delete"))
        self.assertFalse(self.data.parent.exists())

    def test_it_comes_back_without_a_member_and_the_advice_returns_that(self):
        self.up("--keep")
        self.sh("holdfast put k v --playground")
        for loss in ("holdfast member remove n3 --playground", f"echo damaged >{self.data}/n3/member/IDENTITY"):
            self.sh(f"{loss}; holdfast playground down")
            said = self.sh("holdfast playground up --detach --wait 100s 2>&1")
            self.assertRegex(said, "warning.* n3")
            warning = re.search("warning.* n3.*", said)[0]
            self.assertEqual(self.sh("holdfast get k --playground"), "v\n")
            self.sh("; ".join(re.findall("`(holdfast playground .*?)`", warning)).replace("NAME", "n3"))
            self.until(lambda: self.run_holdfast("status", "--playground").stdout.startswith("healthy, tolerates 1"))

    def test_damage_must_spare_a_majority(self):
        self.up("--keep")
        self.sh("holdfast put k v --playground")
        for before, victim in (("heal", "all"), ("kill n1", "n2")):
            self.sh(f"holdfast playground {before}")
            for fault in ("bit-flip", "truncate", "wipe", "lose-volume", "old-copy"):
                self.assertRegex(self.run_holdfast("playground", fault, victim).stderr, "kept data|keep the data")
        self.until(lambda: self.run_holdfast("playground", "wipe", "n1").returncode == 0)
        self.assertEqual(self.sh("holdfast playground heal >/dev/null; holdfast get k --playground"), "v\n")

    def test_a_named_folder_is_never_deleted(self):
        for folder in (self.folder / "mine", self.data):
            self.up(f"--nodes 1 --data {folder}")
            self.assertIn("is kept", self.sh("holdfast playground down --delete; holdfast playground down --delete"))
            self.assertTrue((folder / "n1/member").is_dir())

    def test_a_named_folder_that_is_kept_comes_back_until_it_is_forgotten(self):
        self.up("--nodes 1 --keep --data mine")
        self.sh("holdfast put k v --playground")
        for flag, keys in (("", "k\n"), ("--delete", "")):
            self.sh(f"holdfast playground down; holdfast playground down {flag}")
            self.up("--nodes 1")
            self.assertEqual(self.sh("holdfast ls --playground"), keys)
        self.assertTrue((self.folder / "mine/n1/member").is_dir())

    def test_a_shell_that_uses_another_playground_must_name_the_one_to_delete(self):
        self.addCleanup(self.sh, "holdfast playground down --tag other")
        self.up("--nodes 1 --keep")
        self.environment["HOLDFAST_ENDPOINTS"] = self.up("--nodes 1 --tag other")[0]["endpoint"]
        self.assertEqual(self.run_holdfast("playground", "down", "--delete").returncode, 2)
        self.assertTrue(self.data.exists())
        self.sh("holdfast playground down --tag other")
        Terminal(self, "holdfast", "get", "k").shows("HOLDFAST_ENDPOINTS does not name")

    def test_a_plain_one_follows_a_secure_one_in_one_shell(self):
        self.sh("""for flag in --secure ''; do holdfast playground up --nodes 1 --detach $flag
            holdfast put a 1 --playground; eval "$(holdfast playground env)"; holdfast put a 2
            holdfast playground down; done; test -z "$ETCDCTL_CERT" """)


@tier("all", "commands.typed", alone=True)
class Typed(Developer):
    def setUp(self):
        super().setUp()
        self.node, = self.up("--nodes 1")
        self.environment["HOLDFAST_ENDPOINTS"] = self.node["endpoint"]

    def test_only_the_flag_chooses_the_playground(self):
        del self.environment["HOLDFAST_ENDPOINTS"]  # now they name no member
        self.assertEqual(self.sh("holdfast lock l --playground -- holdfast put k v"), "OK\n")
        self.assertEqual(self.run_holdfast("del", "--playground", "default", "z").returncode, 2)
        self.assertEqual(self.run_holdfast("get", "k", "--playground-tag", "other").returncode, 4)
        self.assertNotIn("playground", self.run_holdfast("get", "k", "--timeout=1").stderr)
        terminal = Terminal(self, "holdfast", "get", "k").shows("add --playground").shows("playground env")
        self.assertEqual(terminal.exit_code(), 4)
        self.assertNotIn("playground up", terminal.seen)
        Terminal(self, "holdfast", "watch", "k").shows("add --playground")

    def test_a_terminal_gets_letters_and_a_pipe_gets_escapes(self):
        lease = re.search("[0-9a-f]{16}", self.sh("holdfast lease grant 10m"))[0]
        self.sh(f"holdfast put Zürich/a ü; holdfast del Zürich/a; holdfast put Zürich/b $'ü\\e' --lease {lease}")
        for line in ("history --prefix Zürich/", f"lease timetolive {lease} --keys",
                     "undo --prefix Zürich/ --to 3 --dry-run --list"):
            with self.subTest(line):
                terminal = Terminal(self, "holdfast", *line.split()).shows("Zürich/")
                self.assertEqual(terminal.exit_code(), 0)
                self.assertNotRegex(terminal.seen, r"\\xc3|\x1b")
                self.assertIn(r"Z\xc3\xbcrich/", self.sh(f"holdfast {line}"))
                Terminal(self, "holdfast", "--hex", *line.split()).shows(r"Z\xc3\xbcrich/")

    def test_a_scenario_writes_below_its_own_prefix_and_leaves_nothing(self):
        self.sh("printf '500ms heal\\n' >s; holdfast playground run s --clients 2")
        self.assertEqual(self.sh("holdfast ls"), "")
        keys = {line.split()[3].split("/")[0] for line in self.sh("holdfast history --prefix ''").splitlines()}
        self.assertEqual(keys, {"holdfast-playground"})

    def test_an_initial_watch_misses_and_repeats_nothing_beside_a_writer(self):
        self.spawn("writer", "holdfast", "bench", "put", "--key-space=5", "--clients=4", "--duration=60")
        self.until(lambda: self.sh("holdfast get --prefix bench/ --count-only") == "5\n")
        with subprocess.Popen("holdfast watch --prefix bench/ --initial -w json".split(), env=self.environment,
                              stdout=subprocess.PIPE) as watch:
            batches = [json.loads(watch.stdout.readline()) for _ in range(50)]
            watch.kill()
        versions = {each["kv"]["key"]: each["kv"]["version"] for each in batches[0]["events"]}
        for item in (each["kv"] for batch in batches[1:] for each in batch["events"]):
            versions[item["key"]] += 1
            self.assertEqual(item["version"], versions[item["key"]])

    def test_an_initial_watch_keeps_a_file_current(self):
        put = "head -c 300000 /dev/urandom >value; holdfast put k <value"
        self.sh(f"{put}; holdfast put other v; holdfast compact 3")
        self.spawn("watch", "holdfast", "watch", "k", "--initial", "--no-value-variable", "--",
                   "sh", "-c", "cat $HOLDFAST_WATCH_VALUE_FILE >f")
        for _ in range(2):
            self.until(lambda: (self.folder / "f").read_bytes() == (self.folder / "value").read_bytes())
            self.sh(put)

    def edit(self, script):
        self.environment["VISUAL"] = f"sh -c '{script}'"
        return self.run_holdfast("edit", "k", "--timeout=5")

    def test_edit_stores_only_a_change_and_keeps_the_lease(self):
        self.assertEqual(self.edit("echo a >$0").stdout + self.sh("holdfast get k --raw"), "OK\na\n")
        self.sh("holdfast put k blue --ttl 10m; holdfast put plain v; holdfast put folder/k v --ttl 1h")
        self.assertEqual(self.edit("echo >>$0").stdout, "unchanged\n")
        self.assertEqual(self.edit("echo green >$0").stdout + self.sh("holdfast get k --raw"), "OK\ngreen")
        self.assertRegex(self.sh("holdfast ls -l --ttl"), r"TTL +KEY\n.* - +folder/\n.* [56]\d\ds +k\n.* - +plain\n")
        entries = json.loads(self.sh("holdfast ls --ttl -w json"))["entries"]
        self.assertEqual(["remaining_ms" in each for each in entries], [False, True, False])
        self.assertEqual(list(self.folder.glob("holdfast-edit-*")), [])

    def test_edit_never_loses_the_text(self):
        for script, code, left in (("holdfast put k theirs", 3, "theirs"), ("holdfast del k", 3, ""),
                                   ("false", 1, "old"), ("head -c 2000000 /dev/zero >>$0", 1, "old"),
                                   ("holdfast playground down", 4, "")):
            with self.subTest(script):
                self.sh("holdfast put k old")
                done = self.edit(f"echo mine >$0; {script}")
                self.assertEqual(done.returncode, code, done.stderr)
                self.assertEqual(Path(re.search(r"Your text is in (\S+)", done.stderr)[1]).read_text()[:4], "mine")
                self.assertEqual(self.run_holdfast("get", "k", "--raw", "--playground").stdout, left)

    def test_ctrl_c_belongs_to_the_editor(self):
        self.environment["VISUAL"] = "sh -c 'trap \"\" INT; echo open; head -1 >$0'"
        terminal = Terminal(self, "holdfast", "edit", "k").shows("open").type(CTRL_C).shows("^C").type("typed\n")
        self.assertEqual((terminal.exit_code(), self.sh("holdfast get k --raw")), (0, "typed\n"))

    def test_the_shown_undo_takes_back_exactly_that_delete(self):
        for flags in ((), ("--in-parts",)):
            self.sh("for k in 1 2 3; do holdfast put 'a b/'$k old; done; holdfast del 'a b/3'")
            terminal = Terminal(self, "holdfast", "del", "--prefix", "a b/", *flags)
            self.assertEqual(terminal.exit_code(), 0)
            self.sh("holdfast put 'a b/2' new; echo y | " + re.search("holdfast undo .*", terminal.seen)[0])
            self.assertEqual(self.sh("holdfast get --prefix a"), "a b/1\nold\na b/2\nnew\n")
        self.assertEqual(self.run_holdfast("del", "--prefix", "a").stderr, "")
        self.assertEqual(Terminal(self, "holdfast", "get", "k").shows("no such key").exit_code(), 3)

    def test_a_watched_status_outlasts_the_cluster(self):
        terminal = Terminal(self, "holdfast", "status", "--watch").shows("healthy")
        self.sh("holdfast playground kill n1")
        self.assertEqual(terminal.shows("unavailable").type(CTRL_C).exit_code(), 0)

    def test_the_tab_key_in_bash(self):
        self.sh("holdfast put app/color/x 1; holdfast put user:alice 2; holdfast put 'odd $(touch ran)*' 3")
        self.environment |= {"HISTFILE": "", "COLUMNS": "500"}
        shell = Terminal(self, "bash", "--norc").type("source <(holdfast completion bash); stty cols 500\n")
        for typed, wanted in (("get a\t\t\t", "get app/color/x "), ("del user:a\t", "del user:alice "),
                              ("edit odd\\ \t", r"edit odd\ \$\(touch\ ran\)\* "), ("move-leader \t", "leader n1 "),
                              (f"--endpoints={self.node['endpoint']} ls u\t", "ls user:alice "),
                              ("playground kill n\t", "kill n1 "), ("playground run log-sync-nev\t", "never-returns ")):
            shell.type(f"holdfast {typed}").shows(wanted).type("\x15")
        self.assertFalse((self.folder / "ran").exists())

    def test_completion_never_prompts_or_waits(self):
        self.sh("holdfast put k v; holdfast playground pause n1")
        for words in ("get --user u k", "get --timeout 1h k", "move-leader --timeout 1h n"):
            terminal = Terminal(self, "holdfast", "completion", "bash", "--", *words.split())
            self.assertEqual((terminal.exit_code(), terminal.seen), (0, ""))
        self.sh("holdfast playground heal")


if __name__ == "__main__":
    unittest.main()
