"""Real members say why something does not work, and get over a move. The programs are those in PATH."""
import json
import re
import shlex
import signal
import unittest
from datetime import UTC, datetime

from rig import tier
from rig.calls import fetch
from rig.operated import NAMES, Operated, commands_of


@tier("all", "operations.causes", alone=True)
class Causes(Operated):
    def test_a_wrong_token_is_named_everywhere(self) -> None:
        for name in NAMES:
            self.start(name, token="typo" if name == "n3" else "operated")
        cause = f"at {self.addresses['n3']['peer']}: it belongs to another cluster.*--cluster-token"
        self.says("status", f"^n1 and n2 cannot reach n3 {cause}")
        self.says("health", f"^n1 and n2 cannot reach n3 {cause}")
        self.says("why", f"n1  cannot reach n3 {cause}")
        self.logs("n3", 'cannot reach a member.*peer="n1".*--cluster-token')
        unreached = json.loads(self.run_holdfast("-w", "json", "status").stdout)["unreached"]
        self.assertIn("n3", [each["member"] for each in unreached])
        self.stop("n3")
        (self.folder / "n3").rename(self.folder / "useless")
        self.start("n3")
        self.init()
        self.says("status", r"\Ahealthy")
        self.assertNotIn("cannot reach", self.run_holdfast("status").stdout)

    def test_each_wrong_address_has_its_reason(self) -> None:
        wrong = {"n6": (self.new_addresses()["peer"], "Connection refused"),
                 "n3": (self.addresses["n2"]["peer"], "another member answers there"),
                 "n4": (self.addresses["n2"]["client"], "that is a client port"),
                 "n5": (self.addresses["n2"]["http"], "it (hangs up|accepts the connection)")}
        self.addresses |= {name: self.new_addresses() for name in ("n4", "n5", "n6")}
        self.start("n2")
        self.start("n1", peers={name: address for name, (address, _) in wrong.items()})
        for name, (address, reason) in wrong.items():
            self.logs("n1", f'cannot reach a member.*peer="{name}" address="{address}" reason="{reason}')
            self.says("status", f"^n1 cannot reach {name} at {address}: {reason}")
        self.assertEqual(len(re.findall('peer="n6" .*Connection refused', self.log("n1"))), 1)

    def test_all_members_move_at_once(self) -> None:
        self.start_all()
        for name in NAMES:
            self.stop(name)
        # Two swap their addresses, so somebody does answer at the stored ones.
        self.addresses = {"n1": self.addresses["n2"], "n2": self.addresses["n1"], "n3": self.new_addresses()}
        self.start_all()
        for at in self.addresses.values():
            self.until(lambda at=at: fetch(f"http://{at['etcd']}/v3/kv/put", {"key": "aw=="}))
            self.do("holdfast", "--endpoints", at["client"], "put", "k", "v")
        self.logs("n3", "--initial-cluster differs.*holdfast member update n3")
        for name in NAMES:
            command = self.says("status", f"{name}: moved .*?`(.*?)`")[1]
            at = self.addresses[name]
            shown = commands_of("Moving to new addresses").strip().replace("n1", name)
            self.assertEqual(command, shown.replace("HOST4:7401", at["peer"]).replace("HOST4:7400", at["client"]))
            self.until(lambda command=command: self.run_program(*shlex.split(command)).returncode == 0)
        self.says("status", "^healthy, tolerates 1")

    def test_a_member_is_replaced_on_another_machine(self) -> None:
        self.start_all()
        self.stop("n3", signal.SIGKILL)
        (self.folder / "n3").rename(self.folder / "lost")
        at = self.addresses["n3"] = self.new_addresses()
        self.start("n3")
        command = commands_of("Replacing a member").replace("HOST4:7401", at["peer"])
        self.do(*shlex.split(command.replace("HOST4:7400", at["client"])))
        self.says("status", "^healthy, tolerates 1")

    def test_a_store_whose_time_is_ahead_says_so(self) -> None:
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all()
        self.do("holdfast", "put", "k", "old")
        before = datetime.now(UTC).isoformat()
        self.do("holdfast", "fault", "clock-ahead", "by=30d")
        self.until(lambda: self.do("holdfast", "put", "k", "v") and
                   self.metrics("n1")["holdfast_raft_timestamp_ahead_seconds"] > 86400)
        during = datetime.now(UTC).isoformat()
        self.do("holdfast", "fault", "clear")
        self.says("status", r"^  - n\d: time-ahead .* 720 h ahead of the clocks")
        refused = self.run_holdfast("get", "k", "--at-time", during)
        self.assertEqual((refused.returncode, refused.stdout), (1, ""))
        self.assertRegex(refused.stderr, "ahead of the clocks|the clocks have jumped")
        self.until(lambda: self.run_holdfast("get", "k", "--at-time", before).stdout == "old\n")
        self.assertEqual(self.do("holdfast", "get", "k"), "v\n")

    def test_a_planned_stop_is_no_failure(self) -> None:
        self.start_all()
        for name in (self.says("status", r"^healthy.* led by (n\d)")[1], "n1", "n2"):
            self.says("status", "^healthy")
            others = [each for each in NAMES if each != name]
            before = {each: len(self.log(each)) for each in NAMES}
            self.stop(name)
            self.says("status", f"{name} unreachable.*, stopped")
            self.assertNotRegex(self.log(name)[before[name]:], "stalled.*shutting down")
            for each in others:
                self.assertNotIn(f'condition="dead" member="{name}"', self.log(each)[before[each]:])
            self.start(name)
        self.says("status", "^healthy")
        self.stop("n2", signal.SIGKILL)
        self.says("status", "n2 unreachable.*, dead")

    def test_status_shows_a_learner_that_never_started(self) -> None:
        self.start_all()
        address = self.new_addresses()["peer"]
        self.do("holdfast", "-w", "json", "member", "add", "n4", "--learner", "--peer-address", address)
        self.says("status", rf"(?s)\Adegraded.*^  - n4 unreachable.*^n4 .*cannot reach n4 at {address}: Connection")

    def test_metrics_count_what_has_happened(self) -> None:
        self.start_all()
        # More than is counted without a scrape.
        for number in range(30):
            self.do("holdfast", "put", f"large/{number}", "v" * 100_000)
        self.do("holdfast", "del", "large/7")
        self.run_holdfast("get", "started", "--rev", "99999")
        self.do("holdfast", "snapshot", "save", "saved.snap")
        (self.folder / "password").write_text("right")
        self.do("holdfast", "user", "add", "root", "--new-password-file", "password")
        self.do("holdfast", "auth", "enable")
        self.environment |= {"HOLDFAST_USER": "root", "HOLDFAST_PASSWORD": "wrong"}
        self.assertEqual(self.run_holdfast("get", "started").returncode, 1)

        def total(pattern: str, port: str = "http") -> float:
            return sum(value for name in NAMES for series, value in self.metrics(name, port).items()
                       if re.fullmatch(pattern, series))

        self.until(lambda: total("holdfast_server_keys") == 3 * 30, lambda: str(total("holdfast_server_keys")))
        self.assertEqual(total("holdfast_server_revision"), 3 * 33)
        self.assertEqual(total("holdfast_snapshots_saved_total"), 1)
        self.assertEqual(total("holdfast_door_failed_logins_total"), 1)
        self.assertEqual(total('holdfast_door_answers_total{kind="read",code="future-revision"}'), 1)
        self.assertGreaterEqual(total('holdfast_door_answers_total{kind="write",code="ok"}'), 32)
        for direction in ("sent", "received"):
            self.until(lambda way=direction: total(f"holdfast_network_peer_{way}_bytes_total.*") > 6_000_000)
        for name in ("etcd_network_peer_round_trip_time_seconds", "etcd_disk_backend_commit_duration_seconds"):
            self.until(lambda name=name: total(name + r'_bucket.*le="\+Inf"}') > 0)
        self.until(lambda: total("holdfast_network_peer_silent_seconds.*") < 1)
        self.stop("n3", signal.SIGKILL)
        self.until(lambda: self.metrics("n1")['holdfast_network_peer_silent_seconds{peer="n3"}'] > 1)


if __name__ == "__main__":
    unittest.main()
