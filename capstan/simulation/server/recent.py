"""Remembers the latest arrivals and decisions, to which a step back leads."""

from collections import deque
from collections.abc import Collection

from capstan.simulation.server.steps import DECISIONS, OF_DECISIONS
from cluster.journal.records import DELIVER, Record

_AHEAD_OF_ARRIVAL = 50e-6
"""A step back ends so many seconds before an arrival. Each choice takes a microsecond, so that leaves time for some."""
_INSTANT = 1e-8


class Recent:
    """The caller adds all new `records`, and passes each note to `take_note`."""

    def __init__(self) -> None:
        self.records: deque[Record] = deque(maxlen=4000)
        self._decided: deque[float] = deque(maxlen=100)

    def take_note(self, note: Record) -> None:
        if note[4] in OF_DECISIONS and (not self._decided or self._decided[-1] < note[0]):
            self._decided.append(note[0])

    def latest_arrival(self, hosts: Collection[str]) -> Record | None:
        arrivals = (record for record in reversed(self.records) if record[4] == DELIVER)
        return next((record for record in arrivals if record[2] in hosts and record[6] in hosts), None)

    def time_before(self, to: str, now: float, hosts: Collection[str], chosen: Collection[float]) -> float | None:
        """Returns the time from which a step to a message or a decision has led here, or None if none is known.

        Choices were made at the times `chosen`."""
        if to == DECISIONS:
            return next((time for time in reversed(self._decided) if time < now), None)
        arrival = self.latest_arrival(hosts)
        if arrival is None:
            return None
        earlier = [record[0] for record in self.records if record[0] < arrival[0] and record[2] in hosts]
        earlier += [time - _INSTANT if time == arrival[0] else time for time in chosen]
        return max(0.0, arrival[0] - _AHEAD_OF_ARRIVAL, *(time for time in earlier if time < arrival[0]))
