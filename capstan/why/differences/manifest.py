"""Finds a field in the object that the user has written, and words a root there."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Literal, NamedTuple

from capstan.why.answer import YOU, Root, Step
from capstan.why.chain import Link, Part, derived
from capstan.why.differences.inquiry import Inquiry
from capstan.why.indexes.changes import Write
from capstan.why.indexes.objects import Object, subject
from capstan.why.words import title
from cluster.api import meta

_TEMPLATES = {
    **dict.fromkeys(("Deployment", "ReplicaSet", "ReplicationController"), "spec.template."),
    **dict.fromkeys(("StatefulSet", "DaemonSet", "Job"), "spec.template."),
    "CronJob": "spec.jobTemplate.",
}
_MOST_WRITES = 8
"""The search for the write that has set a field goes back through so many."""


class Place(NamedTuple):
    """The object `owner`, in which the fields of a pod or of another object that it makes begin with `prefix`."""

    owner: Object
    prefix: str = ""

    def __str__(self) -> str:
        return title(subject(self.owner))

    @property
    def pod(self) -> str:
        return f"a pod of {self}" if self.prefix else str(self)


def place_of(inquiry: Inquiry, obj: Object) -> Place:
    """Goes up through the workloads that control the object. A ReplicaSet has the fields of its Deployment."""
    prefix = ""
    for _ in range(2):
        owner = inquiry.objects.controller_of(obj)
        if owner is None or owner["kind"] not in _TEMPLATES:
            break
        if obj["kind"] != "ReplicaSet":
            prefix = _TEMPLATES[owner["kind"]] + prefix
        obj = owner
    return Place(obj, prefix)


def template_of(inquiry: Inquiry, workload: Object) -> Place:
    place = place_of(inquiry, workload)
    return Place(place.owner, f"{place.prefix}spec.template.")


def container_of(place: Place, container: Object, noun: str = "container") -> str:
    """A container's name is quoted, since it is often an ordinary word."""
    return f'the {noun} "{container["name"]}" of {place}'


def value_at(obj: Object, path: str) -> Any:
    """Returns the value of a field such as "spec.containers[0].image", or None."""
    value: Any = obj
    for key in re.findall(r"[^.\[\]]+", path):
        if isinstance(value, list) and key.isdecimal():
            value = value[int(key)] if int(key) < len(value) else None
        else:
            value = value.get(key) if isinstance(value, dict) else None
    return value


def root_at(
    inquiry: Inquiry,
    place: Place,
    field: str,
    text: str,
    other: str = "",
    kind: Literal["manifest", "program", "request"] = "manifest",
) -> Link:
    """Returns the link of a root, at the time when its author wrote the field."""
    owner, path = subject(place.owner), (place.prefix + field).rstrip(".")
    write = _authors_write(inquiry, place.owner, path)
    words = f"wrote {path} of {title(owner)}" if path else f"wrote {title(owner)}"
    if "spec" in place.owner and value_at(place.owner, path) is None:
        words = f"wrote {title(owner)} without {path}"
    step = Step(inquiry.at, YOU, words, "manifest", owner, {"field": path})
    if write is not None:
        step = replace(step, time=write.time, host=YOU if _is_of_user(write) else write.change.writer)
    if write is not None and path == "metadata.finalizers" and not _had_finalizers(inquiry, place.owner, write):
        step = replace(
            step, host=write.apiserver, text=f"got {path} of {title(owner)} later, from an unrecorded client"
        )
    return replace(derived(step, origin="request"), root=Root(kind, text, subject=owner, field=path, other=other))


def _authors_write(inquiry: Inquiry, owner: Object, path: str) -> Write | None:
    """Returns the user's write that has set the field, or else anyone's last one.

    An autoscaler that scales a workload is not its author."""
    history = inquiry.causes.indexes.changes.named(subject(owner), inquiry.at)
    writes = [write for write in (history.writes if history else ()) if write.time <= inquiry.at]
    writes = [write for write in writes if write.touches(("created", "spec", "taints"))]
    of_user = list(filter(_is_of_user, writes))[-_MOST_WRITES:]
    while len(of_user) > 1 and _had_value_before(inquiry, of_user[-1], owner, path):
        of_user.pop()
    return next(reversed(of_user or writes), None)


def _had_value_before(inquiry: Inquiry, write: Write, owner: Object, path: str) -> bool:
    before = inquiry.earlier(write.time)
    then = before and before.objects.named(subject(owner))
    return bool(then and path) and value_at(then or {}, path) == value_at(owner, path)


def _is_of_user(write: Write) -> bool:
    return write.change.by in ("user", "unknown")


def _had_finalizers(inquiry: Inquiry, obj: Object, write: Write) -> bool:
    """Returns whether the object had its finalizers right after that write. Adding one is not recorded."""
    objects = inquiry.objects_at(write.time)
    then = objects and objects.named(subject(obj))
    return bool(then) and set(meta.finalizers_of(obj)) <= set(meta.finalizers_of(then or {}))


def root_at_volumes(inquiry: Inquiry, place: Place, text: str, other: str = "") -> Link:
    """The pods of a StatefulSet may have all their volumes from its templates of claims."""
    has_own = value_at(place.owner, f"{place.prefix}spec.volumes")
    if not has_own and value_at(place.owner, "spec.volumeClaimTemplates"):
        return root_at(inquiry, Place(place.owner), "spec.volumeClaimTemplates", text, other)
    return root_at(inquiry, place, "spec.volumes", text, other)


def missing(inquiry: Inquiry, place: Place, field: str, wanted: str, has: str, links: Sequence[Link] = ()) -> Part:
    """Returns the part for a field that names an object which does not exist. It may have been deleted."""
    history = inquiry.causes.indexes.changes.named(wanted, inquiry.at)
    deletion = history and (history.last(inquiry.at, "deleting") or history.last(inquiry.at, "removed"))
    wants = f"{title(wanted)} to exist"
    if not deletion:
        root = root_at(inquiry, place, field, f"{place} names {title(wanted)}, which does not exist", wanted)
        return Part(wants, has, links, root, is_certain=True)
    (deleted,) = inquiry.causes.written(deletion)
    if deleted.origin != "request":
        return Part(wants, has, [deleted, *links])
    text = f"you deleted {title(wanted)}, which {place} needs"
    root = replace(deleted, root=Root("request", text, subject=wanted, other=subject(place.owner)))
    return Part(wants, has, links, root, is_certain=True)


def in_namespace(kind: str, beside: Object, name: str) -> str:
    return f"{kind}/{beside['metadata'].get('namespace')}/{name}"
