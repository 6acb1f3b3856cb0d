"""An event loop without sockets or threads, which runs for a moment and then hands control back to its caller.

Its clock moves only while nothing is ready. So no timer of real time comes between the steps of an instant of the
cluster's time, whose order must be the same in each repetition.
"""

import asyncio
import time
from collections.abc import Callable
from concurrent.futures import Executor
from typing import Any, NoReturn

SLICE = 0.02
"""Real seconds after which a busy loop lets the browser deliver the user's clicks."""


class WorkerLoop(asyncio.BaseEventLoop):
    _ready: Any

    def __init__(self) -> None:
        super().__init__()
        self._selector = self
        self._now = time.monotonic()
        self._until = 0.0
        self._pause: float | None = None

    def run_for_a_moment(self) -> float | None:
        """Returns the seconds until it has work again, or None if only a request can bring some."""
        self._until, self._pause = time.monotonic() + SLICE, 0.0
        self.run_forever()
        return 0.0 if self._ready else self._pause

    def is_idle(self) -> bool:
        return not self._ready

    def time(self) -> float:
        return self._now

    def select(self, timeout: float | None) -> list[Any]:
        """Stands where a selector would wait."""
        real = time.monotonic()
        if not self._ready:
            timeout = timeout and max(0.0, timeout - (real - self._now))
            self._now = real
        if timeout != 0 or real > self._until:
            self._pause = timeout
            self.stop()
        return []

    def _process_events(self, events: list[Any]) -> None:
        """No file is watched."""

    def _write_to_self(self) -> None:
        """No other thread has to wake it."""

    async def create_unix_connection(self, *args: Any, **options: Any) -> NoReturn:
        raise FileNotFoundError("nothing listens at a socket here")

    def run_in_executor(self, executor: Executor | None, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        done = self.create_future()
        try:
            done.set_result(func(*args))
        except Exception as error:
            done.set_exception(error)
        return done
