"""What checks on API objects share: the cluster's objects at each event, and a collector for violations.

The objects are those that the run's own observer saw, one watch event after the other.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from capstan.checkers.checker import Finding, nothing_to_check
from capstan.history.run import EVENT_SPOOLING, ObjectEvent, Run
from cluster.api import meta
from cluster.base.wording import and_more
from cluster.journal.records import JOURNAL_SPOOLING

Object = Mapping[str, Any]
RawWatchEvent = Mapping[str, Any]
"""An event as a watch of the API delivers it: {"type": ADDED|MODIFIED|DELETED, "object": ...}."""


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
        return replace(self._finding(what), open_until=tuple(self.open_until))

    def _finding(self, what: str) -> Finding:
        if self.violations:
            evidence = {"objects": [list(entry) for entry in dict.fromkeys(self.objects)]}
            summary = self.violations[0] + and_more(len(self.violations))
            return Finding(
                self.check,
                "violated",
                summary,
                self.looked_at,
                tuple(self.violations),
                evidence,
                hosts=tuple(self.hosts),
            )
        if not self.looked_at:
            return nothing_to_check(self.check, what)
        return Finding(self.check, "ok", f"holds for {self.looked_at} {what}", self.looked_at)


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
