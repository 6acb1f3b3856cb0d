"""Chooses the pods to evict, and words their status as Kubernetes does."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from cluster.api import views
from cluster.api.kubelet_settings import MEMORY, STORAGE, Threshold
from cluster.api.quantity import bytes_of, format_bytes
from nodes.kubelet.eviction.qos import is_critical, priority_of, stated_amount
from nodes.kubelet.observed_state import EVICTED, Object, PodFailure


@dataclass(frozen=True, slots=True)
class PodUsage:
    """The memory and disk that a pod uses.

    `containers` has the bytes of each running container by resource, and `volumes` has those of each emptyDir."""

    pod: Object
    containers: Mapping[str, Mapping[str, int]]
    volumes: Mapping[str, int] = field(default_factory=dict)
    has_sandbox: bool = True

    def total(self, resource: str) -> int:
        total = sum(each[resource] for each in self.containers.values())
        for name, source in empty_dirs(self.pod).items():
            if resource == (MEMORY if source.get("medium") == "Memory" else STORAGE):
                total += self.volumes.get(name, 0)
        return total

    def request(self, resource: str) -> int:
        return views.pod_requests(self.pod).get(resource, 0)


def empty_dirs(pod: Object) -> dict[str, Object]:
    volumes = pod["spec"].get("volumes") or ()
    return {each["name"]: each["emptyDir"] for each in volumes if each.get("emptyDir") is not None}


def first_victim(pods: Iterable[PodUsage], resource: str) -> PodUsage | None:
    """A pod without a sandbox has no statistics, and Kubernetes takes such a pod first."""

    def rank(usage: PodUsage) -> tuple[bool, bool, int, int]:
        excess = usage.total(resource) - usage.request(resource)
        return usage.has_sandbox, excess <= 0, priority_of(usage.pod), -excess

    return min((each for each in pods if not is_critical(each.pod)), key=rank, default=None)


def for_pressure(victim: PodUsage, threshold: Threshold, available: int, max_pod_grace: float) -> PodFailure:
    resource = threshold.resource
    message = f"The node was low on resource: {resource}. "
    message += f"Threshold quantity: {format_bytes(threshold.least)}, available: {format_bytes(available)}. "
    spec = victim.pod["spec"]
    for container in (*spec["containers"], *(spec.get("initContainers") or ())):
        used = victim.containers.get(container["name"], {}).get(resource, 0)
        request = stated_amount(container, "requests", resource)
        if used > bytes_of(request):
            message += f"Container {container['name']} was using {format_bytes(used)}, request is {request}, "
            message += f"has larger consumption of {resource}. "
    return PodFailure(EVICTED, message, max_pod_grace if threshold.grace else 0.0, is_disruption=True)


def for_storage_limit(usage: PodUsage) -> PodFailure | None:
    """Returns the failure of a pod that has written more than one of its own limits allows."""
    pod = usage.pod
    if is_critical(pod):
        return None
    for name, source in empty_dirs(pod).items():
        limit = source.get("sizeLimit") or "0"
        if 0 < bytes_of(limit) < usage.volumes.get(name, 0):
            return PodFailure(EVICTED, f'Usage of EmptyDir volume "{name}" exceeds the limit "{limit}". ')
    whole = views.pod_limits(pod).get(STORAGE)
    if whole is not None and whole < usage.total(STORAGE):
        message = f"Pod ephemeral local storage usage exceeds the total limit of containers {format_bytes(whole)}. "
        return PodFailure(EVICTED, message)
    for container in pod["spec"]["containers"]:
        name, limit = container["name"], stated_amount(container, "limits", STORAGE)
        if 0 < bytes_of(limit) < usage.containers.get(name, {}).get(STORAGE, 0):
            return PodFailure(EVICTED, f'Container {name} exceeded its local ephemeral storage limit "{limit}". ')
    return None
