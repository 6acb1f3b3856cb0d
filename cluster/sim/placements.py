"""Keeps where the schedulers have put each pod, so that a replay puts its counterpart there too.

Among nodes that are about equally good, the choice depends on a random number and on the order in which pods arrive
within milliseconds. A replay can repeat neither. So a pod gets the original's node if the same nodes fit it as in the
original, or if that node is among the best. Where other nodes fit, as after a cordon that is left out, it is decided
anew.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple
from zlib import crc32

from cluster.world.host import NodeChoice

_MOST_KEPT = 20_000
_SAME_MOMENT = 5.0
"""A pod with another name may stand for one that was placed within so many seconds."""


class Placement(NamedTuple):
    """A placement says which node a scheduler has chosen for a pod.

    `fitting` is a checksum of the names of the nodes that fitted."""

    time: float
    pod: str
    family: str
    fitting: int
    node: str


class Placements:
    def __init__(self, time: Callable[[], float]) -> None:
        self._time = time
        self.made: deque[Placement] = deque(maxlen=_MOST_KEPT)
        self._open: dict[str, list[Placement]] = {}
        """The original's placements that no pod has taken over yet, by family."""

    def follow(self, original: Iterable[Sequence[Any]], late: float = 0.0) -> None:
        """Makes this world a replay, in which all happens `late` seconds after the original."""
        self._open.clear()
        for time, pod, family, fitting, node in original:
            if time + late >= self._time() - _SAME_MOMENT:
                self._open.setdefault(family, []).append(Placement(time + late, pod, family, fitting, node))
        for own in self.made:
            self._open[own.family] = [each for each in self._open.get(own.family, ()) if each != own]

    def choose(self, choice: NodeChoice) -> str:
        fitting, node = crc32(" ".join(sorted(choice.fitting)).encode()), choice.drawn
        if (original := self._take(choice)) is not None:
            if original.fitting == fitting or original.node in choice.best:
                node = original.node
        self.made.append(Placement(self._time(), choice.pod, choice.family, fitting, node))
        return node

    def _take(self, choice: NodeChoice) -> Placement | None:
        """A namesake counts whenever it was placed, since an input that is left out may have delayed it."""
        candidates = self._open.get(choice.family, [])
        namesakes = [each for each in candidates if each.pod == choice.pod]
        near = [each for each in candidates if abs(each.time - self._time()) <= _SAME_MOMENT]
        found = min(namesakes, key=lambda each: abs(each.time - self._time()), default=near[0] if near else None)
        if found is not None:
            candidates.remove(found)
        return found
