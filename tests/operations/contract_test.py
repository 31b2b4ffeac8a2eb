"""What every command of the programs in PATH promises. The commands come from --help, so none is left out.

messages.golden has what they say. GOLDEN_REWRITE=1 writes it anew; then read the difference.
"""
import functools
import os
import re
import shlex
import signal
import socket
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig import PATIENCE_S, tier
from rig.operated import Operated
from rig.terminal import CTRL_C, CTRL_D, Terminal

GOLDEN = Path(__file__).with_name("messages.golden")


def lines(text):
    return [f"holdfast {each}" for each in re.split(r"; |\n", text)]


# Each command needs a line in one of these lists. In this order they work on a new cluster, where that is possible.
NEED_QUORUM = lines("""put k v; get k; edit k; ls; du; txn; history k; resolve 1 1; export; del k; compact 2
undo --prefix k --to 2 --yes; lease grant 600 --id 1f; lease timetolive 1f; lease list; lease keep-alive 1f --once
lease revoke 1f; lock l --wait 1s; elect e me --wait 1s; lock started --listen; member list; move-leader n1
member add n9 --learner --peer-address 127.0.0.1:9; member update n9 --client-address 127.0.0.1:10
member replace n9; member promote n9; member remove n9; snapshot save s.snap; import file keys.jsonl
import etcd ETCD --prefix none/; user add u --no-password; user passwd u --no-password; role add r
role grant-permission r read k; user grant-role u r; user get u; user list; role get r; role list
role revoke-permission r read k; user revoke-role u r; role delete r; user delete u; auth disable; auth enable
cert unrevoke 1F; bench put --clients 1 --duration 100ms; upgrade finalize; fence f --device true --wait 1s""")
NEED_A_MEMBER = lines("status; health; matrix; why; trace; fault; auth status; page; init --timeout 1s")
WAIT_FOR_A_CLUSTER = lines("watch started --initial; status --watch")
NEED_NO_CLUSTER = [*lines("""version; help; completion bash; cert ca --cluster-token t; cert member n1; cert client c
cert revoke c; guard write --mark m --token 1 f; guard show --mark m; guard run --mark m --token 1 -- echo ran
snapshot status s.snap; snapshot rewind s.snap r.snap --to-rev 2; snapshot to-etcd s.snap e.db
snapshot from-etcd e.db f.snap
snapshot restore s.snap --name n1 --data-dir d --cluster-token t --initial-cluster n1=127.0.0.1:9
recover --data-dir d --reason test --i-accept-the-loss-of-unreplicated-writes"""), "holdfastd --example-config",
    "holdfast-sim --seed 1 --short", "holdfast-jepsen list", "holdfast-jepsen generate --operations 10",
    "holdfast-jepsen run --duration 2s --out run", "holdfast-jepsen report run",
    "holdfast-jepsen check run/history.jsonl"]
# What each says once it runs, and its exit code after ctrl-C.
RUN_UNTIL_CTRL_C = {
    "holdfast watch started --initial": ("yes", 130), "holdfast status --watch": ("healthy", 0),
    "holdfast lock a": ("token", 0), "holdfast elect b me": ("token", 0), "holdfast lock c --listen": ("nobody", 0),
    "holdfast lease keep-alive 2f": ("TTL", 0), "holdfast page": ("http", 0),
    "holdfast guard proxy --mark m --listen 127.0.0.1:0 --to 127.0.0.1:9": ("127.0.0.1:9", 0),
    "holdfast playground up --nodes 1": ("End it", 0)}
TAKE_LONG = ["holdfast-jepsen suite ci --out suite", "holdfast-jepsen run --duration 60s --out run",
             "holdfast-sim --seeds 1..100000 --short --each", "holdfast bench put --duration 60s"]
SLIPS = [*lines("""member; gte k; help gte; import keys.jsonl; playground start n1; get --prefx app/; get a --json
get a -prefix; get a --limit; get a --limit many; get a --limit 1 --limit 2; get a --prefix=app/; put a b c
put opts -Xmx2g; put k -hello; put k --version; lock db ./backup.sh; watch k --filter x; bench put --clients 0
lock db --ttl soon -- true; lock db --ttll 5 -- df -h; lock -- df -h; fence f -- true; del --playground dev k
heal; get k --tag dev; get k --playground=dev; playground down --tag a --playground-tag b
member add; snapshot restore f; get k --playground --endpoints a:1; get k --playground; playground kill n1"""),
    "holdfastd", "holdfastd --nmae n1", "holdfast-jepsen", "holdfast-jepsen run --nemisis kill",
    "holdfast-sim --nodes 8"]


@functools.cache
def commands():
    """The help of each command that has no commands below it, by its words."""
    found, left = {}, ["holdfast", "holdfastd", "holdfast-jepsen", "holdfast-sim"]
    for name in left:
        text = subprocess.run([*name.split(), "--help"], capture_output=True, text=True, check=True).stdout
        below = re.findall(r"^  (\S+)", text.partition("\nSubcommands:\n")[2].partition("\n\n")[0], re.M)
        left += [f"{name} {each}" for each in below if each != "help"]
        if not below:
            found[name] = text
    return found


class Contract(Operated):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.environment |= {"XDG_STATE_HOME": str(self.folder), "VISUAL": "true",
                             "HOLDFAST_ENDPOINTS": self.addresses["n1"]["client"]}
        (self.folder / "keys.jsonl").write_text('{"key":"imported","value":"v"}\n')

    def words(self, line):
        return shlex.split(line.replace("ETCD", self.addresses["n1"]["etcd"]))

    def call(self, line, stdout=subprocess.PIPE):
        return subprocess.run(self.words(line), input="\nput t 1\n", stdout=stdout, stderr=subprocess.PIPE, text=True,
                              cwd=self.folder, env=self.environment, timeout=PATIENCE_S)

    def all_fail(self, title, typed):
        """Compares their messages with a section of the golden file. Commands that say the same share an entry."""
        entries = {}
        with ThreadPoolExecutor(4) as pool:
            for line, done in zip(typed, pool.map(self.call, typed), strict=True):
                self.assertGreater(done.returncode, 0, line)
                text = re.sub(r"127\.0\.0\.1:\d{5}", "ADDRESS", done.stderr or done.stdout.partition("\n")[0] + "\n")
                text = re.sub(r"\b[\d.]+ m?s\b", "TIME", re.sub(r"\b[0-9a-f]{16}\b", "ID", text))
                text = re.sub(r"^holdfast: [a-z]+([ -][a-z]+){0,2}: ", "holdfast: COMMAND: ", text, flags=re.M)
                entries.setdefault(f"{text}[exit code {done.returncode}]\n\n", []).append(f"$ {line}\n")
        said = "".join("".join(same) + text for text, same in entries.items())
        sections = dict(re.findall(r"^## (.*?)\n\n(.*?)(?=^## |\Z)", GOLDEN.read_text(), re.M | re.S))
        if os.environ.get("GOLDEN_REWRITE"):
            sections[title] = said
            GOLDEN.write_text("".join(f"## {name}\n\n{text}" for name, text in sorted(sections.items())))
        self.assertEqual(said, sections.get(title))


@tier("ci", "commands.usage")
class Usage(Contract):
    def refuses(self, name, rest, *wanted):
        with self.subTest(f"{name} {rest}"):
            done = self.call(f"{name} {rest}")
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            for each in wanted:
                self.assertIn(each, done.stderr.splitlines()[0])
            self.assertIn(f"Usage: {name} ", done.stderr)

    def test_each_command_has_a_line(self):
        typed = [*NEED_QUORUM, *NEED_A_MEMBER, *NEED_NO_CLUSTER, *RUN_UNTIL_CTRL_C, *TAKE_LONG]
        self.assertGreater(len(commands()), 100)
        for name in commands():
            self.assertTrue("playground" in name or any(f"{each} ".startswith(f"{name} ") for each in typed), name)

    def test_each_slip_is_named(self):
        for name, text in commands().items():
            flag, has_value = re.findall(r"^  (?:-\w,)?(--[\w-]+)( [A-Z]+\b)?", text, re.M)[-1]
            self.refuses(name, f"{flag}x", f"did you mean {flag}?")
            for data in ("-Xmx2g", "-hello"):
                self.refuses(name, data, data, *["put -- before it"] * ("Positionals:" in text))
            if has_value:
                self.refuses(name, flag, f"{flag} needs a value")
            if required := re.findall(r"^  (\S+) (?:[A-Z]+ )?REQUIRED", text, re.M):
                self.refuses(name, "", *required, "required")

    def test_help_that_is_lost_is_a_failure(self):
        with open("/dev/full", "w") as full:
            for name in commands():
                self.assertEqual(self.call(f"{name} --help", full).returncode, 1, name)

    def test_messages(self):
        self.all_fail("Slips", SLIPS)

    def test_no_playground(self):
        for name, text in commands().items():
            if "playground" in name and name.split()[2] not in ("up", "down", "run", "power"):
                done = self.call(name + " n1" * text.count(" REQUIRED"))
                self.assertIn(done.returncode, (1, 4), name + done.stderr)
                self.assertIn("`holdfast playground up` starts one", done.stderr)

    def test_a_missing_parent_of_the_data_directory_is_named_and_not_made(self):
        for path in ("data/n1", "data/n1/"):
            done = self.call(f"holdfastd --name n1 --data-dir {path} --cluster-token t "
                             "--initial-cluster n1=127.0.0.1:9")
            self.assertEqual(done.returncode, 2)
            self.assertIn("data/ does not exist", done.stderr)
        self.assertFalse((self.folder / "data").exists())


@tier("all", "commands.outages", alone=True)
class Outages(Contract):
    def test_no_cluster(self):
        self.all_fail("No cluster", NEED_QUORUM + NEED_A_MEMBER)

    def test_no_quorum(self):
        self.start_all()
        for name in ("n2", "n3"):
            self.stop(name, signal.SIGKILL)
        self.says("status", "the quorum is lost")
        self.all_fail("No quorum", NEED_QUORUM)

    def test_ctrl_c_before_the_answer(self):
        for line in set(NEED_QUORUM + NEED_A_MEMBER) - {"holdfast lock started --listen"}:
            with self.subTest(line), socket.create_server(("127.0.0.1", 0)) as silent:
                silent.settimeout(PATIENCE_S)
                self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["etcd"] = "%s:%d" % silent.getsockname()
                words = self.words(line.removesuffix(" --timeout 1s"))
                terminal = Terminal(self, *words, "--timeout=60", "--dial-timeout=60")
                terminal.type("\nput t 1\n" + CTRL_D)
                with silent.accept()[0]:
                    self.assertEqual(terminal.type(CTRL_C).exit_code(), 130, terminal.seen)


class OneMember(Contract):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment["HOLDFAST_TIMEOUT"] = "30s"
        self.start_all()


@tier("all", "commands.outages", alone=True)
class Output(OneMember):
    def test_output_that_is_lost_is_a_failure(self):
        (self.folder / "s.scenario").write_text("100ms heal\n")
        self.addCleanup(self.call, "holdfast playground down")
        playground = [f"holdfast playground {each}" for each in (
            "up --nodes 1 --detach", "status", "env", "page", "logs n1", "heal", "run s.scenario", "share n1", "down")]
        refused = ("holdfast auth enable",)  # there is no user root
        with open("/dev/full", "w") as full:
            for line in NEED_QUORUM + NEED_A_MEMBER + WAIT_FOR_A_CLUSTER + NEED_NO_CLUSTER + playground:
                with self.subTest(line):
                    done = self.call(line, full)
                    self.assertGreater(done.returncode, 0)
                    self.assertRegex(done.stderr, "." if line in refused else "cannot be written|No space left")

    def test_ctrl_c_in_long_work(self):
        for line in TAKE_LONG:
            with self.subTest(line):
                self.assertNotEqual(Terminal(self, *self.words(line)).shows(" ").type(CTRL_C).exit_code(), 0)


@tier("ci", "commands.usage")
class Keyboard(OneMember):
    def test_ctrl_c_is_the_usual_end_of_some(self):
        self.do("holdfast", "lease", "grant", "600", "--id", "2f")
        for line, (text, code) in RUN_UNTIL_CTRL_C.items():
            with self.subTest(line):
                self.assertEqual(Terminal(self, *self.words(line)).shows(text).type(CTRL_C).exit_code(), code)

    def test_a_holder_that_wakes_late_has_the_code_of_its_interrupted_program(self):
        for line in lines("lock a; elect b me; fence c --device true") * 3:  # each must also release its lock
            with self.subTest(line):
                terminal = Terminal(self, *self.words(line), "--ttl=10m", "--", "sh", "-c",
                                    "echo pid $$ runs; exec sleep 60")
                child = re.search(r"pid (\d+)", terminal.shows(" runs").seen)[1]
                terminal.process.send_signal(signal.SIGSTOP)
                os.waitpid(terminal.process.pid, os.WUNTRACED)
                terminal.type(CTRL_C)
                self.until(lambda child=child: ") Z" in Path(f"/proc/{child}/stat").read_text())
                terminal.process.send_signal(signal.SIGCONT)
                self.assertEqual(terminal.exit_code(), 130)

    def test_input_is_asked_for_and_ends_by_one_key(self):
        self.do("holdfast", "put", "started", "again")
        for line, prompt, text in (("put k", "ctrl-D", "v\n"), ("txn", "ctrl-D", "\nput a b\n"),
                                   ("guard write --mark m --token 1 f", "ctrl-D", "v\n"),
                                   ("import file -", "ctrl-D", '{"key":"i","value":"v"}\n'),
                                   ("undo --prefix started --to 2", "[y/N]", "y\n"),
                                   ("user add u", "password", None), ("get k --user u", "Password", None)):
            for keys in (CTRL_C, CTRL_D, *([text + CTRL_D] if text else [])):
                with self.subTest(line, keys=keys):
                    terminal = Terminal(self, "holdfast", *line.split()).shows(prompt).type(keys)
                    self.assertIn(terminal.exit_code(), {CTRL_C: [130], CTRL_D: [1, 2]}.get(keys, [0]), terminal.seen)
                    self.assertTrue(terminal.echoes())

    def test_data_after_two_dashes_is_no_flag(self):
        for data in ("-Xmx2g", "-hello", "--help", "--version", "--playground", "get"):
            self.do("holdfast", "put", "--", data, data)
            self.do("holdfast", "put", "k", "--", data)
            for key in (data, "k"):
                self.assertEqual(self.do("holdfast", "get", "--raw", "--", key), data)


if __name__ == "__main__":
    unittest.main()
