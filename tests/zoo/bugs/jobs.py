"""Planted bugs of the controllers for Jobs and CronJobs."""

from random import Random
from typing import Any

from cluster.api import meta
from cluster.controllers.job import controller as job
from cluster.controllers.job import cronjob, ttlafterfinished
from cluster.controllers.job import tracking as job_tracking
from cluster.controllers.plan import PlanBuilder, Update
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("controllers", BUGS)
Object = dict[str, Any]


@planted(
    "finalizer-goes-first",
    "an ended pod loses its finalizer after its uid is in the status of the Job",
    "Kubernetes: Job tracking with finalizers (enhancement 2307)",
    scenario="jobs",
    check="job-pods-counted-once",
)
def finalizer_goes_first(patch: Patch) -> None:
    right = job._track

    def track(sync: Any, plan: PlanBuilder) -> None:
        right(sync, plan)
        plan.actions.sort(key=lambda action: isinstance(action, Update))

    patch.setattr(job, "_track", track)


@planted(
    "counted-with-finalizer",
    "a counter rises after the pod has lost its finalizer, so that no other look counts the pod again",
    "Kubernetes: Job tracking with finalizers (enhancement 2307)",
    scenario="jobs",
    check="job-pods-counted-once",
)
def counted_with_finalizer(patch: Patch) -> None:
    """Counts the pods of the status without a look at their finalizers."""
    right = job_tracking.read_tally

    def read_tally(owner: Object, pods: list[Object]) -> Any:
        status = owner.get("status") or {}
        listed = status.get("uncountedTerminatedPods") or {}
        known = {*(listed.get("succeeded") or ()), *(listed.get("failed") or ())}
        return right(owner, [_without_finalizers(pod) if meta.uid_of(pod) in known else pod for pod in pods])

    patch.setattr(job, "read_tally", read_tally)


def _without_finalizers(pod: Object) -> Object:
    return {**pod, "metadata": {**pod["metadata"], "finalizers": []}}


@planted(
    "cron-names-random",
    "the name of a CronJob's Job follows from its due time, so that a repeated create makes no second Job",
    "Kubernetes: CronJob controller, getJobName",
    scenario="schedules",
    check="cronjob-runs-once",
)
def cron_names_random(patch: Patch) -> None:
    rng = Random(0)
    right = cronjob._new_job

    def new_job(owner: Object, name: str, due: float, zone: Any) -> Object:
        made = right(owner, name, due, zone)
        made["metadata"]["name"] = f"{meta.name_of(owner)}-{meta.random_suffix(rng, 8)}"
        return made

    def due_time(owner: Object, made: Object) -> float:
        """Without this the controller would not know its own Jobs, and create more without end."""
        return meta.parse_time(meta.annotations_of(made)[cronjob.SCHEDULED])

    patch.setattr(cronjob, "_new_job", new_job)
    patch.setattr(cronjob, "_due_time", due_time)


@planted(
    "forbid-forgotten",
    "with concurrencyPolicy Forbid no Job starts while the last one runs",
    "Kubernetes: CronJob, concurrency policy",
    scenario="schedules",
    check="cronjob-runs-once",
)
def forbid_forgotten(patch: Patch) -> None:
    """The controller forgets a running Job that it did not list itself, as after a failover."""
    right = cronjob._due_time
    patch.setattr(cronjob, "_due_time", lambda owner, made: None if _forbids(owner) else right(owner, made))


def _forbids(owner: Object) -> bool:
    return bool(owner["spec"].get("concurrencyPolicy") == "Forbid")


@planted(
    "ttl-from-creation",
    "the time to live of a Job counts from its end",
    "Kubernetes: automatic cleanup for finished Jobs",
    scenario="expiry",
    check="finished-jobs-expire",
)
def ttl_from_creation(patch: Patch) -> None:
    def end_of_life(owner: Object) -> float:
        return meta.parse_time(owner["metadata"]["creationTimestamp"]) + owner["spec"]["ttlSecondsAfterFinished"]

    patch.setattr(ttlafterfinished, "_end_of_life", end_of_life)


@planted(
    "failed-jobs-stay",
    "a Job that has failed is finished too",
    "Kubernetes: automatic cleanup for finished Jobs",
    scenario="expiry",
    check="finished-jobs-expire",
)
def failed_jobs_stay(patch: Patch) -> None:
    patch.setattr(ttlafterfinished, "finished", lambda owner: "Complete" if job.finished(owner) == "Complete" else "")
