"""Applies a member's Works there, removes the copies of deleted Works, and reports the copies' status to the hub.

Either cache may be old, for as long as a partition lasts. So every write to the member follows a live read of the Work
in the hub, and has the copy's version or uid as its precondition. A copy is deleted only for a Work that was seen
to be deleted, never because its Work is missing, and the finalizer goes only after a live read of the member.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial

from cluster.api import meta
from cluster.api.kinds import KINDS, kind_key
from cluster.api.wire.empty_values import same
from cluster.controllers.controller import Context, Controller, Failure
from cluster.controllers.plan import DONE, Action, Create, Delete, Emit, Object, Plan, Update, Verify
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import clusterset, copy_health, retention, works
from cluster.federation.controllers.reconciler import Reconciler, in_member, to_member

_Place = tuple[str, str, str]
"""The kind, namespace and name of an object in the member."""
_Applied = tuple[str, str, str]
"""The status, reason and message of the condition Applied."""
_APPLIED: _Applied = "True", "AppliedSuccessful", "the member has the manifest"
_SUSPENDED: _Applied = "False", "SuspendDispatching", "dispatching is suspended"
_MOST_REMOVALS = 1024
_REFUSALS = ("Invalid", "Forbidden", "BadRequest", "NotFound", "TooLarge", "InternalError", "MethodNotAllowed")


@dataclass(slots=True)
class _Memory:
    """A link's record of its own writes.

    Some differences between a manifest and its copy survive an update, such as the defaults of a container that an
    override has added. They are remembered, or the same update would be sent at every reconciliation."""

    sent: dict[str, Object] = field(default_factory=dict)
    """The last update of each Work's copy, which has the version of the copy that it was made for."""
    settled: dict[str, tuple[Object, Object]] = field(default_factory=dict)
    """The contents of an update, and of a copy that this update has left as it was."""
    removed: dict[str, _Place] = field(default_factory=dict)
    """The places of the latest copies that this link has removed, by the keys of their Works."""

    def is_settled(self, key: str, update: Object, copy: Object) -> bool:
        contents = _content(update), _content(copy)
        if self.sent.pop(key, None) == update:
            self.settled[key] = contents
        return self.settled.get(key) == contents

    def forget(self, key: str) -> None:
        self.sent.pop(key, None)
        self.settled.pop(key, None)

    def note_removal(self, key: str, place: _Place) -> None:
        self.removed[key] = place
        if len(self.removed) > _MOST_REMOVALS:
            del self.removed[next(iter(self.removed))]


def _content(obj: Object) -> Object:
    return {**obj, "metadata": [meta.labels_of(obj), meta.annotations_of(obj)], "status": None}


def reconciler(cluster: str) -> Reconciler:
    space = names.execution_space(cluster)
    controller = Controller("execution-controller", (names.WORK,), partial(_keys, space), reconcile, memory=_Memory)
    return Reconciler(controller, partial(_member_kinds, space))


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    work = view.get(names.WORK, *meta.split_key(key))
    if work is None or ctx.failure is not None:
        ctx.memory.forget(key)
    if work is None:
        return _remove_late_copy(view, key, ctx.memory)
    kind, namespace, name = next(_place_of(work))
    found = view.get(in_member(kind), namespace, name)
    if meta.deleting(work):
        return _remove(work, found, ctx.memory)
    if works.FINALIZER not in meta.finalizers_of(work):
        return Plan((_with_finalizers(work, [*meta.finalizers_of(work), works.FINALIZER]),))
    is_listed = bool(view.last_sync_revision(in_member(kind)))
    if not is_listed and kind in KINDS:  # a custom kind may never be listed; the answer to a create then says why
        return DONE
    copy = found if found is not None and retention.work_of(found) == meta.name_of(work) else None
    report = {} if copy is None else copy_health.report(copy)
    if (copy is None or meta.deleting(copy)) and _has_finished(work, last := report or works.report_of(work)):
        had = meta.condition(work, "Applied")
        return Plan(_report(work, last, (had["status"], had["reason"], had["message"]) if had else _APPLIED, ctx.now))
    if obstacle := _obstacle(view, work, found, copy):
        return Plan(_report(work, report, ("False", "AppliedFailed", obstacle), ctx.now))
    write = _write(work, found, ctx)
    if write is None:
        return Plan(_report(work, report, _APPLIED, ctx.now))
    if work["spec"].get("suspendDispatching"):
        return Plan(_report(work, report, _SUSPENDED, ctx.now))
    if isinstance(write, Update):
        ctx.memory.sent[key] = write.obj
    refusal = _refusal(kind, ctx.failure)
    said = _report(work, report, ("False", "AppliedFailed", refusal), ctx.now) if refusal else ()
    return Plan((_confirm(work), *said, to_member(write)), requeue_after=0)


def _has_finished(work: Object, report: Object) -> bool:
    """Returns whether the copy is a Job that has ended. Its report is kept, so that it is not run again."""
    return copy_health.is_finished_job({**works.manifest_of(work), "status": report.get("status", {})})


def _obstacle(view: View, work: Object, found: Object | None, copy: Object | None) -> str:
    """Returns why the object that the member has under the manifest's name must be left alone, or ""."""
    if found is None:
        return ""
    what = f"{found['kind']} {meta.key_of(found)}"
    if meta.deleting(found):
        return f"the member is deleting {what}; it is created again when it is gone"
    if copy is not None:
        return ""
    if (other := retention.work_of(found)) and view.get(names.WORK, meta.namespace_of(work), other):
        return f"{what} belongs to the Work {other}; delete one of the two Works"
    if meta.annotations_of(work).get(works.CONFLICT_RESOLUTION) == "overwrite":
        return ""
    if kind_key(found) == names.SERVICE_IMPORT and any(clusterset.service_of(found)):  # the federation has made it
        return ""
    return f"the member already has {what}; delete it there, or take it over with conflictResolution: Overwrite"


def _write(work: Object, found: Object | None, ctx: Context) -> Create | Update | None:
    wanted = retention.marked(works.manifest_of(work), work)
    if found is None:
        return Create(wanted)
    update = retention.merged(wanted, found)
    if same(update, found) or ctx.memory.is_settled(meta.key_of(work), update, found):
        return None
    return Update(update)


def _refusal(kind: str, failure: Failure | None) -> str:
    if failure is None or failure.kind != kind or failure.verb == "verify" or failure.reason not in _REFUSALS:
        return ""
    if failure.reason == "NotFound" and failure.verb == "update":  # the copy was deleted a moment ago
        return ""
    if failure.reason == "NotFound" and kind not in KINDS and not failure.message.startswith("namespace"):
        return f"the member does not serve {kind}; propagate its CustomResourceDefinition, or create that there"
    return f"the member refuses it: {failure.message}"[:4096]


def _confirm(work: Object) -> Verify:
    version = work["metadata"]["resourceVersion"]
    return Verify(names.WORK, meta.namespace_of(work), meta.name_of(work), "unchanged", resource_version=version)


def _report(work: Object, report: Object, applied: _Applied, now: float) -> tuple[Action, ...]:
    old = work.get("status") or {}
    dispatching = _SUSPENDED if work["spec"].get("suspendDispatching") else ("True", "Dispatching", "it is dispatched")
    conditions = works.with_condition(work, old.get("conditions") or [], "Applied", applied, now)
    conditions = works.with_condition(work, conditions, "Dispatching", dispatching, now)
    status = {"conditions": conditions, **({"manifestStatuses": [report]} if report else {})}
    if status == old:
        return ()
    update = Update({**work, "status": status}, "status")
    if applied[1] == "AppliedFailed" and (meta.condition(work, "Applied") or {}).get("message") != applied[2]:
        return update, Emit(work, "Warning", "SyncFailed", applied[2])
    return (update,)


def _remove(work: Object, found: Object | None, memory: _Memory) -> Plan:
    if works.FINALIZER not in meta.finalizers_of(work):
        return DONE
    place = next(_place_of(work))
    if found is None or retention.work_of(found) != meta.name_of(work):
        version = "" if found is None else found["metadata"]["resourceVersion"]
        others = [each for each in meta.finalizers_of(work) if each != works.FINALIZER]
        memory.note_removal(meta.key_of(work), place)
        return Plan((to_member(Verify(*place, "unchanged", resource_version=version)), _with_finalizers(work, others)))
    if work["spec"].get("preserveResourcesOnDeletion"):
        return Plan((_confirm(work), to_member(Update(retention.released(found)))))
    if meta.deleting(found):
        return DONE
    return Plan((_confirm(work), to_member(Delete(*place, meta.uid_of(found), "Background"))))


def _remove_late_copy(view: View, key: str, memory: _Memory) -> Plan:
    """Deletes a copy that has appeared after its Work was removed. That happens on a slow link: a create times out, the
    Work is deleted, a live read finds no copy, the finalizer goes, and only then does the create arrive."""
    if (place := memory.removed.get(key)) is None:
        return DONE
    space, name = meta.split_key(key)
    found = view.get(in_member(place[0]), *place[1:])
    if found is None or retention.work_of(found) != name or meta.deleting(found):
        return DONE
    is_gone = Verify(names.WORK, space, name, "unchanged")
    return Plan((is_gone, to_member(Delete(*place, meta.uid_of(found), "Background"))))


def _with_finalizers(work: Object, finalizers: list[str]) -> Update:
    return Update({**work, "metadata": {**work["metadata"], "finalizers": finalizers}})


def _place_of(work: Object) -> Iterator[_Place]:
    """Yields the place of the Work's copy. It is an index."""
    manifest = works.manifest_of(work)
    yield kind_key(manifest), meta.namespace_of(manifest), meta.name_of(manifest)


def _keys(space: str, view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    obj = new or old or {}
    if kind == names.WORK:
        place, changed = next(_place_of(obj)), [obj]
    else:
        place, changed = (kind_key(obj), meta.namespace_of(obj), meta.name_of(obj)), []
        if name := retention.work_of(obj):
            yield f"{space}/{name}"
    for work in (*changed, *view.by_index(names.WORK, _place_of, place)):
        if meta.namespace_of(work) == space:
            yield meta.key_of(work)


def _member_kinds(space: str, kind: str, work: Object) -> list[str]:
    return [in_member(kind_key(works.manifest_of(work)))] if meta.namespace_of(work) == space else []
