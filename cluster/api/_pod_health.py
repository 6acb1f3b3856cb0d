"""Says whether a pod needs a closer look."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster.api import meta, views


def container_statuses(pod: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Returns the statuses of the init containers, and then those of the others."""
    status = pod.get("status") or {}
    return [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]


def is_well(pod: Mapping[str, Any]) -> bool:
    """Returns whether the pod has succeeded, or is ready, stays, and has never restarted a container."""
    if views.pod_phase(pod) == "Succeeded":
        return True
    restarted = any(status.get("restartCount") for status in container_statuses(pod))
    return views.pod_ready(pod) and not meta.deleting(pod) and not restarted
