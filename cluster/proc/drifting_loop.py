"""An event loop for processes whose clock drifts: its time runs at another rate than the machine's.

It is asyncio's own loop, because uvloop's time cannot be changed. Its clock is scaled, and so is how long it waits for
files and sockets: a timer of one second fires after 1 / rate true seconds.
"""

import asyncio
import selectors
import time
from typing import Any


class _Selector(selectors.DefaultSelector):
    rate = 1.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        return super().select(timeout if timeout is None else timeout / self.rate)


class DriftingLoop(asyncio.SelectorEventLoop):
    def __init__(self, rate: float = 1.0) -> None:
        self._rate = rate
        self._since = time.monotonic()
        """True time since when the rate applies, and what this loop's clock showed then."""
        self._shown = self._since
        self._selector = _Selector()
        self._selector.rate = rate
        super().__init__(self._selector)

    def time(self) -> float:
        return self._shown + (time.monotonic() - self._since) * self._rate

    def set_rate(self, rate: float) -> None:
        """From now on; the clock does not jump."""
        now = time.monotonic()
        self._shown, self._since = self._shown + (now - self._since) * self._rate, now
        self._rate = self._selector.rate = rate


def run(body: Any, loop: DriftingLoop) -> None:
    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        runner.run(body)
