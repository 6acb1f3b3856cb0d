"""How long a Job waits before it replaces failed pods: longer after each failure in a row, as the kubelet does with
containers."""

from dataclasses import dataclass, field

from cluster.api import meta, views
from cluster.base.backoff import Backoff
from cluster.controllers.controller import Context
from cluster.controllers.job.failures import replaces_failed_only
from cluster.controllers.job.indexes import failures_of, has_limit_per_index
from cluster.controllers.job.tracking import is_tracked
from cluster.controllers.plan import Object


@dataclass(frozen=True, slots=True)
class PodEnd:
    """`at`: seconds since 1970, by the pod's status. `seen`: when this process saw it happen, in monotonic seconds;
    None if it had happened before. `terminating`: the pod is being deleted, and its phase is not Failed."""

    at: float
    seen: float | None
    terminating: bool = False

    def ago(self, ctx: Context) -> float:
        return ctx.now - self.at if self.seen is None else ctx.monotonic - self.seen


@dataclass(slots=True)
class JobMemory:
    """What the job controller remembers during one leadership.

    `jobs`: their uids. By the uid of a Job: `failures`, its pods that failed after its last success; `successes`, when
    that was; `synced`, when the Job was reconciled last (monotonic), and its generation then."""

    jobs: set[str] = field(default_factory=set)
    failures: dict[str, dict[str, PodEnd]] = field(default_factory=dict)
    successes: dict[str, float] = field(default_factory=dict)
    synced: dict[str, tuple[float, int]] = field(default_factory=dict)

    def forget(self, job: str) -> None:
        self.jobs.discard(job)
        for part in (self.failures, self.successes, self.synced):
            part.pop(job, None)


def observe(memory: JobMemory, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    if kind == "Job":
        if new is None:
            memory.forget(meta.uid_of(old or {}))
        else:
            memory.jobs.add(meta.uid_of(new))
        return
    owner = meta.controller_of(new or old or {})
    if owner is None or owner["kind"] != "Job":
        return
    job = owner["uid"]
    if new is None:
        if job not in memory.jobs:
            memory.forget(job)  # pods may outlive their Job
        return
    if _state(new) in ("", _state(old)):
        return
    at = finished_at(new)
    if _state(new) == "Succeeded":
        memory.successes[job] = max(at, memory.successes.get(job, 0.0))
        failures = memory.failures.get(job, {})
        memory.failures[job] = {uid: end for uid, end in failures.items() if old is None and end.at > at}
    elif old is not None or at > memory.successes.get(job, 0.0):
        is_terminating = _state(new) == "Terminating"
        # The pod of a lost node has ended when it lost its readiness, long before its eviction.
        ended_earlier = old is None or (is_terminating and _unready_since(old))
        end = PodEnd(at, None if ended_earlier else monotonic, is_terminating)
        memory.failures.setdefault(job, {})[meta.uid_of(new)] = end


def _state(pod: Object | None) -> str:
    """Succeeded, Failed, Terminating, or "" for a pod that works or was stopped on purpose."""
    if pod is None:
        return ""
    if views.pod_terminal(pod):
        return views.pod_phase(pod)
    return "Terminating" if meta.deleting(pod) and is_tracked(pod) else ""


def finished_at(pod: Object) -> float:
    """When the pod ended, in seconds since 1970: by its containers, else by its condition Ready, its deletion or its
    creation."""
    metadata, status = pod["metadata"], pod.get("status") or {}
    ends = [
        ((each.get("state") or {}).get("terminated") or {}).get("finishedAt")
        for each in status.get("containerStatuses") or ()
    ]
    if ends and all(ends):
        return max(meta.parse_time(str(end)) for end in ends)
    if since := _unready_since(pod):
        return meta.parse_time(since)
    if metadata.get("deletionTimestamp"):
        return meta.parse_time(metadata["deletionTimestamp"]) - (metadata.get("deletionGracePeriodSeconds") or 0)
    return meta.parse_time(metadata["creationTimestamp"]) if metadata.get("creationTimestamp") else 0.0


def _unready_since(pod: Object) -> str:
    ready = meta.condition(pod, "Ready") or {}
    return str(ready.get("lastTransitionTime") or "") if ready.get("status") == "False" else ""


def replacement_wait(job: Object, ctx: Context) -> float:
    """Seconds until failed pods may be replaced. With backoffLimitPerIndex each index has its own wait."""
    memory: JobMemory = ctx.memory
    if has_limit_per_index(job):
        return 0.0
    ends = [
        end
        for end in memory.failures.get(meta.uid_of(job), {}).values()
        if not (end.terminating and replaces_failed_only(job))
    ]
    return _wait(len(ends), min(end.ago(ctx) for end in ends), ctx) if ends else 0.0


def index_wait(job: Object, failed: Object, ctx: Context) -> float:
    """The same for one index, whose last pod is `failed`."""
    memory: JobMemory = ctx.memory
    end = memory.failures.get(meta.uid_of(job), {}).get(meta.uid_of(failed)) or PodEnd(finished_at(failed), None)
    return _wait(sum(failures_of(failed)) + 1, end.ago(ctx), ctx)


def _wait(failures: int, ago: float, ctx: Context) -> float:
    return max(0.0, Backoff(ctx.timing.job_backoff_start, ctx.timing.job_backoff_max).delay(failures) - ago)
