"""Carries the requests of a workload with `client: {hosts: KIND}` to the user's hosts, as calls on the bus.

A client is a host of the machine LOCAL, so no fault of the network loses, delays or repeats its messages. It counts as
being on the machine of the host that it calls, and so is on that host's side of every partition.

Only the client knows which shape an answer needs, and only the host knows the line that has replied. So the client
sends a wrong answer back with the reason, and the host ends at that line as it does for any other mistake.
"""

import asyncio
import itertools
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from capstan.history.record import Outcome
from capstan.history.run import ContainerLog
from capstan.workloads.client import WorkloadClient
from capstan.workloads.own.protocol import MAX_QUOTED, Answer, answer_in_reply, one_line
from capstan.workloads.own.transport import Transport
from capstan.workloads.own.values import ProtocolError
from cluster.bus.rpc import Rpc
from cluster.bus.rpc_batching import REPLY_SUFFIX
from cluster.config.added_hosts import MESSAGE_KIND, WRONG_ANSWER
from cluster.world.host import Envelope, Refusal

LATENCY = 0.0002
"""Seconds from the start of an operation to its call. Without any, a client with `rate: 0` and a host that answers at
once would stop the simulator's time."""
FIRST_PAUSE, LONGEST_PAUSE = 0.02, 1.0
"""Seconds between two rounds in which a request that has to succeed is offered to all hosts. The pauses grow, so that
an election costs little time, and hosts that never answer leave a short history."""
_IDS_OF_A_RUN = 10**9
"""A cluster that stays up meets the same client again, with another boot. Its ids must not repeat."""


class HostCalls:
    """Makes the transports to `hosts`, which has the machine of each host in the order of their numbers."""

    def __init__(self, hosts: Mapping[str, str], report: dict[str, Any]) -> None:
        self.hosts, self.report = hosts, report

    def for_client(self, client: WorkloadClient) -> Transport:
        transport = _Calls(self, client, Caller(client.rpc), is_final=False)
        self.report.setdefault("hosts", {})[client.name] = transport.host
        return transport

    async def note_system(self) -> None:
        """The hosts are the user's own, so nothing stands in for them."""


class NoReply(Exception):
    def __init__(self, outcome: Outcome, why: str) -> None:
        super().__init__(why)
        self.answer = Answer(outcome, None, why)


class Caller:
    """The end of the bus that a client and its final reader share. `Rpc.call` would wrap the bodies."""

    def __init__(self, rpc: Rpc) -> None:
        self._rpc = rpc
        self.ids = itertools.count((rpc.host.boot - 1) * _IDS_OF_A_RUN + 1)
        self._reply: asyncio.Future[Any] | None = None
        self._callee = ""
        self.last_call = 0
        rpc.host.ports.on_refusal(self._refused)

    async def call(self, to: str, kind: str, body: Any, timeout: float) -> Any:
        """Returns the body of the reply. Raises NoReply."""
        host, loop = self._rpc.host, asyncio.get_running_loop()
        self._rpc.serve_cast(kind + REPLY_SUFFIX, self._replied)
        self.last_call = host.ports.refuse(to, kind) or host.bus.send(to, kind, body, timeout=timeout)
        self._callee, self._reply = to, loop.create_future()
        timer = loop.call_later(timeout, self._fail, "unknown", f"{to} did not reply within {timeout:g} s")
        try:
            return await self._reply
        finally:
            timer.cancel()

    def _replied(self, envelope: Envelope) -> None:
        if envelope.corr == self.last_call and self._reply is not None and not self._reply.done():
            self._reply.set_result(envelope.body)

    def _refused(self, refusal: Refusal) -> None:
        if refusal.peer != self._callee:
            return
        if refusal.is_reset and self.last_call <= refusal.id:
            self._fail("unknown", f"{refusal.peer} ended before it replied")
        elif refusal.id == self.last_call:
            self._fail("fail", f"{refusal.peer} is down")

    def _fail(self, outcome: Outcome, why: str) -> None:
        if self._reply is not None and not self._reply.done():
            self._reply.set_exception(NoReply(outcome, why))


class _Calls:
    """The transport of one client, which calls the host with its own number, modulo their count."""

    def __init__(self, calls: HostCalls, client: WorkloadClient, caller: Caller, *, is_final: bool) -> None:
        self.client = client
        self._calls, self._caller, self._is_final = calls, caller, is_final
        self._names = list(calls.hosts)
        self._turn_to(client.number)

    def _turn_to(self, number: int) -> None:
        self._number = number
        self.host = self._names[number % len(self._names)]
        self.client.site = self._calls.hosts[self.host]

    async def open_first(self) -> None:
        """A host is not asked to `open`."""

    async def reopen(self) -> None:
        """A call needs no connection."""

    async def ask(self, request: Mapping[str, Any]) -> Answer:
        workload, kind = self.client.workload, request["f"]
        if not MESSAGE_KIND.fullmatch(kind) or kind.startswith("raft."):
            needs = "a word of up to 60 letters, digits, `.`, `_` and `-` that does not begin with `raft.`"
            raise ProtocolError(f"the operation {one_line(kind)!r} cannot be a kind of message, which is {needs}")
        request = {"id": next(self._caller.ids), **request}
        await asyncio.sleep(LATENCY)
        try:
            body = await self._caller.call(self.host, kind, request, workload.timeout)
        except NoReply as silence:
            return silence.answer
        except OverflowError:
            raise ProtocolError(f"a {kind} has a number beyond 64 bits, which no message can carry") from None
        try:
            answer = answer_in_reply(body, request, workload)
        except ProtocolError as error:
            problem = f"the answer to {kind!r}, `{one_line(repr(body), MAX_QUOTED)}`, {error}"
            await self._send_back(problem)
            raise ProtocolError(f"{self.host}: {problem}") from None
        if answer.outcome == "ok" and self._is_final:
            self._calls.report.setdefault("finalHosts", {})[self.client.name] = self.host
        elif answer.outcome == "ok":
            self._turn_to(self.client.number)  # another host may have opened the banks
        return answer

    async def _send_back(self, problem: str) -> None:
        """Waits until the host has ended, so that the run has its line. If it has crashed meanwhile, there is none."""
        complaint = {"call": self._caller.last_call, "problem": problem}
        with suppress(NoReply):
            await self._caller.call(self.host, WRONG_ANSWER, complaint, self.client.workload.timeout)

    async def before_retry(self, failures: int) -> None:
        """Turns to the next host, since perhaps only a leader answers. It pauses once all have been asked."""
        self._turn_to(self._number + 1)
        rounds, rest = divmod(failures, len(self._names))
        if not rest:
            await asyncio.sleep(min(LONGEST_PAUSE, FIRST_PAUSE * rounds**2))

    def for_final_reads(self, client: WorkloadClient) -> Transport:
        return _Calls(self._calls, client, self._caller, is_final=True)

    async def end(self) -> None:
        """A late reply is dropped."""

    def logs(self) -> Iterator[ContainerLog]:
        return iter(())
