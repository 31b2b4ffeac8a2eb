"""A command that doubts what it is to do refuses, and names the flag with which it goes on."""
import base64
import json
import unittest

from rig import tier
from rig.namespaces import isolate
from slips_test import OneMember


def encoded(text):
    return base64.b64encode(text.encode()).decode()


@tier("ci", "operations.doubts")
class Doubts(OneMember):
    def test_an_import_stores_nothing_that_it_doubts(self):
        item = {"key": encoded("app/setting"), "value": encoded("some value")}
        for says, content in (("base64", item), ("flags", [{"key": "app/lock", "flags": 42, "value": encoded("v")}]),
                              ("--keys-only", {"header": {"revision": 99}, "count": 1, "kvs": [{"key": item["key"]}]})):
            before = self.keys()
            done = self.call(["import", "file", "-"], json.dumps(content))
            self.assertEqual((done.returncode, self.keys()), (1, before), done.stderr)
            self.assertRegex(done.stderr, f"{says}.*add --force")
            self.assertEqual(self.call(["import", "file", "-", "--force"], json.dumps(content)).returncode, 0)
            self.assertEqual(len(self.keys()), len(before) + 1)

    def test_an_export_is_never_in_doubt(self):
        lines = [{"holdfast_export": 1, "revision": 999}, {"key": encoded("app/setting"), "value": encoded("a value")},
                 {"exported_keys": 1}]
        for key in (lines[1]["key"], "/registry/pods/a"):
            lines[1]["key"] = key
            done = self.call(["import", "file", "-", "-w", "json"], "".join(json.dumps(each) + "\n" for each in lines))
            self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_protected_keys_and_higher_revisions_need_a_flag(self):
        """The etcd port of this member stands for etcd."""
        source, self.addresses = self.addresses, {"n2": self.new_addresses()}
        self.start("n2", "--join=false", token="new")
        target, self.addresses = ["--endpoints", self.addresses["n2"]["client"], "--timeout", "30s"], source
        command = [*target, "import", "etcd", source["n1"]["etcd"]]
        self.assertRegex(self.call(command).stderr, "revision would go back from 6 to 1.*add --revisions-go-back")
        self.enable_users()
        self.environment["HOLDFAST_ETCD_PASSWORD"] = "pw"
        command += ["--etcd-user", "root"]
        self.assertRegex(self.call(command).stderr, "Only etcd has authentication on.*go back.*add --force")
        self.assertEqual(self.call([*command, "--revisions-go-back"]).returncode, 1)
        self.assertEqual(self.call([*target, "get", "zone"]).returncode, 3)
        self.assertEqual(self.call([*command, "--force"]).returncode, 0)
        self.assertEqual(self.call([*target, "get", "zone"]).stdout, "new\n")


if __name__ == "__main__":
    isolate()
    unittest.main()
