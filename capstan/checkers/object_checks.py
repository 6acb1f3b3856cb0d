"""What checks on API objects share: the cluster's objects at each event, and a collector for violations.

The objects are those that the run's own observer saw, one watch event after the other.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from capstan.checkers.checker import Finding, summarize
from capstan.checkers.options import Option
from capstan.history.run import EVENT_SPOOLING, ObjectEvent, Run
from cluster.api import meta
from cluster.journal.records import JOURNAL_SPOOLING

Object = Mapping[str, Any]
RawWatchEvent = Mapping[str, Any]
"""An event as a watch of the API delivers it: {"type": ADDED|MODIFIED|DELETED, "object": ...}."""
SLACK = {"slack": Option("duration", "how stale the controller's cache may be", 1.0)}


@dataclass(slots=True)
class ViolationCollector:
    """A sentence for each violation, with the versions of objects that show it. `looked_at`: how much was checked."""

    check: str
    looked_at: int = 0
    violations: list[str] = field(default_factory=list)
    objects: list[tuple[str, str, str]] = field(default_factory=list)
    hosts: list[str] = field(default_factory=list)
    open_until: list[float] = field(default_factory=list)

    def is_due(self, time: float, run: Run) -> bool:
        """Returns whether the run has lasted until something can be judged. If not, the finding says so."""
        if time > run.meta.seconds:
            self.open_until.append(time)
        return time <= run.meta.seconds

    def add_violation(self, sentence: str, *shown: Object, hosts: Iterable[str] = ()) -> None:
        """Adds a violation that concerns these hosts or machines."""
        self.hosts.extend(hosts)
        self.violations.append(sentence)
        self.objects.extend(object_reference(obj) for obj in shown)

    def finding(self, what: str) -> Finding:
        """`what` was checked: "events of pods"."""
        evidence = {"objects": [list(entry) for entry in dict.fromkeys(self.objects)]}
        finding = summarize(self.check, self.violations, self.looked_at, what, evidence, hosts=self.hosts)
        return replace(finding, because=tuple(self.violations), open_until=tuple(self.open_until))


def object_reference(obj: Object) -> tuple[str, str, str]:
    """One version of an object, as evidence names it: (kind, namespace/name, resourceVersion)."""
    return str(obj.get("kind", "")), meta.key_of(obj), str(obj["metadata"].get("resourceVersion", ""))


def describe_object(obj: Object) -> str:
    """ "Pod default/web-0"."""
    return f"{obj.get('kind', '')} {meta.key_of(obj)}"


@dataclass(slots=True)
class ObjectCache:
    """The objects of each kind by key, as of the last event that was applied."""

    kinds: dict[str, dict[str, Object]] = field(default_factory=dict)

    def by_kind(self, kind: str) -> dict[str, Object]:
        return self.kinds.setdefault(kind, {})

    def apply(self, event: ObjectEvent) -> Object | None:
        """The object before this event; None if it is new."""
        objects, key = self.by_kind(event.kind), meta.key_of(event.object)
        before = objects.get(key)
        if event.type == "DELETED":
            objects.pop(key, None)
        else:
            objects[key] = event.object
        return before

    def follow(self, run: Run, *kinds: str) -> Iterator[tuple[ObjectEvent, Object | None]]:
        """Applies each of the `observer_events`, and then yields it with the object before it."""
        return ((event, self.apply(event)) for event in observer_events(run, *kinds))

    def everything(self) -> list[Object]:
        return [obj for by_key in self.kinds.values() for obj in by_key.values()]


def observer_events(run: Run, *kinds: str) -> Iterator[ObjectEvent]:
    """Events that the run's own observer saw, of these kinds (none given: of all)."""
    for event in EVENT_SPOOLING.select(run.events, kinds) if kinds else run.events:
        if event.observer == "observer":
            yield event


def journal_events(run: Run, *events: str) -> Iterator[tuple[float, str, Mapping[str, Any], str]]:
    """(time, host, data, event) of the journal's events with these names."""
    for record in JOURNAL_SPOOLING.select(run.records, events):
        if len(record) == 6:
            yield float(record[0]), str(record[2]), record[5], str(record[4])
