"""When the requests of one client are due. All times are on the caller's clock.

A turn that passes while the client cannot send is not forgotten: the next operation stands for it too (`Turns`).
"""

import math
from dataclasses import dataclass

from capstan.history.record import MOST_TURNS, Turns


@dataclass(slots=True)
class Schedule:
    """A turn every `interval` seconds. `due` is the time of the next one."""

    interval: float
    due: float

    def take(self, now: float) -> Turns:
        """Returns all turns that are due by now, and at least one."""
        due = min(self.due, now)
        turns = extended(Turns(due, 1, self.interval), now)
        self.due = due + turns.number * self.interval
        return turns


def extended(turns: Turns, now: float) -> Turns:
    """Returns the turns with all later ones that are due by now."""
    if not turns.interval:
        return turns
    return turns._replace(number=min(MOST_TURNS, max(turns.number, 1 + int((now - turns.due) / turns.interval))))


def settled(turns: Turns, last_answer: float | None, now: float, timeout: float) -> Turns:
    """Returns the turns of an operation that was answered now, with the number of those that had expired.

    A turn has expired if its client got no answer at all within the timeout. So a service that is slow but keeps
    answering has a high latency, and is not taken for one that is down."""
    if turns.number == 1 or (last_answer is not None and last_answer >= turns.due):
        return turns
    late = math.ceil((now - timeout - turns.due) / turns.interval)
    return turns._replace(expired=min(turns.number - 1, max(0, late)))
