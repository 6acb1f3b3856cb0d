"""Names the mistakes that keep a Service from reaching its pods."""

from collections.abc import Iterable, Iterator, Mapping

from capstan.checkers.object_checks import Object, ObjectCache
from capstan.history.services import ServiceHistory
from capstan.report.templates import some_of
from cluster.api import meta, views


def listing(known: Iterable[ServiceHistory]) -> str:
    """Returns a sentence that names the application's Services, whether or not their selectors match a pod."""
    own = [history.key for history in known if not history.key.startswith("kube-system/")]
    return f"The Services with a selector are: {some_of(own)}." if own else "There is no Service with a selector."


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
