"""Describes a user's write to the API as an action, with the entry of a timeline that does the same.

A patch is repeated as it was sent. A write of a whole object gets the entry `replace`, which no timeline has:
`saved_objects.py` makes a patch of it, since only the earlier writes say which fields it has removed.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from capstan.manifests.as_manifest import as_manifest
from capstan.nemesis import pod_targets
from cluster.api.kinds import KINDS
from cluster.api.meta import annotations_of, name_of, owners_of

Entry = dict[str, Any]
REPLACE = "replace"
_ROUTINE = ("Lease", "Event")
"""An operator writes these all the time."""
_OWN_TAINTS = "node.kubernetes.io/"
_OWN_ANNOTATIONS = (
    "kubectl.kubernetes.io/last-applied-configuration",
    "deployment.kubernetes.io/",
    "deprecated.daemonset.template.generation",
    "pv.kubernetes.io/",
    "volume.kubernetes.io/",
    "volume.beta.kubernetes.io/storage-provisioner",
    "capstan.io/cordoned-by",
    "capstan.io/tainted-by",
)
"""The beginnings of the annotations in which clients and controllers keep notes about this very cluster."""
_PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"


class Write(NamedTuple):
    """A user's create, update, patch or delete. `result` is what the apiserver has answered.

    `sent` is a patch of `patch_type`, or the options of a deletion. `command` is empty for a user's own program."""

    verb: str
    kind: str
    namespace: str
    name: str
    subresource: str
    result: Any
    sent: Any = None
    patch_type: str = ""
    command: str = ""
    created: bool = False


def with_bus(write: Write, body: Mapping[str, Any]) -> Write:
    """Returns the write with the details of its request over the bus."""
    options = {"gracePeriodSeconds": body.get("grace"), "propagationPolicy": body.get("propagation")}
    sent = body.get("patch") if write.verb == "patch" else options
    return write._replace(sent=sent, patch_type=body.get("type", ""), command="capstan")


def action_of(write: Write, since: float, began: float) -> dict[str, Any] | None:
    """Returns the fields of `actions.Action`, or None for a write that is not worth listing."""
    if write.kind.partition(".")[0] in _ROUTINE and write.verb != "delete" and not write.command:
        return None
    result = write.result if isinstance(write.result, Mapping) else {}
    if result.get("kind") == "Status" or "metadata" not in result:
        result = {}
    write = write._replace(name=write.name or (name_of(result) if result else ""), result=result)
    if write.subresource == "eviction":
        write = write._replace(verb="evict", subresource="")
    subject = _subject(write.kind, write.name)
    text = f"{write.verb} {subject} {write.subresource}".strip()
    if write.subresource == "scale":
        text = f"scale {subject} to {_replicas(result)}"
    return {
        "since": since,
        "began": began,
        "text": text,
        "entry": _entry(write),
        "writes": True,
        "version": result.get("metadata", {}).get("resourceVersion", ""),
        "names": _machines(write),
    }


def _subject(kind: str, name: str) -> str:
    return "/".join(filter(None, (kind.lower(), name)))


def _machines(write: Write) -> list[str]:
    """Returns the machine that the write's entry names."""
    if write.kind == "Node":
        return [write.name]
    if _removes_drawn_pod(write) and (node := pod_targets.node_of(write.result)):
        return [node]
    return []


def _entry(write: Write) -> Entry | None:
    """Returns None for what a timeline cannot do, and for a Secret, whose values belong in no scenario."""
    if not write.name or write.kind == "Secret":
        return None
    if write.verb == "evict" or _removes_drawn_pod(write):
        return _removal_of_pod(write)
    if _has_drawn_name(write):
        return None
    if write.subresource == "scale":
        return {"scale": {**_place(write), "replicas": _replicas(write.result)}}
    if write.subresource:
        return None
    if write.verb == "delete":
        return _deletion(write, {"kind": write.kind, "name": write.name, **_namespace(write)})
    if not write.result:
        return None
    if write.verb == "create" or write.created:
        return None if owners_of(write.result) else {"apply": {"object": _manifest(write.result)}}
    if (patch := _patch_as_sent(write)) is not None:
        return {"patch": {**_place(write), "patch": patch}}
    return {REPLACE: {**_place(write), "manifest": _manifest(write.result)}}


def _namespace(write: Write) -> Entry:
    return {"namespace": write.namespace} if write.namespace not in ("", "default") else {}


def _place(write: Write) -> Entry:
    return {"object": _subject(write.kind, write.name), **_namespace(write)}


def _replicas(scale: Mapping[str, Any]) -> int:
    return int(scale.get("spec", {}).get("replicas", 0))


def _has_drawn_name(write: Write) -> bool:
    """A name that a controller has drawn is another in the next run."""
    if not write.result or write.verb == "create":
        return False
    if write.kind == "Pod":
        return pod_targets.has_drawn_name(write.result)
    if write.kind == "PersistentVolume":
        return _PROVISIONED_BY in annotations_of(write.result)
    return bool(write.result["metadata"].get("generateName") and owners_of(write.result))


# ── deletions ────────────────────────────────────────────────────────────────────────────────────────────────


def _removes_drawn_pod(write: Write) -> bool:
    return write.kind == "Pod" and write.verb in ("delete", "evict") and _has_drawn_name(write)


def _removal_of_pod(write: Write) -> Entry | None:
    if not write.result:
        return None
    # A drain removes all that it finds on its node, and the next run's scheduler may have put more or fewer there.
    is_drain = write.command == "kubectl drain"
    target = pod_targets.target_of(write.result, "" if is_drain else "one")
    entry = {"evict": target} if write.verb == "evict" else _deletion(write, {"targets": target})
    return {**entry, "mayMiss": True} if entry and is_drain else entry


def _deletion(write: Write, fields: Entry) -> Entry | None:
    options = write.sent or {}
    if options.get("propagationPolicy") not in (None, "", "Background") or options.get("orphanDependents"):
        return None
    if (grace := options.get("gracePeriodSeconds")) is not None and int(grace) >= 0:
        fields = {**fields, "grace": f"{int(grace)}s"}
    return {"delete": fields}


# ── changes ──────────────────────────────────────────────────────────────────────────────────────────────────


def _manifest(stored: Mapping[str, Any]) -> Entry:
    manifest = as_manifest(stored)
    metadata = {"annotations": annotations_of(stored), "finalizers": stored["metadata"].get("finalizers")}
    manifest["metadata"].update(_users_metadata({name: value for name, value in metadata.items() if value}))
    return manifest


def _users_metadata(metadata: Mapping[str, Any]) -> Entry:
    """Returns the metadata without preconditions, and without the notes of clients and controllers."""
    kept = {name: value for name, value in metadata.items() if name not in ("resourceVersion", "uid")}
    if annotations := kept.get("annotations"):
        kept["annotations"] = {key: text for key, text in annotations.items() if not key.startswith(_OWN_ANNOTATIONS)}
    return {name: value for name, value in kept.items() if value != {}}


def _patch_as_sent(write: Write) -> Entry | None:
    """Returns None unless the action `patch` would do the same with it."""
    if not isinstance(write.sent, Mapping) or write.patch_type not in ("strategic", "merge"):
        return None
    # The action sends a strategic patch to the built-in kinds, which merges the lists that a merge patch replaces.
    # The lists in a Node's spec are replaced by both.
    merged = write.sent.get("metadata") if write.kind == "Node" else write.sent
    if write.patch_type == "merge" and write.kind in KINDS and _has_list(merged):
        return None
    patch = {**write.sent, "metadata": _users_metadata(write.sent.get("metadata") or {})}
    if write.kind == "Node" and (taints := patch.get("spec", {}).get("taints")):
        own = [taint for taint in taints if not taint["key"].startswith(_OWN_TAINTS)]
        patch["spec"] = {**patch["spec"], "taints": own}
    return {name: value for name, value in patch.items() if value != {}}


def _has_list(value: Any) -> bool:
    return isinstance(value, list) or (isinstance(value, Mapping) and any(map(_has_list, value.values())))
