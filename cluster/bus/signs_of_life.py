"""Lets a server's answers stand for the keep-alives and pings of its streams, as any data does on a TCP connection.

The server marks such an answer with `ALIVE`, and both ends then leave out their next message. An answer does not show
that an item or a close was lost. So none is marked while a rule of a fault is in force, or soon after.
"""

from collections.abc import Callable
from math import inf
from typing import Final

from cluster.world.host import Address, Host

ALIVE: Final = "alive"
NO_SIGN: Final = (-1, -inf)
"""The boot and the time where there has been no such answer."""


class SignsOfLife:
    """The server's side. `recovery` is the time in which its streams notice what a fault has lost."""

    def __init__(self, host: Host, now: Callable[[], float], recovery: float) -> None:
        self._host = host
        self._recovery = recovery
        self._now = now
        self._counts_from = inf
        self._latest: dict[Address, tuple[int, float]] = {}

    def enable(self) -> None:
        self._host.links.on_change(self._rules_changed)
        self._counts_from = inf if self._host.has_faults() else -inf

    def _rules_changed(self) -> None:
        self._counts_from = inf if self._host.has_faults() else self._now() + self._recovery

    def count_answer(self, reader: Address, boot: int) -> bool:
        """Returns whether an answer that is sent now stands for a keep-alive, and its request for a ping."""
        now = self._now()
        if now < self._counts_from:
            return False
        self._latest[reader] = (boot, now)
        return True

    def latest(self, reader: Address) -> tuple[int, float]:
        """Returns the boot of the reader that has last got such an answer, and when it was sent."""
        return self._latest.get(reader, NO_SIGN)

    def forget(self, reader: Address) -> None:
        self._latest.pop(reader, None)
