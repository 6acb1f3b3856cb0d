"""Topology spread constraints: how many matching pods each zone, node or other group of nodes has.

With DoNotSchedule a constraint is a filter, with ScheduleAnyway a score (Kubernetes: plugin PodTopologySpread).
"""

import math
from collections.abc import Iterable, Mapping, Sequence, Sized
from dataclasses import dataclass, field

from cluster.api import meta, views
from cluster.api.selectors import Selector
from cluster.api.views import Object
from cluster.scheduler.domain_counts import Query, WithEmptyDomains
from cluster.scheduler.filters import FITS, SPREAD, Reasons
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.terms import with_label_keys

SPREAD_LABEL: Reasons = ("node(s) didn't match pod topology spread constraints (missing required label)",)
DEFAULT_NODE_SKEW, DEFAULT_ZONE_SKEW = 3, 5
"""maxSkew of the constraints, ScheduleAnyway, for pods that have none (Kubernetes: defaultingType System)."""


@dataclass(frozen=True, slots=True)
class Constraint:
    """One of spec.topologySpreadConstraints."""

    key: str
    max_skew: int
    selector: Selector
    min_domains: int
    honor_affinity: bool
    honor_taints: bool

    @classmethod
    def of(cls, found: Object, pod: PodInfo) -> Constraint:
        return cls(
            found["topologyKey"],
            int(found["maxSkew"]),
            with_label_keys(found, pod.labels),
            int(found.get("minDomains") or 1),
            found.get("nodeAffinityPolicy", "Honor") == "Honor",
            found.get("nodeTaintsPolicy", "Ignore") == "Honor",
        )

    def counts_node(self, pod: PodInfo, node: NodeInfo) -> bool:
        """Whether pods on the node count: by default if the pod's node affinity allows it, whatever its taints."""
        if self.honor_affinity and (node.obj is None or not views.node_matches(pod.obj, node.obj)):
            return False
        return not self.honor_taints or not views.untolerated_taint(node.hard_taints, views.tolerations(pod.obj))

    def count(self, pod: PodInfo, node: NodeInfo) -> int:
        """Matching pods on the node, without those that are being deleted."""
        return sum(self.counts_pod(pod, other) for other in node.pods.values())

    def counts_pod(self, pod: PodInfo, other: PodInfo) -> bool:
        return other.namespace == pod.namespace and not other.deleting and self.selector.matches(other.labels)


@dataclass(slots=True)
class Spread:
    """One constraint with DoNotSchedule: how many matching pods each domain has."""

    key: str
    max_skew: int
    self_match: int
    """1 if the pod itself matches."""
    counts: Mapping[str, int] = field(default_factory=dict)
    min_match: int = 0

    def check(self, node: NodeInfo) -> Reasons:
        value = node.labels.get(self.key)
        if value is None:
            return SPREAD_LABEL
        return FITS if self.counts.get(value, 0) + self.self_match - self.min_match <= self.max_skew else SPREAD


def constraints_of(pod: PodInfo, when: str) -> list[Constraint]:
    """`when`: DoNotSchedule or ScheduleAnyway."""
    found = (pod.obj.get("spec") or {}).get("topologySpreadConstraints") or ()
    return [Constraint.of(each, pod) for each in found if each.get("whenUnsatisfiable") == when]


def required_spreads(pod: PodInfo, snapshot: Snapshot) -> list[Spread]:
    """Nodes without the labels of all these constraints count for none of them."""
    constraints = constraints_of(pod, "DoNotSchedule")
    return [_required(constraint, constraints, pod, snapshot) for constraint in constraints]


def _required(constraint: Constraint, among: Sequence[Constraint], pod: PodInfo, snapshot: Snapshot) -> Spread:
    query = _query(constraint, among, pod)
    assert query.counts_node is not None
    domains = snapshot.domains_of((query.key, query.nodes), query.key, query.counts_node)
    found = snapshot.pods_by_domain(query)
    has_minimum = len(found.pods) == len(domains) >= constraint.min_domains
    self_match = 1 if constraint.selector.matches(pod.labels) else 0
    counts = WithEmptyDomains(found.pods, domains)
    return Spread(constraint.key, constraint.max_skew, self_match, counts, min(found.sizes) if has_minimum else 0)


def _query(constraint: Constraint, among: Sequence[Constraint], pod: PodInfo) -> Query:
    keys = frozenset(each.key for each in among)

    def counts_node(node: NodeInfo) -> bool:
        return node.labels.keys() >= keys and constraint.counts_node(pod, node)

    nodes = (pod.static_filter_key, constraint.honor_affinity, constraint.honor_taints, keys)
    return Query(constraint.selector, frozenset((pod.namespace,)), constraint.key, False, nodes, counts_node)


def preferred_spread(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """0 to 100 for each node: the fewer matching pods its domains have, the better."""
    constraints = constraints_of(pod, "ScheduleAnyway")
    if not constraints:
        return None
    eligible = {node.name for node in _with_labels(constraints, nodes)}
    rated = [0.0] * len(nodes)
    for constraint in constraints:
        pods = snapshot.pods_by_domain(_query(constraint, constraints, pod)).pods
        values = (node.labels[constraint.key] for node in nodes if node.name in eligible)
        domains = {value: pods.get(value, 0) for value in values}
        _add(rated, [domains.get(node.labels.get(constraint.key, "")) for node in nodes], domains, constraint.max_skew)
    return _normalized([total if node.name in eligible else None for node, total in zip(nodes, rated, strict=True)])


def default_spread(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """The same for pods without constraints of their own: few pods of one controller on a node, and in a zone."""
    if not pod.owner or (pod.obj.get("spec") or {}).get("topologySpreadConstraints"):
        return None
    zones = {zone: snapshot.zone_pods.get((pod.owner, zone), 0) for zone in snapshot.zone_sizes}
    if not any(zones.values()):
        return None
    zones.pop("", None)
    # Most nodes are alike in both counts, so each pair is rated once.
    pairs = [(node.owners.get(pod.owner, 0), node.zone) for node in nodes]
    distinct = list(dict.fromkeys(pairs))
    rated = [0.0] * len(distinct)
    _add(rated, [count for count, _ in distinct], nodes, DEFAULT_NODE_SKEW)
    if zones:
        _add(rated, [zones.get(zone) for _, zone in distinct], {zone for _, zone in distinct}, DEFAULT_ZONE_SKEW)
    scores = dict(zip(distinct, _normalized(rated), strict=True))
    return [scores[pair] for pair in pairs]


def nearest(pod: PodInfo, nodes: Iterable[NodeInfo], snapshot: Snapshot) -> NodeInfo:
    """Returns the node that lets the pods of its controller end up closest together, or else the first one.

    A rollout ends the newest old pod first. So a new pod in its zone leaves room there for the next one."""
    newest: dict[str, float] = {}
    for constraint in (*constraints_of(pod, "DoNotSchedule"), *constraints_of(pod, "ScheduleAnyway")):
        for node, other in snapshot.candidates(constraint.selector):
            if other.owner != pod.owner and constraint.counts_pod(pod, other):
                created = meta.parse_time(other.obj["metadata"]["creationTimestamp"])
                newest[node.zone] = max(created, newest.get(node.zone, 0.0))

    def rank(node: NodeInfo) -> tuple[int, int, float, str, str]:
        in_zone = snapshot.zone_pods.get((pod.owner, node.zone), 0)
        return -node.owners.get(pod.owner, 0), -in_zone, -newest.get(node.zone, 0.0), node.zone, node.name

    return min(nodes, key=rank)


def _add(rated: list[float], counts: Sequence[int | None], domains: Sized, max_skew: int) -> None:
    """One constraint's share for each node. With many domains it weighs more, since its counts are smaller."""
    weight = math.log(len(domains) + 2)
    for index, count in enumerate(counts):
        if count is not None:
            rated[index] += count * weight + max_skew - 1


def _normalized(rated: Sequence[float | None]) -> list[int]:
    """None, for a node without a label, is rated 0."""
    sums = [None if total is None else math.floor(total + 0.5) for total in rated]
    known = [total for total in sums if total is not None]
    most, least = max(known, default=0), min(known, default=0)
    return [0 if total is None else 100 * (most + least - total) // most if most else 100 for total in sums]


def _with_labels(constraints: Sequence[Constraint], nodes: Iterable[NodeInfo]) -> list[NodeInfo]:
    keys = {constraint.key for constraint in constraints}
    return [node for node in nodes if node.labels.keys() >= keys]
