"""Warnings for clients: what Kubernetes has deprecated, and fields that this cluster stores without acting on them."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.api.meta import Object

DEPRECATED_KINDS = {
    "Endpoints": "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
    "ComponentStatus": "v1 ComponentStatus is deprecated in v1.19+",
}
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
        return ["a running container keeps its limits until it starts again"] if subresource == "resize" else []
    if key == "Service" and obj["spec"].get("externalIPs"):
        return ["spec.externalIPs is deprecated and may no longer be implemented in some clusters"]
    if key not in _POD_SPECS:
        return []
    for name in _POD_SPECS[key].split("."):
        obj = obj.get(name) or {}
    return [f"{_POD_SPECS[key]}.{path}: has no effect in this cluster" for path in _without_effect(obj)]


def _without_effect(spec: Object) -> Iterator[str]:
    yield from filter(spec.get, ("hostnameOverride", "resourceClaims", "schedulingGroup", "evictionResponders"))
    for which, usual in (("containers", spec.get("restartPolicy")), ("initContainers", "Always")):
        for index, container in enumerate(spec.get(which) or ()):
            if container.get("restartPolicy", usual) != usual:
                yield f"{which}[{index}].restartPolicy"
            if container.get("restartPolicyRules"):
                yield f"{which}[{index}].restartPolicyRules"
            for number, variable in enumerate(container.get("env") or ()):
                if "fileKeyRef" in variable.get("valueFrom", ()):
                    yield f"{which}[{index}].env[{number}].valueFrom.fileKeyRef"
