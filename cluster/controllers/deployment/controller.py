"""Rolls a Deployment from one ReplicaSet to the next. `rollout` has the arithmetic."""

from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta, views
from cluster.controllers.controller import Context, Controller, workload_keys
from cluster.controllers.controller_ref import claim_objects
from cluster.controllers.deployment import rollout, status
from cluster.controllers.deployment.rollout import replicas_of
from cluster.controllers.plan import DONE, Create, Delete, Emit, Object, Patch, Plan, PlanBuilder, Update
from cluster.controllers.reasons import awaited, counted, decided, seen, until_available, waiting
from cluster.controllers.view import View
from cluster.journal.decisions.values import Saw


@dataclass(slots=True)
class _SyncState:
    """One reconciliation of a Deployment: its objects, and the plan so far."""

    view: View
    deployment: Object
    sets: list[Object]
    new: Object | None
    ctx: Context
    plan: PlanBuilder
    conditions: list[dict[str, Any]]
    revision: int = 0
    scaled: bool = False
    collision: bool = False
    resized: dict[str, int] = field(default_factory=dict)

    @property
    def old(self) -> list[Object]:
        return [rs for rs in self.sets if rs is not self.new]

    @property
    def request(self) -> Saw:
        return seen(self.deployment, "created", "spec")


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One step of the rollout. The changes that it makes trigger the next."""
    deployment = view.get("Deployment", *meta.split_key(key))
    if deployment is None:
        return DONE
    plan = PlanBuilder()
    claimed = claim_objects(view, deployment, "ReplicaSet")
    plan.actions.extend(claimed.actions)
    sets = [rs for rs in claimed.owned if not meta.deleting(rs) or meta.deleting(deployment)]
    new = rollout.find_new_replica_set(deployment, sets)
    conditions = status.paused_conditions(deployment, ctx.now)
    state = _SyncState(view, deployment, sets, new, ctx, plan, conditions)
    if not meta.deleting(deployment):
        _step(state)
    _write_status(state)
    return plan.build()


def _step(state: _SyncState) -> None:
    _number_revision(state)
    if state.deployment["spec"].get("paused") or _being_scaled(state):
        _scale_all(state)
        if state.deployment["spec"].get("paused"):
            _clean_up(state)
            if state.new is None or rollout.total_replicas(state.old):
                state.plan.waits.append(waiting(state.deployment, "rollout-paused", state.request))
    elif rollout.strategy_of(state.deployment) == "Recreate":
        _recreate(state)
    else:
        _roll(state)
    if state.new is not None:
        _sync_new(state)


def _roll(state: _SyncState) -> None:
    if state.new is None:
        _create_new(state)
        return
    wanted = replicas_of(state.deployment)
    size = wanted if replicas_of(state.new) > wanted else rollout.new_size(state.deployment, state.sets, state.new)
    if _resize(state, state.new, size):
        return
    sizes = rollout.old_sizes(state.deployment, state.old, state.new)
    if state.ctx.is_disabled("rollout-limits"):
        sizes = dict.fromkeys(map(meta.name_of, state.old), 0)
    for name, replicas in sizes.items():
        _resize(state, _named(state, name), replicas)
    if not state.scaled:
        _clean_up(state)
        if rollout.total_replicas(state.old):
            _await_pods(state, state.new)


def _await_pods(state: _SyncState, new: Object) -> None:
    """Names a pod that keeps the old sets from shrinking, or the new set if that lacks pods."""
    min_ready = state.deployment["spec"].get("minReadySeconds") or 0
    pods = [pod for pod in state.view.owned_by(meta.uid_of(new), "Pod") if views.is_pod_active(pod)]
    late = next((pod for pod in pods if not views.pod_available(pod, min_ready, state.ctx.now)), None)
    if late is not None:
        state.plan.waits.append(until_available(state.deployment, late))
    elif meta.condition(new, "ReplicaFailure") is not None:
        because = state.request, awaited(new, "ready")
        state.plan.waits.append(waiting(state.deployment, "rollout-awaits-set", *because, set=meta.name_of(new)))


def _recreate(state: _SyncState) -> None:
    """Old pods are removed before the first new one is created."""
    for rs in state.old:
        _resize(state, rs, 0)
    if state.scaled:
        return
    if (pod := _running_old_pod(state)) is not None:
        because = state.request, awaited(pod, "removed")
        state.plan.waits.append(waiting(state.deployment, "recreate-awaits-removal", *because, pod=meta.name_of(pod)))
        return
    if state.new is None:
        _create_new(state)
    elif not _resize(state, state.new, replicas_of(state.deployment)):
        _clean_up(state)


def _running_old_pod(state: _SyncState) -> Object | None:
    """One that has ended in its grace period counts until its kubelet has cleaned up after it."""
    for rs in state.old:
        for pod in state.view.owned_by(meta.uid_of(rs), "Pod"):
            if not views.pod_terminal(pod) or pod["metadata"].get("deletionGracePeriodSeconds"):
                return pod
    return None


def _named(state: _SyncState, name: str) -> Object:
    return next(rs for rs in state.sets if meta.name_of(rs) == name)


# ── the new set ──────────────────────────────────────────────────────────────────────────────────────────────


def _number_revision(state: _SyncState) -> None:
    """The new set has the highest revision, also if it is an old one that an undo has brought back."""
    highest = max((rollout.revision_number(rs) for rs in state.old), default=0)
    current = 0 if state.new is None else rollout.revision_number(state.new)
    state.revision = current if current > highest else highest + 1


def _create_new(state: _SyncState) -> None:
    deployment = state.deployment
    name = meta.name_of(deployment)
    collisions = int((deployment.get("status") or {}).get("collisionCount") or 0)
    suffix = meta.template_hash(deployment["spec"]["template"], collisions)
    taken = state.view.get("ReplicaSet", meta.namespace_of(deployment), f"{name}-{suffix}")
    if taken is not None:
        # A set that is being deleted will free the name; any other is a hash collision.
        if not meta.deleting(taken):
            state.collision = True
        return
    size = rollout.new_size(deployment, () if state.ctx.is_disabled("rollout-limits") else state.sets, None)
    template = rollout.template_of(deployment)
    labels = {**((template.get("metadata") or {}).get("labels") or {}), rollout.HASH: suffix}
    template["metadata"] = {**(template.get("metadata") or {}), "labels": labels}
    selector = meta.deep_copy(deployment["spec"]["selector"])
    selector["matchLabels"] = {**(selector.get("matchLabels") or {}), rollout.HASH: suffix}
    spec: dict[str, Any] = {"replicas": size, "selector": selector, "template": template}
    if deployment["spec"].get("minReadySeconds"):
        spec["minReadySeconds"] = deployment["spec"]["minReadySeconds"]
    rs: Object = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {
            "name": f"{name}-{suffix}",
            "namespace": meta.namespace_of(deployment),
            "labels": dict(labels),
            "annotations": {
                **rollout.copied_annotations(deployment),
                **_size_annotations(deployment),
                rollout.REVISION: str(state.revision),
            },
            "ownerReferences": [meta.owner_reference(deployment)],
        },
        "spec": spec,
    }
    was_lost = rollout.revision_number(deployment) >= state.revision
    because = counted(deployment) if was_lost else state.request
    state.plan.add(decided(Create(rs), "set-created", because, owner=name, number=state.revision, replicas=size))
    if size:
        message = f"Scaled up replica set {name}-{suffix} from 0 to {size}"
        state.plan.add(Emit(deployment, "Normal", "ScalingReplicaSet", message))
    state.scaled = True
    if status.deadline_of(deployment) is not None:
        message = f'Created new replica set "{name}-{suffix}"'
        state.conditions = status.set_progress(state.conditions, "True", status.NEW_CREATED, message, state.ctx.now)


def _sync_new(state: _SyncState) -> None:
    """Copies the Deployment's annotations, revision and minReadySeconds to the new set."""
    new, deployment = state.new, state.deployment
    assert new is not None
    annotations = {**rollout.copied_annotations(deployment), rollout.REVISION: str(state.revision)}
    before = meta.annotations_of(new).get(rollout.REVISION)
    if before and before != str(state.revision):
        past = meta.annotations_of(new).get(rollout.REVISION_HISTORY)
        annotations[rollout.REVISION_HISTORY] = f"{past},{before}" if past else before
    patch: dict[str, Any] = {}
    if any(meta.annotations_of(new).get(k) != v for k, v in annotations.items()):
        patch["metadata"] = {"annotations": annotations}
    wanted = int(deployment["spec"].get("minReadySeconds") or 0)
    if int(new["spec"].get("minReadySeconds") or 0) != wanted:
        patch["spec"] = {"minReadySeconds": wanted}
    if patch:
        state.plan.add(Patch("ReplicaSet", meta.namespace_of(new), meta.name_of(new), patch))
    if status.deadline_of(deployment) is not None and not any(
        c.get("type") == status.PROGRESSING for c in state.conditions
    ):
        message = f'Found new replica set "{meta.name_of(new)}"'
        state.conditions = status.set_progress(state.conditions, "True", status.NEW_FOUND, message, state.ctx.now)


# ── sizes ────────────────────────────────────────────────────────────────────────────────────────────────────


def _size_annotations(deployment: Object) -> dict[str, str]:
    wanted = replicas_of(deployment)
    return {rollout.DESIRED: str(wanted), rollout.MAXIMUM: str(wanted + rollout.resolve_fenceposts(deployment)[0])}


def _resize(state: _SyncState, rs: Object, size: int) -> bool:
    """Returns whether the set's replicas change. Its annotations are updated either way."""
    before = replicas_of(rs)
    annotations = _size_annotations(state.deployment)
    stale = any(meta.annotations_of(rs).get(k) != v for k, v in annotations.items())
    if before == size and not stale:
        return False
    patch: dict[str, Any] = {"metadata": {"annotations": annotations}}
    if before != size:
        # Only from the known size: two steps from one stale view must not add up.
        patch["metadata"]["resourceVersion"] = rs["metadata"].get("resourceVersion", "")
        patch["spec"] = {"replicas": size}
    write = Patch("ReplicaSet", meta.namespace_of(rs), meta.name_of(rs), patch)
    if before == size:
        state.plan.add(write)
        return False
    rule = "set-rolled" if rollout.total_replicas(state.old) and not _being_scaled(state) else "set-scaled"
    facts = {"owner": meta.name_of(state.deployment), "before": before, "replicas": size, "is_new": rs is state.new}
    state.plan.add(decided(write, rule, state.request, **facts))
    direction = "up" if size > before else "down"
    message = f"Scaled {direction} replica set {meta.name_of(rs)} from {before} to {size}"
    state.plan.add(Emit(state.deployment, "Normal", "ScalingReplicaSet", message))
    state.scaled = True
    return True


def _being_scaled(state: _SyncState) -> bool:
    """Whether the Deployment's replicas have changed since an active set was sized (Kubernetes: isScalingEvent)."""
    wanted = str(replicas_of(state.deployment))
    return any(meta.annotations_of(rs).get(rollout.DESIRED, wanted) != wanted for rs in state.sets if replicas_of(rs))


def _scale_all(state: _SyncState) -> None:
    deployment = state.deployment
    active = [rs for rs in state.sets if replicas_of(rs)]
    wanted = replicas_of(deployment)
    if len(active) <= 1:
        only = active[0] if active else state.new or max(state.old, key=rollout.age_order, default=None)
        if only is not None:
            _resize(state, only, wanted)
        return
    new = state.new
    if new is not None and replicas_of(new) == wanted == rollout.available_of(new):
        for rs in state.old:
            _resize(state, rs, 0)
    elif rollout.strategy_of(deployment) == "RollingUpdate":
        for share in rollout.proportional_sizes(deployment, active):
            _resize(state, _named(state, share.name), share.replicas)


def _clean_up(state: _SyncState) -> None:
    """Deletes old sets beyond revisionHistoryLimit, oldest revision first, once the rollout is complete or paused."""
    limit = state.deployment["spec"].get("revisionHistoryLimit")
    limit = 10 if limit is None else int(limit)
    counts = status.counters(state.deployment, state.sets, state.new)
    if not state.deployment["spec"].get("paused") and not status.is_complete(state.deployment, counts):
        return
    empty = [
        rs
        for rs in state.old
        if replicas_of(rs) == 0
        and int((rs.get("status") or {}).get("replicas") or 0) == 0
        and int((rs.get("status") or {}).get("observedGeneration") or 0) >= meta.generation_of(rs)
    ]
    surplus = len(state.old) - limit
    for rs in sorted(empty, key=lambda rs: (rollout.revision_number(rs), rollout.age_order(rs)))[: max(0, surplus)]:
        place = (meta.namespace_of(rs), meta.name_of(rs))
        delete = Delete("ReplicaSet", *place, uid=meta.uid_of(rs), propagation="Background")
        state.plan.add(decided(delete, "history-trimmed", state.request, owner=meta.name_of(state.deployment)))


# ── status ───────────────────────────────────────────────────────────────────────────────────────────────────


def _write_status(state: _SyncState) -> None:
    deployment, now = state.deployment, state.ctx.now
    found = status.status_of(deployment, state.sets, state.new, state.conditions, now)
    if state.collision:
        found["collisionCount"] = int(found.get("collisionCount", 0)) + 1
    old = {name: value for name, value in (deployment.get("status") or {}).items() if value or name in found}
    if found != old:
        state.plan.add(Update({**deployment, "status": found}, "status"))
    left = status.progress_deadline_left(deployment, found.get("conditions", []), now)
    if left is not None:
        state.plan.requeue_in(max(0.0, left))
    if (
        state.new is not None
        and not meta.deleting(deployment)
        and rollout.revision_number(deployment) != state.revision
    ):
        # Last: it changes the resourceVersion that is the status update's precondition. It goes through the status,
        # because any other change of a Deployment's annotations raises its generation.
        patch = {"metadata": {"annotations": {rollout.REVISION: str(state.revision)}}}
        state.plan.add(Patch("Deployment", meta.namespace_of(deployment), meta.name_of(deployment), patch, "status"))


_WORKLOAD = workload_keys("Deployment")


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> list[str]:
    """Pods matter only to the Recreate strategy, and only when they end or are removed."""
    if kind != "Pod":
        return list(_WORKLOAD(view, kind, old, new))
    if old is None or not (new is None or views.pod_terminal(new)):
        return []
    reference = meta.controller_of(old)
    if reference is None or reference["kind"] != "ReplicaSet":
        return []
    rs = view.get("ReplicaSet", meta.namespace_of(old), reference["name"])
    owner = meta.controller_of(rs) if rs is not None else None
    return [f"{meta.namespace_of(old)}/{owner['name']}"] if owner and owner["kind"] == "Deployment" else []


CONTROLLER = Controller(
    name="deployment-controller",
    kinds=("Deployment", "ReplicaSet", "Pod"),
    keys=_keys,
    reconcile=reconcile,
)
