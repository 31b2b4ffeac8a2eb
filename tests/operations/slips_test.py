"""A slip of a person or a script changes nothing but what it names. The programs are those in PATH."""
import json
import re
import shlex
import subprocess
import unittest

from rig import PATIENCE_S, tier
from rig.namespaces import isolate
from rig.operated import Operated

# A right call of each command that changes something. All that it names is called `annual`.
CHANGES = """put annual v; del annual; edit annual; txn; undo --prefix annual --to 2 --yes; compact --keep-age 9999d
import file keys.jsonl --prefix annual --overwrite; import etcd 127.0.0.1:1 --prefix annual --timeout 10ms
lease grant 1h; lease revoke a; lease keep-alive a --once; lock annual --wait 0 -- true
elect annual v --wait 0 -- true; fence annual --device true --wait 0 -- true
guard write annual --mark annual.mark --token 1
guard run --mark annual.mark --token 1 -- true; guard proxy --mark annual.mark --listen annual --to annual
member add annual --peer-address annual; member promote annual; member remove annual; member replace annual
member update annual; move-leader annual; upgrade; init; resolve 1 1; snapshot save annual
snapshot restore annual --data-dir annual.d; snapshot rewind annual annual.out; snapshot from-etcd annual annual.out
snapshot to-etcd annual annual.out; recover --data-dir annual.d; cert ca --cluster-token t --dir annual.certs
cert member annual --dir annual.certs; cert client annual --dir annual.certs; cert revoke report --dir annual.certs
cert unrevoke a; user add annual --no-password; user passwd annual --no-password; user delete annual
user grant-role annual annual; user revoke-role annual annual; role add annual; role delete annual
role grant-permission annual read annual; role revoke-permission annual read annual; auth enable; auth disable
fault; bench put --prefix annual --duration 10ms --clients 1"""
READS = """get; ls; du; watch; history; export; status; health; matrix; why; trace; page; completion; version; help
lease timetolive; lease list; guard show; member list; snapshot status; user get; user list; role get; role list
auth status"""
MAY_BE_EMPTY = re.compile("--value$|--beside|--server-flag|--etcd-")
BYSTANDERS = ("account", "billing/plan", "db/password", "zone")


def listed(text):
    return re.split("; |\n", text)


class OneMember(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment |= {"XDG_STATE_HOME": str(self.folder / "annual.state"), "EDITOR": "true"}
        self.start_all()
        for key in BYSTANDERS:
            self.do("holdfast", "put", key, "new")

    def call(self, words, text=""):
        return subprocess.run(["holdfast", *words], input=text, cwd=self.folder, capture_output=True, text=True,
                              env={"HOLDFAST_ENDPOINTS": self.addresses["n1"]["client"], **self.environment},
                              timeout=PATIENCE_S)

    def keys(self):
        return [line for line in self.do("holdfast", "export").splitlines()[1:-1] if '"key":"annual' not in line]


@tier("ci", "operations.slips", cost=60)
class EveryFlag(OneMember):
    maxDiff = None

    def entries(self, command, title):
        section = self.call([*command, "--help"]).stdout.partition(f"\n{title}:\n")[2].partition("\nOptions:")[0]
        if title == "Options":
            section = section.partition("\n\n")[0]
        return re.findall(r"^  (\S+)( [A-Z]+\b(?<!REQUIRED)(?![a-z]))?", section, re.M)

    def commands(self, above=()):
        for name, _ in self.entries(above, "Subcommands"):
            below = [] if name in ("help", "version") else list(self.commands((*above, name)))
            yield from below or [(*above, name)]

    def others(self):
        return {"keys": self.keys(), "first": self.do("holdfast", "get", "started", "--rev", "2"),
                "files": sorted(each.name for each in self.folder.iterdir() if not each.name.startswith("annual")),
                "people": [self.do("holdfast", *line.split()) for line in
                           ("user get billing", "role get billing", "member list", "auth status")]}

    def slips(self, command, words):
        """Each is a command line, and whether it must be refused."""
        at = words.index("--") if "--" in words else len(words)
        for i in range(len(command), at):
            if words[i] == "annual":
                yield words[:i] + [""] + words[i + 1:], False
                yield words[:i] + ["annual", "report"] + words[i + 1:], False
        for names, value in self.entries(command, "Options"):
            flag = names.rpartition(",")[2]
            if flag in ("--help", "--write-out"):
                continue
            cut = words.index(flag) if flag in words[:at] else at
            rest = words[cut + (2 if value else 1):] if cut < at else words[at:]
            refuses_empty = bool(value) and not MAY_BE_EMPTY.match(flag)
            for given, is_refused in (([f"{flag}="], flag != "--value"), ([f"{flag}=annual"], not value),
                                      ([flag, "annual", "report"], False), ([flag, "annual report"], False),
                                      ([flag, ""], refuses_empty) if value else ([f"{flag}=1"], True)):
                # Here the flag itself names the other keys.
                if flag != "--from-key" or len(given) == 1:
                    yield words[:cut] + given + rest, is_refused

    def test_nothing_changes_but_what_is_named(self):
        (self.folder / "keys.jsonl").write_text(
            "".join(json.dumps({"key": key, "value": "from the file"}) + "\n" for key in ("annual", *BYSTANDERS)))
        for line in ("user add billing --no-password", "role add billing"):
            self.do("holdfast", *line.split())
        before, tried = self.others(), 0
        for command in self.commands():
            name = " ".join(command)
            lines = [line for line in listed(CHANGES) if f"{line} ".startswith(f"{name} ")]
            # No playground is up or can start, so these can only be refused or fail.
            if command[0] == "playground":
                self.environment["HOLDFASTD"] = "missing"
                lines = [f"{name} --tag annual"]
            self.assertEqual(len(lines), name not in listed(READS), f"say whether `{name}` changes something")
            for words, is_refused in self.slips(command, lines[0].split()) if lines else ():
                done = self.call(words)
                tried += 1
                self.assertIn(done.returncode, [2] if is_refused else range(5), f"{shlex.join(words)}: {done.stderr}")
            if lines and command[0] != "playground":
                self.assertEqual(self.others(), before, name)
                self.call(["del", "annual"])
        self.assertGreater(tried, 1000)


@tier("ci", "operations.slips", cost=60)
class Refusals(OneMember):
    def test_each_refusal_shows_what_was_probably_meant(self):
        before = self.keys()
        for line, text, advice in (
                ("del annual report", "", "--range; for one key, write del 'annual report'"),
                ("del annual report -w json", "", "--range"), ("del --prefix ''", "", "del --all"),
                ("del --from-key ''", "", "del --all"), ("del '' z --range", "", "the key is empty"),
                (r"--hex del '\x00' --from-key", "", "del --all"), ("del zone --all", "", "del --prefix zone"),
                ("del zone --range", "", "KEY and END"), ("del --prefix=db/", "", "write --prefix db/"),
                ("put zone -", "piped", "`put zone < FILE`.*`put zone --value -`"), ("put -- zone -", "x", "--value -"),
                ("compact --keep-age 1", "", "1h"), ("compact --keep-age 1.5", "", "1.5h"),
                ("undo --prefix '' --to 2 --yes", "", "--all"), ("lock job --", "", "no program follows"),
                ("elect chair me -- ''", "", "no program follows"), ("watch zone --", "", "no program follows"),
                ("import file - --prefix --overwrite", "", "needs a value before --overwrite"),
                ("role grant-permission r read --prefix", "", "KEY is required"),
                ("cert ca --cluster-token t --dir=~/keys", "", r'"\$HOME"/keys, or \'./~/keys\''),
                ("snapshot save ~/file", "", "HOME"), ("snapshot restore f --data-dir=~/d", "", "HOME"),
                ("playground up --data=~/store", "", "HOME"), ("export a --prefix=b", "", "two prefixes"),
                ("txn", "\ndel account zz\n", "line 2: .*--range"), ("txn", '\ndel "" --prefix\n', "del --all"),
                ("txn", '\ndel "a"z --range\n', "closing quote"), ("txn", "\nput 'zone'/y\n", "closing quote"),
                ("txn", "\n\nput zone v\n", "line 3: .*never run")):
            done = self.call(shlex.split(line), text)
            self.assertEqual(done.returncode, 2, f"{line}: {done.stderr}")
            self.assertRegex(done.stderr, advice, line)
        for words in (["holdfastd", "--data-dir=~/d"], ["env", "HOLDFAST_DATA_DIR=~/d", "holdfastd"],
                      ["holdfast-jepsen", "run", "--out=~/result"]):
            done = self.run_program(*words)
            self.assertEqual((done.returncode, "no shell has expanded" in done.stderr), (2, True), done.stderr)
        self.assertEqual(self.keys(), before)
        self.assertFalse((self.folder / "~").exists())

    def test_the_advised_forms_do_what_they_say(self):
        for form in ("--prefix=db/", "--prefix db/", "db/ --prefix", "db/"):
            self.assertEqual(self.do("holdfast", "export", *form.split()).splitlines()[-1], '{"exported_keys":1}', form)
        before = self.keys()
        for line, text, deleted in (("del account db --range", "", "2"), ("del --all", "", "5"),
                                    ("del '' --prefix --all", "", "5"), ("txn", "\ndel --all\n", "5"),
                                    ("txn", "\ndel account db --range\n\n\n", "2")):
            revision = json.loads(self.do("holdfast", "get", "zone", "-w", "json"))["header"]["revision"]
            self.assertEqual(self.call(shlex.split(line), text).stdout.split()[-1:], [deleted], line)
            self.do("holdfast", "undo", "--all", "--to", str(revision), "--yes")
            self.assertEqual(self.keys(), before)
        self.do("holdfast", "compact", "--keep-age", "0")


if __name__ == "__main__":
    isolate()
    unittest.main()
