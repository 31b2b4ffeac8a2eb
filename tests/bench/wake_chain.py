"""What a client has waited for, read from the scheduler's events as `perf script` prints them.

A thread that hands work to another one wakes it. So we begin where the client is woken, and go back in time from each
thread to the one that woke it. Each moment on that chain belongs to one thread:

    client ─▶ door ─▶ loop ─▶ follower's loop ─▶ its log ─▶ … ─▶ apply ─▶ loop ─▶ door ─▶ client

A thread that is busy finds new work without being woken. The chain then stays with that thread and its earlier work,
since the new work had to wait for that.

At each moment the thread runs, waits for a core, waits for the disk, or sleeps. A wait for a lock of the kernel looks
like one for the disk. "Sleeps" means that the chain has lost its way: a timer or an unknown thread woke this one.
"""
import bisect
import re
from collections import Counter, defaultdict

RUNS, CORE, DISK, SLEEPS = "runs", "waits for a core", "waits for the disk", "sleeps"
# The bit 8 marks an interrupt. The thread that happened to run then has not woken anybody.
RECORD = ["record", "-a", "-m", "32M", "-e", "sched:sched_switch",
          "-e", "sched:sched_waking", "--filter", "!(common_flags & 8)", "-e", "sched:sched_wakeup"]
SCRIPT = ["script", "-F", "tid,time,event,trace"]
EVENT = re.compile(r"\s*(-?\d+)\s+([\d.]+):\s+sched:sched_(switch|waking|wakeup): (.*)")
SWITCH = re.compile(r"prev_pid=(\d+) .*prev_state=(\S+) .*next_pid=(\d+)")
WOKEN = re.compile(r"\bpid=(\d+)")


class WakeChain:
    """`names`: what to call each thread that counts, by its id. Times are seconds."""

    def __init__(self, lines, names):
        self.names = names
        self.began = defaultdict(list)  # of each thread: when its states began
        self.states = defaultdict(list)  # the same states, each with the thread that ended it by a wake-up, or None
        self.wakers = {}  # of the threads that are being woken
        for line in lines:
            if event := EVENT.match(line):
                self.add(int(event[1]), float(event[2]), event[3], event[4])

    def add(self, thread, time, kind, fields):
        if kind == "switch":
            left, why, came = SWITCH.search(fields).groups()
            self.enter(int(left), time, {"R": CORE, "D": DISK}.get(why[0], SLEEPS))
            self.enter(int(came), time, RUNS)
            return
        woken = int(WOKEN.search(fields)[1])
        # "waking" comes on the waker's core, perhaps before the woken thread has left its own. "wakeup" comes after.
        if kind == "waking":
            self.wakers[woken] = thread
        waker = thread if kind == "waking" else self.wakers.pop(woken, None)
        if not self.states.get(woken) or self.states[woken][-1][0] not in (SLEEPS, DISK):
            return
        if self.states[woken][-1][0] == SLEEPS and waker in self.names:
            self.states[woken][-1] = (SLEEPS, waker)
        self.enter(woken, time, CORE)

    def enter(self, thread, time, state):
        if thread in self.names:
            self.began[thread].append(time)
            self.states[thread].append((state, None))

    def waits_of(self, thread):
        """The times from each wake-up of the thread to the next one. Those by its own timers do not count."""
        woken = [self.began[thread][i + 1] for i, (_, waker) in enumerate(self.states[thread]) if waker]
        return list(zip(woken, woken[1:]))

    def explain(self, thread, since, until):
        """The seconds between two times that the chain spent in each thread and state."""
        spent = Counter()
        while until > since:
            at = bisect.bisect_left(self.began[thread], until) - 1
            if at < 0:  # the record begins later
                break
            state, waker = self.states[thread][at]
            if waker and self.began[thread][at + 1] == until:
                thread = waker
                continue
            began = max(since, self.began[thread][at])
            spent[self.names[thread], state] += until - began
            until = began
        return spent
