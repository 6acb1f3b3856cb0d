"""An event loop inside another one, which can be paused, killed and made to drift alone. It has no sockets."""

import asyncio
import time
from asyncio import Handle, TimerHandle, events
from collections.abc import Callable
from contextvars import Context
from heapq import heappop, heappush
from math import ceil, inf
from typing import Any

RESOLUTION = 0.001
"""Seconds: uvloop rounds its timers to this."""
LONG, SLACK = 4.0, 0.25
"""Seconds. A long timer ends on a multiple of SLACK: heartbeats that come together share wake-ups and the store's
syncs."""
ROUNDS = 8
"""Of callbacks in one turn of the outer loop: enough to answer a message without waiting for all other guests."""
LAST_TURNS = 100
"""For the tasks of a killed loop to unwind."""


class GuestLoop(asyncio.AbstractEventLoop):
    """`on_error`: gets what asyncio gives to an exception handler."""

    def __init__(self, outer: asyncio.AbstractEventLoop, on_error: Callable[[dict[str, Any]], None]) -> None:
        self.paused = False
        self._outer = outer
        self._on_error = on_error
        self._ready: list[Handle] = []
        self._timers: list[tuple[float, int, TimerHandle]] = []
        self._order = 0
        self._tasks: set[asyncio.Task[Any]] = set()
        self._awake = False
        """A turn is scheduled or running."""
        self._alarm: TimerHandle | None = None
        self._alarm_at = inf
        self._killed = False
        self._offset, self._rate = 0.0, 1.0

    def resume(self) -> None:
        self.paused = False
        self._wake()

    def set_rate(self, rate: float) -> None:
        """From now on; the clock does not jump."""
        self._offset += time.monotonic() * (self._rate - rate)
        self._rate, self._alarm_at = rate, inf
        self._wake()

    def kill(self) -> None:
        """Cut off its host first: `finally` blocks do run. Left to the garbage collector, they would run on the loop of
        another guest."""
        self._killed = True
        self._outer.call_soon(self._unwind)

    def _unwind(self) -> None:
        for _ in range(LAST_TURNS):
            if not self._tasks:
                break
            self._run_ready()
            for task in self._tasks:
                task.cancel()
        self._ready.clear()
        self._timers.clear()
        if self._alarm is not None:
            self._alarm.cancel()

    def _wake(self) -> None:
        if not self._awake:
            self._awake = True
            self._outer.call_soon(self._turn)

    def _ring(self) -> None:
        self._alarm, self._alarm_at = None, inf
        self._wake()

    def _turn(self) -> None:
        if self.paused or self._killed:
            self._awake = False
            return
        timers, now = self._timers, self.time()
        while timers and timers[0][0] <= now:
            self._ready.append(heappop(timers)[2])
        self._run_ready(ROUNDS)
        if self._ready:
            self._outer.call_soon(self._turn)
            return
        self._awake = False
        while timers and timers[0][2].cancelled():
            heappop(timers)
        if timers and timers[0][0] != self._alarm_at:
            if self._alarm is not None:
                self._alarm.cancel()
            self._alarm_at = timers[0][0]
            self._alarm = self._outer.call_later((self._alarm_at - self.time()) / self._rate + RESOLUTION, self._ring)

    def _run_ready(self, rounds: int = 1) -> None:
        events._set_running_loop(self)
        try:
            while self._ready and rounds:
                ready, self._ready, rounds = self._ready, [], rounds - 1
                for handle in ready:
                    if not handle.cancelled():
                        handle._run()  # noqa: SLF001
        finally:
            events._set_running_loop(self._outer)

    # ── asyncio's interface ──────────────────────────────────────────────────────────────────────────────────

    def time(self) -> float:
        return self._offset + time.monotonic() * self._rate

    def call_soon(self, callback: Any, *args: Any, context: Context | None = None) -> Handle:  # type: ignore[override]
        handle = Handle(callback, args, self, context)
        self._ready.append(handle)
        self._wake()
        return handle

    def call_soon_threadsafe(self, callback: Any, *args: Any, context: Context | None = None) -> Handle:  # type: ignore[override]
        return self._outer.call_soon_threadsafe(self.call_soon, callback, *args, context=context)

    def call_later(self, delay: float, callback: Any, *args: Any, context: Context | None = None) -> TimerHandle:  # type: ignore[override]
        return self.call_at(self.time() + delay, callback, *args, context=context)

    def call_at(self, when: float, callback: Any, *args: Any, context: Context | None = None) -> TimerHandle:  # type: ignore[override]
        handle = TimerHandle(when, callback, args, self, context)
        if LONG <= when - self.time() < inf:
            when = ceil(when / SLACK) * SLACK
        self._order += 1
        heappush(self._timers, (when, self._order, handle))
        self._wake()
        return handle

    def _timer_handle_cancelled(self, handle: TimerHandle) -> None:
        """It leaves the heap when it is the first."""

    def create_future(self) -> asyncio.Future[Any]:
        return asyncio.Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        task = asyncio.Task(coro, loop=self, **options)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def get_debug(self) -> bool:
        return False

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if not self._killed:
            self._on_error(context)
