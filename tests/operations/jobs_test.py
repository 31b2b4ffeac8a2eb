"""The rules of `holdfast lock --help`, on jobs that a seed draws. HOLDFAST_SEED chooses other jobs."""
import os
import random
import shlex
import signal
import unittest
from dataclasses import dataclass, field
from pathlib import Path

from rig import PATIENCE_S, tier
from rig.operated import Operated
from rig.processes import runs
from rig.terminal import CTRL_C, Terminal


JOBS = 28
# It notes its id, and then each signal with its sender. It ends only when the file that it names is gone.
WORK = """
import os, signal, sys
asked = {signal.SIGTERM, signal.SIGINT, signal.SIGHUP}
signal.pthread_sigmask(signal.SIG_BLOCK, asked)
log = os.open(sys.argv[1] + ".log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
os.write(log, b"%d\\n" % os.getpid())
while os.path.exists(sys.argv[2]):
    if got := signal.sigtimedwait(asked, 0.2):
        os.write(log, f"{signal.Signals(got.si_signo).name[3:]} {got.si_pid}\\n".encode())
"""
# The first four are requests to stop, which the holder or the terminal gets.
STOPS = ("TERM", "INT", "HUP", "TERM HUP", "command is killed", "command exits", "lock is lost")


def shell(script):
    return f"sh -c {shlex.quote(script)}"


def beside(command):
    """A shell lets what it starts in the background ignore SIGINT."""
    return f"env --default-signal=INT {command} &"


@dataclass
class Job:
    name: str
    stop: str
    at_terminal: bool
    tidies_up: bool  # a trap of the command starts more work
    works: list[str] = field(default_factory=list)
    script: str = ""

    def draw(self, draws, depth):
        kind = draws.choice(("work", "sh", "timeout", "setsid", "trap", "lock", "two")) if depth else "work"
        if kind == "work":
            self.works.append(f"{self.name}-work{len(self.works)}")
            return f"python3 -S work {self.works[-1]} working"
        inner = self.draw(draws, depth - 1)
        if kind == "two":
            return shell(f"{beside(inner)} {self.draw(draws, depth - 1)}; wait")
        return {"sh": shell(f"{inner}; true"),
                "timeout": f"timeout 1h {inner}",
                "setsid": f"setsid --wait {inner}",
                "trap": shell(f"trap 'exit 1' TERM INT HUP; {beside(inner)} wait"),
                "lock": f"holdfast lock {self.works[-1]}-{depth} --ttl 5m -- {inner}"}[kind]

    def draw_command(self, draws):
        trap = f"trap 'python3 -S work {self.name}-late working & exit 7' TERM INT HUP;" * self.tidies_up
        self.script = (f"setsid --fork python3 -S work {self.name}-daemon serving; {trap} trap 'exit 0' USR2; "
                       f"{beside(self.draw(draws, 3))} (true &); echo $$ $PPID >{self.name}.log; wait")


@tier("ci", "commands.jobs")
class Jobs(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.environment["HOLDFAST_ENDPOINTS"] = self.addresses["n1"]["client"]
        # Dozens of processes start at once. Without a timeout, a command gives up on a member that they slow down.
        self.environment["HOLDFAST_TIMEOUT"] = "30s"
        self.start_all()
        (self.folder / "work").write_text(WORK)
        for flag in "working", "serving":
            (self.folder / flag).touch()

    def numbers_in(self, name):
        def notes():
            return f"{name} has not begun:\n" + "".join(map(Path.read_text, self.folder.glob("*notes.log")))

        return [int(word) for word in self.until(lambda: self.log(name), notes).splitlines()[0].split()]

    def signals(self, work, sender=None):
        lines = [line.split() for line in self.log(work).splitlines()[1:]]
        return [name for name, pid in lines if sender in (None, int(pid))]

    def is_held(self, job):
        return self.run_holdfast("get", job.name).returncode == 0

    def begin(self, job):
        words = ["sh", "-c", 'exec holdfast lock $0 --ttl 5m -- sh -c "$1" </dev/null 2>$0-notes.log',
                 job.name, job.script]
        job.terminal = Terminal(self, *words) if job.at_terminal else None
        apart = "setsid", "env", "--default-signal=INT"
        job.holder = job.terminal.process if job.terminal else self.spawn("all", *apart, *words)

    def end(self, job):
        command, holder = self.numbers_in(job.name)
        self.assertEqual(holder, job.holder.pid)
        job.pids = [self.numbers_in(work)[0] for work in job.works]
        job.daemon = self.numbers_in(f"{job.name}-daemon")[0]
        children = Path(f"/proc/{holder}/task/{holder}/children")
        if children.exists():
            self.until(lambda: all(map(runs, children.read_text().split())), lambda: f"a zombie stays: {job}")
        if job.stop == "lock is lost":
            self.do("holdfast", "del", job.name)
        elif job.stop.startswith("command"):
            os.kill(command, signal.SIGKILL if job.stop == "command is killed" else signal.SIGUSR2)
        elif job.stop == "INT" and job.terminal:
            job.terminal.type(CTRL_C)
        elif job.stop == "HUP" and job.terminal:
            os.killpg(holder, signal.SIGHUP)  # as the shell of a closed terminal does
        else:
            for name in job.stop.split():
                os.kill(holder, signal.Signals[f"SIG{name}"])

    def check_while_the_work_refuses_to_end(self, job):
        holder = job.holder.pid
        if job.stop == "command exits":
            self.assertEqual(job.holder.wait(PATIENCE_S), 0)
            self.assertFalse(self.is_held(job))
            self.assertEqual([self.signals(work, holder) for work in job.works], [[]] * len(job.works))
        elif job.stop == "lock is lost":
            self.assertEqual(job.holder.wait(PATIENCE_S), 1)
            self.assertEqual(list(filter(runs, job.pids)), [])
        else:
            self.logs(f"{job.name}-notes", "the lock is kept")
            if "TERM" in job.stop or job.stop == "command is killed":  # no wrapper ignores that signal
                self.until(lambda: all(map(self.signals, job.works)), lambda: f"some work got no signal: {job}")
            self.assertTrue(self.is_held(job))
            self.assertIsNone(job.holder.poll())

    def check_after_its_end(self, job):
        holder = job.holder.pid
        code = job.holder.wait(PATIENCE_S)
        if job.stop in STOPS[:3]:
            self.assertEqual(code, 7 if job.tidies_up else 128 + signal.Signals[f"SIG{job.stop}"])
        if job.stop != "command exits":
            self.assertEqual(list(filter(runs, job.pids)), [])
        self.assertFalse(self.is_held(job))
        self.assertTrue(runs(job.daemon))
        self.assertEqual(self.signals(f"{job.name}-daemon"), [])
        # After a SIGHUP that a trap has caught, the SIGTERM at the end is a request of its own.
        requests = 2 if job.stop == "TERM HUP" or (job.stop == "HUP" and job.tidies_up) else 1
        for work in job.works:
            self.assertLessEqual(len(self.signals(work, holder)), requests, work)
        if job.tidies_up and job.stop in ("TERM", "INT"):
            self.assertEqual(self.signals(f"{job.name}-late"), [], "what starts later is only waited for")

    def test_work_stays_in_the_job_without_the_variables_of_the_lock(self):
        script = "echo $$ >command.log; env -u HOLDFAST_LOCK_LEASE timeout 1h python3 -S work bare working; true"
        holder = self.spawn("notes", "setsid", "holdfast", "lock", "bare", "--check", "true", "--", "sh", "-c", script)
        self.numbers_in("bare")
        holder.terminate()
        self.check_that_it_waits(holder, "bare")

    def test_a_command_that_is_killed_after_a_reload_is_stopped_as_any_other(self):
        script = ("trap 'setsid --wait python3 -S work reloaded working &' HUP; echo $$ >command.log; "
                  "while :; do sleep 1 & wait; done")
        holder = self.spawn("notes", "setsid", "holdfast", "lock", "reloaded", "--", "sh", "-c", script)
        command, = self.numbers_in("command")
        holder.send_signal(signal.SIGHUP)
        self.numbers_in("reloaded")
        os.kill(command, signal.SIGKILL)
        self.check_that_it_waits(holder, "reloaded")

    def check_that_it_waits(self, holder, work):
        self.until(lambda: holder.poll() is not None or self.signals(work))
        self.assertIsNone(holder.poll())
        self.logs("notes", "the lock is kept")
        (self.folder / "working").unlink()
        holder.wait(PATIENCE_S)

    def test_drawn_jobs_keep_the_rules(self):
        draws = random.Random(int(os.environ.get("HOLDFAST_SEED", "1")))
        jobs = [Job(f"job{i}", STOPS[i % len(STOPS)], i % 2 == 1, draws.random() < 0.5) for i in range(JOBS)]
        for job in jobs:
            job.draw_command(draws)
            self.begin(job)
        for job in jobs:
            self.end(job)
        for job in jobs:
            with self.subTest(job):
                self.check_while_the_work_refuses_to_end(job)
        (self.folder / "working").unlink()
        for job in jobs:
            with self.subTest(job):
                self.check_after_its_end(job)


if __name__ == "__main__":
    unittest.main()
