"""Says whether a pod needs a closer look."""

from collections.abc import Mapping
from typing import Any

from cluster.api import meta, views


def container_statuses(pod: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Returns the statuses of the init containers, and then those of the others."""
    status = pod.get("status") or {}
    return [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]


def restarts(pod: Mapping[str, Any]) -> int:
    return sum(status.get("restartCount") or 0 for status in container_statuses(pod))


def is_well(pod: Mapping[str, Any], earlier_restarts: int = 0) -> bool:
    """Returns whether the pod has succeeded, or is ready, stays, and has restarted no container beyond those times."""
    if views.pod_phase(pod) == "Succeeded":
        return True
    return views.pod_ready(pod) and not meta.deleting(pod) and restarts(pod) <= earlier_restarts
