"""Remembers the containers and boots that faults have ended. The API shows them as ready until a kubelet reports."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from cluster.api.meta import condition, name_of, uid_of

Object = Mapping[str, Any]
_Attempt = tuple[str, str]
"""A container's ID and the time of its start. The ID alone comes again after a node has lost its disk."""


class EndedContainers:
    def __init__(self) -> None:
        self._by_pod: dict[str, set[_Attempt]] = {}
        self._boots: set[tuple[str, str]] = set()
        self.additions = 0

    def __bool__(self) -> bool:
        return bool(self._by_pod)

    def __contains__(self, pod: Object) -> bool:
        return uid_of(pod) in self._by_pod

    def add(self, pod: Object, names: Collection[str] = ()) -> None:
        """Notes the end of the containers with these names, or of all that the pod's status shows as running."""
        self._by_pod.setdefault(uid_of(pod), set()).update(_running(pod, names))
        self.additions += 1

    def add_nodes(self, pods: Iterable[Object], nodes: Collection[str]) -> None:
        for pod in pods:
            if node_of(pod) in nodes:
                self.add(pod)

    def add_boots(self, nodes: Iterable[Object], names: Collection[str]) -> None:
        self._boots.update(_boot(node) for node in nodes if name_of(node) in names)
        self.additions += 1

    def is_stale_node(self, node: Object) -> bool:
        """Returns whether the node is Ready by a status from before its machine lost power."""
        return bool(self._boots) and _boot(node) in self._boots and is_ready(node)

    def is_stale(self, pod: Object) -> bool:
        """Returns whether the pod is Ready by the status of a container that has ended."""
        return is_ready(pod) and not self._by_pod.get(uid_of(pod), set()).isdisjoint(_running(pod))


def node_of(pod: Object) -> str:
    return str((pod.get("spec") or {}).get("nodeName") or "")


def is_ready(pod: Object) -> bool:
    return (condition(pod, "Ready") or {}).get("status") == "True"


def _boot(node: Object) -> tuple[str, str]:
    return name_of(node), ((node.get("status") or {}).get("nodeInfo") or {}).get("bootID", "")


def _running(pod: Object, names: Collection[str] = ()) -> list[_Attempt]:
    status = pod.get("status") or {}
    return [
        (each["containerID"], running.get("startedAt", ""))
        for each in (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ()))
        if (running := (each.get("state") or {}).get("running")) is not None and each.get("containerID")
        if not names or each["name"] in names
    ]
