"""A small client for Holdfast's own protocol, on pycapnp. It is an example to copy; tour.py shows how to call it.

It follows the comments of client.capnp and data.capnp. A write is applied at most once, however often it is sent.
"""
import asyncio
import os
import random
import shutil
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import capnp  # type: ignore[import-not-found]


def find_schema() -> Path:
    """Looks beside this file, then above it, and then above the program `holdfast`."""
    here, program = Path(__file__).resolve(), shutil.which("holdfast")
    folders = [here.parent]
    for above in [*here.parents, *(Path(program).resolve().parents if program else [])]:
        folders += [above / "schema", above / "share/holdfast/schema"]
    for folder in folders:
        if (folder / "client.capnp").exists():
            return folder / "client.capnp"
    raise ImportError(f"copy client.capnp and data.capnp from share/holdfast/schema to {here.parent}")


API = capnp.load(str(find_schema()), imports=[str(Path(capnp.__file__).parents[1])])

OK, UNKNOWN_SESSION, LEASE_NOT_FOUND, OTHER_HISTORY = 0, 11, 32, 36
NOT_DONE_YET = {3, 4, 5, 6, 9, 10, 15, 18, 23, 35}
PERHAPS_DONE = {7, 8, 14}
NEVER_DONE = {1, 2, 13, 16, 19, 20, 21, 22, 24, 26, 27, *range(29, 35), *range(36, 41)}
MODIFY_REVISION = 2  # a target of Compare


class Error(Exception):
    """`is_unknown` says that a write may have been applied all the same. Otherwise it was not, and never will be."""

    def __init__(self, code: int | None, detail: str, is_unknown: bool = False) -> None:
        super().__init__(detail)
        self.code, self.is_unknown = code, is_unknown


@dataclass
class Session:
    id: int
    last: int = 0  # the newest sequence number
    waiting: set[int] = field(default_factory=set)  # the numbers that may still be sent again


class OnlyMembers(ssl.SSLObject):
    """A member's certificate need not name its host. It is recognized by its subject instead."""

    def do_handshake(self) -> None:
        super().do_handshake()
        certificate: Any = self.getpeercert()
        units = [value for part in certificate["subject"] for name, value in part if name == "organizationalUnitName"]
        if units[:1] != ["member"]:
            raise ssl.SSLCertVerificationError("the certificate is not that of a member")


class Connection:
    """A connection to one member at a time."""

    def __init__(self, endpoints: list[str], tls: ssl.SSLContext | None) -> None:
        self.endpoints, self.tls, self.address = endpoints, tls, random.choice(endpoints)
        self.member: Any = None
        self.checked: Any = None  # the last `member` that was found to have the history that the client knows
        self.lock = asyncio.Lock()

    async def open(self) -> Any:
        async with self.lock:
            if self.member is None:
                host, _, port = self.address.rpartition(":")
                stream = await capnp.AsyncIoStream.create_connection(host.strip("[]"), int(port), ssl=self.tls)
                # Only once for each connection: if that has ended, a second bootstrap() aborts the process.
                self.member = capnp.TwoPartyClient(stream).bootstrap().cast_as(API.Holdfast)
            return self.member

    def leave(self, member: Any, leader: str = "") -> None:
        """Goes to the leader, or else to another member, unless another task has left `member` already."""
        if member is self.member and leader != self.address:
            others = [each for each in self.endpoints if each != self.address]
            self.member, self.address = None, leader or random.choice(others or self.endpoints)


class Client:
    """Use it within `capnp.run`. Several tasks may share one client."""

    def __init__(self, endpoints: list[str], certs: str = "", timeout_s: float = 30) -> None:
        self.endpoints, self.timeout_s, self.tls = endpoints, timeout_s, None
        if certs:
            self.tls = ssl.create_default_context(cafile=f"{certs}/ca.crt")
            self.tls.load_cert_chain(f"{certs}/tls.crt", f"{certs}/tls.key")
            self.tls.check_hostname, self.tls.sslobject_class = False, OnlyMembers
        self.calls, self.renewals = Connection(endpoints, self.tls), Connection(endpoints, self.tls)
        self.session: Session | None = None
        self.opening = asyncio.Lock()
        self.cluster = 0
        self.seen = {"generation": 0, "applied": 0, "hash": 0, "time": 0}

    @classmethod
    def from_environment(cls) -> "Client":
        endpoints = os.environ.get("HOLDFAST_ENDPOINTS", "127.0.0.1:7400")
        return cls(endpoints.split(","), os.environ.get("HOLDFAST_CERTS", ""))

    async def get(self, key: bytes) -> tuple[bytes | None, int]:
        """The value, and the revision at which it was written. (None, 0) if there is no such key."""
        items = (await self._read(key)).results[0].range.items
        return (items[0].value, items[0].modifyRevision) if items else (None, 0)

    async def put(self, key: bytes, value: bytes, lease: int = 0) -> int:
        """Returns the revision of the write."""
        return (await self._write({"then": [{"put": {"key": key, "value": value, "lease": lease}}]})).revision

    async def compare_and_swap(self, key: bytes, revision: int, value: bytes) -> bool:
        """Puts the value only if the key was last written at this revision, as `get` returns it."""
        return (await self._write({"compares": [{"key": key, "target": MODIFY_REVISION, "number": revision}],
                                   "then": [{"put": {"key": key, "value": value}}]})).succeeded

    async def grant(self, ttl_ms: int) -> int:
        """Returns a new lease. Its keys are deleted once it was not renewed for `ttl_ms`."""
        return (await self._write({"then": [{"grant": {"ttlMs": ttl_ms}}]})).results[0].grant

    async def keep_alive(self, lease: int) -> None:
        """Renews the lease until this task is cancelled. It raises Error as soon as the lease may have ended."""
        async def renew(member: Any, deadline_ms: int) -> tuple[Any, Any, str]:
            await self._check_history(self.renewals, member)
            answer = await member.leases([lease], True, deadline_ms)
            return answer, answer.header, answer.leaderAddress

        ends_at = time.monotonic() + self.timeout_s
        while True:
            sent_at = time.monotonic()
            left_ms = (await self._retry(self.renewals, renew, ends_at)).leases[0].leftMs
            if not left_ms:
                raise Error(LEASE_NOT_FOUND, f"the lease {lease:016x} has ended")
            ends_at = sent_at + left_ms / 1000
            await asyncio.sleep((ends_at - time.monotonic()) / 3)

    async def watch(self, key: bytes) -> AsyncIterator[bytes | None]:
        """Yields the present value, and then each later one, in order. None means that there is no such key."""
        connection = Connection(self.endpoints, self.tls)

        async def poll(member: Any, deadline_ms: int) -> tuple[Any, Any, str]:
            await self._check_history(connection, member)
            answer = await member.events(request, deadline_ms // 2)
            return answer.batch, answer.header, ""

        first = await self._read(key)
        request = {"range": {"begin": key}, "from": first.revision + 1, "generation": self.seen["generation"]}
        yield next((item.value for item in first.results[0].range.items), None)
        while True:
            batch = await self._retry(connection, poll, time.monotonic() + self.timeout_s)
            for each in batch.events:
                yield None if each.event.deleted else each.event.item.value
            request["from"] = max(request["from"], batch.revision + 1)

    async def _check_history(self, connection: Connection, member: Any) -> None:
        """Polls and renewals carry no `seen`. So on each new connection an empty read goes first."""
        if connection.checked is not member:
            outcome = (await member.submit(0, [{"read": {}}], self.seen)).outcomes[0]
            if outcome.code == OTHER_HISTORY:
                raise Error(outcome.code, outcome.detail)
            if outcome.code != OK:
                raise ConnectionError(outcome.detail)
            connection.checked = member

    async def _read(self, key: bytes) -> Any:
        call = {"read": {"transaction": {"then": [{"range": {"range": {"begin": key}}}]}}}
        return (await self._submit(lambda: call)).result

    async def _write(self, transaction: dict[str, Any]) -> Any:
        async with self.opening:
            self.session = self.session or Session((await self._submit(lambda: {"openSession": None})).session)
        session = self.session
        sequence = session.last = session.last + 1
        session.waiting.add(sequence)
        try:
            write = {"session": session.id, "sequence": sequence, "transaction": transaction}
            outcome = await self._submit(lambda: {"write": {**write, "acknowledgedBelow": min(session.waiting)}}, True)
            return outcome.result
        except Error as error:
            if error.code == UNKNOWN_SESSION and self.session is session:
                self.session = None
            if error.code != UNKNOWN_SESSION or error.is_unknown:
                raise
        finally:
            session.waiting.remove(sequence)
        return await self._write(transaction)  # the session had ended before any attempt could be applied

    async def _submit(self, call: Callable[[], dict[str, Any]], writes: bool = False) -> Any:
        async def submit(member: Any, deadline_ms: int) -> tuple[Any, Any, str]:
            outcome = (await member.submit(deadline_ms, [call()], self.seen)).outcomes[0]
            return outcome, outcome.header, outcome.leaderAddress

        return await self._retry(self.calls, submit, time.monotonic() + self.timeout_s, writes=writes)

    async def _retry(self, connection: Connection, attempt: Callable[[Any, int], Awaitable[tuple[Any, Any, str]]],
                     until: float, writes: bool = False) -> Any:
        """Repeats a call until its answer is ok. `attempt` returns that answer, its header and the leader's address."""
        patience_s, pause_s, is_unknown, code, detail = 1.0, 0.02, False, None, "no member has answered"
        while (left_s := until - time.monotonic()) > 0:
            member, leader = None, ""
            try:
                async with asyncio.timeout(min(patience_s + 0.5, left_s)):
                    member = await connection.open()
                    answer, header, leader = await attempt(member, int(patience_s * 1000))
            except (OSError, capnp.KjException) as error:
                code, detail = None, f"{connection.address}: {error}" if str(error) else detail
                is_unknown |= writes and member is not None
                if isinstance(error, TimeoutError):
                    patience_s = min(2 * patience_s, 60)  # the member may only be busy
            else:
                code, detail = answer.code, answer.detail
                if self.cluster and header.cluster not in (0, self.cluster):
                    raise Error(OTHER_HISTORY, "another cluster has answered", is_unknown or (writes and code == OK))
                if code == OK:
                    self._note(header)
                    return answer
                is_unknown |= writes and code not in NOT_DONE_YET | NEVER_DONE | {UNKNOWN_SESSION}
                if code not in NOT_DONE_YET | PERHAPS_DONE:
                    raise Error(code, detail, is_unknown)
            connection.leave(member, leader)
            await asyncio.sleep(min(random.uniform(0.5, 1) * pause_s, until - time.monotonic()))
            pause_s = min(2 * pause_s, 0.5)
        raise Error(code, f"the time is over: {detail}", is_unknown)

    def _note(self, header: Any) -> None:
        self.cluster = header.cluster
        if header.applied > self.seen["applied"]:
            self.seen.update(generation=header.generation, applied=header.applied, hash=header.hash)
        self.seen["time"] = max(self.seen["time"], header.time)
