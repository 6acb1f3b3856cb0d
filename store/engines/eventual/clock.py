"""A hybrid logical clock: close to wall-clock time, monotonic, and later than every timestamp seen (Kulkarni et al.
2014, Logical Physical Clocks). Pure: the wall-clock time is an argument.

Timestamps too far in the future are refused. Otherwise one machine with a wrong clock would win every conflict for
years.
"""

from store.engines.eventual.values import ZERO, Stamp

MICROSECONDS = 1_000_000


class HybridClock:
    """`replica`: the identity in the timestamps. `max_ahead`: seconds by which a peer's timestamp may be ahead of the
    local wall clock."""

    def __init__(self, replica: str, max_ahead: float, last: Stamp = ZERO) -> None:
        self.replica = replica
        self.last = last
        self.refused = 0
        """Number of refused timestamps."""
        self._max_ahead = int(max_ahead * MICROSECONDS)

    def tick(self, now: float) -> Stamp:
        """The timestamp of a local event, greater than all before. `now`: wall-clock time in seconds."""
        wall = max(self.last.wall, int(now * MICROSECONDS))
        logical = self.last.logical + 1 if wall == self.last.wall else 0
        self.last = Stamp(wall, logical, self.replica)
        return self.last

    def accept(self, stamp: Stamp, now: float) -> bool:
        """Advance the clock to a peer's timestamp. False if it is refused."""
        if stamp.wall > int(now * MICROSECONDS) + self._max_ahead and stamp > self.last:
            self.refused += 1
            return False
        self.observe(stamp)
        return True

    def observe(self, stamp: Stamp) -> None:
        """Advance the clock to a timestamp that was accepted before, such as one from the log."""
        self.last = max(self.last, stamp)
