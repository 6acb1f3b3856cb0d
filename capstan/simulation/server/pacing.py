"""Decides how far a simulated cluster's time may go. It is given the real time, and reads no clock."""

from dataclasses import dataclass, field
from math import inf

PATIENCE = 1.0
"""Real seconds for which time waits for a program to react. One that takes longer is like a paused process."""
MAX_DEBT = 0.25
"""Time catches up with at most so many real seconds that it has fallen behind, as while a laptop slept."""
SHORTEST_SLEEP, WATCHED_SLEEP, LONGEST_SLEEP = 0.001, 0.05, 0.2
"""Real seconds between two turns in which time passes: at least, while a program is connected, and while none is."""


@dataclass(slots=True)
class Follower:
    """A program whose timers are on the cluster's clock. It has a turn for each message, and for each time that it
    has asked to `hold` the clock. Time waits until it has reported the end of all its turns."""

    turns: int = 0
    busy_since: float | None = None
    next_timer: float = inf
    drive: int = 0
    """The number of the call for which a stopped cluster is to move, or 0."""
    revoked: int = 0
    """The user has stopped the cluster during the call of this number."""

    def begin_turn(self, real: float) -> None:
        self.turns += 1
        if self.busy_since is None:
            self.busy_since = real

    def report(self, turns: int, next_timer: float, drive: int) -> None:
        self.drive = drive
        if turns == self.turns:
            self.busy_since, self.next_timer = None, next_timer

    @property
    def is_idle(self) -> bool:
        return self.busy_since is None

    @property
    def drives(self) -> bool:
        return self.is_idle and self.drive > self.revoked and self.next_timer < inf


@dataclass(slots=True)
class Pace:
    """How the time passes. `speed` is in simulated seconds for each real one, may be infinite, and outlasts a stop."""

    speed: float = 1.0
    is_stopped: bool = True
    followers: dict[int, Follower] = field(default_factory=dict)
    requests: set[int] = field(default_factory=set)
    """The requests of kubectl for whose answers a stopped cluster moves."""
    stops: int = 0
    """How often the user has stopped the cluster. No request from before a stop moves it any more."""
    _anchor: tuple[float, float] = (0.0, 0.0)
    """A real time, and the simulated one that is due then."""

    def run(self, real: float, now: float, speed: float) -> None:
        self.speed, self.is_stopped, self._anchor = speed, False, (real, now)

    def stop(self) -> None:
        self.is_stopped = True
        self.stops += 1
        self.requests.clear()
        for follower in self.followers.values():
            follower.revoked = follower.drive

    def waits_until(self, real: float) -> float | None:
        """Returns the real time until which a busy program holds the clock at most, or None if none does."""
        ends = (each.busy_since + PATIENCE for each in self.followers.values() if each.busy_since is not None)
        return max((end for end in ends if end > real), default=None)

    def is_awaited(self) -> bool:
        """Returns whether a user waits for an answer."""
        return bool(self.requests) or any(each.drives for each in self.followers.values())

    def is_hurried(self) -> bool:
        """Returns whether time is to pass as fast as it can."""
        return self.is_awaited() if self.is_stopped else self.speed == inf

    def next_timer(self) -> float:
        return min((each.next_timer for each in self.followers.values() if each.is_idle), default=inf)

    def due(self, real: float, now: float) -> float:
        """Returns the simulated time that should have been reached."""
        if self.is_hurried():
            return inf
        if self.is_stopped:
            return now
        began, then = self._anchor
        due, furthest = then + (real - began) * self.speed, now + (MAX_DEBT + LONGEST_SLEEP) * self.speed
        if due > furthest:
            self._anchor, due = (real, furthest), furthest
        return max(now, due)

    def sleep(self, real: float, next_event: float) -> float:
        """Returns the real seconds until time should pass again. Each waking costs, so that is rare unless needed."""
        if self.is_stopped:
            return inf
        wanted = min(self.next_timer(), next_event) if self.is_awaited() else self.next_timer()
        began, then = self._anchor
        longest = WATCHED_SLEEP if self.followers else LONGEST_SLEEP
        return min(longest, max(SHORTEST_SLEEP, began + (wanted - then) / self.speed - real))
