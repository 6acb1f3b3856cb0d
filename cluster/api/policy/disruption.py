"""PodDisruptionBudgets: which pods they protect, and how an eviction changes them (Kubernetes: policy/v1).

The disruption controller counts the pods and sets the number of allowed disruptions.
"""

from collections.abc import Mapping
from typing import Any

from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.api.selectors import from_label_selector

ALLOWED, SUFFICIENT, INSUFFICIENT, SYNC_FAILED = (
    "DisruptionAllowed",
    "SufficientPods",
    "InsufficientPods",
    "SyncFailed",
)
TARGET = "DisruptionTarget"
"""The condition of a pod that is about to be evicted."""
CAUSE = "DisruptionBudget"
MAX_DISRUPTED_PODS = 2000
"""Evicted pods that one budget lists until the controller has seen that they are gone."""


def matches_pod(budget: Mapping[str, Any], pod: Mapping[str, Any]) -> bool:
    """Whether the budget protects the pod: it is in the same namespace and the selector matches. An empty selector
    matches all pods, a missing one none."""
    if meta.namespace_of(budget) != meta.namespace_of(pod):
        return False
    selector = (budget.get("spec") or {}).get("selector")
    return from_label_selector(selector).matches(meta.labels_of(pod))


def limiting_field(budget: Mapping[str, Any]) -> str:
    return "maxUnavailable" if (budget.get("spec") or {}).get("maxUnavailable") is not None else "minAvailable"


def can_ignore_budget(pod: Mapping[str, Any]) -> bool:
    """Whether evicting the pod disrupts nothing: it has not started, has ended, or is being deleted."""
    return views.pod_terminal(pod) or views.pod_phase(pod) == "Pending" or meta.deleting(pod)


def can_evict_unhealthy(budget: Mapping[str, Any]) -> bool:
    """Whether pods that are not ready can be evicted even if no disruption is allowed."""
    if (budget.get("spec") or {}).get("unhealthyPodEvictionPolicy") == "AlwaysAllow":
        return True
    status = budget.get("status") or {}
    desired = status.get("desiredHealthy") or 0
    return desired > 0 and (status.get("currentHealthy") or 0) >= desired


def with_allowed_condition(status: Object, generation: int, now: str) -> Object:
    """The status with the condition DisruptionAllowed that follows from disruptionsAllowed."""
    if (status.get("disruptionsAllowed") or 0) > 0:
        return with_condition(status, "True", SUFFICIENT, "", generation, now)
    return with_condition(status, "False", INSUFFICIENT, "", generation, now)


def with_condition(status: Object, value: str, reason: str, message: str, generation: int, now: str) -> Object:
    conditions = meta.set_condition(status.get("conditions") or (), ALLOWED, value, reason, message, now)
    for condition in conditions:
        if condition["type"] == ALLOWED:
            condition["observedGeneration"] = generation
    return {**status, "conditions": conditions}


def decrement_allowed(budget: Object, pod: str, now: str) -> Object:
    """The budget after the eviction of `pod`: one disruption less is allowed, and the pod is listed, so that the
    controller does not count it as healthy. ValueError if no disruption is allowed."""
    status = budget.get("status") or {}
    left = (status.get("disruptionsAllowed") or 0) - 1
    if left < 0:
        raise ValueError("no disruption is allowed")
    taken = {**status, "disruptionsAllowed": left, "disruptedPods": {**(status.get("disruptedPods") or {}), pod: now}}
    if left == 0:
        taken = with_allowed_condition(taken, meta.generation_of(budget), now)
    return {**budget, "status": taken}
