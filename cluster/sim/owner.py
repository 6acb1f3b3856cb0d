"""The owner of callbacks, tasks and timers: one boot of a host. The loop drops the callbacks of a dead owner."""

from contextvars import ContextVar
from typing import Any, Final


class Owner:
    """`parked`: the handles that wait while the owner is paused, else None. Its clock shows `offset` plus `rate` times
    true time."""

    __slots__ = ("dead", "name", "offset", "parked", "rate")

    def __init__(self, name: str, rate: float = 1.0) -> None:
        self.name = name
        self.rate = rate
        self.offset = 0.0
        self.dead = False
        self.parked: list[Any] | None = None


OWNER: Final[ContextVar[Owner | None]] = ContextVar("owner", default=None)
