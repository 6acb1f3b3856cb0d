"""Clients and a server as a world of the search. A step is one request, one timer or the arrival of one message."""

import copy
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Any, Self

from capstan.course.labs.process.values import decode, encode
from capstan.course.labs.search.world import BrokenRule, Hosts, Scope, Step, World
from capstan.course.labs.shells.once import Client, ClientShell, ServerShell, receipt
from capstan.course.labs.trials.words import counted
from cluster.base.wording import plural

CLIENTS = ("client-0", "client-1")
OPERATIONS, TIMEOUTS, ROUND_TRIP = 3, 1, 0.01
PAYMENT = "pay 1"
SCOPE = Scope("two clients with three operations and one timeout each", 1, None)


@dataclass(frozen=True, slots=True)
class _Caller:
    """A client. `results` are those that the server has produced for the operation under way."""

    state: int
    clock: float = 0.0
    deadline: float = inf
    asked: int = 0
    timeouts: int = 0
    operation: str = ""
    results: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class _Packet:
    client: int
    is_request: bool
    content: bytes


class OnceWorld(World):
    """Every message that was ever sent can arrive at any time, any number of times. All operations of both clients
    have the same text, so a server must tell them apart in another way."""

    bound = 30_000

    def __init__(self, hosts: Hosts) -> None:
        super().__init__(hosts)
        self._known: dict[Hashable, tuple[int, Any]] = {}
        self._server = hosts.call(0, "server", ServerShell, "boot")[0]
        self.callers = [_Caller(hosts.call(0, name, ClientShell, "boot")[0]) for name in CLIENTS]
        self._sent: tuple[_Packet, ...] = ()
        self._executed: tuple[str, ...] = ()
        """The client of each operation that the server has executed."""

    def scopes(self) -> Sequence[Scope]:
        return (SCOPE,)

    def copy(self) -> Self:
        other = copy.copy(self)
        other.callers = self.callers.copy()
        return other

    def key(self) -> Hashable:
        return self._server, *self.callers, frozenset(self._sent), self._executed

    def steps(self, scope: Scope | None) -> Iterator[Step]:
        for number, caller in enumerate(self.callers):
            if not caller.operation and (scope is None or caller.asked < OPERATIONS):
                yield "ask", (number,)
            if caller.deadline < inf and (scope is None or caller.timeouts < TIMEOUTS):
                yield "timeout", (number,)
        yield from (("arrive", (position,)) for position in range(len(self._sent)))

    def take(self, step: Step) -> bool:
        kind, (number,) = step
        if kind == "arrive":
            packet = self._sent[number]
            self.hosts.arrived(packet)
            if packet.is_request:
                self._serve(packet)
            else:
                self._call(packet.client, self.callers[packet.client], "step", decode(packet.content))
            return True
        caller = self.callers[number]
        if kind == "ask":
            # Time passes between two operations, so a client may use it to number them.
            clock = caller.clock + ROUND_TRIP
            caller = replace(caller, clock=clock, asked=caller.asked + 1, operation=PAYMENT, results=())
            self._call(number, caller, "ask", PAYMENT)
        else:
            clock = max(caller.clock, caller.deadline + 1e-9)
            self._call(number, replace(caller, clock=clock, timeouts=caller.timeouts + 1), "tick")
        return True

    def _remembered(self, state: int, host: str, method: str, *args: Any) -> tuple[int, Any]:
        if (key := (state, method, encode(args))) not in self._known:
            shell = ServerShell if host == "server" else ClientShell
            self._known[key] = self.hosts.call(state, host, shell, method, *args)
        return self._known[key]

    def _call(self, number: int, caller: _Caller, method: str, *args: Any) -> None:
        name = CLIENTS[number]
        answer: Client
        state, answer = self._remembered(caller.state, name, method, *args, caller.clock)
        operation = caller.operation if answer.result is None else ""
        self.callers[number] = replace(caller, state=state, deadline=answer.deadline, operation=operation)
        self._send(number, True, answer.message)
        if answer.result is not None and not (caller.operation and answer.result in caller.results):
            results = list(caller.results) if caller.operation else []
            text = f"{name} returned {answer.result!r} for {caller.operation or 'no operation'!r}"
            text += f", for which the server has produced {counted('result', map(repr, results))}"
            raise BrokenRule("right-answer", text, f"{name} got another operation's result")

    def _serve(self, packet: _Packet) -> None:
        name, now = CLIENTS[packet.client], max(caller.clock for caller in self.callers)
        self._server, answer = self._remembered(self._server, "server", "step", name, decode(packet.content), now)
        for operation in answer.executed:
            self._executed += (name,)
            caller = self.callers[packet.client]
            if operation != PAYMENT or self._executed.count(name) > caller.asked:
                text = f"server executed {operation!r} more often than {name} asked for it"
                raise BrokenRule("executed-once", text, f"{name} pays twice")
            self.callers[packet.client] = replace(caller, results=(*caller.results, receipt(len(self._executed))))
        self._send(packet.client, False, answer.reply)

    def _send(self, client: int, is_request: bool, message: object) -> None:
        if message is not None:
            packet = _Packet(client, is_request, encode(message))
            if packet not in self._sent:
                self._sent += (packet,)
            src, dst = (CLIENTS[client], "server") if is_request else ("server", CLIENTS[client])
            self.hosts.sent(packet, src, dst, "once.request" if is_request else "once.reply")

    def describe(self, step: Step) -> str:
        kind, (number,) = step
        if kind == "ask":
            return f"{CLIENTS[number]} begins its operation {self.callers[number].asked + 1}."
        if kind == "timeout":
            return f"The timer of {CLIENTS[number]} ends."
        packet = self._sent[number]
        content, name = decode(packet.content), CLIENTS[packet.client]
        if packet.is_request:
            return f"A copy of the request {content} of {name} reaches the server."
        return f"A copy of the reply {content} reaches {name}."

    def views(self) -> list[str]:
        waits = ["waits for a result" if caller.operation else "has its result" for caller in self.callers]
        executed = f"the server has executed {len(self._executed)} {plural('operation', len(self._executed))}"
        return [executed, *(f"{name} {text}" for name, text in zip(CLIENTS, waits, strict=True))]
