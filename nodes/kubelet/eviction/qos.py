"""Says what a pod's quality of service and its priority mean on a node that runs short."""

from collections.abc import Collection

from cluster.api import quantity, views
from nodes.kubelet.observed_state import EVICTED, Object, PodFailure

_CRITICAL_PRIORITY = 2_000_000_000
_GUARANTEED, _BEST_EFFORT = -997, 1000
_MEMORY_TAINT = {"key": "node.kubernetes.io/memory-pressure", "effect": "NoSchedule"}


def priority_of(pod: Object) -> int:
    return int(pod["spec"].get("priority") or 0)


def is_critical(pod: Object) -> bool:
    return priority_of(pod) >= _CRITICAL_PRIORITY


def stated_amount(container: Object, which: str, resource: str) -> str:
    """Returns an entry of the container's "requests" or "limits" as it is written, or else "0"."""
    return str(((container.get("resources") or {}).get(which) or {}).get(resource, "0"))


def admit_under_pressure(pod: Object, conditions: Collection[str]) -> PodFailure | None:
    """Returns why not if a node with these conditions refuses the pod."""
    if not conditions or is_critical(pod):
        return None
    if "DiskPressure" not in conditions:
        is_tolerant = any(views.tolerates(each, _MEMORY_TAINT) for each in views.tolerations(pod))
        if is_tolerant or views.qos_class(pod) != "BestEffort":
            return None
    return PodFailure(EVICTED, f"The node had condition: [{' '.join(conditions)}]. ")


def oom_score_adj(pod: Object, container: Object, capacity: int) -> int:
    """Returns what the kernel adds to the container's thousandths of the node's memory when it chooses a victim."""
    qos = (pod.get("status") or {}).get("qosClass") or views.qos_class(pod)
    if qos == "Guaranteed" or pod["spec"].get("priorityClassName") == "system-node-critical":
        return _GUARANTEED
    if qos == "BestEffort":
        return _BEST_EFFORT
    request = _memory_request(container)
    if views.is_sidecar(container):  # it must not go before the containers that need it
        request = max(request, min(map(_memory_request, pod["spec"]["containers"])))
    adjustment = 1000 - 1000 * request // max(capacity, 1)
    return min(max(adjustment, 1000 + _GUARANTEED), _BEST_EFFORT - 1)


def _memory_request(container: Object) -> int:
    return quantity.bytes_of(stated_amount(container, "requests", "memory"))
