"""Judges whether a copy in a member is healthy, and makes the entry for its Work's `status.manifestStatuses`."""

from cluster.api import meta
from cluster.api.batch.status_rules import has_condition
from cluster.api.kinds import KINDS, kind_key
from cluster.controllers.plan import Object


def report(copy: Object) -> Object:
    kind, (group, _, version) = kind_key(copy), copy["apiVersion"].rpartition("/")
    identifier = {
        "group": group,
        "version": version,
        "kind": copy["kind"],
        "resource": KINDS[kind].plural if kind in KINDS else "",
        "namespace": meta.namespace_of(copy),
        "name": meta.name_of(copy),
    }
    entry: Object = {
        "identifier": {"ordinal": 0, **{name: value for name, value in identifier.items() if value}},
        "health": "Healthy" if is_healthy(copy) else "Unhealthy",
    }
    if isinstance(status := copy.get("status"), dict) and status:
        entry["status"] = status | ({"generation": meta.generation_of(copy)} if "observedGeneration" in status else {})
    return entry


def is_healthy(copy: Object) -> bool:
    """Returns whether the copy does what its spec says. A kind without a rule is healthy as soon as it exists."""
    kind, spec, status = kind_key(copy), copy.get("spec") or {}, copy.get("status") or {}
    if kind in ("Deployment", "StatefulSet", "ReplicaSet", "DaemonSet"):
        return status.get("observedGeneration") == meta.generation_of(copy) and has_rolled_out(kind, spec, status)
    if kind == "Ingress" or (kind == "Service" and spec.get("type") == "LoadBalancer"):
        return bool((status.get("loadBalancer") or {}).get("ingress"))
    if kind == "PersistentVolumeClaim":
        return status.get("phase") == "Bound"
    if kind == "Pod":
        return status.get("phase") == "Succeeded" or has_condition(status, "Ready")
    if kind == "PodDisruptionBudget":
        return bool(status.get("currentHealthy", 0) >= status.get("desiredHealthy", 0))
    return True


def has_rolled_out(kind: str, spec: Object, status: Object) -> bool:
    """Returns whether the counts say that a workload's pods are updated and available."""
    if kind == "DaemonSet":
        wanted, updated = status.get("desiredNumberScheduled", 0), status.get("updatedNumberScheduled", 0)
        return bool(min(updated, status.get("numberAvailable", 0)) >= wanted)
    wanted, updated = spec.get("replicas", 1), status.get("updatedReplicas", 0)
    available = status.get("availableReplicas", 0)
    if kind == "Deployment":
        return bool(available >= updated >= max(wanted, status.get("replicas", 0)))
    if kind == "StatefulSet":
        kept = ((spec.get("updateStrategy") or {}).get("rollingUpdate") or {}).get("partition", 0)
        return bool(updated >= wanted - kept and available >= wanted)
    return bool(available >= wanted)


def is_finished_job(obj: Object) -> bool:
    return kind_key(obj) == "Job" and any(has_condition(obj.get("status") or {}, end) for end in ("Complete", "Failed"))
