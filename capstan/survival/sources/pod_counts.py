"""Refuses an application that asks for more pods or nodes than the runs can build, before any is built."""

from collections.abc import Iterator

from capstan.survival.application.model import BATCH_KINDS, Application, Ref
from cluster.base.errors import UsageError

MOST_PODS = 5000
"""The pods of all workloads and Jobs together. Each of them costs time and memory in every run."""
_FEWER = "state a smaller number in a copy or with --set, or leave its file out with --exclude"


def check(application: Application) -> None:
    """Raises UsageError at the field with the largest number."""
    counts = list(_pods(application))
    if (total := sum(count for count, _, _ in counts)) > MOST_PODS:
        _, ref, field = max(counts)
        text = f"the application has {total} pods, and the limit is {MOST_PODS}"
        raise UsageError(text, place=application.manifests[ref].place_of(field), remedy=_FEWER)
    for ref, workload in application.workloads.items():
        for number, rule in enumerate(workload.pod.get("topologySpreadConstraints") or ()):
            if rule.get("minDomains", 0) > MOST_PODS:
                field = f"spec.template.spec.topologySpreadConstraints[{number}].minDomains"
                text = f"it asks for {rule['minDomains']} domains, and the limit is {MOST_PODS}"
                raise UsageError(text, place=application.manifests[ref].place_of(field), remedy=_FEWER)


def _pods(application: Application) -> Iterator[tuple[int, Ref, str]]:
    """Yields each number of pods, with the object and the field that state it."""
    for ref, workload in application.workloads.items():
        if workload.autoscaler is None:
            yield workload.replicas, ref, "spec.replicas"
        else:
            is_keda = application.manifests[workload.autoscaler].stands_for
            yield workload.replicas, workload.autoscaler, "spec.minReplicaCount" if is_keda else "spec.minReplicas"
    for kind in BATCH_KINDS:
        for obj in application.objects(kind):
            spec = obj["spec"] if kind == "Job" else obj["spec"]["jobTemplate"]["spec"]
            pods = min(spec.get("parallelism", 1), spec.get("completions") or spec.get("parallelism", 1))
            yield pods, Ref.of(obj), "spec.parallelism" if kind == "Job" else "spec.jobTemplate.spec.parallelism"
