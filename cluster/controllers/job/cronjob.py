"""Creates a Job whenever a CronJob is due (Kubernetes: pkg/controller/cronjob).

The name of a Job contains its due time, so that a second create of the same Job fails. That is what makes it safe to
die after any write: the next look finds the Job, and completes the status.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime, tzinfo
from typing import Any

from cluster.api import meta
from cluster.api.batch import cron
from cluster.controllers.controller import Context, Controller
from cluster.controllers.job.controller import finished
from cluster.controllers.plan import DONE, Action, Create, Delete, Emit, Object, Plan, PlanBuilder, Update, Verify
from cluster.controllers.reasons import decided, seen, subject_at, waiting
from cluster.controllers.view import View
from cluster.journal.decisions.values import Awaited

SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"
"""Annotation of a Job: when it was due."""
MANY = 100
"""More missed times than this are worth a warning."""
MARGIN = 0.1
"""Seconds to wait after the due time, so that a timer that fires early does not miss it."""


@dataclass(slots=True)
class _SyncState:
    """One look at a CronJob. `jobs`: all that it controls, by name. `status`: the new one."""

    view: View
    cronjob: Object
    ctx: Context
    jobs: list[Object]
    status: Object
    events: list[Action] = field(default_factory=list)
    """To record when the status is written."""

    @property
    def active(self) -> list[Object]:
        """References to the Jobs that run."""
        found: list[Object] = self.status.get("active") or []
        return found

    def forget(self, uids: Iterable[str]) -> None:
        gone = set(uids)
        left = [reference for reference in self.active if reference.get("uid") not in gone]
        self.status = {**self.status, "active": left}
        if not left:
            del self.status["active"]

    def emit(self, type: str, reason: str, message: str) -> Emit:
        return Emit(self.cronjob, "Warning" if type == "Warning" else "Normal", reason, message)


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    """The status as its Jobs are, then surplus finished Jobs, then the Job that is due."""
    if min(map(view.last_sync_revision, ("CronJob", "Job"))) < ctx.takeover_revision:
        return Plan((), ctx.timing.job_sync)  # a Job that the last leader has created may be missing here
    cronjob = view.get("CronJob", *meta.split_key(key))
    if cronjob is None:
        return DONE
    uid, plan = meta.uid_of(cronjob), PlanBuilder()
    jobs = [job for job in view.owned_by(uid, "Job") if (meta.controller_of(job) or {}).get("uid") == uid]
    state = _SyncState(view, cronjob, ctx, jobs, dict(cronjob.get("status") or {}))
    _note_jobs(state)
    _note_missing(state, plan)
    if state.status != (cronjob.get("status") or {}):
        plan.add(_write_status(state))
    plan.actions += [*state.events, *_delete(state, _surplus(state), "history-trimmed")]
    if not meta.deleting(cronjob):
        plan.actions += _start(state, plan)
    return plan.build()


def _write_status(state: _SyncState) -> Update:
    return Update({**state.cronjob, "status": state.status}, "status")


# ── the status ───────────────────────────────────────────────────────────────────────────────────────────────────


def _note_jobs(state: _SyncState) -> None:
    """New Jobs become active and set lastScheduleTime; finished ones leave, and set lastSuccessfulTime."""
    for job in state.jobs:
        due, last = _due_time(state.cronjob, job), state.status.get("lastScheduleTime")
        is_new = due is not None and (not last or due > meta.parse_time(last))
        if due is not None and is_new:
            state.status["lastScheduleTime"] = meta.timestamp(due)
        listed = any(reference.get("uid") == meta.uid_of(job) for reference in state.active)
        end = finished(job)
        if end and (listed or is_new):
            state.forget([meta.uid_of(job)])
            text = f"Saw completed job: {meta.name_of(job)}, condition: {end}"
            state.events.append(state.emit("Normal", "SawCompletedJob", text))
        elif not end and is_new and not listed:
            state.status["active"] = [*state.active, meta.object_reference(job)]
        elif not end and not listed and not meta.deleting(job):
            text = f"Saw a job that the controller did not create or forgot: {meta.name_of(job)}"
            state.events.append(state.emit("Warning", "UnexpectedJob", text))
        completed = (job.get("status") or {}).get("completionTime") if end == "Complete" else None
        if completed and completed > state.status.get("lastSuccessfulTime", ""):
            state.status["lastSuccessfulTime"] = completed


def _due_time(cronjob: Object, job: Object) -> float | None:
    """When a Job of this controller was due; None for other Jobs."""
    text = meta.annotations_of(job).get(SCHEDULED)
    try:
        due = meta.parse_time(text) if text else None
    except ValueError:
        return None
    return due if due is not None and meta.name_of(job) == job_name(cronjob, due) else None


def _note_missing(state: _SyncState, plan: PlanBuilder) -> None:
    """Active Jobs that do not exist any more leave the status."""
    known = {meta.uid_of(job) for job in state.jobs}
    for reference in [each for each in state.active if each.get("uid") not in known]:
        name, uid = str(reference.get("name")), str(reference.get("uid"))
        plan.add(Verify("Job", meta.namespace_of(state.cronjob), name, "gone", uid=uid))
        state.events.append(state.emit("Normal", "MissingJob", f"Active job went missing: {name}"))
        state.forget([uid])


# ── finished Jobs ────────────────────────────────────────────────────────────────────────────────────────────────


def _surplus(state: _SyncState) -> list[Object]:
    """The oldest finished Jobs beyond the history limits."""
    found: list[Object] = []
    for end, name in (("Complete", "successfulJobsHistoryLimit"), ("Failed", "failedJobsHistoryLimit")):
        limit = state.cronjob["spec"].get(name)
        ended = [job for job in state.jobs if finished(job) == end]
        if limit is not None and len(ended) > limit:
            ended.sort(key=lambda job: ((job.get("status") or {}).get("startTime") or "~", meta.name_of(job)))
            found += ended[: len(ended) - limit]
    return [job for job in found if not meta.deleting(job)]


def _delete(state: _SyncState, jobs: Iterable[Object], rule: str) -> Iterator[Action]:
    for job in jobs:
        namespace, name = meta.namespace_of(job), meta.name_of(job)
        delete = Delete("Job", namespace, name, uid=meta.uid_of(job), propagation="Background")
        yield decided(delete, rule, seen(state.cronjob, "created", "spec"), owner=meta.name_of(state.cronjob))
        yield state.emit("Normal", "SuccessfulDelete", f"Deleted job {name}")


# ── the next Job ─────────────────────────────────────────────────────────────────────────────────────────────────


def _start(state: _SyncState, plan: PlanBuilder) -> list[Action]:
    """What creates the Job that is due, if one is. Of several missed times only the last one counts."""
    spec, now = state.cronjob["spec"], state.ctx.now
    zone = cron.find_zone(spec.get("timeZone") or "")
    if zone is None:
        text = f'invalid timeZone: "{spec["timeZone"]}": unknown time zone {spec["timeZone"]}'
        return [state.emit("Warning", "UnknownTimeZone", text)]
    if spec.get("suspend"):
        plan.waits.append(waiting(state.cronjob, "suspended", seen(state.cronjob, "created", "spec")))
        return []
    try:
        schedule = cron.parse(spec["schedule"])
    except ValueError as error:
        return [state.emit("Warning", "UnparseableSchedule", f'unparseable schedule: "{spec["schedule"]}" : {error}')]
    since = meta.parse_time(state.status.get("lastScheduleTime") or state.cronjob["metadata"]["creationTimestamp"])
    due = cron.latest_time(schedule, since, now, zone)
    following = cron.next_time(schedule, (due or since) if schedule.every else now, zone)
    if following is None:
        text = f"invalid schedule: {spec['schedule']} : time difference between two schedules is less than 1 second"
        return [state.emit("Warning", "InvalidSchedule", text)]
    plan.requeue_in(following - now + MARGIN)
    if due is None:
        return []
    deadline = spec.get("startingDeadlineSeconds")
    if deadline is not None and due + deadline < now:
        from email.utils import formatdate  # it brings nine modules for this one message

        plan.waits.append(waiting(state.cronjob, "cron-missed", due=meta.timestamp(due), seconds=deadline))
        text = f"Missed scheduled time to start a job: {formatdate(due).replace('-0000', '+0000')}"
        return [state.emit("Warning", "MissSchedule", text)]
    first = since if deadline is None else max(since, now - deadline)
    warning = [_many_missed(state)] if _missed(schedule, first, now, zone) > MANY else []
    return [*warning, *_replace_or_create(state, plan, due, zone)]


def _missed(schedule: cron.Schedule, since: float, now: float, zone: tzinfo) -> float:
    """Roughly how many times were due between: as many as would fit at the distance of the first two."""
    first = cron.next_time(schedule, since, zone)
    second = None if first is None else cron.next_time(schedule, first, zone)
    if first is None or second is None or first > now:
        return 0.0
    return (now - first) // (second - first) + 1


def _many_missed(state: _SyncState) -> Emit:
    text = "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew"
    return state.emit("Warning", "TooManyMissedTimes", text)


def _replace_or_create(state: _SyncState, plan: PlanBuilder, due: float, zone: tzinfo) -> Iterator[Action]:
    cronjob, policy = state.cronjob, state.cronjob["spec"].get("concurrencyPolicy")
    name = job_name(cronjob, due)
    if state.view.get("Job", meta.namespace_of(cronjob), name) is not None:
        return  # not of this CronJob, or the status would have its time
    if policy == "Forbid" and state.active and not state.ctx.is_disabled("concurrency-policy"):
        running = str(state.active[0].get("name"))
        end = Awaited(subject_at("Job", meta.namespace_of(cronjob), running), "ended")
        plan.waits.append(waiting(cronjob, "cron-forbidden", end, job=running))
        text = "Not starting job because prior execution is running and concurrency policy is Forbid"
        yield state.emit("Normal", "JobAlreadyActive", text)
        return
    if policy == "Replace":
        active = [str(reference.get("uid")) for reference in state.active]
        yield from _delete(state, [job for job in state.jobs if meta.uid_of(job) in active], "cron-job-replaced")
        if active:
            state.forget(active)
            yield _write_status(state)
    failure = state.ctx.failure
    if failure is not None and (failure.verb, failure.kind) == ("create", "Job") and failure.reason != "AlreadyExists":
        yield state.emit("Warning", "FailedCreate", f"Error creating job: {failure.message}")
    create = Create(_new_job(cronjob, name, due, zone))
    yield decided(create, "cron-job-created", seen(cronjob, "created", "spec"), schedule=cronjob["spec"]["schedule"])
    yield state.emit("Normal", "SuccessfulCreate", f"Created job {name}")


def job_name(cronjob: Object, due: float) -> str:
    """Unique for each minute."""
    return f"{meta.name_of(cronjob)}-{int(due // 60)}"


def _new_job(cronjob: Object, name: str, due: float, zone: tzinfo) -> Object:
    template: dict[str, Any] = cronjob["spec"]["jobTemplate"]
    stamp = datetime.fromtimestamp(due, zone).isoformat().replace("+00:00", "Z")
    metadata: Object = {
        "name": name,
        "namespace": meta.namespace_of(cronjob),
        "annotations": {**meta.annotations_of(template), SCHEDULED: stamp},
        "ownerReferences": [meta.owner_reference(cronjob)],
    }
    if labels := meta.labels_of(template):
        metadata["labels"] = dict(labels)
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": meta.deep_copy(template["spec"])}


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == "CronJob":
        yield meta.key_of(new or old or {})
        return
    for job in (old, new):
        owner = meta.controller_of(job) if job is not None else None
        if job is not None and owner is not None and owner["kind"] == "CronJob":
            yield f"{meta.namespace_of(job)}/{owner['name']}"


CONTROLLER = Controller(name="cronjob-controller", kinds=("CronJob", "Job"), keys=_keys, reconcile=reconcile)
