"""The scripts of docs/recipes.md, as they stand there. The programs are those in PATH."""
import contextlib
import os
import re
import signal
import sys
import unittest

from rig import PATIENCE_S, ROOT, tier
from rig.operated import Operated

PAGE = (ROOT / "docs/recipes.md").read_text()
LANGUAGES = ("sh", "python")


def blocks(text, language):
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.M | re.S)


def command(heading, language, number=0):
    script = blocks(PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0], language)[number]
    if language == "sh":
        return "bash", "-c", script, "recipe"
    return sys.executable, "-c", blocks(PAGE, "python")[0] + script


@tier("all", "operations.recipes")
class Recipes(Operated):
    def setUp(self):
        super().setUp()
        self.environment.update(
            no_proxy="*", PYTHONPATH=str(ROOT / "examples/etcd"), PYTHONDONTWRITEBYTECODE="1", HOLDFAST_TIMEOUT="30s",
            ETCDCTL_ENDPOINTS=",".join(at["etcd"] for at in self.addresses.values()),
            HOLDFAST_ENDPOINTS=",".join(at["client"] for at in self.addresses.values()))
        self.start_all()

    def begin(self, log, *words):
        """The script ends with all that it has started."""
        process = self.spawn(log, *words, start_new_session=True)
        self.addCleanup(self.end, process)
        return process

    @staticmethod
    def end(process):
        with contextlib.suppress(ProcessLookupError):
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def program(self, name, text):
        (self.folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.folder / name).chmod(0o755)

    def text_of(self, name):
        return (self.folder / name).read_text() if (self.folder / name).exists() else ""

    def revoke_all_leases(self):
        for lease in re.findall(r"^[0-9a-f]{16}$", self.do("holdfast", "lease", "list"), re.M):
            self.do("holdfast", "lease", "revoke", lease)

    def test_each_event_is_counted_once(self):
        # Each script alone counts some events, and both count the first four.
        events = {"sh": [0, 0, 1, 2, 3, 4, 5], "python": [0, 1, 1, 2, 3, 6, 7]}
        runs = [self.begin("counter", *command("A counter that counts once", language), f"order-{event}")
                for language in LANGUAGES for event in events[language]]
        self.assertEqual([run.wait(PATIENCE_S) for run in runs], [0] * len(runs), self.log("counter"))
        self.assertEqual(self.do("holdfast", "get", "count"), "8\n")

    def test_the_configuration_follows_its_key_across_a_failed_reload_and_a_restart(self):
        self.program("reload", "cat config.toml >>reloads; grep -qv b config.toml")
        for language in LANGUAGES:
            with self.subTest(language):
                (self.folder / "reloads").write_text("")
                self.do("holdfast", "put", "app/config", "a")
                script = self.begin(language, *command("A configuration that reloads", language))
                self.until(lambda: self.text_of("reloads") == "a")
                self.do("holdfast", "del", "app/config")
                self.do("holdfast", "put", "app/config", "b")
                self.until(lambda: self.text_of("reloads") == "ab")
                self.stop("n1")
                self.do("holdfast", "put", "app/config", "c")
                self.start("n1")
                self.until(lambda: self.text_of("reloads") == "abc")
                self.end(script)

    def test_a_holder_that_has_lost_its_lock_overwrites_no_report(self):
        self.program("make-report", 'mkdir first 2>/dev/null || exec echo new\n'
                                    'while [ -d first ]; do sleep 0.1; done; echo old')
        heading = "A singleton job with a fencing token"
        for first, second in (LANGUAGES, reversed(LANGUAGES)):
            with self.subTest(first):
                (self.folder / "report.txt").write_text("")
                paused = self.begin(first, *command(heading, first))
                self.until((self.folder / "first").exists)
                if first == "sh":
                    paused.send_signal(signal.SIGSTOP)  # or it would end its job
                self.revoke_all_leases()
                self.do(*command(heading, second))
                (self.folder / "first").rmdir()
                self.logs(first, "holdfast.*token")
                self.assertEqual(self.text_of("report.txt"), "new\n")
                self.end(paused)

    def test_instances_are_listed_while_they_live(self):
        def all_list(*addresses):
            return all(self.do(*command("Service discovery", each, 1)).split() == [*addresses] for each in LANGUAGES)

        instances = [self.begin(each, *command("Service discovery", each), each, f"{each}:80") for each in LANGUAGES]
        self.until(lambda: all_list("python:80", "sh:80"))
        self.revoke_all_leases()
        self.until(lambda: all_list("python:80", "sh:80"))
        for each in instances:
            self.end(each)
        self.until(all_list)


if __name__ == "__main__":
    unittest.main()
