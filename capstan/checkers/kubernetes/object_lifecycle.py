"""Creation, update and deletion of API objects: the apiserver, the garbage collector and the namespace controller."""

from collections.abc import Mapping

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.object_checks import (
    Object,
    ObjectCache,
    ViolationCollector,
    describe_object,
    journal_events,
)
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta
from cluster.api.kinds import KINDS
from cluster.api.views import is_pod_active, pod_node
from cluster.config import timers


def check_created_once(run: Run, _: Options) -> Finding:
    """Kubernetes API conventions: a create fails if the name exists, and an object keeps its uid."""
    violations, objects = ViolationCollector("created-once"), ObjectCache()
    for event, before in objects.follow(run):
        violations.looked_at += 1
        if before is not None and event.type == "MODIFIED" and meta.uid_of(before) != meta.uid_of(event.object):
            violations.add_violation(
                f"the uid of {describe_object(event.object)} changed from {meta.uid_of(before)} to "
                f"{meta.uid_of(event.object)} at {event.time:.3f} s without a deletion: a create replaced the object",
                before,
                event.object,
            )
    return violations.finding("events")


def check_finalizers(run: Run, _: Options) -> Finding:
    """Kubernetes, "Finalizers": an object with finalizers is only marked for deletion until the last one is removed."""
    violations, objects = ViolationCollector("finalizers-held"), ObjectCache()
    for event, before in objects.follow(run):
        if event.type != "DELETED" or before is None:
            continue
        violations.looked_at += 1
        held = meta.finalizers_of(before)
        if held and not meta.deleting(before):
            violations.add_violation(
                f"{describe_object(before)} was removed at {event.time:.3f} s with finalizers {', '.join(held)} still "
                "set, and without a deletionTimestamp before",
                before,
            )
    return violations.finding("deletions")


def check_status_subresource(run: Run, _: Options) -> Finding:
    """Kubernetes API conventions, "Spec and Status"."""
    verbs = {str(data["revision"]): str(data.get("verb", "")) for _, _, data, _ in journal_events(run, "write")}
    known = ("update", "patch", "update-status", "patch-status", "update-scale")
    violations, objects = ViolationCollector("status-apart"), ObjectCache()
    for event, before in objects.follow(run):
        kind = KINDS.get(event.kind)
        verb = verbs.get(str(event.object["metadata"].get("resourceVersion")), "")
        if before is None or event.type != "MODIFIED" or kind is None or not kind.status or verb not in known:
            continue
        violations.looked_at += 1
        of_status = verb.endswith("-status")
        for part in ("spec", "status"):
            changed = before.get(part) != event.object.get(part)
            if changed and of_status is (part == "spec"):
                violations.add_violation(
                    f"{verb} of {describe_object(before)} changed its {part} at {event.time:.3f} s"
                    + _difference(before, event.object, part),
                    before,
                    event.object,
                )
    return violations.finding("writes of objects with a status")


def _difference(before: Object, after: Object, part: str) -> str:
    old, new = before.get(part) or {}, after.get(part) or {}
    for name in sorted({*old, *new}):
        if old.get(name) != new.get(name) and not isinstance(old.get(name), dict | list):
            return f": {name} from {old.get(name)!r} to {new.get(name)!r}"
    return ""


def check_graceful_deletion(run: Run, _: Options) -> Finding:
    """Kubernetes, "Termination of Pods": the kubelet stops a pod that is marked for deletion, then it is removed."""
    violations, objects = ViolationCollector("deletion-announced"), ObjectCache()
    for event, before in objects.follow(run, "Pod", "Node"):
        if event.kind != "Pod" or event.type != "DELETED" or before is None:
            continue
        violations.looked_at += 1
        node = pod_node(before)
        if node in objects.by_kind("Node") and is_pod_active(before):
            violations.add_violation(
                f"{describe_object(before)} was removed at {event.time:.3f} s while it ran on {node}, without a "
                "deletionTimestamp by which its kubelet would have stopped it",
                before,
                hosts=[node],
            )
    return violations.finding("removed pods")


def check_foreground_deletion(run: Run, _: Options) -> Finding:
    """Kubernetes, "Foreground cascading deletion": an owner waits for dependents with blockOwnerDeletion."""
    violations, objects = ViolationCollector("foreground-waits"), ObjectCache()
    for event, before in objects.follow(run):
        if event.type != "DELETED" or before is None or "foregroundDeletion" not in meta.finalizers_of(before):
            continue
        violations.looked_at += 1
        left = [obj for obj in objects.everything() if _blocks(obj, meta.uid_of(before))]
        if left:
            violations.add_violation(
                f"{describe_object(before)} was removed at {event.time:.3f} s while {len(left)} of its dependents "
                f"with blockOwnerDeletion still existed, such as {describe_object(left[0])}",
                before,
                left[0],
            )
    return violations.finding("owners deleted in the foreground")


def _blocks(obj: Object, uid: str) -> bool:
    return any(o.get("uid") == uid and o.get("blockOwnerDeletion") for o in meta.owners_of(obj))


def check_namespace_deletion(run: Run, _: Options) -> Finding:
    """Kubernetes, "Namespaces"."""
    violations, objects = ViolationCollector("namespaces-emptied"), ObjectCache()
    for event, _before in objects.follow(run):
        if event.kind == "Namespace" and event.type == "DELETED":
            violations.looked_at += 1
            name = meta.name_of(event.object)
            left = [obj for obj in objects.everything() if meta.namespace_of(obj) == name]
            if left:
                violations.add_violation(
                    f"namespace {name} was removed at {event.time:.3f} s with {len(left)} objects still in it, such as "
                    f"{describe_object(left[0])}",
                    event.object,
                    left[0],
                )
    return violations.finding("removed namespaces")


def check_controller_deletions(run: Run, options: Options) -> Finding:
    """Kubernetes, "Garbage Collection": controllers delete only what its owners left behind."""
    by = {str(d["revision"]): str((d.get("message") or ("",))[0]) for _, _, d, _ in journal_events(run, "write")}
    violations, objects = ViolationCollector("controllers-spare"), ObjectCache()
    gone: dict[str, float] = {}
    for event, before in objects.follow(run):
        if event.type == "DELETED":
            gone[meta.uid_of(event.object)] = event.time
        if before is None or event.kind not in options["kinds"]:
            continue
        begun = not meta.deleting(before) and (event.type == "DELETED" or meta.deleting(event.object))
        host = by.get(str(event.object["metadata"].get("resourceVersion")), "")
        if not begun or not host.startswith("controller-manager"):
            continue
        violations.looked_at += 1
        owners = meta.owners_of(before)
        namespace = objects.by_kind("Namespace").get(meta.namespace_of(before))
        if (namespace is not None and meta.deleting(namespace)) or any(
            _is_owner_gone(o["uid"], objects, gone) for o in owners
        ):
            continue
        why = f"its owner {owners[0]['kind']} {owners[0]['name']} exists" if owners else "it has no owner"
        violations.add_violation(
            f"{host} deleted {describe_object(before)} at {event.time:.3f} s, though {why}", before, hosts=[host]
        )
    return violations.finding("deletions by controllers")


def _is_owner_gone(uid: str, objects: ObjectCache, gone: Mapping[str, float]) -> bool:
    if uid in gone:
        return True
    found = next((obj for obj in objects.everything() if meta.uid_of(obj) == uid), None)
    return found is None or meta.deleting(found)


def check_garbage_collected(run: Run, options: Options) -> Finding:
    """Kubernetes, "Garbage Collection". Checked at the end of the run."""
    violations, objects = ViolationCollector("garbage-collected"), ObjectCache()
    gone: dict[str, float] = {}
    seen: dict[str, float] = {}
    for event, _before in objects.follow(run):
        seen.setdefault(meta.uid_of(event.object), event.time)
        if event.type == "DELETED":
            gone[meta.uid_of(event.object)] = event.time
    alive = set(map(meta.uid_of, objects.everything()))
    for obj in filter(meta.owners_of, objects.everything()):
        owners = meta.owners_of(obj)
        violations.looked_at += 1
        left = max(gone.get(o["uid"], 0.0) for o in owners)
        orphaned = max(left, seen[meta.uid_of(obj)])
        if any(o["uid"] in alive for o in owners) or not violations.is_due(orphaned + options["within"], run):
            continue
        names = ", ".join(f"{o['kind']} {o['name']} (uid {o['uid']})" for o in owners)
        violations.add_violation(
            f"{describe_object(obj)} still exists at {run.meta.seconds:.3f} s, though its owner {names} has been "
            f"gone since {left:.3f} s",
            obj,
        )
    violations.looked_at += len(gone)
    return violations.finding("objects with owners and deletions")


EVENTS = ("events",)
CHECKS: Mapping[str, Check] = {
    "created-once": Check("A create never replaces an existing object.", check_created_once, EVENTS),
    "finalizers-held": Check("No object is removed while it has finalizers.", check_finalizers, EVENTS),
    "status-apart": Check(
        "Writes to the status subresource change only the status, and other writes never do.",
        check_status_subresource,
        ("events", "records"),
    ),
    "deletion-announced": Check(
        "A pod on a node is marked for deletion before it is removed (for runs without forced deletions).",
        check_graceful_deletion,
        EVENTS,
        needs=Needs(kinds=("Pod", "Node")),
    ),
    "foreground-waits": Check(
        "With foreground deletion an owner is removed after its dependents.", check_foreground_deletion, EVENTS
    ),
    "namespaces-emptied": Check("A namespace is removed after all objects in it.", check_namespace_deletion, EVENTS),
    "garbage-collected": Check(
        "Objects whose owners are all gone are deleted.",
        check_garbage_collected,
        EVENTS,
        {"within": Option("duration", "time after the last owner's deletion", 3.0, grows_with=timers.RECONCILED)},
        needs=Needs(time="end", quiet=True),
    ),
    "controllers-spare": Check(
        "No controller deletes an object without owners, or with one that exists.",
        check_controller_deletions,
        ("events", "records"),
        {"kinds": Option("words", "check objects of these kinds", ("ConfigMap",))},
    ),
}
