"""The alert rules, the dashboard and the runbook. The programs are those in PATH; `scripts/setup tests` fetches
Prometheus."""
import json
import math
import os
import re
import shutil
import signal
import subprocess
import time
import unittest
import urllib.parse
from pathlib import Path

from rig import ROOT, tier
from rig.calls import fetch
from rig.operated import NAMES, RUNBOOK, Operated, commands_of

PROMETHEUS = ROOT / "build/tools/prometheus/usr/bin"
RULES = ROOT / "packaging/prometheus/holdfast.rules.yml"
RULE_TESTS = Path(__file__).resolve().parent / "alerts.test.yml"
ALERTS = set(re.findall(r"- alert: (\w+)", RULES.read_text()))


@tier("all", "operations.monitoring", alone=True)
class Rules(unittest.TestCase):
    def test_each_alert_fires_when_it_should(self) -> None:
        self.assertEqual(set(re.findall(r'alertname="(\w+)"', RULE_TESTS.read_text())), ALERTS)
        done = subprocess.run([PROMETHEUS / "promtool", "test", "rules", RULE_TESTS], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_runbook_has_a_section_for_each_alert(self) -> None:
        self.assertEqual(set(re.findall(r"^### (Holdfast\w+)\n\n[^#\s]", RUNBOOK, re.M)), ALERTS)

    def test_the_runbook_has_a_row_for_each_condition(self) -> None:
        kinds = set(re.findall(r'= "(.*?)"', (ROOT / "base/wire_names.h").read_text().partition("}  // namespace")[0]))
        table = RUNBOOK.split("\n## Conditions\n")[1].split("\n## ")[0]
        self.assertEqual(set(re.findall(r"`(.*?)`", "".join(re.findall(r"^\|.*?\|", table, re.M)))), kinds)


@tier("all", "operations.monitoring", alone=True)
class Monitored(Operated):
    def start_prometheus(self) -> None:
        """With the example configuration: only its targets and its pace differ."""
        example = (ROOT / "packaging/prometheus/prometheus.example.yml").read_text()
        for number, name in enumerate(NAMES, 1):
            example = example.replace(f"HOST{number}:7402", self.addresses[name]["http"])
        (self.folder / "prometheus.yml").write_text(example.replace("_interval: 5s", "_interval: 1s"))
        shutil.copy(RULES, self.folder)
        shutil.copy(self.folder / "certs/ca.crt", self.folder)
        self.prometheus = self.new_addresses()["http"]
        self.spawn("prometheus", PROMETHEUS / "prometheus", f"--web.listen-address={self.prometheus}",
                   "--config.file=prometheus.yml", "--storage.tsdb.path=series")

    def has_data(self, query: str) -> bool:
        query = query.replace("$job", "holdfast").replace("$__rate_interval", "1m")
        answer = json.loads(fetch(f"http://{self.prometheus}/api/v1/query?query={urllib.parse.quote(query)}"))
        return any(math.isfinite(float(each["value"][1])) for each in answer["data"]["result"])

    def test_each_query_of_the_dashboard_has_data(self) -> None:
        self.do("holdfast", "cert", "ca", "--cluster-token", "operated")
        for name in NAMES:
            self.do("holdfast", "cert", "member", name)
        self.do("holdfast", "cert", "client", "me")
        self.environment["HOLDFAST_CERTS"] = "certs/me"
        self.start_all("--certs", "certs")
        self.start_prometheus()
        self.until(lambda: self.has_data("sum(up) == 3"), lambda: self.log("prometheus"))
        self.stop("n3", signal.SIGKILL)  # so that there is a condition

        dashboard = json.loads((ROOT / "packaging/grafana/holdfast.json").read_text())
        queries = {target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])}
        self.assertGreater(len(queries), 20)
        # A rule whose metric is misspelt would pass promtool, and never fire.
        queries |= set(re.findall(r"holdfast_\w+", RULES.read_text() + json.dumps(dashboard["templating"])))

        def all_have_data() -> bool:
            for words in (("put", "k", "v"), ("get", "k"), ("get", "k", "--rev", "99999")):
                self.run_holdfast(*words)
            queries.difference_update([each for each in queries if self.has_data(each)])
            return not queries

        self.until(all_have_data, lambda: "\n".join(queries))

    def test_the_backup_script_deletes_old_files_only_after_a_new_one(self) -> None:
        (self.folder / "backup").write_text(commands_of("Backups on a schedule"))
        backups = self.folder / "backups"
        backups.mkdir()
        for days in (13, 15):
            (backups / f"holdfast-{days}.snap").touch()
            os.utime(backups / f"holdfast-{days}.snap", (time.time() - days * 86400,) * 2)
        self.addresses = {"n1": self.addresses["n1"]}
        self.assertNotEqual(self.run_program("env", "HOLDFAST_TIMEOUT=200ms", "sh", "backup", "backups").returncode, 0)
        self.assertEqual(sorted(each.name for each in backups.iterdir()), ["holdfast-13.snap", "holdfast-15.snap"])
        self.start_all()
        (backups / "holdfast-2.snap.partial").touch()
        os.utime(backups / "holdfast-2.snap.partial", (time.time() - 2 * 86400,) * 2)
        self.do("holdfast", "fault", "slow-link", "peer=clients", "delay=300ms")
        done = self.run_program("sh", "backup", "backups")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        kept, new = sorted(backups.iterdir())
        self.assertEqual(kept.name, "holdfast-13.snap")
        self.assertIn("revision", self.do("holdfast", "snapshot", "status", str(new)))


if __name__ == "__main__":
    unittest.main()
