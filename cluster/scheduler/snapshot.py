"""Nodes and the pods on them as the scheduler counts them, assumed ones at once: facts worked out when they change."""

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Protocol

from cluster.api import meta, views
from cluster.api.selectors import Selector
from cluster.api.views import Object
from cluster.scheduler.domain_counts import DomainCounts, NodeTest, Query, QueryCounts, TermCounts, tally
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.label_index import LabelIndex
from cluster.scheduler.reservations import Reservations

MAX_DOMAIN_LISTS = 64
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
