"""Work on large objects runs beside the event loop, so that one client's megabytes do not hold up the others."""

import asyncio
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

LARGE = 32 << 10
"""Bytes. A smaller object takes some milliseconds at most."""
SWITCH_INTERVAL = 0.0003
"""Seconds that the loop waits for the interpreter after each system call while the thread works; Python's own 0.005
would add up to a tenth of a second for one request."""


class Offload:
    """Without its `thread` everything runs at once."""

    def __init__(self) -> None:
        self._executor: ThreadPoolExecutor | None = None

    @property
    def active(self) -> bool:
        return self._executor is not None

    @contextmanager
    def thread(self) -> Iterator[None]:
        """One only: large requests take turns. It starts with the first of them."""
        usual = sys.getswitchinterval()
        sys.setswitchinterval(SWITCH_INTERVAL)
        self._executor = ThreadPoolExecutor(1, "large-objects")
        try:
            yield
        finally:
            self._executor.shutdown(wait=False, cancel_futures=True)
            self._executor = None
            sys.setswitchinterval(usual)

    async def run[*Args, T](self, size: int, work: Callable[[*Args], T], *args: *Args) -> T:
        """`work` changes nothing that other requests use, and does not touch the host. `size`: bytes of its input."""
        if size < LARGE or self._executor is None:
            return work(*args)
        return await asyncio.get_running_loop().run_in_executor(self._executor, work, *args)
