"""Runs the pods of a Job until enough of them have succeeded, or too many have failed.

`tracking` counts ended pods, `failures` says when the Job ends early, `backoff` how long a failed pod's
successor waits, and `indexes` has the numbers of Indexed Jobs. A Job ends in two steps: the condition FailureTarget
or SuccessCriteriaMet stops its pods, and Failed or Complete follows when all are gone and counted.
"""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from cluster.api import meta, views
from cluster.api.views import is_pod_active
from cluster.controllers import reasons
from cluster.controllers.controller import Context, Controller, Failure, workload_keys
from cluster.controllers.controller_ref import claim_objects
from cluster.controllers.job.backoff import JobMemory, finished_at, index_wait, observe, replacement_wait
from cluster.controllers.job.failures import (
    COMPLETED,
    Outcome,
    deadline_left,
    decided,
    failed_indexes_outcome,
    has_failed,
    index_has_failed,
    limit_reached,
    next_failures,
    replaces_failed_only,
    success_rule,
)
from cluster.controllers.job.index_set import IndexSet
from cluster.controllers.job.indexes import (
    failures_of,
    free_indexes,
    has_limit_per_index,
    index_of,
    is_indexed,
    parse_indexes,
    pod_prefix,
    set_index,
    valid_index,
)
from cluster.controllers.job.tracking import (
    TRACKING,
    Tally,
    counters,
    is_tracked,
    list_ended,
    read_tally,
    release,
)
from cluster.controllers.plan import (
    DONE,
    Action,
    Create,
    Delete,
    Emit,
    Object,
    Patch,
    Plan,
    PlanBuilder,
    Update,
    Verify,
)
from cluster.controllers.replicaset import deletion_order, new_pod
from cluster.controllers.view import View
from cluster.journal.decisions.values import Decision

BURST = 500
"""Pods created or deleted by one plan."""
BUILT_IN = "kubernetes.io/job-controller"
"""spec.managedBy of a Job that this controller manages."""
LEFTOVER = "#pod "
"""Begins the key of a pod that has the finalizer although no Job will count it."""


def finished(job: Object) -> str:
    """Complete or Failed; "" for a Job that goes on."""
    for type in ("Complete", "Failed"):
        if (meta.condition(job, type) or {}).get("status") == "True":
            return type
    return ""


@dataclass(slots=True)
class _Sync:
    """One look at a Job. `pods`: all of its pods; `active`: neither ended nor being deleted."""

    job: Object
    ctx: Context
    pods: list[Object]
    tally: Tally
    active: list[Object]
    outcome: Outcome | None = None
    failed_indexes: IndexSet | None = None
    """With backoffLimitPerIndex only."""
    kept: dict[int, Object] = field(default_factory=dict)
    """With backoffLimitPerIndex: by index, the failed pod that waits for its successor, which takes over its count."""
    deleted: list[Object] = field(default_factory=list)
    uncounted: set[str] = field(default_factory=set)
    """Uids of those deleted pods that are not counted."""
    created: int = 0
    changes: list[Action] = field(default_factory=list)
    """Creates and deletes pods."""
    wait: float | None = None
    held: Decision | None = None
    """Why pods are not created yet."""

    @property
    def terminating(self) -> list[Object]:
        return [pod for pod in self.pods if meta.deleting(pod) and not views.pod_terminal(pod)]

    def requeue_in(self, seconds: float) -> None:
        self.wait = seconds if self.wait is None else min(seconds, self.wait)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """One Job, or the finalizer of one pod that no Job will count."""
    if view.last_sync_revision("Pod") < ctx.takeover_revision or (
        view.last_sync_revision("Job") < ctx.takeover_revision
    ):
        # Pods that the last leader has created or counted may be missing here, and would be created or counted again.
        return Plan((), ctx.timing.job_sync)
    if key.startswith(LEFTOVER):
        return _release_leftover(view, key.removeprefix(LEFTOVER))
    job = view.get("Job", *meta.split_key(key))
    if job is None or finished(job) or job["spec"].get("managedBy", BUILT_IN) != BUILT_IN:
        return DONE
    pause = _pause(job, ctx)
    if pause > 0:
        return Plan((), pause, waits=None)
    plan = PlanBuilder()
    pods = _claim(view, job, plan)
    sync = _Sync(job, ctx, pods, read_tally(job, pods), [pod for pod in pods if is_pod_active(pod)])
    _judge(sync)
    if sync.outcome is not None:
        _delete(sync, sync.active, counted=sync.outcome.failed)
    elif not meta.deleting(job):
        _manage(sync)
    _track(sync, plan)
    if sync.held is not None:
        plan.waits.append(sync.held)
    if sync.wait is not None:
        plan.requeue_in(sync.wait)
    return plan.build()


def _pause(job: Object, ctx: Context) -> float:
    """Seconds until the Job is due. Pods change often, so that one look at a time is enough for many changes; a change
    of the spec and a failed plan do not wait."""
    memory: JobMemory = ctx.memory
    last, generation = memory.synced.get(meta.uid_of(job), (-ctx.timing.job_sync, -1))
    left = last + ctx.timing.job_sync - ctx.monotonic
    if left > 0 and generation == meta.generation_of(job) and ctx.failure is None:
        return left
    memory.synced[meta.uid_of(job)] = (ctx.monotonic, meta.generation_of(job))
    return 0.0


def _claim(view: View, job: Object, plan: PlanBuilder) -> list[Object]:
    """The Job's pods. An adopted pod gets the finalizer with its owner, and a released one loses both."""
    claimed = claim_objects(view, job, "Pod")
    owned = {meta.uid_of(pod) for pod in claimed.owned}
    adopted: set[str] = set()
    for action in claimed.actions:
        if isinstance(action, Patch):
            pod = view.get("Pod", action.namespace, action.name) or {}
            others = [name for name in meta.finalizers_of(pod) if name != TRACKING]
            finalizers = [*others, TRACKING] if meta.uid_of(pod) in owned else others
            action = replace(action, patch={"metadata": {**action.patch["metadata"], "finalizers": finalizers or None}})
            adopted.add(meta.uid_of(pod))
        plan.add(action)
    return [
        {**pod, "metadata": {**pod["metadata"], "finalizers": [TRACKING]}} if meta.uid_of(pod) in adopted else pod
        for pod in claimed.owned
    ]


# ── whether it ends ──────────────────────────────────────────────────────────────────────────────────────────────


def _judge(sync: _Sync) -> None:
    """Finds the outcome, if the Job has one before all completions are reached."""
    job, tally = sync.job, sync.tally
    sync.outcome = decided(job) or limit_reached(job, sync.pods, tally.all_failed, sync.ctx.now)
    if has_limit_per_index(job):
        _judge_indexes(sync)
    if sync.outcome is None and is_indexed(job):
        sync.outcome = success_rule(job, tally.indexes)
    left = deadline_left(job, sync.ctx.now)
    if sync.outcome is None and left is not None:
        sync.requeue_in(left)


def _judge_indexes(sync: _Sync) -> None:
    job, tally = sync.job, sync.tally
    failed = parse_indexes((job.get("status") or {}).get("failedIndexes") or "", int(job["spec"]["completions"]))
    ended = [pod for pod in sync.pods if is_tracked(pod) and valid_index(job, pod) and has_failed(job, pod)]
    sync.failed_indexes = failed.union(index_of(pod) for pod in ended if index_has_failed(job, pod))
    if sync.outcome is None:
        sync.outcome = failed_indexes_outcome(job, sync.failed_indexes, tally.indexes)
    gone_on = tally.indexes.union(sync.failed_indexes, map(index_of, sync.active))
    for pod in sorted(ended, key=lambda pod: (sum(failures_of(pod)), finished_at(pod))):
        if index_of(pod) not in gone_on:
            sync.kept[index_of(pod)] = pod


# ── how many pods run ────────────────────────────────────────────────────────────────────────────────────────────


def _manage(sync: _Sync) -> None:
    """Deletes surplus pods, or creates missing ones."""
    job, active = sync.job, sync.active
    wanted = 0 if job["spec"].get("suspend") else _wanted(sync)
    surplus = _surplus(sync, max(0, len(active) - wanted))
    if surplus:
        _delete(sync, surplus[:BURST], counted=False)
        return
    missing = min(BURST, wanted - len(active) - (len(sync.terminating) if replaces_failed_only(job) else 0))
    if missing <= 0:
        sync.held = _why_none_is_missing(sync, wanted)
        return
    wait = replacement_wait(job, sync.ctx)
    if wait:
        _back_off(sync, wait)
        return
    for index in _next_indexes(sync, missing) if is_indexed(job) else [-1] * missing:
        _create(sync, index)


def _why_none_is_missing(sync: _Sync, wanted: int) -> Decision | None:
    if sync.job["spec"].get("suspend"):
        return reasons.waiting(sync.job, "suspended", reasons.seen(sync.job, "created", "spec"))
    if wanted <= len(sync.active):
        return None
    pod = sync.terminating[0]
    return reasons.waiting(sync.job, "job-awaits-end", reasons.awaited(pod, "ended"), pod=meta.name_of(pod))


def _back_off(sync: _Sync, seconds: float) -> None:
    sync.requeue_in(seconds)
    failures = len(sync.ctx.memory.failures.get(meta.uid_of(sync.job), ()))
    sync.held = reasons.waiting(sync.job, "job-backs-off", reasons.counted(sync.job), failures=max(1, failures))


def _next_indexes(sync: _Sync, count: int) -> list[int]:
    """The lowest indexes that need a pod, without those that still wait after a failure."""
    taken = sync.tally.indexes.union(sync.failed_indexes or (), map(index_of, sync.active))
    if replaces_failed_only(sync.job):
        taken.update(map(index_of, sync.terminating))
    due = []
    for index in free_indexes(taken, count, int(sync.job["spec"]["completions"])):
        wait = index_wait(sync.job, sync.kept[index], sync.ctx) if index in sync.kept else 0.0
        if wait:
            _back_off(sync, wait)
        else:
            due.append(index)
    return due


def _wanted(sync: _Sync) -> int:
    """The number of pods that should be active."""
    spec, succeeded = sync.job["spec"], _succeeded(sync)
    parallelism = int(spec.get("parallelism", 1))
    if spec.get("completions") is None:
        return len(sync.active) if succeeded else parallelism
    return max(0, min(parallelism, int(spec["completions"]) - succeeded))


def _succeeded(sync: _Sync) -> int:
    return len(sync.tally.indexes) if is_indexed(sync.job) else sync.tally.all_succeeded


def _surplus(sync: _Sync, least: int) -> list[Object]:
    """Active pods to delete, at least so many: first those that cannot be counted, because their finalizer or a valid
    index is missing, and all but one of each index."""
    job, order = sync.job, deletion_order(sync.active, [])
    useless = [pod for pod in order if not is_tracked(pod) or not valid_index(job, pod)]
    rest = [pod for pod in order if is_tracked(pod) and valid_index(job, pod)]
    if is_indexed(job):
        last = {index_of(pod): meta.uid_of(pod) for pod in rest}
        useless += [pod for pod in rest if last[index_of(pod)] != meta.uid_of(pod)]
        rest = [pod for pod in rest if last[index_of(pod)] == meta.uid_of(pod)]
    return [*useless, *rest[: max(0, least - len(useless))]]


def _create(sync: _Sync, index: int) -> None:
    job = sync.job
    pod = new_pod(job, pod_prefix(job, index) + meta.random_suffix(sync.ctx.rng))
    finalizers = pod["metadata"].get("finalizers") or []
    pod["metadata"]["finalizers"] = [*(name for name in finalizers if name != TRACKING), TRACKING]
    if index >= 0:
        failures = next_failures(job, sync.kept.get(index)) if has_limit_per_index(job) else None
        set_index(pod, job, index, failures)
        pod["metadata"]["generateName"] = pod_prefix(job, index)
    sync.created += 1
    facts = {"pods": len(sync.active), "wanted": _wanted(sync), "kind": "Job", "owner": meta.name_of(job)}
    create = reasons.decided(Create(pod), "replica-created", reasons.counted(job), **facts)
    sync.changes += [create, Emit(job, "Normal", "SuccessfulCreate", f"Created pod: {meta.name_of(pod)}")]


def _delete(sync: _Sync, pods: list[Object], *, counted: bool) -> None:
    """`counted`: they have failed. Otherwise they lose the finalizer first, and are not counted however they end."""
    if not counted:
        sync.changes += [release(pod, unchanged=True) for pod in pods if is_tracked(pod)]
        sync.uncounted.update(map(meta.uid_of, pods))
    for pod in pods:
        sync.changes.append(_deletion(sync, pod))
        sync.changes.append(Emit(sync.job, "Normal", "SuccessfulDelete", f"Deleted pod: {meta.name_of(pod)}"))
    sync.deleted += pods


def _deletion(sync: _Sync, pod: Object) -> Delete:
    delete = Delete("Pod", meta.namespace_of(pod), meta.name_of(pod), uid=meta.uid_of(pod))
    owner, request = meta.name_of(sync.job), reasons.seen(sync.job, "created", "spec")
    if sync.outcome is None:
        return reasons.decided(delete, "job-pod-surplus", request, owner=owner)
    because = request if sync.outcome.reason == "DeadlineExceeded" else reasons.counted(sync.job)
    return reasons.decided(delete, "job-pod-stopped", because, owner=owner, outcome=sync.outcome.reason)


# ── the status ───────────────────────────────────────────────────────────────────────────────────────────────────


def _track(sync: _Sync, plan: PlanBuilder) -> None:
    """Adds all actions. After a plan that could not change pods the status comes first, as this one may fail too."""
    job, failure = sync.job, sync.ctx.failure
    refused = failure if sync.changes and _is_refusal(failure) else None
    if refused is not None:
        plan.add(Emit(job, "Warning", f"Failed{refused.verb.capitalize()}", _refusal(job, refused)))
    # The reason for stopping pods is written first: to the next leader they would look like failures.
    status_first = refused is not None or sync.outcome is not None
    if not status_first:
        plan.actions += sync.changes
    if sync.outcome is None and _is_complete(sync):
        sync.outcome = COMPLETED
    counted = [pod for pod in sync.pods if meta.uid_of(pod) not in sync.uncounted]
    list_ended(sync.tally, job, counted, sync.outcome, {meta.uid_of(pod) for pod in sync.kept.values()})
    status, events = _status(sync, refused is not None)
    if status != (job.get("status") or {}):
        plan.add(Update({**job, "status": status}, "status"))
    plan.actions += events
    if status_first:
        plan.actions += sync.changes
    plan.actions += sync.tally.releases


def _is_refusal(failure: Failure | None) -> bool:
    """Whether the last plan could not create or delete a pod."""
    return (
        failure is not None
        and (failure.kind, failure.reason == "Conflict") == ("Pod", False)
        and (failure.verb in ("create", "delete"))
    )


def _refusal(job: Object, failure: Failure) -> str:
    """Without the random part of the pod's name, so that equal failures are one Event."""
    text = re.sub(rf'"{re.escape(meta.name_of(job))}-[-a-z0-9]*"', f'"{meta.name_of(job)}-"', failure.message)
    return f"Error {failure.verb.removesuffix('e')}ing: {text}"


def _is_complete(sync: _Sync) -> bool:
    """Without `completions` one success is enough, and the other pods may end."""
    least = sync.job["spec"].get("completions")
    enough = _succeeded(sync) >= (1 if least is None else int(least))
    return enough and len(sync.active) + sync.created == len(sync.deleted)


def _status(sync: _Sync, refused: bool) -> tuple[Object, list[Action]]:
    """The new status, and the Events to record once it is written. `refused`: pods have not changed yet."""
    job, now = sync.job, meta.timestamp(sync.ctx.now)
    old: dict[str, Any] = job.get("status") or {}
    gone = set() if refused else {meta.uid_of(pod) for pod in sync.deleted}
    active = [pod for pod in sync.active if meta.uid_of(pod) not in gone]
    terminating = len(sync.terminating) + len(gone)
    status: Object = {name: old[name] for name in ("startTime", "completionTime") if old.get(name)}
    status |= counters(sync.tally, job, sync.failed_indexes)
    status["ready"] = sum(1 for pod in active if views.pod_ready(pod))
    status["terminating"] = terminating
    if count := len(active) + (0 if refused else sync.created):
        status["active"] = count
    if not old.get("startTime") and not job["spec"].get("suspend"):
        status["startTime"] = now
    conditions, events = list(old.get("conditions") or ()), list[Action]()
    if sync.outcome is None and not meta.deleting(job):
        conditions, events = _suspension(job, conditions, now)
        if events and job["spec"].get("suspend"):
            status.pop("startTime", None)
        elif events:
            status["startTime"] = now  # activeDeadlineSeconds begin anew
    elif sync.outcome is not None:
        status.setdefault("startTime", now)  # a Job can end while it is suspended, and the API demands a start then
        conditions = _with_condition(conditions, sync.outcome.type, sync.outcome, now)
        if sync.tally.settled and not terminating and not active:
            conditions = _with_condition(conditions, sync.outcome.final_type, sync.outcome, now)
            events = _final_events(job, sync.outcome, _succeeded(sync))
            if not sync.outcome.failed:
                # After the clock was set back, the API would refuse an end before the start.
                status["completionTime"] = max(now, status.get("startTime", now))
    if conditions:
        status["conditions"] = conditions
    return status, events


def _with_condition(
    conditions: list[Object], type: str, about: Outcome, now: str, status: str = "True"
) -> list[Object]:
    if any(entry.get("type") == type and entry.get("status") == status for entry in conditions):
        return conditions
    changed = meta.set_condition(conditions, type, status, about.reason, about.message, now)
    return [{**entry, "lastProbeTime": now} if entry["type"] == type else entry for entry in changed]


def _suspension(job: Object, conditions: list[Object], now: str) -> tuple[list[Object], list[Action]]:
    """The condition Suspended, which a Job has only after it was suspended once."""
    was = (meta.condition(job, "Suspended") or {}).get("status") == "True"
    suspended = bool(job["spec"].get("suspend"))
    if was == suspended:
        return conditions, []
    word = "Suspended" if suspended else "Resumed"
    about = Outcome("Suspended", f"Job{word}", f"Job {word.lower()}")
    conditions = _with_condition(conditions, "Suspended", about, now, "True" if suspended else "False")
    return conditions, [Emit(job, "Normal", word, about.message)]


def _final_events(job: Object, outcome: Outcome, succeeded: int) -> list[Action]:
    if outcome.failed:
        return [Emit(job, "Warning", outcome.reason, outcome.message)]
    events: list[Action] = [Emit(job, "Normal", "Completed", "Job completed")]
    if job["spec"].get("completions") is not None and succeeded > int(job["spec"]["completions"]):
        text = "Too many succeeded pods running after completion count reached"
        events.insert(0, Emit(job, "Warning", "TooManySucceededPods", text))
    return events


# ── pods that no Job will count ──────────────────────────────────────────────────────────────────────────────────


def _owner(view: View, pod: Object) -> Object | None:
    """The Job that the pod belongs to, if it exists."""
    reference = meta.controller_of(pod)
    found = view.get("Job", meta.namespace_of(pod), reference["name"]) if reference is not None else None
    return found if found is not None and reference is not None and meta.uid_of(found) == reference["uid"] else None


def _is_leftover(view: View, pod: Object) -> bool:
    reference = meta.controller_of(pod)
    if not is_tracked(pod) or (reference is not None and reference["kind"] != "Job"):
        return False
    job = _owner(view, pod)
    return job is None or (bool(finished(job)) and job["spec"].get("managedBy", BUILT_IN) == BUILT_IN)


def _release_leftover(view: View, key: str) -> Plan:
    pod = view.get("Pod", *meta.split_key(key))
    if pod is None or not _is_leftover(view, pod):
        return DONE
    actions: list[Action] = [release(pod)]
    reference = meta.controller_of(pod)
    if reference is not None and _owner(view, pod) is None:
        actions.insert(0, Verify("Job", meta.namespace_of(pod), reference["name"], "gone", uid=reference["uid"]))
    return Plan(tuple(actions))


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    yield from _JOB_KEYS(view, kind, old, new)
    if kind == "Pod" and new is not None:
        pods: Collection[Object] = [new]
    elif kind == "Job" and (new is None or finished(new)):
        pods = view.owned_by(meta.uid_of(new or old or {}), "Pod")
    else:
        return
    for pod in pods:
        if _is_leftover(view, pod):
            yield LEFTOVER + meta.key_of(pod)


_JOB_KEYS = workload_keys("Job")
CONTROLLER = Controller(
    name="job-controller",
    longest_backoff=60.0,
    kinds=("Job", "Pod"),
    keys=_keys,
    reconcile=reconcile,
    memory=JobMemory,
    observe=observe,
)
