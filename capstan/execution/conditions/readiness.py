"""Says which of the pods that a run has seen are neither Ready nor replaced."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from capstan.nemesis.ended_containers import is_ready
from cluster.api.meta import controller_of, deleting, key_of, namespace_of

Object = Mapping[str, Any]
_WORKLOADS = ("Deployment", "ReplicaSet", "StatefulSet", "DaemonSet")


def unready(seen: Iterable[Object], current: Callable[[str], Iterable[Object]]) -> list[str]:
    """Returns a phrase for each pod or workload that is missing something. `current` gives the objects of a kind.

    A workload's pods are counted here, because its status still shows a pod as ready just after that was deleted."""
    workloads = {(kind, key_of(obj)): obj for kind in _WORKLOADS for obj in current(kind)}

    def top(obj: Object, kind: str) -> tuple[str, str]:
        """Returns the kind and key of the last in the chain of its controllers."""
        owner = controller_of(obj)
        if owner is None:
            return kind, key_of(obj)
        found = owner["kind"], f"{namespace_of(obj)}/{owner['name']}"
        is_set = found[0] == "ReplicaSet" and found in workloads
        above = top(workloads[found], "ReplicaSet") if is_set else found
        return above if above in workloads else found

    live = [pod for pod in current("Pod") if not deleting(pod)]
    ready = Counter(top(pod, "Pod") for pod in live if is_ready(pod))
    present = Counter(top(pod, "Pod") for pod in live)
    owners: dict[tuple[str, str], bool] = {}
    for pod in seen:
        owner = top(pod, "Pod")
        owners[owner] = owners.get(owner, False) or (pod.get("status") or {}).get("phase") == "Succeeded"
    found = []
    for (kind, key), succeeded in owners.items():
        count, name = ready[kind, key], f"{kind.lower()} {key}"
        if kind in _WORKLOADS:
            if (kind, key) in workloads and count < (wanted := _replicas(workloads[kind, key])):
                found.append(f"{name} has {count} of {wanted} pods Ready")
            elif (kind, key) not in workloads and not _has_deployment(kind, key, workloads):
                found.append(f"{name} is gone")
        elif kind == "Pod" and not count and not (succeeded and _has_succeeded(key, live)):
            found.append(f"{name} is {'not Ready' if present[kind, key] else 'gone, and nothing replaces it'}")
        elif kind != "Pod" and not count and not succeeded:
            found.append(f"{name} has no pod that is Ready")
    return found


def _has_deployment(kind: str, key: str, workloads: Mapping[tuple[str, str], Object]) -> bool:
    """Returns whether this is an old ReplicaSet, which its Deployment may delete."""
    return kind == "ReplicaSet" and ("Deployment", key.rpartition("-")[0]) in workloads


def _has_succeeded(key: str, pods: Iterable[Object]) -> bool:
    """Returns whether the pod is still there as succeeded. One that exits with 0 when it is deleted is not."""
    return any(key_of(pod) == key and pod["status"].get("phase") == "Succeeded" for pod in pods)


def _replicas(workload: Object) -> int:
    if workload["kind"] == "DaemonSet":
        return int((workload.get("status") or {}).get("desiredNumberScheduled", 0))
    return int(workload["spec"].get("replicas", 1))
