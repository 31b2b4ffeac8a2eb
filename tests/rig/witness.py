"""A witness that watches a procedure of the manual from beginning to end, as its operator and its clients would.

    class Growing(Rehearsal):
        def test_to_four(self):
            self.found()
            self.phase("n4 waits", conditions="n4:no-member", advice="add")
            ...
            self.steady()

Throughout the test, a client of each kind writes with all endpoints, a watcher follows their keys, a holder keeps a
lock, and `status` is polled. The test fails if:

- a call fails, the lock is lost or the watch ends in a phase in which a majority serves. Calls that are under way
  while a member ends are excused;
- `status` or `why` names a condition, or `status` gives advice, that the phase does not allow;
- an acknowledged write is missing, or is dated more than a second outside the time of its call.
"""
import base64
import contextlib
import itertools
import json
import math
import re
import signal
import subprocess
import threading
import time
import urllib.error
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import IO, Any

from . import ROOT
from .calls import call_etcd, tls_of
from .operated import Operated

ETCDCTL = str(ROOT / "build/tools/etcd-client/usr/bin/etcdctl")
PREFIX, CALL_S, TTL_S, PAUSE_S = "witness/", 10, 5, 0.1
STANDS_S = 1  # a journal gets a condition so long after it began, at most
# What `status` may ask for or claim, by a short name. Any command that it names counts as advice, too.
ADVICE = {"mount": r"[Mm]ount (its|their) volume|volume is mounted", "restore": r"[Rr]estore (that|again|a snapshot)",
          "empty": r"empty it|an empty (data )?directory", "stop": r"\b[Ss]top (this|it|the|all|n\d)|End its",
          "heal": "must be healed", "partition": "partitioned into", "two-stores": "^(two stores|split brain)"}


@dataclass
class Phase:
    name: str
    serves: bool
    allowed: set[str]  # conditions as KIND or MEMBER:KIND, and advice
    began: float = field(default_factory=time.time)
    ended: float = math.inf


@dataclass
class Seen:
    """A call, or an answer of `status`."""
    by: str
    began: float
    ended: float
    key: str = ""
    error: str = ""
    claims: frozenset[str] = frozenset()
    text: str = ""


class Witness:
    def __init__(self, test: Operated) -> None:
        self.test = test
        self.phases: list[Phase] = []
        self.seen: list[Seen] = []
        self.excuses: list[tuple[float, float]] = []
        self.faults: list[str] = []
        self.watched: set[str] = set()
        self.holds = False
        self.generation_began = 0.0
        self.lasting: dict[str, subprocess.Popen[str]] = {}
        self.numbers = itertools.count()
        self.is_over = threading.Event()
        self.writers = {"holdfast": self.put_by_command, "library": self.put_by_library, "etcdctl": self.put_by_grpc,
                        "gateway": self.put_by_gateway}
        steps: list[Callable[[], None]] = [self.poll_status, self.watch, self.hold]
        steps += [lambda by=by: self.write(by) for by in self.writers]  # type: ignore[misc]
        self.threads = [threading.Thread(target=self.repeat, args=(step,)) for step in steps]

    def repeat(self, step: Callable[[], None]) -> None:
        try:
            while not self.is_over.wait(PAUSE_S):
                step()
        except Exception as error:
            self.faults.append(f"the witness has failed: {error!r}")
            raise

    def end(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            while thread.is_alive():
                self.end_lasting_clients()
                thread.join(PAUSE_S)
        self.end_lasting_clients()

    # ---- Clients ----

    def endpoints(self, kind: str) -> list[str]:
        return [at[kind] for at in list(self.test.addresses.values())]

    def certs(self) -> str:
        return self.test.environment.get("HOLDFAST_CERTS", "")

    def launch(self, role: str, *words: str) -> tuple[IO[str], IO[str]]:
        """Returns the input and the output of the client that lasts, which it starts if none runs."""
        if role not in self.lasting or self.lasting[role].poll() is not None:
            self.lasting[role] = self.test.enterContext(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *words], cwd=self.test.folder, text=True, bufsize=1,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                env={"HOLDFAST_ENDPOINTS": ",".join(self.endpoints("client")), **self.test.environment}))
        process = self.lasting[role]
        assert process.stdin and process.stdout
        return process.stdin, process.stdout

    def end_lasting_clients(self) -> None:
        for process in list(self.lasting.values()):
            process.kill()
            process.wait()

    def write(self, by: str) -> None:
        key, began = f"{PREFIX}{by}/{next(self.numbers)}", time.time()
        error = self.writers[by](key)
        if not self.is_over.is_set():
            self.seen.append(Seen(by, began, time.time(), key, error))

    def error_of(self, *words: str) -> str:
        done = self.test.run_program(*words)
        return (done.stderr.strip() or "it has failed") if done.returncode else ""

    def put_by_command(self, key: str) -> str:
        return self.error_of("holdfast", "--timeout", f"{CALL_S}s", "put", key, "v")

    def put_by_library(self, key: str) -> str:
        orders, answers = self.launch("library", "library-client", ",".join(self.endpoints("client")), "put", "v", "0",
                                      *filter(None, [self.certs()]))
        with contextlib.suppress(BrokenPipeError):
            print(key, file=orders)
        answer = answers.readline().strip()
        return "" if answer == "ok" else answer or "it has ended"

    def put_by_grpc(self, key: str) -> str:
        tls = [f"--{flag}={self.certs()}/{file}" for flag, file in
               (("cacert", "ca.crt"), ("cert", "tls.crt"), ("key", "tls.key")) if self.certs()]
        return self.error_of(ETCDCTL, "--endpoints=" + ",".join(self.endpoints("etcd")), f"--dial-timeout={CALL_S}s",
                             f"--command-timeout={CALL_S}s", *tls, "put", key, "v")

    def put_by_gateway(self, key: str) -> str:
        """As Patroni does, it takes the next endpoint after a refused connection or the status 503."""
        endpoints, errors = self.endpoints("etcd"), []
        first = next(self.numbers) % len(endpoints)
        for endpoint in endpoints[first:] + endpoints[:first]:
            try:
                call_etcd(endpoint, "kv/put", {"key": base64.b64encode(key.encode()).decode()},
                          tls_of(self.test.folder / self.certs()) if self.certs() else None, CALL_S)
                return ""
            except OSError as error:
                errors.append(f"{endpoint}: {error}")
                is_refused = isinstance(getattr(error, "reason", None), ConnectionRefusedError)
                if not is_refused and not (isinstance(error, urllib.error.HTTPError) and error.code == 503):
                    break
        return "; ".join(errors)

    def note_end(self, role: str, since_s: float, said: list[str]) -> None:
        if self.lasting[role].wait() != -signal.SIGKILL:
            now = time.time()
            self.seen.append(Seen(role, now - since_s, now, error="it has ended: " + "".join(said[-2:])))

    def watch(self) -> None:
        said = []
        for line in self.launch("watcher", "holdfast", "watch", "--prefix", PREFIX, "--initial")[1]:
            said.append(line)
            self.watched.add(line.strip())
        self.note_end("watcher", 0, said)

    def hold(self) -> None:
        said = []
        for line in self.launch("holder", "holdfast", "lock", "witness-lock", "--ttl", f"{TTL_S}s", "--",
                                "sh", "-c", "echo acquired; exec sleep 3600 >/dev/null 2>&1")[1]:
            said.append(line)
            self.holds = line == "acquired\n"
        self.holds = False
        self.note_end("holder", TTL_S, said)

    def poll_status(self) -> None:
        began = time.time()
        said = self.test.run_holdfast("--timeout", "1s", "status").stdout
        verdict = said.partition("\nNAME ")[0].replace(": no member", ": no-member")
        claims = {name for name, pattern in ADVICE.items() if re.search(pattern, verdict)}
        claims |= {each.split()[-1] for each in re.findall(r"`holdfast ((?:member |snapshot )?[a-z-]+)", verdict)}
        claims -= {"status", "why"}
        for member, kind in re.findall(r"^  - (n\d+)(?: and n\d+)?:? ([a-z-]+)\b", verdict, re.M):
            claims.add(f"{member}:{kind}")
        claims |= {f"links:{kind}" for kind in re.findall(r"^  - \d+ links are ([a-z-]+)", verdict, re.M)}
        self.seen.append(Seen("status", began, time.time(), claims=frozenset(claims), text=said))

    # ---- The judge ----

    def phases_of(self, seen: Seen) -> list[Phase]:
        return [each for each in self.phases if each.began <= seen.ended and seen.began <= each.ended]

    def judge(self, seen: Seen) -> None:
        phases = self.phases_of(seen)
        where = f"in the phase '{phases[-1].name}', " if phases else ""
        is_excused = seen.by in self.writers and any(began <= seen.ended and seen.began <= ended
                                                     for began, ended in self.excuses)
        if seen.error and not is_excused and all(each.serves for each in phases):
            self.faults.append(f"{where}{seen.by} has failed: {seen.error}")
        allowed = set().union(*(each.allowed for each in phases))
        if unasked := sorted(each for each in seen.claims if not {each, each.partition(":")[2]} & allowed):
            self.faults.append(f"{where}{seen.by} names {', '.join(unasked)}\n{seen.text}")

    def read_why(self) -> None:
        for each in json.loads(self.test.run_holdfast("--timeout", "1s", "why", "-w", "json").stdout or "[]"):
            if isinstance(each, dict) and each.get("kind") == "condition":
                at, member = each["at_ms"] / 1000, each["member"].split()[0]
                if at >= self.phases[0].began:
                    self.seen.append(Seen("why", at - STANDS_S, at, text=each["text"],
                                          claims=frozenset([f"{member}:{each['condition']}"])))

    def check_writes(self) -> None:
        acknowledged = [each for each in self.seen if each.key and not each.error]
        items = json.loads(self.test.do("holdfast", "get", "--prefix", PREFIX, "-w", "json"))["kvs"]
        dates = {base64.b64decode(each["key"]).decode(): each["time_ms"] / 1000 for each in items}
        for call in acknowledged:
            if call.key not in dates and call.began > self.generation_began:
                self.faults.append(f"a write of {call.by} is lost\n{call.key}")
            if not call.began - 1 <= dates.get(call.key, call.began) <= call.ended + 1:
                self.faults.append(f"a write of {call.by} has a wrong date\n{dates[call.key] - call.began:+.1f} s")
        self.test.until(lambda: dates.keys() <= self.watched, lambda: "the watcher lacks writes")

    def close_phase(self) -> None:
        """A phase lasts until it was watched: by `status`, and by all clients if a majority serves."""
        phase, now = self.phases[-1], time.time()

        def has_seen(by: str) -> bool:
            return sum(each.by == by and each.began > now for each in self.seen) >= 3

        self.test.until(lambda: self.faults or all(map(has_seen, ["status", *(self.writers if phase.serves else ())])))
        if phase.serves:
            self.test.until(lambda: self.holds, lambda: f"nobody holds the lock in the phase '{phase.name}'")
            self.check_writes()
        self.read_why()

    def verdict(self) -> str:
        """The first fault of each kind."""
        for each in self.seen:
            self.judge(each)
        firsts = {fault.partition("\n")[0][:200]: fault for fault in reversed(self.faults)}
        return "\n".join(reversed(firsts.values()))


class Rehearsal(Operated):
    """A test under watch. The witness begins with the first phase, and judges when the test ends."""

    def setUp(self) -> None:
        super().setUp()
        self.witness = Witness(self)

    def tearDown(self) -> None:
        try:
            self.witness.close_phase()
        finally:
            self.witness.end()
            if verdict := self.witness.verdict():
                self.fail(verdict)

    def phase(self, name: str, *, serves: bool = True, conditions: str = "", advice: str = "") -> None:
        """Begins a phase. `serves`: a majority can serve. The two lists have words with spaces between them."""
        witness = self.witness
        if witness.phases:
            witness.close_phase()
        witness.phases.append(Phase(name, serves, {*conditions.split(), *advice.split()}))
        if len(witness.phases) > 1:
            witness.phases[-2].ended = time.time()
            return
        for thread in witness.threads:
            thread.start()

    def steady(self, tolerates: int = 1) -> None:
        """Waits for the end of the procedure. From then on `status` must find nothing."""
        self.says("status", f"^healthy, tolerates {tolerates}")
        self.phase("steady")

    def restart_clients(self) -> None:
        """For a new generation, or new addresses of all members. The manual says to restart them then."""
        self.witness.generation_began = time.time()
        with self.excused():
            self.witness.end_lasting_clients()

    @contextlib.contextmanager
    def excused(self) -> Iterator[None]:
        began = time.time()
        yield
        self.witness.excuses.append((began, time.time()))

    def stop(self, name: str, how: int = signal.SIGTERM) -> int:
        with self.excused():
            return super().stop(name, how)

    def fault(self, name: str, *words: str) -> Any:
        """Waits until the member takes it."""
        return self.until(lambda: self.run_holdfast("--endpoints", self.addresses[name]["client"], "fault",
                                                    *words).returncode == 0)
