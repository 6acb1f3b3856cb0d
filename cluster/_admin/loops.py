"""The event loops on which blocking calls run: a real one in a thread of its own, or the simulator's."""

from __future__ import annotations

import asyncio
import concurrent.futures
import threading
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")


class ThreadLoop:
    """Keeps running between calls, so that connections stay alive and faults such as a crash loop go on."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="capstan", daemon=True)
        self._thread.start()

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Returns the result of `work`. On Ctrl-C the work is cancelled, and has cleaned up when this raises."""
        tasks: list[asyncio.Task[Any] | None] = []

        async def tracked() -> T:
            tasks.append(asyncio.current_task())
            return await work

        future = asyncio.run_coroutine_threadsafe(tracked(), self._loop)
        try:
            return future.result()
        finally:
            if not future.done():
                self._loop.call_soon_threadsafe(self._loop.call_soon, lambda: [t.cancel() for t in tasks if t])
                concurrent.futures.wait([future])

    def close(self) -> None:
        self.run(self._end_tasks())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _end_tasks(self) -> None:
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        await self._loop.shutdown_default_executor()


class VirtualLoop:
    """Holds a simulated world, in which time passes only during a call."""

    def __init__(self, seed: int) -> None:
        from cluster.world.sim import SimWorld

        self.world = SimWorld(seed, tolerate_exits=True)

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            pass
        else:  # as in a notebook; a thread can run only one loop
            with concurrent.futures.ThreadPoolExecutor(1) as thread:
                return thread.submit(self.world.run, work).result()
        return self.world.run(work)

    def close(self) -> None:
        self.world.close()
