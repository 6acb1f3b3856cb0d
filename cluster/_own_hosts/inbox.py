"""The messages that a host has got and not yet received, and the tasks that wait for one."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Sequence
from itertools import count

from cluster._world import wire
from cluster._world.host import MESSAGE_OVERHEAD, Envelope


class Inbox:
    """Each message goes to one task: the first that has asked for its kind.

    Bodies wait packed, so that their `size` is known. Unpacked, a list of small dicts takes fifty times as much."""

    def __init__(self) -> None:
        self._by_kind: dict[str, deque[tuple[int, Envelope]]] = {}
        self._numbers = count()
        self.size = 0
        self._waiting: dict[asyncio.Future[None], Sequence[str]] = {}

    def put(self, envelope: Envelope) -> int:
        """Returns how many messages of its kind are waiting now."""
        queue = self._by_kind.setdefault(envelope.kind, deque())
        packed = envelope._replace(body=wire.pack(envelope.body))
        queue.append((next(self._numbers), packed))
        self.size += _size(packed)
        # The message stays here until a task takes it, so none is lost to a task that is cancelled just now.
        for waiter, kinds in self._waiting.items():
            if not waiter.done() and (not kinds or envelope.kind in kinds):
                waiter.set_result(None)
        return len(queue)

    async def take(self, kinds: Sequence[str]) -> Envelope:
        """Returns the oldest message of one of these kinds, or of any kind if there are none."""
        while (envelope := self.take_now(kinds)) is None:
            waiter = asyncio.get_running_loop().create_future()
            self._waiting[waiter] = kinds
            try:
                await waiter
            finally:
                del self._waiting[waiter]
        return envelope

    def take_now(self, kinds: Sequence[str]) -> Envelope | None:
        present = [kind for kind in kinds or self._by_kind if kind in self._by_kind]
        if not present:
            return None
        oldest = min(present, key=lambda kind: self._by_kind[kind][0][0])
        _, envelope = self._by_kind[oldest].popleft()
        if not self._by_kind[oldest]:
            del self._by_kind[oldest]
        self.size -= _size(envelope)
        return envelope._replace(body=wire.unpack(envelope.body))

    def largest_kind(self) -> tuple[str, str]:
        """Returns the kind that takes the most room, and the sender of its latest message."""
        kind = max(self._by_kind, key=lambda kind: sum(_size(packed) for _, packed in self._by_kind[kind]))
        return kind, self._by_kind[kind][-1][1].src

    def clear(self) -> None:
        self._by_kind.clear()
        self.size = 0


def _size(packed: Envelope) -> int:
    return len(packed.body) + MESSAGE_OVERHEAD
