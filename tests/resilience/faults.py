"""Switches the faults of curves.FAULTS on and off. All but `apply` come from outside the process.

  fsync                   a seccomp filter holds only these calls
  delay, loss, bandwidth  a relay on a tun device, in each direction of each link; a narrow link queues 100 ms
  cpu                     SIGSTOP and SIGCONT, ten times a second; the strength is the share in which it runs
  apply                   `holdfast fault slow-apply`; etcd has no such fault
"""
import signal
import subprocess
import threading
import time

from cluster import Cluster, Store
from rig.processes import Failure

CPU_PERIOD_S = 0.1  # as that of a cgroup's quota
LINK_SETTINGS = {"delay": "delay_ms", "loss": "loss_percent", "bandwidth": "mbit"}


def cluster_for(fault: str, store: Store, size: int = 3) -> Cluster:
    return Cluster(store, size, fsync_ms=0 if fault == "fsync" else None, allow_faults=fault == "apply")


class Injection:
    def __init__(self, cluster: Cluster, fault: str, strength: float, victims: list[int]) -> None:
        self.cluster, self.fault, self.strength, self.victims = cluster, fault, strength, victims
        self.is_on = False

    def switch(self, on: bool) -> None:
        self.is_on = on
        if self.fault in LINK_SETTINGS:
            self.cluster.network.impair(self.victims if on else [], **{LINK_SETTINGS[self.fault]: self.strength})
        elif self.fault == "cpu" and on:
            threading.Thread(target=self.throttle, daemon=True).start()
        for i in self.victims:
            if self.fault == "fsync":
                self.cluster.delay_fsyncs(i, self.strength if on else 0)
            elif self.fault == "kill":
                self.cluster.kill(i)
            elif self.fault == "apply":
                words = ["slow-apply", f"delay={self.strength:g}ms"] if on else ["clear"]
                done = subprocess.run(self.cluster.holdfast([i], "fault", *words), capture_output=True, text=True)
                if done.returncode != 0:
                    raise Failure(f"holdfast fault: {done.stderr.strip()}")

    def throttle(self) -> None:
        share = self.strength / 100
        while self.is_on:
            for number, part in ((signal.SIGSTOP, 1 - share), (signal.SIGCONT, share)):
                for i in self.victims:
                    self.cluster.signal(i, number)
                time.sleep(part * CPU_PERIOD_S)
