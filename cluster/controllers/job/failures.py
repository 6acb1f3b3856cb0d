"""When a Job has failed, or succeeded early: pod failure policy, limits and success policy."""

from collections.abc import Collection, Iterable
from typing import Any, NamedTuple

from cluster.api import meta, views
from cluster.controllers.job.indexes import failures_of, parse_indexes
from cluster.controllers.plan import Object


class Outcome(NamedTuple):
    """The condition that ends a Job: FailureTarget or SuccessCriteriaMet at first, then Failed or Complete."""

    type: str
    reason: str
    message: str

    @property
    def failed(self) -> bool:
        return self.type == "FailureTarget"

    @property
    def final_type(self) -> str:
        return "Failed" if self.failed else "Complete"


def failure(reason: str, message: str) -> Outcome:
    return Outcome("FailureTarget", reason, message)


COMPLETED = Outcome("SuccessCriteriaMet", "CompletionsReached", "Reached expected number of succeeded pods")


# ── pods ─────────────────────────────────────────────────────────────────────────────────────────────────────────


def replaces_failed_only(job: Object) -> bool:
    """Whether a pod that is being deleted is replaced only after it has ended (podReplacementPolicy Failed)."""
    spec = job["spec"]
    return spec.get("podReplacementPolicy") == "Failed" or spec.get("podFailurePolicy") is not None


def has_failed(job: Object, pod: Object) -> bool:
    """By default a pod that is being deleted has failed too: on a lost node it would never reach the phase Failed."""
    phase = views.pod_phase(pod)
    return phase == "Failed" or (meta.deleting(pod) and phase != "Succeeded" and not replaces_failed_only(job))


def failure_rule(job: Object, pod: Object) -> tuple[str, str]:
    """(action, message) of the first rule of the podFailurePolicy that matches; ("", "") if none does. Only FailJob has
    a message."""
    for number, rule in enumerate((job["spec"].get("podFailurePolicy") or {}).get("rules") or ()):
        what = ""
        if rule.get("onExitCodes") is not None:
            container = _exited_as(pod, rule["onExitCodes"])
            if container is not None:
                code = container["state"]["terminated"]["exitCode"]
                what = f"Container {container['name']} for pod {meta.key_of(pod)} failed with exit code {code}"
        else:
            condition = _condition_as(pod, rule.get("onPodConditions") or ())
            if condition is not None:
                what = f"Pod {meta.key_of(pod)} has condition {condition['type']}"
        if what:
            action = rule["action"]
            return action, f"{what} matching FailJob rule at index {number}" if action == "FailJob" else ""
    return "", ""


def _exited_as(pod: Object, wanted: Object) -> Object | None:
    """The first container that has ended with one of these exit codes; 0 matches never."""
    status = pod.get("status") or {}
    for found in (*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ())):
        code = ((found.get("state") or {}).get("terminated") or {}).get("exitCode") or 0
        named = wanted.get("containerName") in (None, found.get("name"))
        if named and code and (code in wanted["values"]) == (wanted["operator"] == "In"):
            return dict(found)
    return None


def _condition_as(pod: Object, patterns: Iterable[Object]) -> Object | None:
    for found in (pod.get("status") or {}).get("conditions") or ():
        if any(found.get("type") == p["type"] and found.get("status") == p.get("status", "True") for p in patterns):
            return dict(found)
    return None


def counts(job: Object, pod: Object) -> bool:
    """Whether a failed pod counts towards the limits."""
    return failure_rule(job, pod)[0] != "Ignore"


def index_has_failed(job: Object, pod: Object) -> bool:
    """Whether with this failed pod its index has failed for good."""
    action, _ = failure_rule(job, pod)
    return action == "FailIndex" or (
        action != "Ignore" and failures_of(pod)[0] >= int(job["spec"]["backoffLimitPerIndex"])
    )


def next_failures(job: Object, pod: Object | None) -> tuple[int, int]:
    """What the successor of a failed pod carries as the failures of its index; (0, 0) for the first pod."""
    if pod is None:
        return 0, 0
    counted, ignored = failures_of(pod)
    return (counted + 1, ignored) if counts(job, pod) else (counted, ignored + 1)


# ── the Job ──────────────────────────────────────────────────────────────────────────────────────────────────────


def decided(job: Object) -> Outcome | None:
    """The outcome that the status has already."""
    for type in ("SuccessCriteriaMet", "FailureTarget"):
        found = meta.condition(job, type)
        if found is not None and found.get("status") == "True":
            return Outcome(type, found.get("reason") or "", found.get("message") or "")
    return None


def limit_reached(job: Object, pods: Iterable[Object], failed: int, now: float) -> Outcome | None:
    """By a rule FailJob, backoffLimit or activeDeadlineSeconds, in this order. `failed`: pods that count as failed."""
    pods = list(pods)
    for pod in pods:
        if job["spec"].get("podFailurePolicy") is not None and has_failed(job, pod):
            _, message = failure_rule(job, pod)
            if message:
                return failure("PodFailurePolicy", message)
    if failed > int(job["spec"].get("backoffLimit", 6)) or _too_many_restarts(job, pods):
        return failure("BackoffLimitExceeded", "Job has reached the specified backoff limit")
    left = deadline_left(job, now)
    if left is not None and left <= 0:
        return failure("DeadlineExceeded", "Job was active longer than specified deadline")
    return None


def _too_many_restarts(job: Object, pods: Iterable[Object]) -> bool:
    """With restartPolicy OnFailure the kubelet restarts containers, and these restarts count."""
    if job["spec"]["template"]["spec"].get("restartPolicy") != "OnFailure":
        return False
    restarts = 0
    for pod in pods:
        if views.pod_phase(pod) in ("Pending", "Running"):
            status: dict[str, Any] = pod.get("status") or {}
            for name in ("initContainerStatuses", "containerStatuses"):
                restarts += sum(int(each.get("restartCount") or 0) for each in status.get(name) or ())
    return restarts >= max(1, int(job["spec"].get("backoffLimit", 6)))


def deadline_left(job: Object, now: float) -> float | None:
    """Seconds until activeDeadlineSeconds are over; None without a deadline, and while the Job is suspended."""
    limit, start = job["spec"].get("activeDeadlineSeconds"), (job.get("status") or {}).get("startTime")
    if limit is None or job["spec"].get("suspend"):
        return None
    return float(limit) - (now - meta.parse_time(start) if start else 0.0)


def failed_indexes_outcome(job: Object, failed: Collection[int], succeeded: Collection[int]) -> Outcome | None:
    """With backoffLimitPerIndex: more failed indexes than maxFailedIndexes, or some failed and none is left to run."""
    most = job["spec"].get("maxFailedIndexes")
    if most is not None and len(failed) > most:
        text = "Job has exceeded the specified maximal number of failed indexes"
        return failure("MaxFailedIndexesExceeded", text)
    if failed and len(failed) + len(succeeded) >= int(job["spec"]["completions"]):
        return failure("FailedIndexes", "Job has failed indexes")
    return None


def success_rule(job: Object, succeeded: Collection[int]) -> Outcome | None:
    """The first rule of the successPolicy that holds."""
    for number, rule in enumerate((job["spec"].get("successPolicy") or {}).get("rules") or ()):
        count, wanted = rule.get("succeededCount"), rule.get("succeededIndexes")
        if wanted is None:
            holds = count is not None and len(succeeded) >= count
        else:
            named = parse_indexes(wanted, int(job["spec"]["completions"]))
            have = len(named) + len(succeeded) - len(named.union(succeeded))
            holds = bool(named) and (have == len(named) or (count is not None and have >= count))
        if holds and succeeded:
            return Outcome("SuccessCriteriaMet", "SuccessPolicy", f"Matched rules at index {number}")
    return None
