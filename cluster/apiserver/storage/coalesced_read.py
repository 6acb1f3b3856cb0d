"""Concurrent reads of one value share one request."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any


class CoalescedRead[T]:
    """`request(seconds)` reads a value as it is at some time during the request. A caller that comes later therefore
    needs the next request, which it shares with all callers until that is sent."""

    def __init__(self, request: Callable[[float], Coroutine[Any, Any, T]]) -> None:
        self._request = request
        self._current: asyncio.Task[T] | None = None
        self._next: asyncio.Task[T] | None = None
        self._callers: dict[asyncio.Task[T], list[asyncio.Future[T]]] = {}
        """Each caller waits for a future of its own, so that one which is cancelled leaves the request to the rest."""

    async def read(self, timeout: float) -> T:
        """The value from a request that was sent after this call, or its error."""
        # The request under way may have read its value before this call.
        if self._current is not None and not self._current.done():
            if self._next is None or self._next.done():
                self._next = self._start(self._after(self._current, timeout))
            shared = self._next
        else:
            shared = self._current = self._start(self._request(timeout))
        own: asyncio.Future[T] = shared.get_loop().create_future()
        self._callers[shared].append(own)
        return await own

    async def read_alone(self, timeout: float) -> T:
        """Sends a request that no other caller has to wait for."""
        return await self._request(timeout)

    def _start(self, request: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = asyncio.create_task(request)
        self._callers[task] = []
        task.add_done_callback(self._answer)
        return task

    def _answer(self, task: asyncio.Task[T]) -> None:
        error = None if task.cancelled() else task.exception()
        for caller in self._callers.pop(task):
            if task.cancelled() or caller.done():
                caller.cancel()
            elif error is None:
                caller.set_result(task.result())
            else:
                caller.set_exception(error)

    async def _after(self, previous: asyncio.Task[T], timeout: float) -> T:
        await asyncio.wait((previous,))
        self._current, self._next = self._next, None
        return await self._request(timeout)
