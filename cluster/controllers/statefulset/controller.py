"""Keeps the pods of a StatefulSet, each with a name and claims of its own, and rolls out new revisions.

No pod is created while another one has its name, even one that has been Terminating for hours on a lost node: only its
kubelet can confirm that it has ended. (Kubernetes: pkg/controller/statefulset, with MaxUnavailableStatefulSet)
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta, views
from cluster.controllers import controller_revisions
from cluster.controllers.controller import Context, Controller, workload_keys
from cluster.controllers.controller_ref import claim_objects
from cluster.controllers.controller_revisions import HASH
from cluster.controllers.plan import DONE, Action, Create, Delete, Emit, Object, Plan, PlanBuilder, Update, Verify
from cluster.controllers.reasons import (
    awaited,
    counted,
    decided,
    seen,
    subject_at,
    until_available,
    waiting,
)
from cluster.controllers.replicaset import BURST, CREATE_BURST, desired_replicas
from cluster.controllers.statefulset import identity
from cluster.controllers.view import View
from cluster.journal.decisions.values import Decision, Saw, subject_of

_ALWAYS = ("replicas", "availableReplicas", "collisionCount")
"""Fields of the status that are there even if they are 0."""


@dataclass(frozen=True, slots=True)
class _Revision:
    name: str
    template: Object


@dataclass(slots=True)
class _SyncState:
    """One look at a StatefulSet. `claims`, `created` and `deleted` are executed in this order."""

    view: View
    statefulset: Object
    pods: list[Object]
    """All its pods, also surplus and terminating ones, by ordinal."""
    current: _Revision
    update: _Revision
    ctx: Context
    claims: list[Action] = field(default_factory=list)
    created: list[Action] = field(default_factory=list)
    deleted: list[Action] = field(default_factory=list)
    creations: int = 0
    """Pods and claims that this plan creates."""
    waits: list[Decision] = field(default_factory=list)
    """The first of these is recorded."""

    @property
    def ordinals(self) -> range:
        start = identity.first_ordinal(self.statefulset)
        return range(start, start + desired_replicas(self.statefulset))

    @property
    def ordered(self) -> bool:
        if self.ctx.is_disabled("statefulset-order"):
            return False
        return bool(self.statefulset["spec"].get("podManagementPolicy") != "Parallel")

    @property
    def surplus(self) -> list[Object]:
        """Highest ordinal first."""
        return [pod for pod in reversed(self.pods) if identity.ordinal_of(pod) not in self.ordinals]

    def available(self, pod: Object) -> bool:
        """Terminating pods are not."""
        min_ready = self.statefulset["spec"].get("minReadySeconds") or 0
        return not meta.deleting(pod) and _ready(pod) and views.pod_available(pod, min_ready, self.ctx.now)

    def updated(self, pod: Object) -> bool:
        return bool(meta.labels_of(pod).get(HASH) == self.update.name)


def _ready(pod: Object) -> bool:
    return views.pod_phase(pod) == "Running" and views.pod_ready(pod)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """The status as it is, then one step: missing pods come first, then surplus ones, then the rollout."""
    statefulset = view.get("StatefulSet", *meta.split_key(key))
    if statefulset is None:
        return DONE
    plan = PlanBuilder()
    revisions = controller_revisions.sync_revisions(view, statefulset)
    claimed = claim_objects(view, statefulset, "Pod", member=lambda pod: identity.is_member(statefulset, pod))
    plan.actions.extend([*revisions.actions, *claimed.actions])
    pods = sorted(claimed.owned, key=identity.ordinal_of)
    update = _Revision(revisions.name, statefulset["spec"]["template"])
    current = _current_revision(plan, statefulset, revisions, update)
    state = _SyncState(view, statefulset, pods, current, update, ctx)
    _write_status(plan, state, revisions.collision)
    if meta.deleting(statefulset) or revisions.collision:
        return plan.build()
    if _keep_pods(state) and _remove_surplus(state):
        _roll(state)
    plan.waits += state.waits[:1]
    plan.actions.extend(_failure_events(state))
    plan.actions.extend([*state.claims, *state.created, *state.deleted])
    in_use = (state.current.name, state.update.name)
    plan.actions.extend(controller_revisions.surplus_revisions(statefulset, revisions, pods, keep=in_use))
    _requeue_when_available(plan, state)
    return plan.build()


def _current_revision(
    plan: PlanBuilder, statefulset: Object, revisions: controller_revisions.Revisions, update: _Revision
) -> _Revision:
    """The revision from before the rollout, as the status names it."""
    name = (statefulset.get("status") or {}).get("currentRevision")
    found = next((each for each in revisions.existing if meta.name_of(each) == name), None)
    if found is None and name and name != update.name:
        # A cache that lags would otherwise cost the pods below the partition their template.
        plan.add(Verify("ControllerRevision", meta.namespace_of(statefulset), name, "unchanged"))
    if found is None or name == update.name:
        return update
    template = {key: value for key, value in found["data"]["spec"]["template"].items() if key != "$patch"}
    return _Revision(str(name), template)


# ── pods within the ordinals ─────────────────────────────────────────────────────────────────────────────────────


def _keep_pods(state: _SyncState) -> bool:
    """Replaces missing and ended pods, in order. Whether the look may go on: with OrderedReady only if each pod is
    available.

    The walk ends when the plan has enough to create. Every ordinal before that has a pod or a claim, so the work grows
    with the objects that exist, and not with `replicas`."""
    pods = {identity.ordinal_of(pod): pod for pod in state.pods}
    for ordinal in state.ordinals:
        if not _keep_pod(state, ordinal, pods.get(ordinal)) and state.ordered:
            _await_in_order(state, ordinal, pods)
            return False
        if state.creations >= CREATE_BURST:
            break
    return True


def _await_in_order(state: _SyncState, ordinal: int, pods: dict[int, Object]) -> None:
    """Says what an unavailable pod holds back, if anything."""
    statefulset, pod = state.statefulset, pods.get(ordinal)
    if pod is None or not views.is_pod_active(pod):
        return
    missing = next((later for later in range(ordinal, state.ordinals.stop) if later not in pods), None)
    if missing is not None:
        name = f"{meta.name_of(statefulset)}-{missing}"
        facts = {"pod": meta.name_of(pod), "next": name, "holds": _pod_subject(state, name)}
        state.waits.append(waiting(statefulset, "ordinal-awaits-predecessor", awaited(pod, "ready"), **facts))
    elif state.surplus or not all(map(state.updated, state.pods)):
        state.waits.append(until_available(statefulset, pod))


def _pod_subject(state: _SyncState, name: str) -> str:
    return subject_at("Pod", meta.namespace_of(state.statefulset), name)


def _keep_pod(state: _SyncState, ordinal: int, pod: Object | None) -> bool:
    """Whether the pod is there and available."""
    if pod is None:
        _create_pod(state, ordinal)
        return False
    if meta.deleting(pod) and state.ctx.is_disabled("statefulset-identity"):
        state.deleted.append(Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod), grace=0))
    elif meta.deleting(pod):
        removal = awaited(pod, "removed")
        state.waits.append(waiting(state.statefulset, "ordinal-awaits-removal", removal, pod=meta.name_of(pod)))
    if views.pod_terminal(pod):
        # Its successor is created when it is gone, because they have the same name.
        if not meta.deleting(pod):
            _delete_pod(state, pod, "ended-pod-deleted", seen(pod, "ended"))
        return False
    if views.pod_phase(pod) == "Pending" and not meta.deleting(pod):
        _create_claims(state, ordinal)
    if state.ordered and not state.available(pod):
        return False
    if (patch := identity.identity_patch(pod)) is not None:
        state.created += [patch, _event(state, "update", pod)]
    state.claims += identity.retention_patches(state.view, state.statefulset, pod, surplus=False)
    return True


def _create_pod(state: _SyncState, ordinal: int) -> None:
    revision = state.current if needs_current_revision(state.statefulset, ordinal) else state.update
    if state.ctx.is_disabled("statefulset-partition"):
        revision = state.update
    pod = identity.pod_for(state.statefulset, revision.template, revision.name, ordinal)
    if _create_claims(state, ordinal):
        because = counted(state.statefulset, subject_of("Pod", pod))
        create = decided(Create(pod), "ordinal-created", because, owner=meta.name_of(state.statefulset))
        state.created += [create, _event(state, "create", pod)]
        state.creations += 1


def needs_current_revision(statefulset: Object, ordinal: int) -> bool:
    """Whether a new pod with this number gets the template from before the rollout."""
    strategy = statefulset["spec"].get("updateStrategy") or {}
    if strategy.get("type") == "OnDelete":
        return False
    rolling = strategy.get("rollingUpdate")
    kept = (statefulset.get("status") or {}).get("currentReplicas") if rolling is None else rolling.get("partition")
    return ordinal < identity.first_ordinal(statefulset) + int(kept or 0)


def _create_claims(state: _SyncState, ordinal: int) -> bool:
    """Creates missing claims. False if the pod has to wait until an old claim is gone."""
    name = f"{meta.name_of(state.statefulset)}-{ordinal}"
    usable = True
    for claim in identity.claims_for(state.statefulset, ordinal):
        found = state.view.get(identity.CLAIM, meta.namespace_of(claim), meta.name_of(claim))
        if found is None:
            text = f"create Claim {meta.name_of(claim)} Pod {name} in StatefulSet"
            text += f" {meta.name_of(state.statefulset)} success"
            because = counted(state.statefulset, _pod_subject(state, name))
            create = decided(Create(claim), "claim-created", because, pod=name)
            state.claims += [create, Emit(state.statefulset, "Normal", "SuccessfulCreate", text)]
            state.creations += 1
        elif meta.deleting(found) or identity.awaits_collection(state.statefulset, found, name):
            usable = False
            facts = {"pod": name, "claim": meta.name_of(found), "holds": _pod_subject(state, name)}
            state.waits.append(waiting(state.statefulset, "ordinal-awaits-claim", awaited(found, "removed"), **facts))
            if meta.deleting(found):
                why = f"pvc {meta.name_of(claim)} is being deleted"
                state.claims.append(_failure_event(state, "create", name, why))
    return usable


# ── surplus pods, and the rollout ────────────────────────────────────────────────────────────────────────────────


def _remove_surplus(state: _SyncState) -> bool:
    """Deletes surplus pods from the highest ordinal down: with OrderedReady one at a time, while all others are
    available. Whether the rollout may go on."""
    surplus = state.surplus
    for pod in surplus:
        state.claims += identity.retention_patches(state.view, state.statefulset, pod, surplus=True)
    if not state.ordered:
        for pod in surplus:
            if not meta.deleting(pod):
                _delete_pod(state, pod, "ordinal-deleted")
        return True
    if not surplus:
        return True
    unavailable = next((pod for pod in reversed(surplus) if not state.available(pod)), None)
    if not meta.deleting(surplus[0]) and (unavailable is None or unavailable is surplus[0]):
        _delete_pod(state, surplus[0], "ordinal-deleted")
    elif unavailable is not None:
        state.waits.append(until_available(state.statefulset, unavailable))
    return False


def _roll(state: _SyncState) -> None:
    """Deletes pods of other revisions, from the highest ordinal down to the partition, as many as maxUnavailable
    allows. Each comes back with the new template."""
    strategy = state.statefulset["spec"].get("updateStrategy") or {}
    if strategy.get("type") == "OnDelete":
        if not all(map(state.updated, state.pods)):
            state.waits.append(waiting(state.statefulset, "rollout-on-delete", seen(state.statefulset, "spec")))
        return
    rolling = strategy.get("rollingUpdate") or {}
    first = state.ordinals.start + int(rolling.get("partition") or 0)
    pods = {identity.ordinal_of(pod): pod for pod in state.pods if identity.ordinal_of(pod) in state.ordinals}
    unavailable = desired_replicas(state.statefulset) - sum(map(state.available, pods.values()))
    old = [
        pod
        for ordinal, pod in sorted(pods.items(), reverse=True)
        if ordinal >= first and not state.updated(pod) and not meta.deleting(pod) and not views.pod_terminal(pod)
    ]
    if not state.ordered:  # a pod that does not work anyway is replaced at once
        for pod in old:
            if not state.available(pod):
                _delete_pod(state, pod, "old-pod-deleted")
    allowed = max_unavailable(state.statefulset) - unavailable
    for pod in [pod for pod in old if state.available(pod)][: max(0, allowed)]:
        _delete_pod(state, pod, "old-pod-deleted")
    _await_rollout(state, first, has_more=bool(old))


def _await_rollout(state: _SyncState, partition: int, *, has_more: bool) -> None:
    statefulset = state.statefulset
    if has_more:
        late = next((pod for pod in state.pods if not state.available(pod)), None)
        if late is not None:
            state.waits.append(until_available(statefulset, late))
    elif any(not state.updated(pod) and identity.ordinal_of(pod) < partition for pod in state.pods):
        state.waits.append(waiting(statefulset, "rollout-partitioned", seen(statefulset, "spec"), partition=partition))


def max_unavailable(statefulset: Object) -> int:
    """As a number of pods, at least 1; percentages are rounded down."""
    rolling = (statefulset["spec"].get("updateStrategy") or {}).get("rollingUpdate") or {}
    value = rolling.get("maxUnavailable")
    return max(1, views.int_or_percent(1 if value is None else value, desired_replicas(statefulset), round_up=False))


def _delete_pod(state: _SyncState, pod: Object, rule: str, because: Saw | None = None) -> None:
    """By default the cause is the StatefulSet's spec."""
    if len(state.deleted) >= 2 * BURST:  # each has its Event; the next look deletes the others
        return
    delete = Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod))
    because = because or seen(state.statefulset, "created", "spec")
    delete = decided(delete, rule, because, owner=meta.name_of(state.statefulset))
    state.deleted += [delete, _event(state, "delete", pod)]


# ── Events and status ────────────────────────────────────────────────────────────────────────────────────────────


def _event(state: _SyncState, verb: str, pod: Object) -> Emit:
    text = f"{verb} Pod {meta.name_of(pod)} in StatefulSet {meta.name_of(state.statefulset)} successful"
    return Emit(state.statefulset, "Normal", f"Successful{verb.capitalize()}", text)


def _failure_event(state: _SyncState, verb: str, pod: str, why: str) -> Emit:
    text = f"{verb} Pod {pod} in StatefulSet {meta.name_of(state.statefulset)} failed error: {why}"
    return Emit(state.statefulset, "Warning", f"Failed{verb.capitalize()}", text)


def _failure_events(state: _SyncState) -> Iterator[Emit]:
    """Why the last plan failed, if this one is about to try the same again."""
    failure = state.ctx.failure
    if failure is None or failure.reason in ("Conflict", "AlreadyExists"):
        return
    for action in (*state.claims, *state.created, *state.deleted):
        if failure.verb == "create" and isinstance(action, Create) and action.obj["kind"] == failure.kind:
            name = meta.name_of(action.obj)
            if failure.kind == "Pod":
                yield _failure_event(state, "create", name, failure.message)
                return
            pod = f"{meta.name_of(state.statefulset)}-{identity.ordinal_of(action.obj)}"
            text = f"create Claim {name} for Pod {pod} in StatefulSet {meta.name_of(state.statefulset)}"
            yield Emit(state.statefulset, "Warning", "FailedCreate", f"{text} failed error: {failure.message}")
            yield _failure_event(state, "create", pod, f"failed to create PVC {name}: {failure.message}")
            return
        if failure.verb == "delete" and isinstance(action, Delete) and action.kind == failure.kind:
            yield _failure_event(state, "delete", action.name, failure.message)
            return


def _write_status(plan: PlanBuilder, state: _SyncState, collision: bool) -> None:
    old = state.statefulset.get("status") or {}
    staying = [meta.labels_of(pod).get(HASH) for pod in state.pods if not meta.deleting(pod)]
    min_ready = state.statefulset["spec"].get("minReadySeconds") or 0
    ready = [pod for pod in state.pods if _ready(pod)]
    status: dict[str, Any] = {
        "observedGeneration": meta.generation_of(state.statefulset),
        "replicas": len(state.pods),
        "readyReplicas": len(ready),
        "availableReplicas": sum(1 for pod in ready if views.pod_available(pod, min_ready, state.ctx.now)),
        "currentReplicas": staying.count(state.current.name),
        "updatedReplicas": staying.count(state.update.name),
        "currentRevision": state.current.name,
        "updateRevision": state.update.name,
        "collisionCount": int(old.get("collisionCount") or 0) + collision,
    }
    wanted = desired_replicas(state.statefulset)
    if status["updatedReplicas"] == status["readyReplicas"] == status["replicas"] == wanted:
        status |= {"currentReplicas": status["updatedReplicas"], "currentRevision": state.update.name}
    status = {name: value for name, value in status.items() if value or name in _ALWAYS}
    if old.get("conditions"):  # only other controllers write them
        status["conditions"] = old["conditions"]
    if {name: value for name, value in old.items() if value or name in _ALWAYS} != status:
        plan.add(Update({**state.statefulset, "status": status}, "status"))


def _requeue_when_available(plan: PlanBuilder, state: _SyncState) -> None:
    """A ready pod becomes available after minReadySeconds, without any change of an object."""
    min_ready = state.statefulset["spec"].get("minReadySeconds") or 0
    for pod in state.pods:
        since = (meta.condition(pod, "Ready") or {}).get("lastTransitionTime")
        if min_ready and since and _ready(pod) and not meta.deleting(pod) and not state.available(pod):
            plan.requeue_in(max(0.0, meta.parse_time(since) + min_ready - state.ctx.now))


_WORKLOAD = workload_keys("StatefulSet")


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    """Claims matter when one is gone: a pod may wait for that, or miss it."""
    if kind != identity.CLAIM:
        yield from _WORKLOAD(view, kind, old, new)
    elif new is None and old is not None:
        prefix = meta.key_of(old).rpartition("-")[0]
        for statefulset in view.by_index("StatefulSet", identity.claim_prefixes, prefix):
            if identity.has_claim_name(statefulset, meta.name_of(old)):
                yield meta.key_of(statefulset)


CONTROLLER = Controller(
    name="statefulset-controller",
    kinds=("StatefulSet", "Pod", "ControllerRevision", identity.CLAIM),
    keys=_keys,
    reconcile=reconcile,
    paced=True,
)
