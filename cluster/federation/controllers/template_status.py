"""Computes the status of a template in the hub from the items of its binding's `aggregatedStatus`."""

from collections.abc import Callable
from dataclasses import dataclass

from cluster.api import meta
from cluster.api.batch.status_rules import has_condition
from cluster.api.kinds import kind_key
from cluster.api.wire.empty_values import same
from cluster.controllers.plan import Object
from cluster.federation.api import names
from cluster.federation.controllers.copy_health import has_rolled_out, is_finished_job

_COUNTS = {
    "Deployment": "replicas updatedReplicas readyReplicas availableReplicas unavailableReplicas",
    "StatefulSet": "replicas updatedReplicas readyReplicas availableReplicas currentReplicas",
    "ReplicaSet": "replicas fullyLabeledReplicas readyReplicas availableReplicas",
    "DaemonSet": "currentNumberScheduled desiredNumberScheduled updatedNumberScheduled numberReady numberAvailable"
    " numberUnavailable numberMisscheduled",
    "PodDisruptionBudget": "currentHealthy desiredHealthy expectedPods disruptionsAllowed",
}
_ROLLED_OUT = "NewReplicaSetAvailable"
_WORST_FIRST = ("Failed", "Lost", "Pending", "Unknown", "Running", "Succeeded", "Bound")


@dataclass(frozen=True, slots=True)
class _Reports:
    """The statuses of a template's copies, by cluster. A target that has reported none has {}."""

    template: Object
    targets: dict[str, Object]
    evicted: list[Object]
    is_current: bool
    """Whether there are targets, and all have applied their share of the template as it is now."""
    is_healthy: bool
    now: str

    @property
    def old(self) -> Object:
        return self.template.get("status") or {}

    def total(self, name: str) -> int:
        return sum(status.get(name, 0) for status in self.targets.values())

    def values(self, name: str) -> list[str]:
        return [status[name] for status in self.targets.values() if status.get(name)]

    def having(self, type: str, value: str = "True") -> list[str]:
        return [name for name, status in self.targets.items() if has_condition(status, type, value)]


def gather(
    template: Object, targets: list[Object], evicted: list[Object], scheduled: bool, now: float
) -> Object | None:
    """Returns the template's new status, or None if it stays as it is. `scheduled` says whether the targets were
    chosen for the replicas that the template has now."""
    if (compute := _BY_KIND.get(kind_key(template))) is None:
        return None
    reports = _Reports(
        template,
        {item["clusterName"]: item.get("status", {}) for item in targets},
        [item.get("status", {}) for item in evicted],
        scheduled and bool(targets) and all(item["applied"] for item in targets),
        all(item["health"] == "Healthy" for item in targets),
        meta.timestamp(now),
    )
    status = compute(reports)
    return None if same({**template, "status": status}, {**template, "status": reports.old}) else status


def _counted(reports: _Reports) -> Object:
    template, kind = reports.template, kind_key(reports.template)
    status: Object = {name: reports.total(name) for name in _COUNTS[kind].split()}
    if "replicas" in status:  # the pods of an evicted copy are old ones that may be dead, so none counts as ready
        status["replicas"] += sum(each.get("replicas", 0) for each in reports.evicted)
    observed = all(each.get("observedGeneration", -1) >= each.get("generation", 0) for each in reports.targets.values())
    is_idle = not reports.targets and template["spec"].get("replicas") == 0
    # With duplicated replicas, one member's pods alone make the sums look finished. kubectl would believe them.
    misleads = "replicas" in status and not reports.is_healthy and _looks_finished(kind, template["spec"], status)
    is_seen = is_idle or (reports.is_current and observed and not misleads)
    generation = meta.generation_of(template)
    behind = min(reports.old.get("observedGeneration", 0), generation - 1)
    return status | {"observedGeneration": generation if is_seen else behind}


def _looks_finished(kind: str, spec: Object, status: Object) -> bool:
    if kind == "StatefulSet":  # kubectl counts its ready pods
        status = status | {"availableReplicas": status["readyReplicas"]}
    return has_rolled_out(kind, spec, status)


def _deployment(reports: _Reports) -> Object:
    lacking = ", ".join(name for name in reports.targets if name not in reports.having("Available"))
    if lacking:
        available = "False", "MinimumReplicasUnavailable", f"too few replicas are available in {lacking}"
    elif not reports.targets and reports.template["spec"].get("replicas"):
        available = "False", "MinimumReplicasUnavailable", "it is placed in no cluster"
    else:
        available = "True", "MinimumReplicasAvailable", "enough replicas are available in every cluster"
    old = [each for each in reports.old.get("conditions") or () if each["type"] == "Available"]
    conditions = meta.set_condition(old, "Available", *available, reports.now)
    if progress := _progress(reports):
        old = [each for each in reports.old.get("conditions") or () if each["type"] == "Progressing"]
        conditions += meta.set_condition(old, "Progressing", *progress, reports.now)
    return _counted(reports) | {"conditions": conditions}


def _progress(reports: _Reports) -> tuple[str, str, str] | None:
    """Returns the condition Progressing of the copy that is furthest from its goal. Helm 4 waits for its reason."""
    found = {name: meta.condition({"status": status}, "Progressing") for name, status in reports.targets.items()}
    unfinished = [(name, each) for name, each in found.items() if each and each.get("reason") != _ROLLED_OUT]
    if unfinished:
        name, worst = min(unfinished, key=lambda pair: (pair[1]["status"] != "False", pair[0]))
        return worst["status"], worst.get("reason", ""), f"{name}: {worst.get('message', '')}"
    is_idle = not found and reports.template["spec"].get("replicas") == 0
    if is_idle or (reports.is_current and all(found.values())):
        return "True", _ROLLED_OUT, "the rollout has ended in every cluster"
    return None


def _stateful_set(reports: _Reports) -> Object:
    """Adds the revisions of a member whose update has not ended, or else those of any member."""
    revisions = [
        {name: status[name] for name in ("currentRevision", "updateRevision") if name in status}
        for status in reports.targets.values()
    ]
    return _counted(reports) | max(revisions, key=lambda each: len(set(each.values())), default={})


def _job(reports: _Reports) -> Object:
    """Keeps the apiserver's rules: counters never fall, the start never moves, and a Job ends only once."""
    old = reports.old
    if is_finished_job(reports.template):
        return old
    status: Object = {name: max(reports.total(name), old.get(name, 0)) for name in ("succeeded", "failed")}
    status |= {"active": reports.total("active"), "ready": min(reports.total("ready"), reports.total("active"))}
    if start := old.get("startTime") or min(reports.values("startTime"), default=""):
        status["startTime"] = start
    conditions = old.get("conditions") or []
    if (failed := reports.having("Failed")) and not has_condition(old, "FailureTarget"):
        message = f"the Job has failed in {', '.join(failed)}"
        conditions = meta.set_condition(conditions, "FailureTarget", "True", "JobFailed", message, reports.now)
    if start and reports.is_current and len(failed) + len(reports.having("Complete")) == len(reports.targets):
        if doomed := meta.condition({"status": {"conditions": conditions}}, "FailureTarget"):
            conditions = meta.set_condition(conditions, "Failed", "True", "JobFailed", doomed["message"], reports.now)
        else:
            status["completionTime"] = max(start, *reports.values("completionTime"))
            for type in ("SuccessCriteriaMet", "Complete"):
                done = "True", "CompletionsReached", "the Job has completed in every cluster"
                conditions = meta.set_condition(conditions, type, *done, reports.now)
    return status | {"conditions": conditions}


def _cron_job(reports: _Reports) -> Object:
    status: Object = {"active": [job for each in reports.targets.values() for job in each.get("active") or ()]}
    for name in ("lastScheduleTime", "lastSuccessfulTime"):
        if times := [each[name] for each in (reports.old, *reports.targets.values()) if name in each]:
            status[name] = max(times)
    return status


def _worst(reports: _Reports) -> Object:
    """Returns the status of the copy that is furthest from its goal."""

    def rank(status: Object) -> tuple[int, bool]:
        return _WORST_FIRST.index(status.get("phase", "Pending")), has_condition(status, "Ready")

    return min(reports.targets.values(), key=rank, default={})


def _phased(*fields: str) -> Callable[[_Reports], Object]:
    def compute(reports: _Reports) -> Object:
        worst, own = _worst(reports), {name: value for name, value in reports.old.items() if name not in fields}
        return own | {name: worst[name] for name in fields if name in worst} | {"phase": worst.get("phase", "Pending")}

    return compute


def _load_balancer(reports: _Reports) -> Object:
    if kind_key(reports.template) == "Service" and reports.template["spec"].get("type") != "LoadBalancer":
        return reports.old
    found = (entry for each in reports.targets.values() for entry in each.get("loadBalancer", {}).get("ingress") or ())
    by_address = {(entry.get("ip", ""), entry.get("hostname", "")): entry for entry in found}
    return reports.old | {"loadBalancer": {"ingress": [by_address[address] for address in sorted(by_address)]}}


def _service_export(reports: _Reports) -> Object:
    """Gives each condition the worst value that it has in any member."""
    conditions = reports.old.get("conditions") or []
    for type, good in (("Valid", "True"), ("Ready", "True"), ("Conflict", "False")):
        found = {name: meta.condition({"status": status}, type) for name, status in reports.targets.items()}
        bad = {name: each for name, each in found.items() if each and each["status"] != good}
        if bad:
            name, worst = min(bad.items())
            said = worst["status"], worst["reason"], f"{name}: {worst['message']}"
        elif reports.is_current and all(found.values()):
            first = found[min(found)] or {}
            said = good, first["reason"], first["message"]
        else:
            said = "Unknown", "Pending", "not every member has reported it" if found else "it is placed in no cluster"
        conditions = meta.set_condition(conditions, type, *said, reports.now)
    return {"conditions": conditions}


_BY_KIND: dict[str, Callable[[_Reports], Object]] = {
    **dict.fromkeys(_COUNTS, _counted),
    "Deployment": _deployment,
    "StatefulSet": _stateful_set,
    "Job": _job,
    "CronJob": _cron_job,
    "Pod": _phased("conditions", "containerStatuses", "initContainerStatuses"),
    "PersistentVolumeClaim": _phased("accessModes", "capacity"),
    "Service": _load_balancer,
    "Ingress": _load_balancer,
    names.SERVICE_EXPORT: _service_export,
}
