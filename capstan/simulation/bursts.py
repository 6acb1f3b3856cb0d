"""Divides the changes of a simulated cluster into bursts. Between two of them, a replay can take over from the log."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from capstan.simulation.commands import may_change
from cluster.proc.layout import Layout

_PAUSE = 1.0
"""After so many seconds without a change, the next one begins a burst."""


class Burst(NamedTuple):
    """Its first change came at `time`, after `position` inputs. The change before that came at `quiet_since`."""

    number: int
    position: int
    time: float
    quiet_since: float


class Bursts:
    def __init__(self) -> None:
        self.all: list[Burst] = []
        self._up: object = None
        self._changed_at = -_PAUSE

    def follow(self, position: int, time: float, message: Mapping[str, Any]) -> Burst | None:
        """Returns the burst that this input begins, if it does. What `up` has done belongs to none."""
        if position == 0:
            self._up = message.get("command")
        if not may_change(message):
            return None
        quiet_since, self._changed_at = self._changed_at, time
        is_of_up = not self.all and message.get("command") == self._up
        if is_of_up or (self.all and time < quiet_since + _PAUSE):
            return None
        self.all.append(Burst(len(self.all), position, time, min(quiet_since, time - 1e-9)))
        return self.all[-1]


def copy_socket(layout: Layout, burst: Burst) -> Path:
    return layout.sockets / f"copy-{burst.number}.sock"
