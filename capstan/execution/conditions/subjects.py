"""Says whether a condition names anything that the run has seen. One that does not is most likely misspelt, and would
otherwise hold or fail for no reason: no pod with a wrong label is ever terminating."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from capstan.federation.execution.conditions import binding_of
from capstan.history.run import ObjectEvent
from capstan.scenario.model import Condition
from capstan.scenario.targets.target import parse
from cluster.api.kinds import lookup
from cluster.api.meta import labels_of, name_of, namespace_of
from cluster.api.pod_selectors import parse_pods
from cluster.federation.api.names import BINDING, CLUSTER_BINDING

Object = Mapping[str, Any]


def unmatched(condition: Condition, kind: str, events: Sequence[ObjectEvent]) -> str:
    """Returns a sentence about what the condition names in vain, or "". `kind` is the kind on which it is judged."""
    name, where = condition.name, condition.where
    match condition.subject:
        case "pods":
            if where and ":" not in where and (text := _absent("Node", where, "", events)):
                return text
            return _no_pods(name, events)
        case "endpoints":
            return _absent("Service", name, "default", events)
        case "lease":
            return _absent(kind, name, None, events)
        case "role":
            return _no_lease(name, events)
        case "event":
            return _no_object_of_event(where, events)
        case "node":
            return "" if ":" in name else _absent(kind, name, "", events)
        case "nodes":
            return ""
        case "cluster":
            return _absent(kind, name, "", events)
        case "placement":
            bindings = (event.object for event in events if event.kind in (BINDING, CLUSTER_BINDING))
            return "" if binding_of(name, bindings) else f"the run has seen no binding of {name}"
        case "pod" if not _absent("StatefulSet", name.rpartition("-")[0], "default", events):
            return ""  # a pod that its StatefulSet has not created
    return _absent(kind, name, "default", events)


def _absent(kind: str, name: str, default: str | None, events: Sequence[ObjectEvent]) -> str:
    """Returns a sentence if the run never saw the object. `default` is the namespace of a name without one; None means
    any."""
    written, _, bare = name.rpartition("/")
    wanted = written or default
    seen = {(namespace_of(e.object), name_of(e.object)) for e in events if e.kind == kind}
    if any(each == bare and wanted in (None, namespace) for namespace, each in seen):
        return ""
    others = sorted(f"{namespace}/{each}" if namespace else each for namespace, each in seen if each == bare)
    others = others or sorted(each for namespace, each in seen if wanted in (None, namespace))
    return f"the run has seen no {kind} {name}{_but(others)}"


def _no_object_of_event(where: str, events: Sequence[ObjectEvent]) -> str:
    word, _, rest = where.partition("/")
    about = lookup(word).kind if where else ""
    return _absent(about, rest, None, events) if any(event.kind == about for event in events) else ""


def _no_lease(target: str, events: Sequence[ObjectEvent]) -> str:
    leases = (term.arg for term in parse(target).included if term.role == "holder")
    return next(filter(None, (_absent("Lease", each, None, events) for each in leases)), "")


def _no_pods(text: str, events: Sequence[ObjectEvent]) -> str:
    pods = parse_pods(text, "default" if text else "")
    if pods.alternatives:
        reasons = [_no_pods(each, events) for each in text.split(";")]
        return "; ".join(reasons[:3]) + "; ..." * (len(reasons) > 3) if all(reasons) else ""
    if pods.fields.requirements:  # a template has no name, node or phase
        found = any(pods.matches(event.object) for event in events if event.kind == "Pod")
        return "" if found else f"the run has seen no pod that {text} selects"
    seen = {(namespace, tuple(labels.items())) for namespace, labels in _labels(events)}
    if not text or any(pods.selects(namespace, dict(labels)) for namespace, labels in seen):
        return ""
    keys = {requirement.key for requirement in pods.labels.requirements}
    others = {f"{namespace}/{key}={value}" for namespace, labels in seen for key, value in labels if key in keys}
    return f"the run has seen no pod and no pod template that {text} selects{_but(sorted(others))}"


def _labels(events: Sequence[ObjectEvent]) -> Iterator[tuple[str, Mapping[str, str]]]:
    """Yields the namespace and the labels of each pod, and of each pod that a workload asks for."""
    for event in events:
        spec = event.object.get("spec") or {}
        spec = (spec.get("jobTemplate") or {}).get("spec") or spec
        pod = event.object if event.kind == "Pod" else spec.get("template")
        if pod:
            yield namespace_of(event.object), labels_of(pod) if "metadata" in pod else {}


def _but(others: Sequence[str]) -> str:
    return f" (there are {', '.join(others[:5])}{', ...' if len(others) > 5 else ''})" if others else ""
