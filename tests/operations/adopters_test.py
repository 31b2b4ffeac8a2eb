"""What programs for etcd expect beyond its API: its limits, revisions and metrics. The programs are those in PATH."""
import json
import unittest
from typing import Any

from answers_test import Answers, b64, below
from rig import tier

TOO_MANY = (3, "etcdserver: too many operations in txn request")
TWICE = (3, "etcdserver: duplicate key given in txn request")


def puts(count: int, value: str = "v", folder: str = "k", **more: Any) -> list[Any]:
    return [{"request_put": {"key": b64(f"{folder}/{i:04}"), "value": b64(value), **more}} for i in range(count)]


def compares(count: int) -> list[Any]:
    return [{"key": b64("absent"), "version": 0}] * count


@tier("ci", "operations.adopters", cost=20)
class Adopters(Answers):
    def refusal(self, **transaction: Any) -> tuple[int, str]:
        said = self.call("n1", "kv/txn", **transaction)
        return said.get("code"), said.get("message")

    def watch(self, revision: int) -> Any:
        """The first answer after the one that says that the watch exists."""
        stream = self.post("n1", "watch", {"create_request": {"key": b64("k"), "start_revision": revision}})
        stream.readline()
        return json.loads(stream.readline())["result"]

    def test_a_long_branch_has_one_flat_answer_and_one_revision(self) -> None:
        self.start_all("--max-txn-ops", "4000")
        before, value = 0, ""
        for name, count, branch in (("n1", 128, "success"), ("n2", 129, "failure"), ("n3", 256, "success"),
                                    ("n1", 3999, "success"), ("n2", 3999, "failure")):
            old, value = value, branch[0] * 280 + name  # 3,999 of them are more than one reply of the cluster holds
            said = self.must(name, "kv/txn", compare=[{"key": b64("absent"), "version": int(branch == "failure")}],
                             **{branch: [*puts(count, value, prev_kv=True), {"request_range": below("k")}]})
            *written, listed = said["responses"]
            self.assertEqual(said.get("succeeded", False), branch == "success")
            self.assertEqual([each["response_put"].get("prev_kv", {}).get("value") for each in written],
                             [b64(old)] * before + [None] * (count - before))
            self.assertEqual([each["mod_revision"] for each in listed["response_range"]["kvs"]],
                             [said["header"]["revision"]] * count)
            before = count
        keys = [each["request_put"]["key"] for each in puts(1000)]
        gets = [{"request_range": {"key": key}} for key in keys]
        *flat, inner = self.must("n3", "kv/txn", success=[*gets, {"request_txn": {"success": gets}}])["responses"]
        for responses in (flat, inner["response_txn"]["responses"]):
            self.assertEqual([each["response_range"]["kvs"][0]["key"] for each in responses], keys)

    def test_a_refusal_has_the_words_of_etcd_and_writes_nothing(self) -> None:
        self.start_alone()
        self.assertEqual(self.refusal(success=puts(129)), TOO_MANY)
        self.stop("n1")
        self.restart("n1", "--max-txn-ops", "3000")
        self.must("n1", "kv/range", **below("k"))
        for transaction, expected in (
                ({"success": puts(3001)}, TOO_MANY), ({"failure": puts(3001)}, TOO_MANY),
                ({"success": [{"request_txn": {"success": puts(3001)}}]}, TOO_MANY),
                ({"success": puts(3000), "failure": puts(3000)}, TOO_MANY),
                ({"compare": compares(129), "success": puts(1)}, TOO_MANY),
                ({"success": puts(1000) + puts(1)}, TWICE),
                ({"success": [*puts(1000), {"request_delete_range": below("k")}]}, TWICE),
                ({"success": puts(1000) + puts(1, folder="l", lease=7)}, (5, "etcdserver: requested lease not found")),
                ({"success": puts(3000, "v" * 460)}, (3, "etcdserver: request is too large"))):
            self.assertEqual(self.refusal(**transaction), expected)
        self.assertNotIn("kvs", self.must("n1", "kv/range", **below("k")))
        self.must("n1", "kv/txn", compare=compares(128), success=puts(3000), failure=puts(900))

    def test_a_compacted_watch_is_told_where_it_can_read_and_does_not_loop(self) -> None:
        def put(key: str = "k", value: str = "v") -> int:
            return int(self.must("n1", "kv/put", key=b64(key), value=b64(value))["header"]["revision"])

        self.start_alone()
        first = put()
        for number in range(3):
            put(f"k/{number:04}", "v" * 1_000_000)
        compacted = int(self.must("n1", "kv/txn", success=puts(3))["header"]["revision"])
        self.must("n1", "kv/compaction", revision=compacted)
        self.assertEqual(int(self.until(lambda: self.watch(first).get("compact_revision"))), compacted)
        self.must("n1", "kv/range", key=b64("k"), revision=compacted)
        later = put()  # now the large values go, and with them the changes of the compacted revision
        self.stop("n1")  # or else the member would still have them in memory
        self.restart("n1")
        self.must("n1", "kv/range", key=b64("k"))
        self.assertEqual(int(self.until(lambda: self.watch(compacted).get("compact_revision"))), later)
        self.assertEqual(int(self.watch(later)["events"][0]["kv"]["mod_revision"]), later)

    def test_a_follower_with_a_client_hears_of_a_commit_before_the_next_heartbeat(self) -> None:
        self.start_all("--heartbeat-ms", "400", "--election-ms", "1600")
        self.until(lambda: self.run_holdfast("move-leader", "n2").returncode == 0)
        self.post("n1", "kv/range", {"key": b64("k")}).read()  # its connection stays open

        def shows_a_put_at_once() -> bool:
            """Without the notice, a few reads in a row see one put in ten, by luck."""
            revision = self.must("n2", "kv/put", key=b64("k"))["header"]["revision"]
            reads = (self.call("n1", "kv/range", key=b64("k"), serializable=True) for _ in range(10))
            return any(each.get("header", {}).get("revision") == revision for each in reads)

        self.until(lambda: all(shows_a_put_at_once() for _ in range(10)))

    def test_the_metrics_name_the_member_and_count_its_watches(self) -> None:
        self.start_alone()
        member = int(self.must("n1", "kv/put", key=b64("k"))["header"]["member_id"])
        self.assertEqual(self.metrics("n1")[f'etcd_server_id{{server_id="{member:x}"}}'], 1)
        self.assertEqual(self.metrics("n1")["etcd_debugging_mvcc_watcher_total"], 0)
        self.watch(1)
        self.until(lambda: self.metrics("n1", "etcd")["etcd_debugging_mvcc_watcher_total"] == 1)


if __name__ == "__main__":
    unittest.main()
