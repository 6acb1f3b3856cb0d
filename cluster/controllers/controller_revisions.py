"""ControllerRevisions: the numbered history of a DaemonSet's or StatefulSet's templates. Their names are hashes of the
template, so creating one twice has no effect."""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from cluster.api import meta
from cluster.base.errors import UsageError
from cluster.controllers.controller_ref import claim_objects
from cluster.controllers.plan import Action, Create, Delete, Object, Patch
from cluster.controllers.reasons import decided, seen
from cluster.controllers.templates import same_template
from cluster.controllers.view import View

HASH = "controller-revision-hash"
_STATEFUL_SET_HASH = "controller.kubernetes.io/hash"
"""The label of a StatefulSet's revisions. Those that earlier releases made have `HASH` instead."""
CHANGE_CAUSE = "kubernetes.io/change-cause"


@dataclass(frozen=True, slots=True)
class Revisions:
    """`hash` and `name`: of the revision with the owner's template. `collision`: the name belongs to a revision with
    another template."""

    hash: str
    name: str
    actions: list[Action]
    existing: list[Object]
    collision: bool = False


def revision_data(owner: Object) -> dict[str, Any]:
    """Returns a strategic merge patch that restores the template.

    Its keys are sorted as Go sorts them, because kubectl finds the current revision by comparing bytes."""
    template = json.dumps({**owner["spec"]["template"], "$patch": "replace"}, sort_keys=True)
    return {"spec": {"template": json.loads(template)}}


def _hash_of(revision: Object) -> str:
    labels = meta.labels_of(revision)
    return labels.get(_STATEFUL_SET_HASH) or labels.get(HASH, "")


def _template_in(revision: Object) -> dict[str, Any]:
    spec = meta.dict_or_empty(meta.dict_or_empty(revision.get("data")).get("spec"))
    return {name: value for name, value in meta.dict_or_empty(spec.get("template")).items() if name != "$patch"}


def sync_revisions(view: View, owner: Object) -> Revisions:
    """The owner's revisions. The current one is created if it is missing, and gets the highest number."""
    claimed = claim_objects(view, owner, "ControllerRevision")
    data = revision_data(owner)
    existing = claimed.owned
    highest = max((int(r.get("revision", 0)) for r in existing), default=0)
    equal = [r for r in existing if same_template(_template_in(r), owner["spec"]["template"])]
    if equal:
        current = max(equal, key=lambda r: (int(r.get("revision", 0)), meta.name_of(r)))
        actions = list(claimed.actions)
        if int(current.get("revision", 0)) < highest and not meta.deleting(owner):
            # An old template is back: its revision becomes the highest.
            where = ("ControllerRevision", meta.namespace_of(owner), meta.name_of(current))
            actions.append(Patch(*where, {"revision": highest + 1}))
        return Revisions(_hash_of(current), meta.name_of(current), actions, existing)
    collisions = int((owner.get("status") or {}).get("collisionCount") or 0)
    suffix = meta.template_hash(owner["spec"]["template"], collisions)
    name = f"{meta.name_of(owner)}-{suffix}"
    taken = view.get("ControllerRevision", meta.namespace_of(owner), name) is not None
    actions = list(claimed.actions)
    if not taken and not meta.deleting(owner):
        label = _STATEFUL_SET_HASH if owner["kind"] == "StatefulSet" else HASH
        labels = {**((owner["spec"]["template"].get("metadata") or {}).get("labels") or {}), label: suffix}
        metadata: dict[str, Any] = {
            "name": name,
            "namespace": meta.namespace_of(owner),
            "labels": labels,
            "ownerReferences": [meta.owner_reference(owner)],
        }
        if annotations := meta.annotations_of(owner):  # `rollout history` shows the change cause from here
            metadata["annotations"] = dict(annotations)
        kind = {"apiVersion": "apps/v1", "kind": "ControllerRevision"}
        create = Create({**kind, "metadata": metadata, "data": data, "revision": highest + 1})
        facts = {"owner": meta.name_of(owner), "number": highest + 1}
        actions.append(decided(create, "revision-created", seen(owner, "created", "spec"), **facts))
    return Revisions(suffix, name, actions, existing, collision=taken)


def surplus_revisions(
    owner: Object, revisions: Revisions, pods: Iterable[Object], keep: Iterable[str] = ()
) -> list[Delete]:
    """Revisions without pods beyond revisionHistoryLimit, oldest first. `keep`: names of further ones in use. The label
    of a DaemonSet's pod has the revision's hash, that of a StatefulSet's pod its name."""
    limit = owner["spec"].get("revisionHistoryLimit")
    limit = 10 if limit is None else int(limit)
    if limit < 0:
        return []
    used = {meta.labels_of(pod).get(HASH) for pod in pods} | {revisions.hash, *keep}
    unused = [r for r in revisions.existing if used.isdisjoint((_hash_of(r), meta.name_of(r)))]
    unused.sort(key=lambda r: (int(r.get("revision", 0)), meta.name_of(r)))
    deletes = [
        Delete("ControllerRevision", meta.namespace_of(r), meta.name_of(r), uid=meta.uid_of(r))
        for r in unused[: max(0, len(unused) - limit)]
    ]
    return [decided(each, "history-trimmed", seen(owner, "spec"), owner=meta.name_of(owner)) for each in deletes]


# ── for `rollout` on the command line ────────────────────────────────────────────────────────────────────────────


def history(owner: Object, revisions: Iterable[Object]) -> list[dict[str, Any]]:
    """The owner's revisions, oldest first: {revision, change_cause, template}."""
    rows = [
        {
            "revision": int(each.get("revision", 0)),
            "change_cause": meta.annotations_of(each).get(CHANGE_CAUSE, ""),
            "template": _template_in(each),
        }
        for each in revisions
        if (meta.controller_of(each) or {}).get("uid") == meta.uid_of(owner)
    ]
    return sorted(rows, key=lambda row: row["revision"])


def undo_patch(owner: Object, revisions: Iterable[Object], to_revision: int = 0) -> list[dict[str, Any]]:
    """A JSON patch (type "json") that takes the owner back to a revision; 0: the previous one. Empty if it has that
    template already. UsageError if there is no such revision."""
    place, rows = f"{owner['kind'].lower()}/{meta.name_of(owner)}", history(owner, revisions)
    if to_revision:
        found = next((row for row in rows if row["revision"] == to_revision), None)
        if found is None:
            known = ", ".join(str(row["revision"]) for row in rows) or "none"
            raise UsageError(f"unable to find revision {to_revision}", place=place, remedy=f"known: {known}")
    elif len(rows) < 2:
        raise UsageError("no rollout history found", place=place, remedy="there is no earlier revision to go back to")
    else:
        found = rows[-2]
    if same_template(found["template"], owner["spec"]["template"]):
        return []
    return [{"op": "replace", "path": "/spec/template", "value": found["template"]}]
