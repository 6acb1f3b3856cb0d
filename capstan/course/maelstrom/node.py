"""One boot of a node: carries lines between its process and its host's bus, freely or in turns."""

import asyncio
import math
from collections.abc import Sequence

from capstan.course.maelstrom.post import Post
from capstan.course.maelstrom.process import NodeProcess, Patience
from capstan.course.maelstrom.protocol import (
    HARNESS,
    Body,
    LimitError,
    MalformedError,
    Message,
    NodeError,
    ProtocolError,
    canonical,
    parse_line,
)
from capstan.course.maelstrom.settings import Settings
from cluster.world.host import Envelope, Host

MIN_WAKE = 0.001
"""Time passes between two turns whatever a node asks for."""
MAX_LINES, MAX_BYTES = 20_000, 64 << 20
"""Of a node in one second of the run."""
PATIENCE_STEP = 0.25
_PROBE_SECONDS = 2.0
"""The time for the first turn of a node whose `init_ok` is a copy of `init`. Most such nodes never answer a turn."""


class Node:
    """`setup`: the requests that follow `init` at every boot."""

    def __init__(self, host: Host, process: NodeProcess, post: Post, settings: Settings, setup: Sequence[Body]) -> None:
        self.process = process
        self.ready = False
        self.initialized = False
        """Whether it has answered `init` in a way that shows that it understands or ignores the offer of turns."""
        self.due = asyncio.Event()
        """Set when there is something to do."""
        self._host, self._post, self._timeout = host, post, settings.node_timeout
        self._setup = list(setup)
        self._open: dict[int, str] = {}
        """Types of our own unanswered requests, by msg_id."""
        self._asked = self._line = 0
        self._second = self._lines = self._bytes = 0
        self._held: list[str] = []
        self._in_turns = False
        self._copies_offer = False
        """Whether its `turns: true` may be a mere copy of the offer. Its first turn decides that."""
        self._timer: asyncio.TimerHandle | None = None
        offer = {"turns": True, "seed": host.rng.getrandbits(31)} if settings.turns else {}
        self._ask({"type": "init", "node_id": host.name, "node_ids": settings.nodes, **offer})

    def silence(self) -> NodeError:
        asked = next(reversed(self._open.values()))
        remedy = "print the answer with a newline and flush stdout; --node-timeout gives it longer"
        return NodeError(self._host.name, f"did not answer {asked} within {self._timeout:g} s; {remedy}")

    async def run(self, in_turns: bool) -> None:
        self._in_turns = in_turns
        self._be_patient(self._timeout)
        if in_turns:
            self._wait_for_answer()
        self.due.set()
        while True:
            await self.due.wait()
            self.due.clear()
            if in_turns:
                clock = self._host.clock
                self._ask({"type": "turn", "now": round(clock.monotonic(), 6), "wall": round(clock.now(), 6)})
                self._wait_for_answer()
            else:
                while self.process.lines:
                    self._send(self._take_line())

    def _be_patient(self, left: float) -> None:
        """In steps, so that a pause does not count."""
        if not self.ready:
            if left <= 0:
                raise self.silence()
            asyncio.get_running_loop().call_later(PATIENCE_STEP, self._be_patient, left - PATIENCE_STEP)

    def _wait_for_answer(self) -> None:
        """The world stands still meanwhile. Messages leave afterwards: a kill at one of them finds the process idle."""
        timeout = min(self._timeout, _PROBE_SECONDS) if self._copies_offer else self._timeout
        number, patience, messages = self._asked, Patience(timeout), []
        while number in self._open:
            if not patience.wait_for_line([self.process]):
                raise self.silence()
            messages += self._take_line()
        self._send(messages)

    def _send(self, messages: Sequence[Message]) -> None:
        for src, dest, body in messages:
            self._post.send(self._host, dest, body, src)

    def _ask(self, body: Body) -> None:
        self._asked += 1
        self._open[self._asked] = body["type"]
        body = {**body, "msg_id": self._asked}
        self.process.write(canonical({"id": 0, "src": HARNESS, "dest": self._host.name, "body": body}))

    def _receive(self, envelope: Envelope) -> None:
        """Services and peers may be asked during `init`; clients come after it."""
        if not self.ready and envelope.src in self._post.requests:
            self._held.append(envelope.body)
        else:
            self._write(envelope.body)

    def _write(self, line: str) -> None:
        self.process.write(line)
        if self._in_turns:
            self.due.set()

    def _take_line(self) -> list[Message]:
        """The message in it, if it is for the network."""
        line, messages = self.process.lines.popleft(), []
        self._line += 1
        self._count(line)
        try:
            message = parse_line(line, self._host.name)
            self._post.check(self._host.name, message)
            if message.dest == HARNESS:
                self._answered(message.body)
            else:
                messages.append(message)
        except ProtocolError as error:
            shown = repr(line[:200].decode(errors="replace")) + ("..." if len(line) > 200 else "")
            kind = NodeError if isinstance(error, LimitError) else MalformedError
            raise kind(self._host.name, f"printed in line {self._line} {shown}: {error}") from None
        if self._line == 1:
            self._host.bus.listen(self._receive)
        return messages

    def _count(self, line: bytes) -> None:
        if (second := int(self._host.clock.monotonic())) != self._second:
            self._second, self._lines, self._bytes = second, 0, 0
        self._lines, self._bytes = self._lines + 1, self._bytes + len(line)
        if self._lines > MAX_LINES or self._bytes > MAX_BYTES:
            text = f"printed over {MAX_LINES:,} lines or {MAX_BYTES >> 20} MB in one second"
            raise NodeError(self._host.name, f"{text}; look for a loop, or for messages that are passed on for ever")

    def _answered(self, body: Body) -> None:
        number = body.get("in_reply_to")
        if type(number) is not int or not 0 < number <= self._asked:
            raise ProtocolError('it answers no request; "in_reply_to" is the msg_id of the request')
        if (asked := self._open.pop(number, None)) is None:
            return
        if body.get("type") != f"{asked}_ok":
            remedy = '; leave "turns" out of init_ok, or use --no-turns' if asked == "turn" else ""
            raise ProtocolError(f'the answer to {asked} has the type "{asked}_ok"{remedy}')
        if asked == "turn":
            if self._copies_offer and "now" in body and "wake" not in body:
                raise ProtocolError("it is a copy of the request")
            self.initialized, self._copies_offer = True, False
            self._set_timer(body.get("wake"))
            return
        if asked == "init" and (body.get("turns") is True) != self._in_turns:
            raise ProtocolError("nodes take turns only if init offers it, all of them, and say so in their first line")
        if asked == "init":
            self._copies_offer = self._in_turns and "seed" in body
            self.initialized = not self._copies_offer
        if self._setup:
            self._ask(self._setup.pop(0))
        else:
            self.ready = True
            for line in self._held:
                self._write(line)

    def _set_timer(self, wake: object) -> None:
        if self._timer:
            self._timer.cancel()
        if wake is not None:
            if isinstance(wake, bool) or not isinstance(wake, int | float) or not -math.inf < wake < 1e9:
                raise ProtocolError('"wake" is the number of seconds until the next turn, or is left out')
            self._timer = asyncio.get_running_loop().call_later(max(MIN_WAKE, wake), self.due.set)
