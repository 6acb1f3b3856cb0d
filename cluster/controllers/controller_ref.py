"""Controller references: an owner adopts orphans that match its selector, and releases objects that no longer do
(Kubernetes: ControllerRefManager)."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.api.selectors import Selector, from_label_selector, from_labels
from cluster.controllers import indexes
from cluster.controllers.plan import Action, Object, Patch, Verify
from cluster.controllers.view import View


@dataclass(frozen=True, slots=True)
class ClaimResult:
    """`owned`: the owner's objects after `actions`, including adopted ones."""

    owned: list[Object]
    actions: list[Action]


def selector_of(owner: Object) -> Selector:
    """spec.selector; that of a ReplicationController is a plain map of labels."""
    selector = owner["spec"].get("selector")
    return from_labels(selector) if owner["kind"] == "ReplicationController" else from_label_selector(selector)


def claim_objects(view: View, owner: Object, kind: str, member: Callable[[Object], bool] | None = None) -> ClaimResult:
    """The owner's objects of `kind`, without those that it releases and with those that it adopts.

    An owner that is being deleted neither adopts nor releases. Before it adopts, a live read checks that it is not: the
    cache may lag (Kubernetes: canAdopt). `member`: for pods with names of their own, whether this is such a name; then
    also an ended pod is adopted, because it holds the name."""
    return claim_among(view, owner, kind, view.owned_by(meta.uid_of(owner), kind), member)


def claim_among(
    view: View, owner: Object, kind: str, dependents: list[Object], member: Callable[[Object], bool] | None = None
) -> ClaimResult:
    """Does what `claim_objects` does, for the orphans and for only these of the owner's dependents."""
    selector = selector_of(owner)
    deleting, uid = meta.deleting(owner), meta.uid_of(owner)
    owned: list[Object] = []
    actions: list[Action] = []
    labels, matches = None, False
    for obj in dependents:
        reference = meta.controller_of(obj)
        if reference is None or reference["uid"] != uid:
            continue
        if (own := meta.labels_of(obj)) != labels:  # the pods of one template all have the same
            labels, matches = own, selector.matches(own)
        if matches and (member is None or member(obj)):
            owned.append(obj)
        elif not deleting and not meta.deleting(obj):
            actions.append(remove_owners(obj, uid))
    if deleting or selector.nothing or selector.everything:
        return ClaimResult(owned, actions)
    orphans = [
        obj
        for obj in indexes.selected(view, kind, meta.namespace_of(owner), selector, orphans=True)
        if not meta.deleting(obj)
        and (obj.get("status", {}).get("phase") not in ("Succeeded", "Failed") if member is None else member(obj))
    ]
    if orphans:
        place = (owner["kind"], meta.namespace_of(owner), meta.name_of(owner))
        actions.append(Verify(*place, "alive", uid=uid))
        actions.extend(_adopt(obj, owner) for obj in orphans)
        owned = sorted(owned + orphans, key=meta.key_of)
    return ClaimResult(owned, actions)


def _adopt(obj: Object, owner: Object) -> Patch:
    return _owners(obj, [*meta.owners_of(obj), meta.owner_reference(owner)])


def remove_owners(obj: Object, *uids: str) -> Patch:
    """Removes these owners from the object's references."""
    return _owners(obj, [o for o in meta.owners_of(obj) if o.get("uid") not in uids])


def unblock_owners(obj: Object, *uids: str) -> Patch:
    """Lets the deletion of these owners go on without waiting for the object."""
    return _owners(
        obj, [{**o, "blockOwnerDeletion": False} if o.get("uid") in uids else o for o in meta.owners_of(obj)]
    )


def _owners(obj: Object, owners: list[dict[str, Any]]) -> Patch:
    # A merge patch replaces the whole list, so it must fail if the object has changed meanwhile.
    precondition = {"uid": meta.uid_of(obj), "resourceVersion": obj["metadata"].get("resourceVersion", "")}
    patch = {"metadata": {**precondition, "ownerReferences": owners or None}}
    return Patch(kind_key(obj), meta.namespace_of(obj), meta.name_of(obj), patch)
