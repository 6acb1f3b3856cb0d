"""Compares a Job with its completions, and a CronJob with its schedule."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from capstan.why.causes import MAX_ALIKE
from capstan.why.chain import Link, Part
from capstan.why.differences import containers, generic
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import Place, place_of, root_at
from capstan.why.differences.pods import parts_of_pods
from capstan.why.differences.waits import recorded_waits
from capstan.why.indexes.changes import Write
from capstan.why.indexes.ledger import LOSSES
from capstan.why.indexes.objects import Object, subject
from capstan.why.unattended_ends import late_lists
from capstan.why.words import title
from cluster.api import meta, views
from cluster.base.wording import counted

_WANTS = "to complete"
_FAILURES = {
    "BackoffLimitExceeded": "has failed at its backoff limit",
    "DeadlineExceeded": "has failed at its deadline",
    "PodFailurePolicy": "has failed by its pod failure policy",
}


def compare_job(inquiry: Inquiry, job: Object) -> Comparison:
    name, pods = title(subject(job)), inquiry.objects.controlled_by(job, "Pod")
    if _holds(job, "Complete", "SuccessCriteriaMet"):
        return Comparison(f"{name} has completed")
    if failure := _holds(job, "Failed", "FailureTarget"):
        text = f"{name} {_FAILURES.get(failure.get('reason', ''), 'has failed')}"
        return Comparison(text, _failure(inquiry, job, failure))
    succeeded, wanted = sum(views.pod_phase(pod) == "Succeeded" for pod in pods), job["spec"].get("completions") or 1
    succeeded = max(succeeded, (job.get("status") or {}).get("succeeded") or 0)
    return Comparison(f"{name} has {succeeded} of {counted(wanted, 'completion')}", _unfinished(inquiry, job))


def _holds(obj: Object, *types: str) -> Object | None:
    found = (meta.condition(obj, type) for type in types)
    return next((each for each in found if each is not None and each.get("status") == "True"), None)


def _last_failure(inquiry: Inquiry, job: Object) -> list[Part]:
    """Returns why the last pod failed, or was deleted by a user or a fault."""
    failed = [pod for pod in inquiry.objects.controlled_by(job, "Pod") if views.pod_phase(pod) == "Failed"]
    if parts := inquiry.parts_of(sorted((pod for pod in failed if not meta.deleting(pod)), key=meta.revision_of)[-1:]):
        return parts
    losses = inquiry.causes.indexes.ledger.unreplaced(subject(job), inquiry.at)[:1]
    links = [link for link in inquiry.causes.written(*losses) if link.step.rule != "job-pod-stopped"]
    return [Part(_WANTS, "a pod that was lost", links)] if links else []


def _unfinished(inquiry: Inquiry, job: Object) -> list[Part]:
    active = [pod for pod in inquiry.objects.controlled_by(job, "Pod") if views.is_pod_active(pod)]
    if stragglers := [part for pod in active[:MAX_ALIKE] for part in _stragglers(inquiry, pod)]:
        return stragglers[:1]
    of_pods = parts_of_pods(inquiry, active)
    if parts := _hindered(of_pods) or _held_back(inquiry, job, active):
        return parts
    running = (
        each.still_running("still runs") for pod in active[:1] for each in containers.containers_of(inquiry, pod, ())
    )
    if found := next(filter(None, running), None):
        return [replace(found, is_under_way=True, losses=_lost_work(inquiry, active[0]))]
    return of_pods or [inquiry.pending(Part(_WANTS, "no pod"), "controller-manager", job)]


def _lost_work(inquiry: Inquiry, pod: Object) -> list[Link]:
    """Returns the loss of the pod whose work this one has begun anew, and what has delayed the news of that loss."""
    causes = inquiry.causes
    history = causes.indexes.changes.named(subject(pod), inquiry.at)
    room = None if history is None else causes.indexes.ledger.room_for.get(history.writes[0])
    if room is None or not room.touches(LOSSES) or room.change.aspects.get("ended") == "Succeeded":
        return []
    (loss,) = causes.written(room)
    return [loss, *late_lists(causes, loss.causes())]


def _hindered(parts: Iterable[Part]) -> list[Part]:
    return [part for part in parts if not part.is_under_way]


def _held_back(inquiry: Inquiry, job: Object, active: Sequence[Object]) -> list[Part]:
    """Returns why the controller starts no further pod. A back-off is explained by the failure before it."""
    if not active and (manager := inquiry.without_manager(f"act on {title(subject(job))}", job)):
        return [Part(_WANTS, "no pod", manager)]
    waits = recorded_waits(inquiry, job, _WANTS, "no pod")
    if certain := [part for part in waits if part.keeps_root]:
        return certain
    if not any(map(views.pod_ready, active)) and (failures := _last_failure(inquiry, job)):
        links = [link for wait in waits for link in wait.links]
        return [replace(part, links=[*part.links, *links]) for part in failures]
    if job["spec"].get("parallelism") == 0:
        place = place_of(inquiry, job)
        root = root_at(inquiry, place, "spec.parallelism", f"{place} allows 0 pods at once")
        return [Part(_WANTS, "no pod", (), root)]
    return waits


def _stragglers(inquiry: Inquiry, pod: Object) -> list[Part]:
    """A pod ends only with all its containers, so a helper that never ends keeps the Job from completing."""
    states = [status.get("state") or {} for status in (pod.get("status") or {}).get("containerStatuses") or ()]
    codes = [state["terminated"].get("exitCode") for state in states if "terminated" in state]
    if not codes or any(codes):
        return []
    words = "still runs, although another container of its pod has ended"
    return list(filter(None, (each.still_running(words) for each in containers.containers_of(inquiry, pod, ()))))


def _failure(inquiry: Inquiry, job: Object, condition: Object) -> list[Part]:
    stop = _last_stop(inquiry, job)
    parts = (_before_stop(inquiry, stop) if stop else []) or _last_failure(inquiry, job)
    if parts or condition.get("reason") != "DeadlineExceeded":
        return parts or [generic.reported(inquiry, job, condition)]
    if refused := [part for part in recorded_waits(inquiry, job, _WANTS, "no pod") if part.keeps_root]:
        return refused
    place, seconds = place_of(inquiry, job), job["spec"].get("activeDeadlineSeconds")
    limited = f"a Job of {place}" if place.prefix else place
    text = f"{limited} may take only {seconds} s, and had not ended by then"
    root = root_at(inquiry, place, "spec.activeDeadlineSeconds", text)
    return [Part(_WANTS, "a deadline that has passed", inquiry.causes.written(stop), root)]


def _last_stop(inquiry: Inquiry, job: Object) -> Write | None:
    """Returns the last deletion of a pod that still ran when its Job failed."""
    for noted in reversed(inquiry.causes.indexes.decisions.all):
        write = noted.write if noted.decision.rule == "job-pod-stopped" else None
        if write is not None and write.change.owner == subject(job) and write.time <= inquiry.at:
            return write
    return None


def _before_stop(inquiry: Inquiry, stop: Write) -> list[Part]:
    """Examines the pod as it was just before its deletion. A container that was restarted may have run just then."""
    before = inquiry.earlier(stop.time)
    pod = before.objects.named(stop.change.subject) if before else None
    if before is None or pod is None:
        return []
    faults = (each.fault(is_looping=True) for each in containers.containers_of(before, pod, ()))
    return _hindered(before.parts_of([pod])) or list(filter(None, faults))


def compare_cronjob(inquiry: Inquiry, cronjob: Object) -> Comparison:
    name, wants = title(subject(cronjob)), "a Job at each time of its schedule"
    jobs = sorted(inquiry.objects.controlled_by(cronjob, "Job"), key=meta.name_of)  # a name ends with its time
    if manager := inquiry.without_manager(f"start the Jobs of {name}", cronjob):
        return Comparison(f"{name} starts no Job", [Part(wants, "none", manager)])
    if waits := recorded_waits(inquiry, cronjob, wants, "none"):
        return Comparison(f"{name} starts no Job", waits)
    if parts := _hindered(inquiry.parts_of(jobs[-1:])):
        return Comparison(f"The latest Job of {name} has not completed", parts)
    ended = [job for job in jobs if _holds(job, "Complete", "Failed")]
    if parts := inquiry.parts_of(ended[-1:]):
        return Comparison(f"The last Job of {name} that has ended has failed", parts)
    if (cronjob.get("status") or {}).get("lastScheduleTime"):
        return Comparison(f"{name} has last started a Job at {cronjob['status']['lastScheduleTime']}")
    schedule, warnings = cronjob["spec"]["schedule"], generic.warnings(inquiry, cronjob)
    text = f'its schedule "{schedule}" ' + ("never comes" if warnings else "has not been due since it was created")
    root = root_at(inquiry, Place(cronjob), "spec.schedule", text)
    links = [link for warning in warnings for link in warning.links]
    return Comparison(f"{name} has started no Job", [Part(wants, "none", links, root, is_remark=not warnings)])
