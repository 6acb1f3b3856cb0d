"""Describes a user's write to the API as an action, with the entry of a timeline that does the same."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from cluster._kubernetes.api.meta import labels_of, name_of, owners_of
from cluster._library.objects.as_manifest import as_manifest

Entry = dict[str, Any]
_ROUTINE = ("Lease", "Event")
"""An operator writes these all the time."""
_OWN_TAINTS = "node.kubernetes.io/"
_GENERATED_LABELS = ("pod-template-hash", "controller-revision-hash", "pod-template-generation", "controller-uid")


class Write(NamedTuple):
    """A user's create, update, patch or delete. `result` is what the apiserver has answered."""

    verb: str
    kind: str
    namespace: str
    name: str
    subresource: str
    result: Any


def action_of(write: Write, since: float, began: float) -> dict[str, Any] | None:
    """Returns the fields of `actions.Action`, or None for a write that is not worth listing."""
    if write.kind.partition(".")[0] in _ROUTINE:
        return None
    result = write.result if isinstance(write.result, Mapping) else {}
    if result.get("kind") != "Status" and "metadata" in result:
        write = write._replace(name=write.name or name_of(result))
    if write.subresource == "eviction":
        write = write._replace(verb="delete", subresource="")
    subject = "/".join(filter(None, (write.kind.lower(), write.name)))
    text = f"{write.verb} {subject} {write.subresource}".strip()
    if write.subresource == "scale":
        text = f"scale {subject} to {_replicas(result)}"
    version = result.get("metadata", {}).get("resourceVersion", "")
    return {
        "since": since,
        "began": began,
        "text": text,
        "entry": _entry(write, result),
        "writes": True,
        "version": version,
    }


def _entry(write: Write, result: Mapping[str, Any]) -> Entry | None:
    """Returns None for what a timeline cannot do, and for a Secret, whose values belong in no scenario."""
    place = {"namespace": write.namespace} if write.namespace not in ("", "default") else {}
    subject = f"{write.kind.lower()}/{write.name}"
    if not write.name:
        return None
    if write.subresource == "scale":
        return {"scale": {"object": subject, "replicas": _replicas(result), **place}}
    if write.verb == "delete":
        return {"delete": {"kind": write.kind, **_which(write.name, result), **place}}
    if write.subresource or write.kind == "Secret" or "metadata" not in result:
        return None
    if write.kind == "Node":
        return {"patch": {"object": subject, "patch": _settings_of_node(result)}}
    return None if owners_of(result) else {"apply": {"object": as_manifest(result)}}


def _replicas(scale: Mapping[str, Any]) -> int:
    return int(scale.get("spec", {}).get("replicas", 0))


def _which(name: str, deleted: Mapping[str, Any]) -> Entry:
    """A name that a controller has drawn is another in the next run, so the labels stand for it."""
    labels = labels_of(deleted) if deleted.get("metadata", {}).get("generateName") else {}
    lasting = [f"{key}={value}" for key, value in labels.items() if not key.endswith(_GENERATED_LABELS)]
    return {"labels": ",".join(lasting), "amount": "one"} if lasting else {"name": name}


def _settings_of_node(node: Mapping[str, Any]) -> Entry:
    spec = node.get("spec", {})
    taints = [taint for taint in spec.get("taints") or () if not taint["key"].startswith(_OWN_TAINTS)]
    settings = {"unschedulable": bool(spec.get("unschedulable")), "taints": taints}
    return {"metadata": {"labels": dict(labels_of(node))}, "spec": settings}
