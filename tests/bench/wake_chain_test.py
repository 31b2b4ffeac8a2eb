"""WakeChain, on events whose chain is known. Run: python3 tests/bench/wake_chain_test.py"""
import unittest

from wake_chain import CORE, DISK, RUNS, WakeChain
from rig import tier

CLIENT, LOG, COMPACTION, IDLE = 11, 12, 13, 0
NAMES = {CLIENT: "client", LOG: "log", COMPACTION: "compaction"}


def switch(time, left, state, came):
    return (f"{left:7} {time}.000000: sched:sched_switch: prev_comm=a b prev_pid={left} prev_prio=120 "
            f"prev_state={state} ==> next_comm=c next_pid={came} next_prio=120")


def wake(time, by, woken, kind="waking"):
    return f"{by:7} {time}.000000: sched:sched_{kind}: comm=c pid={woken} prio=120 target_cpu=001"


EVENTS = [
    switch(1, CLIENT, "S", LOG),
    wake(2, LOG, CLIENT),  # the first answer
    wake(2, LOG, CLIENT, "wakeup"),
    switch(3, LOG, "S", CLIENT),
    wake(5, CLIENT, LOG),  # the next call
    switch(6, CLIENT, "S", LOG),
    switch(8, LOG, "D", COMPACTION),
    wake(9, COMPACTION, CLIENT, "wakeup"),  # the interrupt of a timer: no answer
    switch(10, IDLE, "R", CLIENT),
    switch(11, CLIENT, "S", IDLE),
    wake(18, COMPACTION, LOG),  # the disk is done, and the kernel says so on any thread
    switch(19, COMPACTION, "R+", LOG),
    switch(20, LOG, "R+", COMPACTION),
    switch(40, COMPACTION, "R+", LOG),
    wake(41, LOG, CLIENT),  # the second answer
]


@tier("gate", "scripts.waits")
class Chain(unittest.TestCase):
    def test_a_wait_lasts_from_one_answer_to_the_next(self):
        self.assertEqual(WakeChain(EVENTS, NAMES).waits_of(CLIENT), [(2, 41)])

    def test_a_thread_may_be_woken_while_it_falls_asleep(self):
        events = [*EVENTS, switch(42, IDLE, "R", CLIENT), wake(43, LOG, CLIENT), switch(44, CLIENT, "S", IDLE),
                  wake(45, IDLE, CLIENT, "wakeup")]
        self.assertEqual(WakeChain(events, NAMES).waits_of(CLIENT), [(2, 41), (41, 45)])

    def test_each_moment_belongs_to_the_thread_that_had_the_work(self):
        self.assertEqual(WakeChain(EVENTS, NAMES).explain(CLIENT, 2, 41), {
            ("client", CORE): 1, ("client", RUNS): 2, ("log", CORE): 22, ("log", RUNS): 4, ("log", DISK): 10})


if __name__ == "__main__":
    unittest.main()
