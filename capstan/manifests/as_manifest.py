"""Turns a stored object into a manifest that another cluster accepts."""

from collections.abc import Mapping
from typing import Any

from cluster.api.meta import deep_copy


def as_manifest(obj: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the object without its status, its annotations, and what this cluster has given it."""
    found: dict[str, Any] = deep_copy({key: value for key, value in obj.items() if key != "status"})
    found["metadata"] = {k: v for k, v in found["metadata"].items() if k in ("name", "namespace", "labels")}
    if labels := found["metadata"].get("labels"):  # a policy's claim names its uid, which is another in a new hub
        found["metadata"]["labels"] = {k: v for k, v in labels.items() if not k.endswith("karmada.io/permanent-id")}
    spec = found.get("spec", {})
    if obj["kind"] == "Service" and spec.get("clusterIP") != "None":
        spec.pop("clusterIP", None)
        spec.pop("clusterIPs", None)
    elif obj["kind"] == "PersistentVolumeClaim":
        spec.pop("volumeName", None)
    elif obj["kind"] == "Job" and not spec.get("manualSelector"):
        spec.pop("selector", None)
        for meta in (found["metadata"], spec["template"].get("metadata", {})):
            meta["labels"] = {k: v for k, v in meta.get("labels", {}).items() if not k.endswith("controller-uid")}
    elif obj["kind"] == "Pod":
        _remove_token_volume(spec)
    return found


def _remove_token_volume(spec: dict[str, Any]) -> None:
    containers = (*spec["containers"], *spec.get("initContainers", ()))
    for part, key in ((spec, "volumes"), *((container, "volumeMounts") for container in containers)):
        if own := [item for item in part.pop(key, ()) if not item["name"].startswith("kube-api-access")]:
            part[key] = own
