"""The messages that a host has got and not yet received, and the tasks that wait for one."""

import asyncio
from collections import deque
from collections.abc import Sequence
from itertools import count
from typing import NamedTuple

from cluster.bus import wire
from cluster.world.host import MESSAGE_OVERHEAD, Envelope


class _Entry(NamedTuple):
    """A message with the `number` of its arrival. With a `packed` body, the envelope has none."""

    number: int
    envelope: Envelope
    packed: bytes

    @property
    def size(self) -> int:
        return len(self.packed) + MESSAGE_OVERHEAD


class _Wait:
    """One task's wait for a message. It is cheaper than `asyncio.timeout`, and wakes the task in the same turn."""

    __slots__ = ("future", "is_over", "kinds")
    future: asyncio.Future[None]

    def __init__(self, kinds: Sequence[str]) -> None:
        self.kinds, self.is_over = kinds, False

    def time_out(self) -> None:
        self.is_over = True
        if not self.future.done():
            self.future.set_result(None)


class Inbox:
    """Each message goes to one task: the first that has asked for its kind.

    Bodies wait packed, so that their `size` is known. Unpacked, a list of small dicts takes fifty times as much. Only a
    message that is alone and awaited stays as it is, which is the usual case."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._by_kind: dict[str, deque[_Entry]] = {}
        self._numbers = count()
        self.size = 0
        self._waiting: dict[_Wait, None] = {}

    def put(self, envelope: Envelope) -> int:
        """Returns how many messages of its kind are waiting now."""
        kind, is_awaited = envelope.kind, False
        # The message stays here until a task takes it, so none is lost to a task that is cancelled just now.
        for wait in self._waiting:
            if not wait.future.done() and (not wait.kinds or kind in wait.kinds):
                wait.future.set_result(None)
                is_awaited = True
        if is_awaited and not self._by_kind:
            entry = _Entry(next(self._numbers), envelope, b"")
        else:
            entry = _Entry(next(self._numbers), envelope._replace(body=None), wire.pack(envelope.body))
        queue = self._by_kind.setdefault(kind, deque())
        queue.append(entry)
        self.size += entry.size
        return len(queue)

    async def take(self, kinds: Sequence[str], timeout: float | None) -> Envelope | None:
        """Returns the oldest message of one of these kinds, or of any if there are none. A timeout gives None."""
        if envelope := self._take_now(kinds):
            return envelope
        wait, timer = _Wait(kinds), None
        if timeout is not None:
            now = self._loop.time()
            end = now + timeout
            timer = self._loop.call_soon(wait.time_out) if end <= now else self._loop.call_at(end, wait.time_out)
        try:
            while envelope is None:
                wait.future = self._loop.create_future()
                self._waiting[wait] = None
                try:
                    await wait.future
                finally:
                    del self._waiting[wait]
                if wait.is_over:
                    return None
                envelope = self._take_now(kinds)
        finally:
            if timer is not None:
                timer.cancel()
        return envelope

    def _take_now(self, kinds: Sequence[str]) -> Envelope | None:
        oldest: deque[_Entry] | None = None
        for kind in kinds or self._by_kind:
            queue = self._by_kind.get(kind)
            if queue and (oldest is None or queue[0].number < oldest[0].number):
                oldest = queue
        if oldest is None:
            return None
        entry = oldest.popleft()
        if not oldest:
            del self._by_kind[entry.envelope.kind]
        self.size -= entry.size
        return entry.envelope._replace(body=wire.unpack(entry.packed)) if entry.packed else entry.envelope

    def largest_kind(self) -> tuple[str, str]:
        """Returns the kind that takes the most room, and the sender of its latest message."""
        kind = max(self._by_kind, key=lambda kind: sum(entry.size for entry in self._by_kind[kind]))
        return kind, self._by_kind[kind][-1].envelope.src

    def clear(self) -> None:
        self._by_kind.clear()
        self.size = 0
