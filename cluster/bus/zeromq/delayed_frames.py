"""Messages that a fault delays, on real processes.

A delayed message is in the network, so it has to arrive even if its sender is killed or paused meanwhile. The sender
therefore sends the frame at once, behind the world's time at which it is due, and the receiver keeps it until then.

Frames are released in the order of those times. A timer for each frame would not do that: uvloop rounds timers to
milliseconds, so two messages that a `bandwidth` has put 0.2 ms apart could swap.
"""

import asyncio
import struct
from collections.abc import Callable
from heapq import heappop, heappush

from cluster.bus.wire import WireError

MARK = b"\xc1due"
"""No msgpack begins with this byte, so no other frame does."""
_HEAD = struct.Struct(f"!{len(MARK)}sd")
HEAD_BYTES = _HEAD.size
_TIMER_RESOLUTION = 0.001


def delayed(frame: bytes, due: float) -> bytes:
    return _HEAD.pack(MARK, due) + frame


class DelayedFrames:
    """Keeps delayed frames, and passes each to `receive` when the world's clock `now` has reached its time."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, now: Callable[[], float], receive: Callable[[bytes], None]
    ) -> None:
        self._loop = loop
        self._now = now
        self._receive = receive
        self.waiting: list[tuple[float, int, bytes]] = []
        """A heap of the time, the number in the order of arrival, and the frame."""
        self._arrived = 0
        self._timer: asyncio.TimerHandle | None = None

    def add(self, marked: bytes) -> None:
        """Takes what `delayed` has returned. Raises WireError if it has no time."""
        due = _HEAD.unpack_from(marked)[1] if len(marked) >= HEAD_BYTES else -1.0
        if not due >= 0:
            raise WireError("a delayed frame begins with its time")
        self._arrived += 1
        heappush(self.waiting, (due, self._arrived, marked[HEAD_BYTES:]))
        if self.waiting[0][1] == self._arrived:
            self._set_timer()

    def release_due(self) -> None:
        now = self._now()
        while self.waiting and self.waiting[0][0] <= now:
            self._receive(heappop(self.waiting)[2])

    def close(self) -> None:
        self.waiting.clear()
        self._set_timer()

    def _on_timer(self) -> None:
        try:
            self.release_due()
        finally:
            self._set_timer()

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self.waiting:
            wait = max(_TIMER_RESOLUTION, self.waiting[0][0] - self._now())
            self._timer = self._loop.call_later(wait, self._on_timer)
