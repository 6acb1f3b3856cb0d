"""A simulated cluster on the event loop of the programs that use it.

Its time passes only while that loop has nothing else to do. So what the programs do to the cluster depends on nothing
but the times at which they were started, and starting them again at those times repeats the run.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Mapping
from contextvars import Context, ContextVar
from math import inf
from typing import Any

from capstan.simulation.files import Settings
from capstan.simulation.server.control_server import HOUSEKEEPING, Connection, ControlServer, Owner
from capstan.simulation.server.pacing import Pace
from capstan.simulation.server.timeline import Timeline
from cluster.proc.layout import Layout
from cluster.proc.retention import Retention
from cluster.supervisor.control_protocol import FrameReader, Message, encode_frame

SEATS: ContextVar[Iterator[int] | None] = ContextVar("seats", default=None)
"""A program that is to be repeated has numbers of its own for its hosts, which no other program can take first."""
_KEPT = Retention(journal_bytes=8_000_000)
"""A browser has its files in memory."""


class LoopPace(Pace):
    """Time passes only while the loop `is_idle`, and never beyond `limit`. It `hurries` there during a repetition."""

    def __init__(self, is_idle: Callable[[], bool]) -> None:
        super().__init__()
        self.is_idle = is_idle
        self.limit = inf
        self.hurries = False

    def waits_until(self, real: float) -> float | None:
        return None if self.is_idle() else real

    def is_hurried(self) -> bool:
        return self.hurries or super().is_hurried()

    def next_timer(self) -> float:
        return min(self.limit, super().next_timer())

    def is_at_rest(self, now: float) -> bool:
        """Returns whether the limit is reached, and all that was due until then is done."""
        return now >= self.limit and self.is_idle() and super().next_timer() > now


class _Pipe(asyncio.Transport):
    """One end of a connection. What it writes reaches the other protocol in a later turn of the loop."""

    def __init__(self, own: asyncio.Protocol, other: asyncio.Protocol, ended: list[bool]) -> None:
        super().__init__()
        self._own, self._other, self._ended = own, other, ended
        self._loop = asyncio.get_running_loop()

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if not self._ended:
            self._loop.call_soon(self._other.data_received, bytes(data), context=Context())

    def close(self) -> None:
        if not self._ended:
            self._ended.append(True)
            for protocol in (self._own, self._other):
                self._loop.call_soon(protocol.connection_lost, None, context=Context())

    abort = close


class _Answers(asyncio.Transport):
    def __init__(self) -> None:
        super().__init__()
        self.messages: list[Message] = []

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self.messages += FrameReader().feed(bytes(data))


class InProcessServer(ControlServer):
    """The server, on its programs' event loop. `facts` and `go_back` are as for `Owner`."""

    _ANNOUNCES_STOPS = False
    """A stop is not among the inputs that the page repeats, so no program may react to one."""

    def __init__(
        self,
        layout: Layout,
        settings: Settings,
        pace: LoopPace,
        facts: Callable[[], Message],
        go_back: Callable[[Message], None],
    ) -> None:
        self.timeline = Timeline(layout, settings)
        super().__init__(layout, self.timeline, pace, Owner(facts, go_back, lambda: None, self._after_turn))
        self._pace = pace
        self._seats: dict[int, int] = {}
        self._at_rest: asyncio.Future[None] | None = None

    def attach(self, protocol: asyncio.Protocol) -> None:
        own, ended = self.accept(), list[bool]()
        if (seats := SEATS.get()) is not None:
            self._seats[max(self._connections)] = next(seats)
        own.connection_made(_Pipe(own, protocol, ended))
        protocol.connection_made(_Pipe(protocol, own, ended))

    def call(self, request: Mapping[str, Any]) -> Message:
        protocol, answers = self.accept(), _Answers()
        protocol.connection_made(answers)
        Context().run(protocol.data_received, encode_frame(request))
        Context().run(protocol.connection_lost, None)
        return answers.messages[0] if answers.messages else {"error": {"message": "the cluster has gone back"}}

    async def reach(self, moment: float, *, hurries: bool = False) -> None:
        """Returns when the time has come to rest there. It stays there until `release`."""
        self._pace.limit, self._pace.hurries = moment, hurries
        self._at_rest = self._loop.create_future()
        self._loop.call_soon(self.wake, context=Context())
        await self._at_rest

    def release(self) -> None:
        pace = self._pace
        if pace.hurries and not pace.is_stopped:
            pace.run(time.monotonic(), self.simulation.now, pace.speed)
        pace.limit, pace.hurries = inf, False
        self._loop.call_soon(self.wake, context=Context())

    def _after_turn(self) -> None:
        is_there = self._pace.is_at_rest(self.simulation.now) or self.simulation.failure
        if is_there and self._at_rest is not None and not self._at_rest.done():
            self._at_rest.set_result(None)

    def catch_up(self) -> None:
        """A request comes from the loop, which is therefore not idle."""

    def _follow(self, connection: Connection, message: Message) -> Message:
        return super()._follow(connection, message) | {"seat": self._seats.pop(connection.number, "other")}

    def _keep_house(self) -> None:
        if not self.is_over:
            self._clear_old(_KEPT)
            self._loop.call_later(HOUSEKEEPING, self._keep_house)
