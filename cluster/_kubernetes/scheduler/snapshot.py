"""Nodes and the pods on them as the scheduler counts them, assumed ones at once: facts worked out when they change."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from cluster._kubernetes.api import meta, views
from cluster._kubernetes.api.core.volume_views import claims_of
from cluster._kubernetes.api.selectors import Selector
from cluster._kubernetes.api.views import Object
from cluster._kubernetes.scheduler.domain_counts import DomainCounts, NodeTest, Query, QueryCounts, TermCounts, tally
from cluster._kubernetes.scheduler.label_index import LabelIndex
from cluster._kubernetes.scheduler.reservations import Reservations
from cluster._kubernetes.scheduler.terms import PodTerms, pod_terms

DEFAULT_CPU = 100
"""Scores reckon this many thousandths of a core for a container that requests none (Kubernetes:
DefaultMilliCPURequest)."""
DEFAULT_MEMORY = 200 * 1024 * 1024
MAX_DOMAIN_LISTS = 64
_SPREAD_OWNERS = ("ReplicaSet", "StatefulSet", "ReplicationController")
UNSCHEDULABLE: Mapping[str, str] = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}


class ObjectReader(Protocol):
    """Other objects that decisions depend on: budgets, namespaces, claims, volumes and their classes."""

    def get(self, kind: str, namespace: str, name: str) -> Any: ...

    def list(self, kind: str) -> Any: ...


class NoObjects:
    """There are none."""

    def get(self, kind: str, namespace: str, name: str) -> None:
        return None

    def list(self, kind: str) -> tuple[Object, ...]:
        return ()


NO_OBJECTS = NoObjects()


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


class Snapshot:
    """All nodes with their pods. A pod counts on its node from `assume` or from the first watch event that shows it
    bound, until it is removed, forgotten, or has run to its end."""

    def __init__(self, objects: ObjectReader = NO_OBJECTS) -> None:
        self.objects = objects
        self.names: list[str] = []
        """Of the nodes that exist, sorted."""
        self.zone_sizes: dict[str, int] = {}
        """Nodes by zone; "" for those without one."""
        self.zone_pods: dict[tuple[str, str], int] = {}
        """`NodeInfo.owners`, summed by owner and zone."""
        self.domains: dict[tuple[Any, ...], dict[str, int]] = {}
        """The domains of spread constraints, each with its number of nodes."""
        self._domain_rules: dict[tuple[Any, ...], tuple[str, NodeTest]] = {}
        self._queries = QueryCounts()
        self.repelling_terms = TermCounts()
        """The required anti-affinity of the pods on existing nodes."""
        self.attracting = TermCounts()
        """Their affinity, and their preferred anti-affinity."""
        self.namespaces: dict[str, int] = {}
        """The number of pods on existing nodes in each namespace."""
        self.claim_users: dict[tuple[str, str], dict[str, int]] = {}
        """The keys of those pods by the namespace and name of each claim that they use."""
        self._nodes: dict[str, NodeInfo] | None = None
        self._labels = LabelIndex()
        self.anti_affinity_pods: dict[str, PodInfo] = {}
        """Pods on nodes that have required anti-affinity, by key."""
        self.attracting_pods: dict[str, PodInfo] = {}
        """Pods on nodes that have affinity, or preferred anti-affinity, by key."""
        self.by_namespace_labels = False
        """Whether any pod has had a term that selects namespaces by their labels."""
        self.reservations = Reservations()
        self.image_nodes: dict[str, int] = {}
        """On how many nodes an image is, by name."""
        self.nominated: dict[str, dict[str, PodInfo]] = {}
        """Pods for which room is being made, by node and key."""
        self._nominations: dict[str, str] = {}
        self._priorities: dict[int, int] = {}
        """How many pods on nodes have each priority."""
        self._all: dict[str, NodeInfo] = {}
        self._pods: dict[str, PodInfo] = {}
        self._assumed: dict[str, str] = {}

    @property
    def nodes(self) -> dict[str, NodeInfo]:
        """Nodes that exist, sorted by name."""
        if self._nodes is None:
            self._nodes = {name: self._all[name] for name in self.names}
        return self._nodes

    def candidates(self, selector: Selector) -> Iterator[tuple[NodeInfo, PodInfo]]:
        """The pods on existing nodes that the selector matches, and maybe some more."""
        keys = self._labels.candidates(selector)
        for key in self._pods if keys is None else keys:
            pod = self._pods[key]
            node = self._all[pod.node]
            if node.obj is not None and key in node.pods:
                yield node, pod

    def pods_by_domain(self, query: Query) -> DomainCounts:
        return self._queries.answer(query, self.candidates(query.selector))

    def domains_of(self, name: tuple[Any, ...], key: str, counts_node: NodeTest) -> Mapping[str, int]:
        """Returns the values of the label `key` on the nodes that count. `name` identifies the other two arguments."""
        if name not in self.domains:
            if len(self.domains) >= MAX_DOMAIN_LISTS:
                oldest = next(iter(self.domains))
                del self.domains[oldest], self._domain_rules[oldest]
            self._domain_rules[name] = key, counts_node
            self.domains[name] = Counter(node.labels[key] for node in self.nodes.values() if counts_node(node))
        return self.domains[name]

    def set_node(self, node: Object) -> None:
        name = meta.name_of(node)
        info = self._all.setdefault(name, NodeInfo(name))
        if info.obj is None:
            insort(self.names, name)
            self._nodes = None
        else:
            self._count_node(info, -1)
        info.set(node)
        self._count_node(info, 1)

    def remove_node(self, name: str) -> None:
        """Its pods are kept in mind, should it come back before they are gone."""
        info = self.nodes.pop(name, None)
        if info is not None:
            del self.names[bisect_left(self.names, name)]
            self._count_node(info, -1)
            info.obj, info.images = None, {}
            self._drop_if_empty(info)

    def set_pod(self, pod: Object) -> None:
        """A pod as the watch shows it. One that is not bound leaves an assumed one as it is."""
        key = meta.key_of(pod)
        if not views.pod_node(pod):
            if self._assumed.get(key) != meta.uid_of(pod):
                self.remove_pod(key)
            return
        known = self._pods.get(key)
        if known is not None and not views.pod_terminal(pod) and _counts_alike(known.obj, pod):
            known.obj = pod
            self._assumed.pop(key, None)
            pods = self._all[known.node].pods
            pods[key] = pods.pop(key)  # preemption breaks ties by the order of the pods' last changes
            return
        self.remove_pod(key)
        if not views.pod_terminal(pod):
            self._add(PodInfo.of(pod))

    def remove_pod(self, key: str) -> None:
        self._assumed.pop(key, None)
        info = self._pods.pop(key, None)
        if info is not None:
            node = self._all[info.node]
            self.take_out(info)
            self._labels.remove(key, info.labels)
            left = self._priorities[info.priority] - 1
            if left:
                self._priorities[info.priority] = left
            else:
                del self._priorities[info.priority]
            self._drop_if_empty(node)

    def assume(self, pod: PodInfo, node: str) -> None:
        """It counts on `node` at once, until the watch says otherwise, or `forget`."""
        self.remove_pod(pod.key)
        pod.node = node
        self._add(pod)
        self._assumed[pod.key] = pod.uid

    def forget(self, key: str, uid: str) -> None:
        """The binding did not happen. Nothing is done once the watch has shown the pod on a node."""
        if self._assumed.get(key) == uid:
            self.remove_pod(key)

    def is_assumed(self, key: str, uid: str) -> bool:
        return self._assumed.get(key) == uid

    def placed(self, key: str) -> PodInfo | None:
        """The pod that counts on a node, assumed or bound."""
        return self._pods.get(key)

    def namespace_labels(self, namespace: str) -> Mapping[str, str]:
        found = self.objects.get("Namespace", "", namespace)
        return meta.labels_of(found) if found is not None else {}

    def has_priority_below(self, priority: int) -> bool:
        """Whether any pod on a node has a lower one."""
        return any(each < priority for each in self._priorities)

    # ── trying out ───────────────────────────────────────────────────────────────────────────────────────────

    def take_out(self, info: PodInfo) -> None:
        """As if the pod were not there, until `put_back`."""
        self._all[info.node].remove(info)
        self._count_pod(info, -1)
        if info.terms is not None:
            self.anti_affinity_pods.pop(info.key, None)
            self.attracting_pods.pop(info.key, None)

    def put_back(self, info: PodInfo) -> None:
        self._all[info.node].add(info)
        self._count_pod(info, 1)
        if info.terms is not None:
            if info.terms.anti_affinity:
                self.anti_affinity_pods[info.key] = info
            if info.terms.affinity or info.terms.preferred:
                self.attracting_pods[info.key] = info

    # ── nominations ──────────────────────────────────────────────────────────────────────────────────────────

    def nominate(self, pod: PodInfo, node: str) -> None:
        """Room is being made for the pod there. "": no longer."""
        self.drop_nomination(pod.key)
        if node:
            self._nominations[pod.key] = node
            self.nominated.setdefault(node, {})[pod.key] = pod

    def drop_nomination(self, key: str) -> None:
        node = self._nominations.pop(key, None)
        if node is not None:
            del self.nominated[node][key]
            if not self.nominated[node]:
                del self.nominated[node]

    def nominated_node(self, key: str) -> str:
        """ "" if none."""
        return self._nominations.get(key, "")

    def _add(self, info: PodInfo) -> None:
        if info.node not in self._all:
            self._all[info.node] = NodeInfo(info.node)
        self._pods[info.key] = info
        self._labels.add(info.key, info.labels)
        self._priorities[info.priority] = self._priorities.get(info.priority, 0) + 1
        self.put_back(info)
        if info.terms is not None and info.terms.by_namespace_labels:
            self.by_namespace_labels = True

    def _count_pod(self, pod: PodInfo, sign: int) -> None:
        node = self._all[pod.node]
        if node.obj is None:
            return
        if pod.owner and not pod.deleting:
            tally(self.zone_pods, (pod.owner, node.zone), sign)
        tally(self.namespaces, pod.namespace, sign)
        self._queries.count(node, pod, sign)
        if pod.terms is not None:
            self.repelling_terms.count(node, pod.terms.anti_affinity, sign)
            self.attracting.count(node, (*pod.terms.affinity, *pod.terms.preferred), sign)
        for claim in pod.claims:
            users = self.claim_users.setdefault((pod.namespace, claim), {})
            tally(users, pod.key, sign)
            if not users:
                del self.claim_users[pod.namespace, claim]

    def _count_node(self, info: NodeInfo, sign: int) -> None:
        for rule, (key, counts_node) in self._domain_rules.items():
            if counts_node(info):
                tally(self.domains[rule], info.labels[key], sign)
        tally(self.zone_sizes, info.zone, sign)
        for pod in info.pods.values():
            self._count_pod(pod, sign)
        for name in info.images:
            self.image_nodes[name] = self.image_nodes.get(name, 0) + sign

    def _drop_if_empty(self, info: NodeInfo) -> None:
        if info.obj is None and not info.pods:
            self._all.pop(info.name, None)


def _counts_alike(old: Object, new: Object) -> bool:
    """Returns whether two versions of a pod have the same PodInfo, as after most changes of the status."""
    before, after = old["metadata"], new["metadata"]
    return (
        all(before.get(name) == after.get(name) for name in ("uid", "labels", "ownerReferences", "deletionTimestamp"))
        and old.get("spec") == new.get("spec")
        and not is_resized(old, new)
    )


def _has_desired_resources(pod: Object) -> bool:
    actual = views.actual_resources(pod)
    return not actual or actual.items() <= views.desired_resources(pod).items()


def is_resized(old: Object, new: Object) -> bool:
    """Returns whether the pod reserves other amounts than before."""
    if old.get("spec") == new.get("spec") and _has_desired_resources(old) and _has_desired_resources(new):
        return False
    return views.reserved_requests(old) != views.reserved_requests(new)
