"""The garbage collector: deletes objects whose owners are deleted, according to the propagation policy.

    Background   the owner is removed at once, then its dependents
    Foreground   the owner waits (finalizer foregroundDeletion) for the dependents that block its deletion
    Orphan       the owner waits (finalizer orphan) until its dependents no longer refer to it

The cache may lag, so a live read confirms that an owner is gone before a dependent is deleted.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Literal

from cluster.api import meta
from cluster.api.kinds import KINDS, kind_key
from cluster.controllers import reasons
from cluster.controllers.controller import Context, Controller
from cluster.controllers.controller_ref import remove_owners, unblock_owners
from cluster.controllers.plan import DONE, Delete, Object, Patch, Plan, PlanBuilder, Verify
from cluster.controllers.view import View

FOREGROUND, ORPHAN = "foregroundDeletion", "orphan"
WATCH_LAG_RETRY_S = 0.05
"""Seconds until an owner is reconciled again whose deletion is newer than the watch."""


def key_for(obj: Object) -> str:
    """Kind and key: "Pod:default/web-1", "Node:worker-0", "Widget.example.com:default/w"."""
    return f"{kind_key(obj)}:{meta.key_of(obj)}"


def dependents(view: View, owner: Object) -> list[Object]:
    return view.dependents(meta.uid_of(owner))


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """An object, either as an owner that waits for its dependents, or as a dependent whose owners may be deleted."""
    kind, _, rest = key.partition(":")
    obj = view.get(kind, *meta.split_key(rest))
    if obj is None:
        return DONE
    if not meta.deleting(obj):
        return _dependent(view, obj)
    if not {ORPHAN, FOREGROUND} & {*meta.finalizers_of(obj)}:
        return DONE
    if view.last_sync_revision(kind) < meta.revision_of(obj):
        # The deletion is known from the response to a write. The watch may not have delivered earlier dependents yet,
        # which would then neither block the owner nor be orphaned.
        return Plan(requeue_after=WATCH_LAG_RETRY_S)
    if FOREGROUND in meta.finalizers_of(obj) and ctx.is_disabled("deletion-order"):
        return Plan((_without_finalizer(obj, FOREGROUND),))
    return _orphan(view, obj) if ORPHAN in meta.finalizers_of(obj) else _foreground(view, obj)


# ── owners ───────────────────────────────────────────────────────────────────────────────────────────────────


def _orphan(view: View, owner: Object) -> Plan:
    plan = PlanBuilder()
    for obj in dependents(view, owner):
        plan.add(remove_owners(obj, meta.uid_of(owner)))
    plan.add(_without_finalizer(owner, ORPHAN))
    return plan.build()


def _foreground(view: View, owner: Object) -> Plan:
    """Deletes the dependents; removes the owner's finalizer when none blocks it any more."""
    plan = PlanBuilder()
    blocker = None
    for obj in dependents(view, owner):
        if blocker is None and _blocks(obj, owner):
            blocker = obj
        if not meta.deleting(obj):
            plan.actions.extend(_dependent(view, obj).actions)
    if blocker is None:
        plan.add(_without_finalizer(owner, FOREGROUND))
    elif circular := _owners_in_circle(view, owner):
        plan.add(unblock_owners(owner, *circular))
    else:
        because = reasons.seen(owner, "deleting"), reasons.awaited(blocker, "removed")
        plan.waits.append(reasons.waiting(owner, "owner-awaits-dependent", *because, dependent=meta.name_of(blocker)))
    return plan.build()


def _blocks(obj: Object, owner: Object) -> bool:
    return any(o.get("blockOwnerDeletion") and o.get("uid") == meta.uid_of(owner) for o in meta.owners_of(obj))


def _waits_for_dependents(obj: Object) -> bool:
    return meta.deleting(obj) and FOREGROUND in meta.finalizers_of(obj)


def _owners_in_circle(view: View, start: Object) -> list[str]:
    """Returns the uids of the owners that wait for `start` while it waits for them, through its dependents.

    The walk passes no object that changed after `start`. So only the member that changed last finds a circle, and a
    long chain, which is marked from the top down, is not walked again for each of its links."""
    if not meta.owners_of(start):
        return []
    reached, seen = [start], {meta.uid_of(start)}
    for owner in reached:
        for obj in dependents(view, owner):
            is_older = meta.revision_of(obj) <= meta.revision_of(start)
            if is_older and _waits_for_dependents(obj) and _blocks(obj, owner) and meta.uid_of(obj) not in seen:
                seen.add(meta.uid_of(obj))
                reached.append(obj)
    return [meta.uid_of(owner) for owner in reached if _blocks(start, owner)]


def _without_finalizer(obj: Object, finalizer: str) -> Patch:
    rest = [f for f in meta.finalizers_of(obj) if f != finalizer]
    # The patch replaces the whole list: a finalizer that was added meanwhile must not get lost.
    precondition = {"uid": meta.uid_of(obj), "resourceVersion": obj["metadata"].get("resourceVersion", "")}
    patch = {"metadata": {**precondition, "finalizers": rest or None}}
    write = Patch(kind_key(obj), meta.namespace_of(obj), meta.name_of(obj), patch)
    return reasons.decided(write, "owner-released", reasons.seen(obj, "deleting"), finalizer=finalizer)


# ── dependents ───────────────────────────────────────────────────────────────────────────────────────────────


def _dependent(view: View, obj: Object) -> Plan:
    """Deletes the object if all its owners are gone or wait for it. If one remains, it only loses the references to the
    others."""
    plan = PlanBuilder()
    solid, waiting, missing = [], [], []
    because = []
    for reference in meta.owners_of(obj):
        key = _owner_key(view, reference, obj)
        if key is None:
            solid.append(reference)  # of an unknown kind: assume that it exists
            continue
        owner = view.get(*key)
        if owner is None or meta.uid_of(owner) != reference["uid"]:
            missing.append(reference)
            because.append(reasons.missed(view, *key))
            plan.add(Verify(*key, "gone", uid=reference["uid"]))
        elif _waits_for_dependents(owner):
            waiting.append(reference)
            because.append(reasons.seen(owner, "deleting"))
        else:
            solid.append(reference)
    if not waiting and not missing:
        return DONE
    if solid:
        plan.add(remove_owners(obj, *(reference["uid"] for reference in waiting + missing)))
    else:
        delete = _deletion(obj, foreground=bool(waiting) and bool(dependents(view, obj)))
        first = meta.owners_of(obj)[0]
        plan.add(reasons.decided(delete, "dependent-collected", *because, kind=first["kind"], owner=first["name"]))
    return plan.build()


def _owner_key(view: View, reference: Mapping[str, Any], obj: Object) -> tuple[str, str, str] | None:
    """Kind, namespace and name of an object's owner. None for an unknown kind, and for Events, which are not
    watched."""
    kind = kind_key(reference)
    known = KINDS.get(kind)
    namespaced = known.namespaced if known is not None else _is_namespaced(view, kind)
    if namespaced is None or kind == "Event":
        return None
    return kind, meta.namespace_of(obj) if namespaced else "", reference["name"]


def _is_namespaced(view: View, kind: str) -> bool | None:
    """Whether a custom kind is namespaced; None if there is no such kind."""
    name, _, group = kind.partition(".")
    for definition in view.list("CustomResourceDefinition") if group else ():
        spec = definition["spec"]
        if (spec["names"]["kind"], spec["group"]) == (name, group):
            return bool(spec["scope"] == "Namespaced")
    return None


def _deletion(obj: Object, foreground: bool) -> Delete:
    """A finalizer for a propagation policy that the object has already decides about its policy."""
    propagation: Literal["Background", "Foreground", "Orphan"] = "Background"
    if ORPHAN in meta.finalizers_of(obj):
        propagation = "Orphan"
    elif foreground or FOREGROUND in meta.finalizers_of(obj):
        propagation = "Foreground"
    place = (kind_key(obj), meta.namespace_of(obj), meta.name_of(obj))
    return Delete(*place, uid=meta.uid_of(obj), propagation=propagation)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if new is not None and (meta.owners_of(new) or (meta.deleting(new) and meta.finalizers_of(new))):
        same = old is not None and meta.owners_of(old) == meta.owners_of(new)
        if not same or meta.deleting(new):
            yield key_for(new)
    if old is not None and (new is None or meta.uid_of(new) != meta.uid_of(old)):
        for obj in dependents(view, old):
            yield key_for(obj)
    # Its owner may be waiting for a dependent that is deleted or being deleted.
    same_owners = old is not None and new is not None and meta.owners_of(old) == meta.owners_of(new)
    for dependent in (old,) if same_owners else (old, new):
        for reference in meta.owners_of(dependent or {}):
            key = _owner_key(view, reference, dependent or {})
            owner = view.get(*key) if key is not None else None
            if owner is not None and meta.deleting(owner):
                yield key_for(owner)
    if new is not None and _waits_for_dependents(new):
        for obj in dependents(view, new):
            yield key_for(obj)


CONTROLLER = Controller(
    name="garbage-collector",
    kinds=(),
    all_kinds=True,
    keys=_keys,
    reconcile=reconcile,
    workers=8,
    qps_factor=2,
)
