"""examples/python as it is installed, and with it the comments of the schemas. It needs `scripts/setup pycapnp`.

With INSTALLED=PREFIX it takes the example and the schemas from there, such as from an unpacked archive.
"""
import asyncio
import importlib.util
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from rig import PATIENCE_S, ROOT, tier
from rig.operated import Operated

ROLLED_BACK, PERMISSION_DENIED = 26, 40


@tier("ci", "python.example", cost=90, python="build/tools/pycapnp/bin/python")
class Example(Operated):
    @classmethod
    def setUpClass(cls):
        prefix = os.environ.get("INSTALLED") or cls.enterClassContext(tempfile.TemporaryDirectory())
        if "INSTALLED" not in os.environ:
            subprocess.run(["cmake", "--install", ROOT / "build/release", "--component", "programs",
                            "--prefix", prefix], check=True, stdout=subprocess.DEVNULL)
        cls.installed = Path(prefix) / "share/holdfast/examples/python"
        spec = importlib.util.spec_from_file_location("holdfast_client", cls.installed / "holdfast_client.py")
        cls.example = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(cls.example)

    def play(self, steps, timeout_s=PATIENCE_S):
        async def with_client():
            client = self.example.Client([at["client"] for at in self.addresses.values()], timeout_s=timeout_s)
            await asyncio.wait_for(steps(client), 2 * PATIENCE_S)
        asyncio.run(self.example.capnp.run(with_client()))

    def start_one(self):
        self.addresses = {"n1": self.addresses["n1"]}
        self.start_all()

    def leader(self):
        return self.says("status", r"led by (n\d)")[1]

    def fault(self, name, *words):
        self.do("holdfast", "--endpoints", self.addresses[name]["client"], "fault", *words)

    async def fails(self, call, *codes):
        with self.assertRaises(self.example.Error) as raised:
            await call
        self.assertIn(raised.exception.code, codes, raised.exception)
        return raised.exception

    def test_the_tour_runs_with_and_without_tls(self):
        self.environment.update(XDG_STATE_HOME=str(self.folder), PYTHONDONTWRITEBYTECODE="1")
        self.addCleanup(self.run_holdfast, "playground", "down")
        for flags in ("", "--secure"):
            said = self.do("bash", "-ec", f'''holdfast playground up --detach --nodes 1 {flags}
                eval "$(holdfast playground env)"; "$0" "$1"; holdfast playground down''',
                           sys.executable, str(self.installed / "tour.py"))
            self.assertRegex(said, "b'hello'\n.*visit number 1\n.*\nthe lease has ended")

    def test_a_copy_runs_anywhere(self):
        self.start_one()
        shutil.copytree(self.installed, self.folder / "copy")
        self.assertIn("visit number 1", self.do(sys.executable, "-B", "copy/tour.py"))

    def test_it_takes_a_member_at_any_address_and_nobody_else(self):
        async def steps(_):
            await self.example.Client([self.addresses["n1"]["client"]], f"{self.folder}/certs/me").put(b"k", b"v")
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(self.folder / "web.crt", self.folder / "web.key")
            async with await asyncio.start_server(lambda *_: None, "127.0.0.1", 0, ssl=tls) as server:
                address = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
                error = await self.fails(self.example.Client([address], f"{self.folder}/certs/me", 2).get(b"k"), None)
            self.assertRegex(str(error), "not that of a member")

        self.do("sh", "-ec", """holdfast cert ca --cluster-token operated; holdfast cert member n1
            holdfast cert client me; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=web -CA certs/ca.crt \\
            -CAkey certs/ca.key -addext basicConstraints=CA:FALSE -keyout web.key -out web.crt""")
        self.addresses = {"n1": {kind: at.replace(".1:", ".2:") for kind, at in self.addresses["n1"].items()}}
        self.start("n1", "--certs", "certs")
        self.init("--certs", "certs/me")
        self.play(steps)

    def test_it_counts_through_a_leader_that_loses_answers_and_is_killed(self):
        async def count(client):
            for _ in range(40):
                while True:
                    value, revision = await client.get(b"count")
                    if await client.compare_and_swap(b"count", revision, b"%d" % (int(value or 0) + 1)):
                        break

        async def steps(client):
            watched, counters = client.watch(b"count"), [count(client) for _ in range(3)]
            self.assertIsNone(await anext(watched))
            await client.put(b"once", b"")
            # The leader applies this swap, and its answer is lost. A second application would fail its compare.
            leader, (_, revision) = self.leader(), await client.get(b"once")
            self.fault(leader, "cut-link", "peer=clients", "direction=out")
            swap = asyncio.create_task(client.compare_and_swap(b"once", revision, b"swapped"))
            follower = next(at["client"] for name, at in self.addresses.items() if name != leader)
            await asyncio.to_thread(self.until, lambda: self.run_holdfast(
                "get", "once", "--pinned", "--endpoints", follower, "--consistency", "s").stdout == "swapped\n")
            self.stop(leader, signal.SIGKILL)
            self.assertTrue(await swap)
            self.start(leader)
            counting = asyncio.gather(*counters)
            for expected in range(1, 121):
                self.assertEqual(await anext(watched), b"%d" % expected)
                if expected == 40:
                    self.stop(self.leader(), signal.SIGKILL)
            await counting
            self.assertEqual((await client.get(b"count"))[0], b"120")

        self.start_all()
        self.play(steps)

    def test_a_session_outlasts_4096_writes(self):
        async def steps(client):
            for _ in range(42):
                await asyncio.gather(*(client.put(b"k", b"v") for _ in range(100)))
            self.assertEqual((client.session.last, client.session.waiting), (4200, set()))

        self.start_one()
        self.play(steps)

    def test_it_keeps_its_lease_beside_large_writes(self):
        async def steps(client):
            lease = await client.grant(1000 * PATIENCE_S)
            await client.put(b"alive", b"yes", lease)
            # These writes pile up behind a slow disk, so the member stops reading their connection.
            self.fault("n1", "slow-log-sync", "delay=100ms")
            renewed, retry = asyncio.Event(), client._retry

            async def noting(connection, attempt, *more, **flags):
                answer = await retry(connection, attempt, *more, **flags)
                if attempt.__name__ == "renew":
                    renewed.set()
                return answer
            client._retry = noting
            puts = [asyncio.create_task(client.put(b"%d" % i, os.urandom(1 << 20))) for i in range(20)]
            await asyncio.wait(puts, return_when=asyncio.FIRST_COMPLETED)
            renewing = asyncio.create_task(client.keep_alive(lease))
            await renewed.wait()
            # On the connection of the writes, it would be read only once at most 8 MiB of them are left.
            self.assertLess(sum(each.done() for each in puts), 12)
            self.fault("n1", "clear")
            await asyncio.gather(*puts)
            self.assertFalse(renewing.done())
            self.assertEqual((await client.get(b"alive"))[0], b"yes")
            self.do("holdfast", "lease", "revoke", f"{lease:016x}")
            await self.fails(client.keep_alive(lease), self.example.LEASE_NOT_FOUND)

        self.start_one()
        self.play(steps)

    def test_it_notices_a_restore_and_a_store_that_was_wiped(self):
        def restore(token):
            at = self.addresses["n1"]
            self.do("holdfast", "snapshot", "restore", "backup", "--name", "n1", "--data-dir", "n1", "--cluster-token",
                    token, "--initial-cluster", f"n1={at['peer']}@{at['client']}")

        self.start_one()
        self.do("holdfast", "put", "owner", "old")
        self.do("holdfast", "snapshot", "save", "backup")
        for prepare, token in ((restore, "restored"), (str, "wiped"), (str, "wiped")):
            async def steps(client, prepare=prepare, token=token):
                watched = client.watch(b"owner")
                await anext(watched)
                lease = await client.grant(1000 * PATIENCE_S)
                await client.put(b"owner", b"new")
                self.assertEqual(await anext(watched), b"new")
                self.stop("n1")
                shutil.rmtree(self.folder / "n1")
                prepare(token)
                self.start("n1", token=token)
                self.init()
                for _ in range(20):
                    self.until(lambda: self.run_holdfast("put", "owner", "another").returncode == 0)
                await self.fails(anext(watched), self.example.OTHER_HISTORY, ROLLED_BACK)
                await self.fails(client.keep_alive(lease), self.example.OTHER_HISTORY)
                for _ in range(3):
                    await self.fails(client.get(b"owner"), self.example.OTHER_HISTORY)
                await self.fails(client.put(b"owner", b"lost"), self.example.OTHER_HISTORY)
                self.assertEqual(self.do("holdfast", "get", "owner"), "another\n")

            with self.subTest(token):
                self.play(steps)

    def test_a_write_is_unknown_only_if_it_was_sent_and_not_answered(self):
        async def steps(client):
            await client.put(b"k", b"first")
            client.timeout_s = 1
            self.assertFalse((await self.fails(client.put(b"k", b"v", lease=7), 32)).is_unknown)
            self.members["n1"].send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, self.members["n1"].pid, os.WSTOPPED | os.WNOWAIT)  # until all threads have stopped
            self.assertTrue((await self.fails(client.put(b"k", b"v"), None)).is_unknown)
            self.stop("n1", signal.SIGKILL)
            self.assertFalse((await self.fails(client.put(b"k", b"v"), None)).is_unknown)

        self.start_one()
        self.play(steps)

    def test_each_text_is_utf8(self):
        """`to_dict` decodes each Text of an answer."""
        odd = b"id/\xff\xfe"

        class Receiver(self.example.API.WatchReceiver.Server):
            async def take(self, header, batches, _context):
                pass

        async def steps(client):
            member = await client.calls.open()

            async def call(**body):
                return (await member.submit(calls=[body])).outcomes[0].to_dict()

            self.assertIn("id/\ufffdff\ufffdfe", str(await call(read={"transaction": {"then": [{"users": None}]}})))
            self.assertNotEqual((await member.fault(odd, True)).to_dict()["code"], 0)
            self.enable_users()
            self.do("holdfast", "--user", "root", "user", "add", "nobody", "--new-password-file", "password")
            token = (await call(logIn={"user": "nobody", "password": "pw"}))["secret"]
            self.assertEqual((await member.identify(token)).code, 0)
            opened, keys = await member.watch(Receiver()), {"range": {"begin": odd}}
            for answer in (await call(read={"transaction": {"then": [{"range": keys}]}}),
                           (await member.events(keys, 10)).batch.to_dict(),
                           (await opened.stream.add(1, keys)).to_dict()):
                self.assertEqual(answer["code"], PERMISSION_DENIED)
                self.assertIn(r"id/\xff\xfe", answer["detail"])

        self.start_one()
        (self.folder / "password").write_text("pw")
        for group, flags in (("user", ["--no-password"]), ("role", [])):
            self.do("holdfast", group, "add", odd, *flags)
        self.play(steps)


if __name__ == "__main__":
    unittest.main()
