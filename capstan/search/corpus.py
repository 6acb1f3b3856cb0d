"""Keeps the shortest known way to each cell, and picks cells from which to go on.

This follows Go-Explore (Ecoffet and others, 2021): first return to a state that few runs have reached, then explore.
A run is repeatable, so a way to a state is only a seed and the choices before it.
"""

from dataclasses import dataclass
from random import Random

from capstan.search.attempts import Cell, Taken, Trace

MOST_CELLS = 200_000
"""Further cells are not kept. Each takes about 300 bytes, besides the choices that it shares with others."""
_RIVALS = 12
"""A pick takes the least used of so many random cells."""


@dataclass(slots=True)
class Way:
    """The run of `seed` is in the cell at the moment with this `position` and `time`, after `length` of its choices."""

    seed: int
    taken: tuple[Taken, ...]
    length: int
    position: int
    time: float
    reached: int = 1
    picked: int = 0


class Corpus:
    def __init__(self) -> None:
        self._ways: dict[Cell, Way] = {}
        self._groups: dict[int, list[Way]] = {}

    def __len__(self) -> int:
        return len(self._ways)

    def add(self, trace: Trace, since: int) -> int:
        """Returns the number of new cells. Those before the moment `since` were only repeated, and are not counted."""
        new = 0
        for cell, (position, time) in trace.cells.items():
            way = self._ways.get(cell)
            if way is not None and position <= since:
                continue
            length = sum(each.position < position for each in trace.taken)
            if way is not None:
                way.reached += 1
                if (length, time) < (way.length, way.time):
                    way.seed, way.taken, way.length = trace.seed, trace.taken, length
                    way.position, way.time = position, time
            elif len(self._ways) < MOST_CELLS:
                way = self._ways[cell] = Way(trace.seed, trace.taken, length, position, time)
                self._groups.setdefault(cell[0], []).append(way)
                new += 1
        return new

    def pick(self, rng: Random, most_choices: int) -> Way | None:
        """Returns a way to a rare cell. Small groups are preferred, since a rare cell means more in those."""
        if not self._groups:
            return None
        groups = list(self._groups.values())
        [group] = rng.choices(groups, [max(len(each), _RIVALS) ** -0.5 for each in groups])
        rivals = rng.choices(group, k=_RIVALS)
        way = min((each for each in rivals if each.length <= most_choices), key=_cost, default=None)
        if way is not None:
            way.picked += 1
        return way


def _cost(way: Way) -> float:
    """A long way costs more time, and gives a finding that is harder to shrink."""
    return (way.reached + 2 * way.picked) * (3 + way.length)
