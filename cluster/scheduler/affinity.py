"""Rules between pods: pod affinity and anti-affinity, required as a filter and preferred as a score.

What concerns all nodes is counted once per pod; the answer per node is then a look-up.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cluster.scheduler.filters import EXISTING_ANTI_AFFINITY, FITS, POD_ANTI_AFFINITY, SPREAD, Reasons
from cluster.scheduler.snapshot import NodeInfo, PodInfo, Snapshot
from cluster.scheduler.spreading import SPREAD_LABEL, Spread, required_spreads
from cluster.scheduler.terms import Term

AFFINITY: Reasons = ("node(s) didn't match pod affinity rules",)
ANTI_AFFINITY = POD_ANTI_AFFINITY

Domain = tuple[str, str]
"""(topology key, value)."""


@dataclass(slots=True)
class Constraints:
    """What the pods on all nodes mean for one pod."""

    spreads: list[Spread]
    affinity_counts: list[tuple[str, dict[str, int]]]
    """Of each affinity term: topology key, matching pods by its value."""
    first_of_group: bool
    """No pod matches any affinity term, and the pod matches its own: it may be the first of its kind."""
    forbidden: dict[Domain, Reasons]

    def check_spreads(self, node: NodeInfo) -> Reasons:
        for spread in self.spreads:
            if reasons := spread.check(node):
                return reasons
        return FITS

    def check_affinity(self, node: NodeInfo) -> Reasons:
        for key, counts in self.affinity_counts:
            value = node.labels.get(key)
            if value is None or not (counts.get(value) or self.first_of_group):
                return AFFINITY
        if self.forbidden:
            for key, value in node.labels.items():
                if (key, value) in self.forbidden:
                    return self.forbidden[(key, value)]
        return FITS


def constraints(pod: PodInfo, snapshot: Snapshot) -> Constraints | None:
    """None if no rule between pods concerns this one: the common case, and quick."""
    affinity = pod.terms.affinity if pod.terms is not None else ()
    anti = pod.terms.anti_affinity if pod.terms is not None else ()
    spreads = required_spreads(pod, snapshot)
    forbidden = _repelled(pod, snapshot)
    if not (affinity or anti or spreads or forbidden):
        return None
    for term in anti:
        for node, _ in _matching(term, snapshot):
            if term.key in node.labels:
                forbidden.setdefault((term.key, node.labels[term.key]), ANTI_AFFINITY)
    wanted = [(term.key, _domains(term, snapshot)) for term in affinity]
    first = not any(counts for _, counts in wanted) and all(matches(term, pod, snapshot) for term in affinity)
    return Constraints(spreads, wanted, first, forbidden)


def matches(term: Term, pod: PodInfo, snapshot: Snapshot) -> bool:
    """Whether the term means this pod."""
    labels = snapshot.namespace_labels(pod.namespace) if term.namespace_selector is not None else {}
    return term.selects(pod.namespace, pod.labels, labels)


def _repelled(pod: PodInfo, snapshot: Snapshot) -> dict[Domain, Reasons]:
    """Domains whose pods have anti-affinity against this one."""
    found: dict[Domain, Reasons] = {}
    for other in snapshot.anti_affinity_pods.values():
        node = snapshot.nodes.get(other.node)
        if node is None or other.terms is None:
            continue
        for term in other.terms.anti_affinity:
            if term.key in node.labels and matches(term, pod, snapshot):
                found[(term.key, node.labels[term.key])] = EXISTING_ANTI_AFFINITY
    return found


def _matching(term: Term, snapshot: Snapshot) -> Iterator[tuple[NodeInfo, PodInfo]]:
    return ((node, other) for node, other in snapshot.candidates(term.selector) if matches(term, other, snapshot))


def _domains(term: Term, snapshot: Snapshot) -> dict[str, int]:
    counts: dict[str, int] = {}
    for node, _ in _matching(term, snapshot):
        value = node.labels.get(term.key)
        if value is not None:
            counts[value] = counts.get(value, 0) + 1
    return counts


def preferred_affinity(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """0 to 100 for each node: the pod's preferred terms by the pods that are there, and what these pods prefer. A
    required affinity of a pod that is there weighs 1."""
    own = pod.terms.preferred if pod.terms is not None else ()
    if not own and not snapshot.attracting_pods:
        return None
    sums: dict[Domain, int] = {}
    for term in own:
        for node, _ in _matching(term, snapshot):
            _weigh(sums, term, node)
    for other in snapshot.attracting_pods.values():
        there = snapshot.nodes.get(other.node)
        if there is None or other.terms is None:
            continue
        for term in (*other.terms.affinity, *other.terms.preferred):
            if matches(term, pod, snapshot):
                _weigh(sums, term, there)
    if not sums:
        return None
    keys = dict.fromkeys(key for key, _ in sums)
    rated = [sum(sums.get((key, node.labels.get(key, "")), 0) for key in keys) for node in nodes]
    least, most = min(rated), max(rated)
    return [100 * (one - least) // (most - least) if most > least else 0 for one in rated]


def _weigh(sums: dict[Domain, int], term: Term, node: NodeInfo) -> None:
    value = node.labels.get(term.key)
    if value is not None:
        sums[(term.key, value)] = sums.get((term.key, value), 0) + term.weight


__all__ = [
    "AFFINITY",
    "ANTI_AFFINITY",
    "SPREAD",
    "SPREAD_LABEL",
    "Constraints",
    "Domain",
    "Spread",
    "Term",
    "constraints",
    "matches",
    "preferred_affinity",
]
