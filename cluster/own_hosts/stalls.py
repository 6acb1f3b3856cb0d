"""Decides from samples of a thread when a host has held that thread for too long.

A *stall* is the time for which one host runs while its event loop makes no progress. The clock on the wall is no
measure of it, because a laptop may be busy or asleep. So a stall has two measures:

- The host has *computed* for the CPU time that its thread has used.
- It has *waited* for the pauses that were planned between the samples, however long these have really been. The time
  for which the thread has run or has wanted to run is taken off, with a margin.

For example, a laptop sleeps for an hour while a host computes. The next sample adds some milliseconds of CPU time and
one pause. Or the host gets a tenth of a core: then its time in the kernel's queue outweighs the pauses.
"""

from collections import Counter
from collections.abc import Hashable
from dataclasses import dataclass

_MARGIN = 4
"""Each second of CPU excuses so many seconds of pauses, since other threads may have had the interpreter's lock."""
_MARGIN_WITHOUT_QUEUE = 25
"""This margin holds instead where the kernel does not say how long a thread was queued."""
COMPUTING_FACTOR = 2
"""A host may compute so many times as long as it may wait, because a long computation can be meant."""
_SHORTEST_WAIT, _SHORTEST_COMPUTATION = 0.02, 0.1
"""The least limits for code that has blocked before, in seconds."""


@dataclass(frozen=True, slots=True)
class Sample:
    """A look at a thread that runs the code of a `host`, after a planned `pause` in which it has used `cpu` seconds.

    `queued` is the time for which it has waited for a core, or None if that is unknown."""

    host: Hashable
    pause: float
    cpu: float
    queued: float | None


@dataclass(slots=True)
class Stall:
    paused: float = 0.0
    excused: float = 0.0
    computed: float = 0.0

    @property
    def waited(self) -> float:
        return max(0.0, self.paused - self.excused)

    @property
    def is_waiting(self) -> bool:
        return self.waited > self.computed


class Limits:
    """Says how long a stall may last. A *site* is a place in the user's code. One that has blocked before gets a tenth
    of its last limit, or else a hundred hosts or seeds that run the same file would each take the whole time."""

    def __init__(self) -> None:
        self._offences: Counter[Hashable] = Counter()

    @property
    def has_offenders(self) -> bool:
        return bool(self._offences)

    def is_exceeded(self, stall: Stall, site: Hashable, seconds: float) -> bool:
        """Returns whether the stall is too long. The first wait at a site may take `seconds`, and later ones less."""
        first = seconds if stall.is_waiting else seconds * COMPUTING_FACTOR
        shortest = _SHORTEST_WAIT if stall.is_waiting else _SHORTEST_COMPUTATION
        limit = max(first * 0.1 ** self._offences[site], min(shortest, first))
        return max(stall.waited, stall.computed) >= limit

    def add_offence(self, site: Hashable) -> None:
        self._offences[site] += 1


class Stalls:
    """The stalls of the hosts of one event loop, since that loop has last made progress."""

    def __init__(self) -> None:
        self._by_host: dict[Hashable, Stall] = {}
        self._last: Sample | None = None

    def clear(self) -> None:
        self._by_host.clear()
        self._last = None

    def add(self, sample: Sample) -> Stall:
        """Returns the stall of the sample's host."""
        last, self._last = self._last, sample
        stall = self._by_host.setdefault(sample.host, Stall())
        if last is None or last.host != sample.host:
            return stall  # the time since the last sample was another's
        stall.paused += sample.pause
        stall.computed += sample.cpu
        if sample.queued is None:
            stall.excused += _MARGIN_WITHOUT_QUEUE * sample.cpu
        else:
            stall.excused += _MARGIN * sample.cpu + sample.queued
        return stall
