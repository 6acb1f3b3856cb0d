"""Warnings for clients: what Kubernetes has deprecated, and fields that this cluster stores without acting on them."""

from __future__ import annotations

from cluster.api.meta import Object

DEPRECATED_KINDS = {
    "Endpoints": "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
    "ComponentStatus": "v1 ComponentStatus is deprecated in v1.19+",
}
_WITHOUT_EFFECT = ("resourceClaims", "schedulingGroup", "evictionResponders")
_POD_SPECS = {
    "Pod": "spec",
    "CronJob": "spec.jobTemplate.spec.template.spec",
    **dict.fromkeys(
        ("Deployment", "ReplicaSet", "DaemonSet", "StatefulSet", "Job", "ReplicationController"), "spec.template.spec"
    ),
}


def warnings_about(key: str, obj: Object, subresource: str = "") -> list[str]:
    """For a valid object that was written. `key`: of its kind."""
    if subresource:
        return []
    if key == "Service" and obj["spec"].get("externalIPs"):
        return ["spec.externalIPs is deprecated and may no longer be implemented in some clusters"]
    if key not in _POD_SPECS:
        return []
    for name in _POD_SPECS[key].split("."):
        obj = obj.get(name) or {}
    return [f"{_POD_SPECS[key]}.{path}: has no effect in this cluster" for path in _WITHOUT_EFFECT if obj.get(path)]
