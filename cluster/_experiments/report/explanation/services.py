"""The history of the ready endpoints of each Service, and the mistakes that keep a Service from reaching its pods."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import pairwise

from cluster._experiments.checkers.object_checks import Object, ObjectCache
from cluster._experiments.history.run import ObjectEvent
from cluster._experiments.report.templates import some_of
from cluster._kubernetes.api import meta, views
from cluster._kubernetes.api.federation.names import IMPORTED_SERVICE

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


def listing(known: Iterable[ServiceHistory]) -> str:
    """Returns a sentence that names the application's Services, whether or not their selectors match a pod."""
    own = [history.key for history in known if not history.key.startswith("kube-system/")]
    return f"The Services with a selector are: {some_of(own)}." if own else "There is no Service with a selector."


def _ready(endpoint_slice: Object) -> Iterator[str]:
    for endpoint in endpoint_slice.get("endpoints") or ():
        if not (endpoint.get("conditions") or {}).get("ready", True):
            continue
        if pod := endpoint.get("targetRef"):
            yield f"{meta.namespace_of(endpoint_slice)}/{pod.get('name')}"
        else:  # a pod of another member
            yield from (endpoint.get("addresses") or ())[:1]


def target_ports(service: Object) -> Iterator[str]:
    """Yields where connections go, for a Service whose ready endpoints have accepted none."""
    for port in views.service_ports(service):
        way = f"sends port {port.port} to port {port.target} of its pods, which were ready"
        yield f"Service {meta.key_of(service)} {way}. Check that their program listens on that port, at 0.0.0.0."


def mistakes(service: Object, objects: ObjectCache) -> Iterator[str]:
    """Yields a sentence if the selector matches no pod, and one for each target port that the pods do not declare."""
    name, selector = f"Service {meta.key_of(service)}", (service.get("spec") or {}).get("selector") or {}
    if not selector:
        return
    namespace, everywhere = meta.namespace_of(service), objects.by_kind("Pod").values()
    labelled = [pod for pod in everywhere if selector.items() <= meta.labels_of(pod).items()]
    chosen = [pod for pod in labelled if meta.namespace_of(pod) == namespace]
    if not chosen:
        others = _near_misses(selector, [*labelled, *(p for p in everywhere if meta.namespace_of(p) == namespace)])
        wanted = ",".join(f"{key}={value}" for key, value in selector.items())
        there = f"; there are pods with {some_of(others)}" if others else ""
        yield f"{name} selects {wanted}, which no pod in its namespace has{there}."
        return
    yield from _undeclared_ports(service, chosen)


def _near_misses(selector: Mapping[str, str], pods: Iterable[Object]) -> list[str]:
    """Returns the labels of these pods that the selector asks about, each with its pod's namespace."""
    labels = ((meta.namespace_of(pod), *label) for pod in pods for label in meta.labels_of(pod).items())
    return sorted({f"{namespace}/{key}={value}" for namespace, key, value in labels if key in selector})


def _undeclared_ports(service: Object, chosen: Iterable[Object]) -> Iterator[str]:
    name = f"Service {meta.key_of(service)}"
    ports = [port for pod in chosen for each in views.containers(pod) for port in each.get("ports") or ()]
    declared = sorted({str(port[part]) for port in ports for part in ("containerPort", "name") if port.get(part)})
    for port in views.service_ports(service):
        # A container need not declare the number of a port that it listens on, but a name has to be declared.
        if str(port.target) not in declared and (declared or isinstance(port.target, str)):
            theirs = f"only {some_of(declared)}" if declared else "no port"
            yield f"{name} sends port {port.port} to port {port.target} of its pods, but they declare {theirs}."
