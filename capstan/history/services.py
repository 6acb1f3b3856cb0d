"""The history of the ready endpoints of each Service."""

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from capstan.history.run import ObjectEvent
from cluster.api import meta
from cluster.federation.api.names import IMPORTED_SERVICE

Object = Mapping[str, Any]
SERVICE_LABEL = "kubernetes.io/service-name"


@dataclass(slots=True)
class Span:
    """A time in which a Service had the same pods as ready endpoints. `exists` is False after its deletion."""

    since: float
    until: float
    pods: frozenset[str]
    exists: bool


@dataclass(slots=True)
class ServiceHistory:
    """The ready endpoints of one Service over time."""

    key: str
    spans: list[Span] = field(default_factory=list)

    @property
    def namespace(self) -> str:
        return self.key.partition("/")[0]

    def ready_at(self, time: float) -> frozenset[str]:
        return next((span.pods for span in self.spans if span.since <= time < span.until), frozenset())

    def left_at(self, pod: str, after: float) -> float:
        """Returns when a pod that was a ready endpoint at that time ceased to be one; infinite if it never did."""
        return next((span.since for span in self.spans if span.since > after and pod not in span.pods), math.inf)

    def back_at(self, pod: str, after: float) -> float:
        """Returns when a pod that was no ready endpoint at that time became one again; infinite if it never did."""
        return next((span.since for span in self.spans if span.since > after and pod in span.pods), math.inf)

    def departures(self, since: float, until: float) -> Iterator[tuple[float, str]]:
        """Yields each time at which a pod ceased to be a ready endpoint, with the pod."""
        for before, after in pairwise(self.spans):
            if since <= after.since <= until:
                yield from ((after.since, pod) for pod in sorted(before.pods - after.pods))

    def outages(self, since: float) -> list[tuple[float, float]]:
        """Returns the times without a ready endpoint that have begun since then, and have ended."""
        return [(span.since, span.until) for span in self.spans[:-1] if span.since >= since and not span.pods]

    def shortages(self, since: float) -> list[tuple[float, float]]:
        """Returns the times in which it had fewer ready endpoints than just before that time."""
        before = [len(span.pods) for span in self.spans if span.since < since]
        later = (span for span in self.spans if span.since >= since)
        return [(span.since, span.until) for span in later if before and len(span.pods) < before[-1]]

    def note(self, time: float, pods: frozenset[str], exists: bool) -> None:
        if self.spans and (self.spans[-1].pods, self.spans[-1].exists) == (pods, exists):
            return
        if self.spans:
            self.spans[-1].until = time
        self.spans.append(Span(time, math.inf, pods, exists))


def histories(events: Iterable[ObjectEvent]) -> list[ServiceHistory]:
    """Returns one for each Service whose endpoints the cluster keeps."""
    found: dict[str, ServiceHistory] = {}
    exists: dict[str, bool] = {}
    slices: dict[str, dict[str, frozenset[str]]] = {}
    for event in events:
        obj = event.object
        if event.kind == "Service" and has_endpoints(obj):
            key = meta.key_of(obj)
            exists[key] = event.type != "DELETED"
        elif event.kind == "EndpointSlice":
            key = f"{meta.namespace_of(obj)}/{meta.labels_of(obj).get(SERVICE_LABEL)}"
            slices.setdefault(key, {})[meta.name_of(obj)] = frozenset(() if event.type == "DELETED" else _ready(obj))
        else:
            continue
        if key in exists:
            pods = frozenset[str]().union(*slices.get(key, {}).values()) if exists[key] else frozenset[str]()
            found.setdefault(key, ServiceHistory(key)).note(event.time, pods, exists[key])
    return [found[key] for key in sorted(found)]


def has_endpoints(service: Object) -> bool:
    """Says whether the cluster keeps the Service's endpoints: it has a selector, or was imported from other members."""
    return bool((service.get("spec") or {}).get("selector")) or IMPORTED_SERVICE in meta.labels_of(service)


def _ready(endpoint_slice: Object) -> Iterator[str]:
    for endpoint in endpoint_slice.get("endpoints") or ():
        if not (endpoint.get("conditions") or {}).get("ready", True):
            continue
        if pod := endpoint.get("targetRef"):
            yield f"{meta.namespace_of(endpoint_slice)}/{pod.get('name')}"
        else:  # a pod of another member
            yield from (endpoint.get("addresses") or ())[:1]
