"""Lists the pods and Services that a run has seen in all of its clusters, with what belongs together.

All names are the world's (cluster/config/cluster_names.py): "default/web-0", and in a member "east.default/web-0".
"""

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from capstan.history.run import EVENT_SPOOLING, ObjectEvent, Run
from cluster.api import meta, views
from cluster.config.cluster_names import HUB, in_world, split
from cluster.federation.api.names import IMPORTED_SERVICE

Object = Mapping[str, Any]
ObjectName = tuple[str, str]
"""An object's kind, and its name with the namespace. It names no cluster, because a hub's object stands for copies."""
_BETWEEN = ("ReplicaSet", "Job")
"""These kinds own pods, and may have an owner themselves."""
_FOR_LOST_NODES = ("DeletionByTaintManager", "DeletionByPodGC")


@dataclass(frozen=True, slots=True)
class Disruption:
    """A pod has lost its readiness or was evicted. Unless that was decided `by_control_plane`, its kubelet said so."""

    time: float
    by_control_plane: bool


@dataclass(slots=True)
class SeenPod:
    """One pod as it was last seen. It was on `node` from `since` until `until`. `owners` begins with the nearest."""

    name: str
    cluster: str
    object: Object
    labels: list[Mapping[str, str]] = field(default_factory=list)
    """Every set of labels that it has had."""
    node: str = ""
    since: float = math.inf
    until: float = math.inf
    owners: tuple[ObjectName, ...] = ()
    disruptions: list[Disruption] = field(default_factory=list)

    @property
    def group(self) -> tuple[str, ObjectName]:
        """What it has in common with its replicas and with the pods that replace it."""
        return self.cluster, self.owners[-1] if self.owners else ("Pod", meta.key_of(self.object))

    @property
    def is_addon(self) -> bool:
        return meta.namespace_of(self.object) == "kube-system"

    def was_on(self, nodes: Iterable[str], since: float, until: float) -> bool:
        return self.node in nodes and self.since <= until and since <= self.until


class Inventory:
    """The pods and Services of one run. Pods that followed each other under one name are listed one by one."""

    def __init__(self, run: Run) -> None:
        self.pods: list[SeenPod] = []
        self._services: dict[str, list[Object]] = {}
        for cluster, events in {HUB: run.events, **{name: each.events for name, each in run.members.items()}}.items():
            selected = EVENT_SPOOLING.select(events, ("Pod", "Service", *_BETWEEN))
            self._read(cluster, (event for event in selected if event.observer == "observer"))

    def _read(self, cluster: str, events: Iterable[ObjectEvent]) -> None:
        pods: dict[str, SeenPod] = {}
        owners: dict[ObjectName, ObjectName] = {}
        for event in events:
            obj, key = event.object, meta.key_of(event.object)
            if event.kind == "Pod":
                _follow(pods.setdefault(meta.uid_of(obj), SeenPod(in_world(cluster, key), cluster, obj)), event)
            elif event.kind == "Service":
                self._services.setdefault(in_world(cluster, key), []).append(obj)
            elif owner := _owner_of(obj):
                owners[event.kind, key] = owner
        for pod in pods.values():
            if owner := _owner_of(pod.object):
                pod.owners = (owner, owners[owner]) if owner in owners else (owner,)
        self.pods += pods.values()

    def behind(self, service: str) -> Iterator[SeenPod]:
        """Yields the pods that the Service has selected at any time."""
        cluster, key = split(service)
        selectors = [(each.get("spec") or {}).get("selector") for each in self._services.get(service, ())]
        for pod in self.pods if any(selectors) else ():
            here = pod.cluster == (cluster or HUB) and meta.namespace_of(pod.object) == key.partition("/")[0]
            if here and any(each and each.items() <= labels.items() for each in selectors for labels in pod.labels):
                yield pod

    def short_name(self, service: str) -> str:
        """Returns what its user calls a Service. For one that a member has imported, that is the exported one."""
        namespace, _, name = split(service)[1].partition("/")
        for each in self._services.get(service, ())[-1:]:
            name = meta.labels_of(each).get(IMPORTED_SERVICE, name)
        return name if namespace == "default" else f"{namespace}/{name}"


def _follow(pod: SeenPod, event: ObjectEvent) -> None:
    if disruption := _disruption(pod.object, event):
        pod.disruptions.append(disruption)
    pod.object = event.object
    if (labels := meta.labels_of(event.object)) not in pod.labels:
        pod.labels.append(labels)
    if not pod.node and (node := views.pod_node(event.object)):
        pod.node, pod.since = in_world(pod.cluster, node), event.time
    if event.type == "DELETED" or views.pod_terminal(event.object):
        pod.until = min(pod.until, event.time)


def _disruption(before: Object, event: ObjectEvent) -> Disruption | None:
    """A pod that a rollout deletes, or that finishes its work, loses its readiness in good order."""
    pod = event.object
    if (reason := _eviction_reason(pod)) and not _eviction_reason(before):
        return Disruption(event.time, by_control_plane=reason in _FOR_LOST_NODES)
    if views.pod_ready(pod) or not views.pod_ready(before):
        return None
    if meta.deleting(pod) or views.pod_phase(pod) == "Succeeded":
        return None
    # The node lifecycle controller changes only the condition Ready.
    containers = (pod.get("status") or {}).get("containerStatuses") or ()
    return Disruption(event.time, by_control_plane=all(each.get("ready") for each in containers))


def _eviction_reason(pod: Object) -> str:
    """A drain or an `evict` knows by itself which pods it has evicted."""
    target = meta.condition(pod, "DisruptionTarget") or {}
    reason = str(target.get("reason", "")) if target.get("status") == "True" else ""
    return reason if reason in (*_FOR_LOST_NODES, "TerminationByKubelet") else ""


def _owner_of(obj: Object) -> ObjectName | None:
    owner = meta.controller_of(obj)
    return (owner["kind"], f"{meta.namespace_of(obj)}/{owner['name']}") if owner else None
