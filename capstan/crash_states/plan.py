"""Gives the calls of a record their turns, so that each kind of call on each file has one before any has a second."""

import re
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path
from random import Random
from typing import NamedTuple

from capstan.crash_states.choices import random_state, usual_states
from capstan.crash_states.disk import SYNCS, Disk, numbered_calls
from capstan.crash_states.state import State, damages_of, names_kept
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.record import Call, Record
from cluster.proc.volumes.undo_log import PAGE

_VARYING = re.compile(r"(?<=tmp)\w{6,}|(?<=/)[a-f]{2}(?=/|$)|[0-9a-fA-F]*[0-9][0-9a-fA-F]*")
"""Matches the random end of a temporary file's name, a folder that is named after a hash, and a number."""
_MOST_PAIRS = 60
"""Beyond so many pairs of call and file, as with random names, only the kind of call counts."""
_MOST_POINTS = 1000
"""So many calls of each kind are drawn."""
_RANDOM_STATES = 8
"""So many seeded states are tried after a call when the usual ones have run out."""
_ACKNOWLEDGEMENTS = 5
"""So many moments after an acknowledgement come before the first round. Each takes up to two states from it."""


class Pair(NamedTuple):
    """A kind of call and a file. What varies in the file's name is left out, so that a log's segments are one."""

    kind: str
    volume: str
    pattern: str


def pair_of(call: Call) -> Pair:
    return Pair(call.kind, call.volume, _VARYING.sub("#", call.path))


def pairs_at_fault(disk: Disk, state: State) -> frozenset[Pair]:
    """Returns the pairs that a shrunk state has damaged. Names arrive in their order, so of those only the first that
    is lost does the harm, and the others merely follow it."""
    following = {
        change.number
        for name, volume in disk.volumes.items()
        for change in volume.names[len(names_kept(disk, name, state)) + 1 :]
    }
    return frozenset(pair_of(change.call) for change, _ in damages_of(disk, state) if change.number not in following)


class _Kind(NamedTuple):
    """Calls that take turns. Writes in place are the dangerous ones, above all those that can be torn between their
    pages, and before a sync the most is at stake."""

    pair: Pair
    is_in_place: bool
    spans_pages: bool
    precedes_sync: bool


class Plan:
    """The calls after which states are tried. `pairs` has the pairs of call and file, with the number of each."""

    def __init__(self, record: Record, rng: Random) -> None:
        self.pairs: Counter[Pair] = Counter()
        self.calls = 0
        self._record, self._rng = record, rng
        self._points: dict[_Kind, list[int]] = {}
        seen: Counter[_Kind] = Counter()
        for (number, call), (_, following) in pairwise(numbered_calls(record)):
            self.calls = number
            pair = self.pair_of(call)
            self.pairs[pair] += 1
            is_in_place = call.kind == "write" and call.offset < call.size
            kind = _Kind(pair, is_in_place, is_in_place and call.length > PAGE, following.kind in SYNCS)
            seen[kind] += 1
            _sample(self._points.setdefault(kind, []), number, seen[kind], rng)
        for points in self._points.values():
            rng.shuffle(points)

    def pair_of(self, call: Call) -> Pair:
        pair = pair_of(call)
        if pair in self.pairs or len(self.pairs) < _MOST_PAIRS:
            return pair
        return pair._replace(pattern="*")

    def one_of_each_kind(self) -> list[int]:
        """Returns calls of all kinds. Syncs come first, since an update is likely to be complete after one."""
        kinds = sorted(self._points, key=lambda kind: kind.pair.kind not in SYNCS)
        return [self._points[kind][0] for kind in kinds]

    def after_acknowledgements(self, times: Sequence[float]) -> list[int]:
        """Returns a few calls that were the last before one of these sorted times, at which a missing sync shows.

        The program may be at its next write when a client gets an answer. So the moments are grouped by the first
        call since the last sync, and the most frequent kinds get one turn each."""
        points: dict[Pair | None, list[int]] = {}
        unsynced: Pair | None = None
        for (number, call), (_, following) in pairwise(numbered_calls(self._record)):
            unsynced = None if call.kind in SYNCS else unsynced or self.pair_of(call)
            if bisect_left(times, call.time) < bisect_left(times, following.time):
                points.setdefault(unsynced, []).append(number)
        frequent = sorted(points.values(), key=len, reverse=True)[:_ACKNOWLEDGEMENTS]
        return sorted(each[len(each) // 2] for each in frequent)

    def rounds(self, scratch: Path) -> Iterator[Round]:
        """Yields rounds for ever. Each is one pass over the record, and has twice the calls of the one before."""
        longest = max(map(len, self._points.values()), default=0)
        start = 0
        while start < longest:
            end = max(1, 2 * start)
            points = [point for each in self._points.values() for point in each[start:end]]
            yield Round(self._record, scratch, sorted(points), self._rng, is_usual=True)
            start = end
        everything = sorted(point for each in self._points.values() for point in each)
        while True:
            yield Round(self._record, scratch, everything, self._rng, is_usual=False)


def _sample(sample: list[int], point: int, seen: int, rng: Random) -> None:
    if len(sample) < _MOST_POINTS:
        sample.append(point)
    elif (at := rng.randrange(seen)) < _MOST_POINTS:
        sample[at] = point


class Round(NamedTuple):
    record: Record
    scratch: Path
    points: list[int]
    rng: Random
    is_usual: bool

    def states(self) -> Iterator[tuple[Disk, list[State]]]:
        """Yields the disk at each point with the states to try there. The disk is valid until the next one."""
        remove_tree(self.scratch)
        disk = Disk(self.record, self.scratch)
        for point in self.points:
            disk.advance(point)
            usual = list(usual_states(disk)) if self.is_usual else []
            drawn = [random_state(disk, self.rng) for _ in range(1 if usual else _RANDOM_STATES)]
            yield disk, list(dict.fromkeys((*usual, *drawn)))
