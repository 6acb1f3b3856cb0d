"""A program's connection to a simulated cluster, and the clock of the program's tasks.

The cluster's time stands still from each message that it sends until this program reports that it has nothing left to
do, and when its next timer is due. A task that something else has woken first asks the cluster to hold its time.
"""

import asyncio
import heapq
import itertools
import math
import secrets
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import Context, ContextVar
from dataclasses import dataclass, field
from typing import Any

from capstan.output.notices import notice
from capstan.simulation import progress
from capstan.simulation.client import clock
from capstan.simulation.client.clock import Timer
from capstan.simulation.commands import NO_COMMAND
from cluster.base.errors import UsageError
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import FrameProtocol, Message, call_blocking, error_from
from cluster.world.in_process import IN_PROCESS

_PING = 0
"""No other request has this number."""


@dataclass(slots=True)
class Call:
    """One command, one call of the Python API or one click, which has begun at the cluster's time `began`.

    While it `is_open`, the inputs of its tasks have its `id`. What they do later, such as ending a fault whose time is
    over, is no command of the user's."""

    began: float
    is_open: bool = True
    first_action: float | None = None
    id: str = field(default_factory=lambda: secrets.token_hex(6))

    def began_acting(self, since: float) -> float:
        if self.first_action is None:
            self.first_action = since
        return self.first_action


CALL: ContextVar[Call | None] = ContextVar("call", default=None)


@contextmanager
def as_no_command() -> Iterator[None]:
    """Keeps the changes of this block from counting as a user's command, which an undo would take back."""
    token = CALL.set(Call(0.0, id=NO_COMMAND))
    try:
        yield
    finally:
        CALL.reset(token)


def open_call() -> Call | None:
    call = CALL.get()
    return call if call is not None and call.is_open else None


class Link:
    """A connection to the simulation, for one event loop. `on_message` gets what is no answer.

    Only `peek` may be called from any thread.
    """

    def __init__(self, layout: Layout, on_message: Callable[[Message], None]) -> None:
        self.protocol = FrameProtocol(self._receive, self._lost)
        self.is_stopped, self.cache_version = False, "0"
        self._layout = layout
        self._on_message = on_message
        self._loop = asyncio.get_running_loop()
        self._token = secrets.token_hex(8)
        self._requests = itertools.count(1)
        self._answers: dict[int, asyncio.Future[Message]] = {}
        self._timers: list[tuple[float, int, Timer]] = []
        self._order = itertools.count()
        self._now = 0.0
        self._lost_at: float | None = None
        """The real time at which the connection has ended. Since then this clock is as fast as a real one."""
        self._turns = 0
        self._is_held = self._has_callbacks = False
        self._drives = self._latest_drive = 0
        self.only_looks = False
        """Whether this clock runs ahead of a stopped cluster's, so that what does not answer at once times out."""
        self._ahead = 0.0
        self._may_get_answer = False
        self._unwrap: Callable[[], None] = lambda: None
        self.ended: asyncio.Future[None] = self._loop.create_future()
        """Is done when the connection has ended."""
        self._watch: asyncio.TimerHandle | None = None

    async def open(self) -> Mapping[str, Any]:
        """Returns the answer to `follow`. Raises UsageError if the cluster is not up."""
        try:
            with clock.on_clock(None):
                if server := IN_PROCESS.get(self._layout.control):
                    await server.connect(self.protocol)
                else:
                    await self._loop.create_unix_connection(lambda: self.protocol, str(self._layout.control))
                    self._mention_repetition_later()
        except FileNotFoundError, ConnectionRefusedError:
            raise self.why_lost() from None
        self._unwrap = clock.wrap(self._loop)
        answer: Mapping[str, Any] = await self.call("follow", token=self._token)
        return answer

    def close(self) -> None:
        if transport := self.protocol.transport:
            transport.close()  # what was sent last still leaves
        self._lost()
        self._unwrap, unwrap = lambda: None, self._unwrap
        unwrap()

    @property
    def is_lost(self) -> bool:
        return self._lost_at is not None

    def _mention_repetition_later(self) -> None:
        with clock.on_clock(None):
            self._watch = self._loop.call_later(progress.PATIENCE, self._mention_repetition, context=Context())

    def _mention_repetition(self) -> None:
        """Keeps a program from waiting for its first answer without a word."""
        if self._turns:
            return
        if repetition := progress.repetition_in(self._layout.root):
            notice(f"note: {repetition}")
        self._mention_repetition_later()

    def why_lost(self) -> UsageError:
        text = "the cluster has ended, or its time was set back"
        return UsageError(text, place=str(self._layout.root), remedy="if it is still up, try again", status=1)

    # ── messages ─────────────────────────────────────────────────────────────────────────────────────────────

    def send(self, message: Message) -> None:
        if not self.is_lost:
            self._may_get_answer |= message["op"] == "send"
            call = open_call()
            self.protocol.send(message if call is None else {"command": call.id, **message})

    async def call(self, op: str, **fields: Any) -> Any:
        if self.is_lost:
            raise self.why_lost()
        req = next(self._requests)
        future = self._answers[req] = self._loop.create_future()
        self.send({"op": op, "req": req, **fields})
        try:
            answer = await future
        finally:
            del self._answers[req]
        if "error" in answer:
            raise error_from(answer["error"])
        return answer["ok"]

    def _receive(self, message: Message) -> None:
        if "state" in message:
            self._begin_turn(message["state"])
        if "req" not in message:
            with clock.on_clock(self):
                self._on_message(message)
        elif (future := self._answers.get(message["req"])) and not future.done():
            future.set_result(message)

    def _lost(self) -> None:
        if self.is_lost:
            return
        self._lost_at = time.monotonic()
        self.ended.set_result(None)
        if self._watch is not None:
            self._watch.cancel()
        for future in self._answers.values():
            if not future.done():
                future.set_exception(self.why_lost())
        while self._timers:
            self.add_timer(self._timers.pop()[2])

    # ── turns ────────────────────────────────────────────────────────────────────────────────────────────────

    def _begin_turn(self, state: Mapping[str, Any]) -> None:
        self._turns += 1
        if state["now"] >= self._now:  # the answer to `hold` may have overtaken this
            self._now, self.is_stopped, self.cache_version = state["now"], state["stopped"], state["version"]
        self._has_callbacks = True
        if not self._is_held:
            self._is_held = True
            self._loop.call_soon(self._end_turn_if_idle, context=Context())

    def _hold(self) -> None:
        if self._is_held or self.is_lost:
            return
        try:
            self._begin_turn(call_blocking(self._layout.control, "hold", token=self._token))
        except UsageError, OSError:
            self._lost()

    def _end_turn_if_idle(self) -> None:
        """Timers come last in an instant, as they would after a real program had read its sockets."""
        while self._timers and self._timers[0][2].cancelled():
            heapq.heappop(self._timers)
        if self.only_looks and self.is_stopped and self._timers and not (self._has_callbacks or self._answers):
            self._run_ahead()
        while not self._has_callbacks and self._timers and self._timers[0][0] <= self._now + self._ahead:
            timer = heapq.heappop(self._timers)[2]
            self._loop.call_soon(timer.run, context=timer.context)
            self._has_callbacks = True
        if self._has_callbacks:
            self._has_callbacks = False
            self._loop.call_soon(self._end_turn_if_idle, context=Context())
            return
        self._is_held = False
        next_timer = self._timers[0][0] - self._ahead if self._timers else None
        drive = self._latest_drive if self._drives else 0
        self.send({"op": "report", "turns": self._turns, "timer": next_timer, "drive": drive})

    def _run_ahead(self) -> None:
        """The answer to a ping comes after all that the cluster sends in this instant."""
        if self._may_get_answer:
            self._may_get_answer = False
            self._answers[_PING] = self._loop.create_future()
            self._answers[_PING].add_done_callback(lambda _: self._answers.pop(_PING).exception())
            self.send({"op": "ping", "req": _PING})
        else:
            self._ahead = max(self._ahead, math.nextafter(self._timers[0][0] - self._now, math.inf))

    @contextmanager
    def driving(self, change: int = 1) -> Iterator[None]:
        """Lets a stopped cluster move for the timers and requests of this program. With -1, a block is exempt."""
        self._hold()
        self._drives += change
        self._latest_drive += 1
        try:
            yield
        finally:
            self._hold()
            self._drives -= change

    # ── the clock ────────────────────────────────────────────────────────────────────────────────────────────

    def now(self) -> float:
        self._hold()
        return self._now + self._ahead + (0.0 if self._lost_at is None else time.monotonic() - self._lost_at)

    def peek(self) -> float:
        """Returns the cluster's time, and lets it go on."""
        if self._is_held or self.is_lost:
            return self._now
        try:
            return float(call_blocking(self._layout.control, "ping")["now"])
        except UsageError, OSError:
            return self._now

    def add_timer(self, timer: Timer) -> None:
        now = self.now()
        if not self.is_lost:
            heapq.heappush(self._timers, (timer.when(), next(self._order), timer))
        elif not timer.cancelled():
            with clock.on_clock(None):
                self._loop.call_later(timer.when() - now, timer.run, context=timer.context)

    def note_callback(self) -> None:
        self._has_callbacks = True
