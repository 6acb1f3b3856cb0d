"""Limits the number of seeds under which a trial meets one solution, for trials that vary little or take long.

Hidden seeds are arbitrary numbers, so no test of a seed alone picks exactly one of them. The first seeds that come are
taken instead. A seed that was taken is always played again, and so is a seed that is played alone, as by `again:`.
"""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Simulation


@dataclass(slots=True)
class _Taken:
    """The seeds that were played for the solution with these files, by trial and kind of seed."""

    files: Mapping[str, str]
    seeds: dict[tuple[str, Hashable], set[int]] = field(default_factory=dict)


_TAKEN: WeakKeyDictionary[SolutionProcess, _Taken] = WeakKeyDictionary()


def among_first(sim: Simulation, most: int, kind: Hashable = None, planned: Sequence[int] = ()) -> bool:
    """Returns whether the seed is one of the first `most` of its kind that this trial has for this solution.

    The `planned` seeds of that kind come first, also if other processes play them."""
    solution = sim.solution
    taken = _TAKEN.get(solution.process)
    if taken is None or taken.files is not solution.files:
        taken = _TAKEN[solution.process] = _Taken(solution.files)
    seeds = taken.seeds.setdefault((sim.trial, kind), set(planned[:most]))
    if len(seeds) < most:
        seeds.add(sim.seed)
    return sim.seed in seeds
