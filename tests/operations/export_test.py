"""Keys go to a file and back. The programs are those in PATH."""
import base64
import json
import shlex
import unittest

from rig import ROOT, tier
from rig.namespaces import isolate
from rig.operated import Operated

ETCDCTL = str(ROOT / "build/tools/etcd-client/usr/bin/etcdctl")


def encoded(raw):
    return base64.b64encode(raw).decode()


@tier("ci", "operations.export", cost=60)
class Export(Operated):
    def setUp(self):
        super().setUp()
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all()
        # The large values are stored in their events, and do not fit into one reply together.
        self.pairs = {b"app/\0\xff": bytes(range(256)), b"app/empty": b"", "app/größe".encode(): b"a\r\nb\n",
                      **{b"app/large/%d" % i: bytes([65 + i]) * 600_000 for i in range(4)},
                      **{b"app/small/%d" % i: b"%d" % i for i in range(1500)}}
        (self.folder / "in").write_text("".join(
            json.dumps({"key_base64": encoded(key), "value_base64": encoded(value)}) + "\n"
            for key, value in self.pairs.items()))
        self.hf("import file in")

    def hf(self, line, code=0):
        done = self.run_program("bash", "-o", "pipefail", "-c", "holdfast " + line)
        self.assertEqual(done.returncode, code, f"{line}: {done.stdout}{done.stderr}")
        return done.stderr if code else done.stdout

    def stored(self):
        items = json.loads(self.hf("get app/ --prefix -w json"))["kvs"]
        return {base64.b64decode(item["key"]): base64.b64decode(item["value"]) for item in items}

    def test_each_byte_comes_back_from_each_source(self):
        self.assertEqual(self.stored(), self.pairs)
        self.hf("export app/ >export")
        self.hf("get app/ --prefix -w json >listing")
        self.do("sh", "-c", f"{shlex.quote(ETCDCTL)} --endpoints {self.addresses['n1']['etcd']} get app/ --prefix "
                            "--order DESCEND -w json >etcdctl")
        for name in ("export", "listing", "etcdctl"):
            self.hf("del app/ --prefix")
            self.assertEqual(json.loads(self.hf(f"import file {name} -w json"))["written"], len(self.pairs))
            self.assertEqual(self.stored(), self.pairs)
        self.assertEqual(json.loads(self.hf("import file - -w json <export"))["unchanged"], len(self.pairs))

    def test_a_snapshot_and_an_old_revision_give_what_the_cluster_gave(self):
        self.hf("put app/large/0 $(printf %02000d 7)")
        self.hf("put app/leased v --ttl 1h")
        before = self.hf("export")
        self.hf("snapshot save saved")
        self.hf("del app/large/ --prefix")
        self.assertEqual(self.hf(f"export --rev {json.loads(before.splitlines()[0])['revision']}"), before)
        self.assertEqual(self.hf("export --snapshot - --endpoints 127.0.0.1:1 <saved"), before)
        self.assertEqual(len(self.hf(r"export --hex 'app/\x00' --snapshot saved").splitlines()), 3)
        self.hf("export --prefix app/large/1 --snapshot saved | holdfast import file -")
        self.hf("get --prefix app/large/ -w json | holdfast import file -")
        self.assertEqual(self.hf("ls app/large/"), "app/large/1\n")
        self.do("truncate", "-s", "-1", "saved")
        self.assertIn("truncated", self.hf("export --snapshot saved >out", 1))
        self.assertEqual((self.folder / "out").read_text(), "")

    def test_nothing_is_written_from_a_cut_file_or_over_other_values(self):
        self.hf("export app/ >export")
        self.hf("del app/ --prefix")
        self.hf("put app/small/999 other")
        self.do("sh", "-c", "head -n 1200 export >cut")
        self.assertRegex(self.hf("import file cut --overwrite", 1), "(?s)cut: line 1200: .*No key was written")
        self.assertIn("--overwrite", self.hf("import file export", 1))
        self.assertIn("cannot be opened", self.hf("import file missing", 1))
        self.assertIn("cannot be read", self.hf("import file .", 1))
        self.hf("get app/ --prefix --keys-only -w json >keys")
        self.assertIn("--keys-only", self.hf("import file keys --overwrite", 1))
        self.assertIn("export --snapshot", self.hf("snapshot save saved; holdfast import file saved", 1))
        self.assertEqual(self.stored(), {b"app/small/999": b"other"})
        self.hf("import file export --overwrite")
        self.assertEqual(self.stored(), self.pairs)
        self.assertIn("cannot be written", self.hf("export >/dev/full", 1))

    def test_a_key_with_a_lease_never_comes_back_without_it(self):
        lease = json.loads(self.hf("put job v --ttl 1h -w json"))["lease"]
        self.hf("export job >export")
        self.hf("get job -w json >listing")
        self.hf(f"lease revoke {lease}")
        self.assertIn("left out 1 key with a lease", self.hf("import file export"))
        self.assertIn("lacks its time to live", self.hf("import file listing --with-leases", 1))
        self.hf("get job", 3)
        self.assertIn("granted 1 lease", self.hf("import file export --with-leases"))
        self.assertEqual(self.hf("export job").splitlines()[1:], (self.folder / "export").read_text().splitlines()[1:])


if __name__ == "__main__":
    isolate()
    unittest.main()
