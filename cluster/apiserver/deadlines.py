"""Timeouts that share one timer. Nearly every request ends long before its deadline, and needs no timer of its own."""

import asyncio
from math import inf


class Deadlines:
    def __init__(self) -> None:
        self.pending: dict[asyncio.Timeout, float] = {}
        """The deadline of each timeout. Its owner removes it before it leaves the timeout."""
        self._timer: asyncio.TimerHandle | None = None
        self._earliest = inf

    def add(self, timeout: asyncio.Timeout, deadline: float) -> None:
        """Makes a timeout, which was entered without a time, expire at `deadline` on the loop's clock."""
        self.pending[timeout] = deadline
        if deadline < self._earliest:
            self._set_timer(deadline)

    def remove(self, timeout: asyncio.Timeout) -> None:
        """The last one takes the timer with it, which would wake an idle process for nothing."""
        self.pending.pop(timeout, None)
        if not self.pending and self._timer is not None:
            self._timer.cancel()
            self._timer, self._earliest = None, inf

    def _set_timer(self, when: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer, self._earliest = asyncio.get_running_loop().call_at(when, self._expire), when

    def _expire(self) -> None:
        due, self._timer, self._earliest = self._earliest, None, inf
        for timeout in [each for each, deadline in self.pending.items() if deadline <= due]:
            timeout.reschedule(self.pending.pop(timeout))
        if self.pending:
            self._set_timer(min(self.pending.values()))
