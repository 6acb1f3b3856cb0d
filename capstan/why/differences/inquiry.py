"""One question's view of a cluster: its objects and its record at one moment."""

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from capstan.why.causes import Causes
from capstan.why.chain import Link, Part
from capstan.why.indexes.decisions import TAKEOVERS
from capstan.why.indexes.objects import Object, Objects, subject
from capstan.why.obstacles import BRIEF, Span
from capstan.why.states.hosts import awaiting_role

_USUAL_STEP = 5.0
"""A component that nothing hinders takes its next step within so many seconds."""
_LOOKED_BACK = 60.0


class Comparison(NamedTuple):
    """What an object has, as the first half of a sentence, and the `parts` in which it wants something else."""

    text: str
    parts: Sequence[Part] = ()
    effects: Sequence[Link] = ()
    """These are shown among the steps, and explain nothing."""


@dataclass(frozen=True, slots=True)
class Inquiry:
    causes: Causes
    objects: Objects
    at: float
    comparer: Callable[[Inquiry, Object], Comparison]
    objects_at: Callable[[float], Objects | None]
    path: tuple[str, ...] = ()
    """The objects whose comparison has led here. They may wait for each other."""
    memory: dict[Any, Any] = field(default_factory=dict)
    """Keeps what is costly to work out, for all questions about this moment."""

    def compare(self, obj: Object) -> Comparison:
        if subject(obj) in self.path:
            return Comparison("")
        return self.comparer(replace(self, path=(*self.path, subject(obj))), obj)

    def is_about(self, obj: Object) -> bool:
        """Returns whether the user has asked about this object, and not about one that depends on it."""
        return self.path[:1] == (subject(obj),)

    def parts_of(self, objects: Iterable[Object | None]) -> list[Part]:
        """Returns what these objects lack. What is merely remarkable about them does not concern another object."""
        parts = (part for obj in objects if obj is not None for part in self.compare(obj).parts)
        return [part for part in parts if not part.is_remark]

    def earlier(self, time: float) -> Inquiry | None:
        """Returns the view of the moment just before that time, if its objects are still known."""
        objects = self.objects_at(time - 1e-6)
        return None if objects is None else replace(self, objects=objects, at=time - 1e-6, path=(), memory={})

    def pending(self, part: Part, component: str, obj: Object) -> Part:
        """Returns the part for something that this component has to do next about the object, without a recorded wait.

        It is under way if the object, or something that it owns, has just changed. Otherwise a fault may have met the
        component's requests, or the reason is unknown."""
        indexes = self.causes.indexes
        histories = [indexes.changes.named(subject(obj), self.at), *indexes.changes.descendants(subject(obj), self.at)]
        changed = max((each.latest(self.at).time for each in histories if each is not None), default=-math.inf)
        span = Span(max(changed, self.at - _LOOKED_BACK), self.at)
        takeover = indexes.decisions.last(f"leader:{component}", self.at, *TAKEOVERS)
        obstacles = indexes.obstacles.of_request(takeover.host if takeover else component, span)
        if obstacles and span.seconds > BRIEF:
            return replace(part, links=[*part.links, *self.causes.obstructed(obstacles)])
        return replace(part, is_under_way=span.seconds < _USUAL_STEP)

    def without_manager(self, work: str, obj: Object) -> list[Link]:
        """Returns why no controller manager can do that work, or nothing if one can."""
        return awaiting_role(self.causes, "controller-manager", work, subject(obj), self.at)
