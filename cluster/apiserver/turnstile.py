"""Lets a few requests begin in each turn of the event loop. A burst then makes many short turns instead of one long
one, and what does not wait here, a Lease's renewal or the store's answer, comes in between."""

import asyncio
from collections import deque

PER_TURN = 8


class Turnstile:
    """First come, first served."""

    def __init__(self) -> None:
        self._passed = 0
        self._waiting: deque[asyncio.Future[None]] = deque()

    async def enter(self) -> None:
        if self._passed < PER_TURN:
            self._count()
            return
        self._waiting.append(asyncio.get_running_loop().create_future())
        await self._waiting[-1]

    def _count(self) -> None:
        if not self._passed:
            asyncio.get_running_loop().call_soon(self._next_turn)
        self._passed += 1

    def _next_turn(self) -> None:
        self._passed = 0
        while self._waiting and self._passed < PER_TURN:
            waiter = self._waiting.popleft()
            if not waiter.done():
                waiter.set_result(None)
                self._count()
