"""Reads from single objects what conditions ask about them."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from capstan.nemesis.ended_containers import is_ready
from capstan.scenario.model import Condition
from cluster.api.kinds import lookup
from cluster.api.meta import condition as condition_of
from cluster.api.meta import deleting, generation_of
from cluster.api.views import node_pressure

Object = Mapping[str, Any]


def is_rolled_out(obj: Mapping[str, Any]) -> bool:
    """Whether a workload is rolled out, as `kubectl rollout status` decides it."""
    spec, status = obj.get("spec") or {}, obj.get("status") or {}
    if status.get("observedGeneration", 0) < generation_of(obj):
        return False
    if obj["kind"] == "DaemonSet":
        desired = status.get("desiredNumberScheduled", 0)
        return bool(status.get("updatedNumberScheduled", 0) >= desired <= status.get("numberAvailable", 0))
    want, updated = spec.get("replicas", 1), status.get("updatedReplicas", 0)
    if obj["kind"] == "StatefulSet":
        rolling = (spec.get("updateStrategy") or {}).get("rollingUpdate") or {}
        return bool(status.get("readyReplicas", 0) >= want and updated >= want - rolling.get("partition", 0))
    if obj["kind"] == "ReplicaSet":
        return bool(status.get("readyReplicas", 0) >= want)
    return bool(updated >= want and status.get("replicas", 0) <= updated <= status.get("availableReplicas", 0))


def spec_of(obj: Object) -> Object:
    return obj.get("spec") or {}


def status_of(obj: Object) -> Object:
    return obj.get("status") or {}


def node_condition(node: Object, c: Condition) -> bool:
    match c.predicate:
        case "is Ready":
            return is_ready(node)
        case "is NotReady":
            return not is_ready(node)
        case "is cordoned":
            return bool(spec_of(node).get("unschedulable"))
        case "has MemoryPressure" | "has DiskPressure":
            return c.predicate.removeprefix("has ") in node_pressure(node)
        case "has taint":
            key, _, effect = str(c.value).partition(":")
            taints = spec_of(node).get("taints") or ()
            return any(t.get("key") == key and effect in ("", t.get("effect")) for t in taints)
    found = condition_of(node, "Ready")
    return found is not None and found["status"] == "Unknown"


def _in_phase(phase: str) -> Callable[[Sequence[Object]], int]:
    return lambda pods: sum(status_of(p).get("phase") == phase and not deleting(p) for p in pods)


def _restarts(pods: Sequence[Object]) -> int:
    return sum(int(s.get("restartCount") or 0) for p in pods for s in status_of(p).get("containerStatuses") or ())


def _was_oom_killed(pod: Object) -> bool:
    entries = (
        each for part in ("containerStatuses", "initContainerStatuses") for each in status_of(pod).get(part) or ()
    )
    ends = (each.get("state", {}).get("terminated") or each.get("lastState", {}).get("terminated") for each in entries)
    return any(end and end.get("reason") == "OOMKilled" for end in ends)


POD_COUNTS: Mapping[str, Callable[[Sequence[Object]], int]] = {
    "count": len,
    "ready": lambda pods: sum(is_ready(p) and not deleting(p) for p in pods),
    "running": _in_phase("Running"),
    "pending": _in_phase("Pending"),
    "bound": lambda pods: sum(bool(spec_of(p).get("nodeName")) and not deleting(p) for p in pods),
    "failed": lambda pods: sum(status_of(p).get("phase") == "Failed" for p in pods),
    "terminating": lambda pods: sum(deleting(p) for p in pods),
    "evicted": lambda pods: sum(status_of(pod).get("reason") == "Evicted" for pod in pods),
    "oomkilled": lambda pods: sum(map(_was_oom_killed, pods)),
    "restarts": _restarts,
    "nodes": lambda pods: len({spec_of(p)["nodeName"] for p in pods if spec_of(p).get("nodeName")}),
}


def is_about(about: Object, object_name: str) -> bool:
    """Whether an Event's object is `object_name`: KIND/NAME or KIND/NAMESPACE/NAME."""
    kind, _, rest = object_name.partition("/")
    namespace, _, name = rest.rpartition("/")
    return (
        lookup(kind).kind == about.get("kind")
        and about.get("name") == name
        and (not namespace or about.get("namespace") == namespace)
    )
