"""Notes in the journal of the timers that are about to decide something, from which the map draws them.

A timer that is renewed all the time is noted only once a renewal is overdue, so a healthy cluster notes none. A note
has the timer's `name` and what it is `about`. While it runs, the note also has the seconds that are `left`, and those
that it had in `all`. All timers of a host end with its process.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from cluster.world.host import Host

TIMER = "timer"
ELECTION, QUORUM = "election", "quorum"
"""A member of the store campaigns, and its leader steps down."""
LEASE, TAKEOVER = "lease", "takeover"
"""The holder of a Lease stops leading, and a standby may take the Lease."""
NODE_GRACE, TOLERATION = "node-grace", "toleration"
"""A node is marked NotReady, and a pod is evicted."""
OVERDUE = 1.5
"""A renewal is overdue after so many of its periods."""


class Timer(NamedTuple):
    """A timer that will decide something. `since` and `due` are times of its host's monotonic clock."""

    name: str
    about: str
    since: float
    due: float


class TimerNotes:
    def __init__(self, host: Host) -> None:
        self._host = host
        self._noted: dict[tuple[str, str], tuple[Timer, dict[str, Any]]] = {}
        self._groups: dict[str, list[Timer]] = {}

    def show(self, timer: Timer, **more: Any) -> None:
        """Notes a timer, unless it is noted already."""
        key = timer.name, timer.about
        if self._noted.get(key) != (timer, more):
            self._noted[key] = timer, more
            left, length = timer.due - self._host.clock.monotonic(), timer.due - timer.since
            seconds = {"left": round(left, 6), "all": round(length, 6)}
            self._host.note(TIMER, {"name": timer.name, "about": timer.about, **seconds, **more})

    def end(self, name: str, about: str = "") -> None:
        if (name, about) in self._noted:
            del self._noted[name, about]
            self._host.note(TIMER, {"name": name, "about": about})

    def replace(self, group: str, timers: Iterable[Timer]) -> None:
        """Shows these timers, and ends the others that the last call for this group has shown."""
        earlier, present = self._groups.pop(group, ()), list(timers)
        running = {timer[:2] for timer in present}
        for timer in earlier:
            if timer[:2] not in running:
                self.end(timer.name, timer.about)
        for timer in present:
            self.show(timer)
        if present:
            self._groups[group] = present

    def end_all(self) -> None:
        self._groups.clear()
        for name, about in list(self._noted):
            self.end(name, about)
