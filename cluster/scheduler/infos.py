"""What the scheduler works out once about each pod and each node: `PodInfo` and `NodeInfo`, as in kube-scheduler."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta, views
from cluster.api.core.volume_views import claims_of
from cluster.api.views import Object
from cluster.scheduler.terms import PodTerms, pod_terms

DEFAULT_CPU = 100
"""Scores reckon this many thousandths of a core for a container that requests none (Kubernetes:
DefaultMilliCPURequest)."""
DEFAULT_MEMORY = 200 * 1024 * 1024
_SPREAD_OWNERS = ("ReplicaSet", "StatefulSet", "ReplicationController")


@dataclass(slots=True)
class PodInfo:
    """What scheduling needs to know of one pod. cpu in thousandths, memory in bytes, `other` resources in units."""

    key: str
    uid: str
    namespace: str
    node: str
    obj: Object
    labels: Mapping[str, str]
    priority: int
    cpu: int
    memory: int
    other: Mapping[str, int]
    ports: list[tuple[str, str, int]]
    owner: str
    """The uid of its controller, or "" if it has none whose pods are spread by default."""
    deleting: bool
    image_names: list[str]
    terms: PodTerms | None
    """Its affinity and anti-affinity to other pods."""
    claims: tuple[str, ...]
    """Names of the PersistentVolumeClaims that it uses."""
    static_filter_key: str
    """Equal for pods that every static filter treats alike."""
    only_nodes: tuple[str, ...] | None
    """The only nodes that its required affinity names, None if it names none (DaemonSet pods name one)."""
    default_cpu: int = field(init=False)
    """The amount that scores add to `cpu` for containers that state no request."""
    default_memory: int = field(init=False)

    def __post_init__(self) -> None:
        self.default_cpu, self.default_memory = _default_requests(self.obj)

    @classmethod
    def of(cls, pod: Object) -> PodInfo:
        spec = pod.get("spec") or {}
        requests = views.reserved_requests(pod)
        owner = meta.controller_of(pod)
        affinity = spec.get("affinity") or {}
        node_affinity = affinity.get("nodeAffinity")
        namespace, labels = meta.namespace_of(pod), meta.labels_of(pod)
        shape = (spec.get("nodeSelector"), node_affinity, spec.get("tolerations"), spec.get("nodeName"))
        return cls(
            key=meta.key_of(pod),
            uid=meta.uid_of(pod),
            namespace=namespace,
            node=spec.get("nodeName") or "",
            obj=pod,
            labels=labels,
            priority=int(spec.get("priority") or 0),
            cpu=requests.pop("cpu", 0),
            memory=requests.pop("memory", 0),
            other={name: amount for name, amount in requests.items() if amount},
            ports=views.host_ports(pod),
            owner=owner["uid"] if owner and owner.get("kind") in _SPREAD_OWNERS else "",
            deleting=meta.deleting(pod),
            image_names=[str(c.get("image", "")) for c in (*views.init_containers(pod), *views.containers(pod))],
            terms=pod_terms(affinity, namespace, labels) if affinity else None,
            claims=tuple(use.claim for use in claims_of(pod)),
            static_filter_key=repr(shape),
            only_nodes=_named_nodes(node_affinity) if node_affinity else None,
        )


def _default_requests(pod: Object) -> tuple[int, int]:
    """Returns the cpu and memory that the pod would request in addition if missing requests had their defaults."""
    spec = pod.get("spec") or {}

    def requests(container: Object) -> Object:
        return (container.get("resources") or {}).get("requests") or {}

    if not spec.get("initContainers") and not spec.get("resources"):  # the common case, in which requests just add up
        stated = [requests(container) for container in views.containers(pod)]
        return DEFAULT_CPU * sum("cpu" not in r for r in stated), DEFAULT_MEMORY * sum(
            "memory" not in r for r in stated
        )
    defaults = {"cpu": f"{DEFAULT_CPU}m", "memory": str(DEFAULT_MEMORY)}
    filled = {
        name: [{**each, "resources": {"requests": {**defaults, **requests(each)}}} for each in spec.get(name) or ()]
        for name in ("containers", "initContainers")
    }
    before, after = views.pod_requests(pod), views.pod_requests({**pod, "spec": {**spec, **filled}})
    return after.get("cpu", 0) - before.get("cpu", 0), after.get("memory", 0) - before.get("memory", 0)


def _named_nodes(node_affinity: Mapping[str, Any]) -> tuple[str, ...] | None:
    """Nodes named by metadata.name in every required term, None as soon as one term names none."""
    required = node_affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or {}
    names: dict[str, None] = {}
    terms = required.get("nodeSelectorTerms") or ()
    for term in terms:
        found = [f for f in term.get("matchFields") or () if f["key"] == "metadata.name" and f["operator"] == "In"]
        if not found:
            return None
        names.update(dict.fromkeys(found[0]["values"]))
    return tuple(sorted(names)) if terms else None


@dataclass(slots=True)
class NodeInfo:
    """One node with its room. `obj` is None while only pods of it are known (their watch may be ahead)."""

    name: str
    obj: Object | None = None
    version: int = 0
    """Goes up when anything but its pods changes: static verdicts hold for one version."""
    labels: Mapping[str, str] = field(default_factory=dict)
    zone: str = ""
    unschedulable: bool = False
    hard_taints: tuple[Object, ...] = ()
    soft_taints: tuple[Object, ...] = ()
    images: Mapping[str, int] = field(default_factory=dict)
    """Size in bytes by each name that the image has."""
    cpu: int = 0
    memory: int = 0
    max_pods: int = 0
    other: Mapping[str, int] = field(default_factory=dict)
    pods: dict[str, PodInfo] = field(default_factory=dict)
    used_cpu: int = 0
    used_memory: int = 0
    used_other: dict[str, int] = field(default_factory=dict)
    scored_cpu: int = 0
    """The requested CPU, in which a container without a request counts as DEFAULT_CPU."""
    scored_memory: int = 0
    owners: dict[str, int] = field(default_factory=dict)
    """Pods that are not being deleted, by the uid of their controller."""
    ports: list[tuple[str, str, int]] = field(default_factory=list)

    def set(self, node: Object) -> None:
        allocatable = views.node_allocatable(node)
        self.obj = node
        self.version += 1
        self.labels = meta.labels_of(node)
        self.zone = views.node_zone(node)
        self.unschedulable = views.node_unschedulable(node)
        taints = views.taints(node)
        self.hard_taints = tuple(t for t in taints if t.get("effect") in ("NoSchedule", "NoExecute"))
        self.soft_taints = tuple(t for t in taints if t.get("effect") == "PreferNoSchedule")
        images = (node.get("status") or {}).get("images") or ()
        self.images = {name: int(i.get("sizeBytes", 0)) for i in images for name in i.get("names") or ()}
        self.cpu = allocatable.pop("cpu", 0)
        self.memory = allocatable.pop("memory", 0)
        self.max_pods = allocatable.pop("pods", 0)
        self.other = allocatable

    def add(self, pod: PodInfo) -> None:
        self.pods[pod.key] = pod
        self._count(pod, 1)

    def remove(self, pod: PodInfo) -> None:
        del self.pods[pod.key]
        self._count(pod, -1)

    def _count(self, pod: PodInfo, sign: int) -> None:
        self.used_cpu += sign * pod.cpu
        self.used_memory += sign * pod.memory
        self.scored_cpu += sign * (pod.cpu + pod.default_cpu)
        self.scored_memory += sign * (pod.memory + pod.default_memory)
        for name, amount in pod.other.items():
            self.used_other[name] = self.used_other.get(name, 0) + sign * amount
        if pod.owner and not pod.deleting:
            self.owners[pod.owner] = self.owners.get(pod.owner, 0) + sign
            if not self.owners[pod.owner]:
                del self.owners[pod.owner]
        for port in pod.ports:
            if sign > 0:
                self.ports.append(port)
            else:
                self.ports.remove(port)
