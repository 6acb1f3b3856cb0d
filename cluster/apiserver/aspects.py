"""Compares two versions of an object in the aspects on which components decide."""

from collections.abc import Callable, Mapping
from typing import Any

from cluster.api.meta import Object, condition, controller_of, finalizers_of
from cluster.api.views import node_pressure
from cluster.journal.decisions.values import Aspect

Aspects = dict[Aspect, Any]
_NO_CONTENT = dict.fromkeys(("apiVersion", "metadata", "status"))
_FINAL_PHASES = ("Succeeded", "Failed")


def changed_aspects(kind: str, old: Object | None, new: Object | None) -> Aspects:
    """Returns the new value of each aspect that differs. `kind` is the kind's key, and None stands for no object."""
    if new is None:
        return {"removed": True}
    found = _OF_KIND.get(kind, _of_any)(old or {}, new)
    if old is None:
        return {"created": True, **found}
    before, after = old["metadata"], new["metadata"]
    if before.get("labels") != after.get("labels"):
        found["labels"] = True
    if before.get("ownerReferences") != after.get("ownerReferences") and _has_other_controller(old, new):
        found["owner"] = True
    if after.get("deletionTimestamp") and not before.get("deletionTimestamp"):
        found["deleting"] = list(finalizers_of(new))
    return found


def _has_other_controller(old: Object, new: Object) -> bool:
    """Returns whether one controller has replaced another. An adoption or a release is routine, and does not count."""
    before, after = controller_of(old), controller_of(new)
    return before is not None and after is not None and before.get("uid") != after.get("uid")


def _of_any(old: Object, new: Object) -> Aspects:
    if old and old | _NO_CONTENT == new | _NO_CONTENT:
        return {}
    spec = new.get("spec")
    replicas = spec.get("replicas") if isinstance(spec, dict) else None
    if isinstance(replicas, int):
        return {"spec": replicas}
    return {"spec": True} if old else {}


def _of_pod(old: Object, new: Object) -> Aspects:
    found = _readiness(old, new)
    before, after = _spec(old), _spec(new)
    if after.get("nodeName") and not before.get("nodeName"):
        found["bound"] = after["nodeName"]
    elif old and before != after:
        found["spec"] = True
    phase = _phase(new)
    if phase in _FINAL_PHASES and phase != _phase(old):
        found["ended"] = phase
    return found


def _of_node(old: Object, new: Object) -> Aspects:
    found = _readiness(old, new)
    before, after = _spec(old), _spec(new)
    if node_pressure(new) != node_pressure(old):
        found["pressure"] = node_pressure(new)
    taints = after.get("taints") or []
    if taints != (before.get("taints") or []):
        found["taints"] = [taint.get("key") for taint in taints]
    if old and {**before, "taints": None} != {**after, "taints": None}:
        found["spec"] = True
    return found


def _of_slice(old: Object, new: Object) -> Aspects:
    ready = _ready_addresses(new)
    return {} if old and ready == _ready_addresses(old) else {"ready": len(ready)}


def _of_lease(old: Object, new: Object) -> Aspects:
    """A renewal is no change."""
    return {"spec": True} if old and _spec(old).get("holderIdentity") != _spec(new).get("holderIdentity") else {}


def _spec(obj: Object) -> Mapping[str, Any]:
    return obj.get("spec") or {}


def _phase(pod: Object) -> str | None:
    return (pod.get("status") or {}).get("phase")


def _readiness(old: Object, new: Object) -> Aspects:
    status = _ready_status(new)
    return {} if status == _ready_status(old) else {"ready": status == "True"}


def _ready_status(obj: Object) -> str | None:
    ready = condition(obj, "Ready") if obj.get("status") else None
    return ready.get("status") if ready else "False"


def _ready_addresses(obj: Object) -> list[Any]:
    endpoints = obj.get("endpoints") or ()
    return [each.get("addresses") for each in endpoints if (each.get("conditions") or {}).get("ready") is not False]


_OF_KIND: Mapping[str, Callable[[Object, Object], Aspects]] = {
    "Pod": _of_pod,
    "Node": _of_node,
    "EndpointSlice": _of_slice,
    "Lease": _of_lease,
}
