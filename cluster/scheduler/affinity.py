"""Rules between pods: pod affinity and anti-affinity, required as a filter and preferred as a score.

The snapshot keeps the counts by domain up to date, so the answer for a node is a look-up.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.scheduler.domain_counts import Query, TermCounts
from cluster.scheduler.filters import EXISTING_ANTI_AFFINITY, FITS, POD_ANTI_AFFINITY, Reasons
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.spreading import SPREAD_LABEL, Spread, required_spreads
from cluster.scheduler.terms import Term

AFFINITY: Reasons = ("node(s) didn't match pod affinity rules",)
ANTI_AFFINITY = POD_ANTI_AFFINITY

Domain = tuple[str, str]
"""(topology key, value)."""


@dataclass(slots=True)
class Constraints:
    """The constraints that the pods on all nodes put on one pod. They hold until the snapshot changes."""

    spreads: list[Spread]
    affinity_counts: list[tuple[str, dict[str, int]]]
    """Of each affinity term: topology key, matching pods by its value."""
    first_of_group: bool
    """No pod matches any affinity term, and the pod matches its own: it may be the first of its kind."""
    forbidden: Mapping[Domain, Reasons]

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
            for domain in node.labels.items():
                if reasons := self.forbidden.get(domain):
                    return reasons
        return FITS


class _Forbidden(Mapping[Domain, Reasons]):
    """The domains from which anti-affinity keeps a pod. Of several reasons the one that was added first counts."""

    def __init__(self) -> None:
        self._by_key: dict[str, list[tuple[Mapping[str, int], Reasons]]] = {}

    def add(self, key: str, values: Mapping[str, int], reasons: Reasons) -> None:
        if values:
            self._by_key.setdefault(key, []).append((values, reasons))

    def get(self, domain: Domain, default: Any = None) -> Any:
        for values, reasons in self._by_key.get(domain[0], ()):
            if domain[1] in values:
                return reasons
        return default

    def __getitem__(self, domain: Domain) -> Reasons:
        reasons: Reasons | None = self.get(domain)
        if reasons is None:
            raise KeyError(domain)
        return reasons

    def __iter__(self) -> Iterator[Domain]:
        return iter({(key, value): 0 for key, found in self._by_key.items() for values, _ in found for value in values})

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __bool__(self) -> bool:
        return bool(self._by_key)


def constraints(pod: PodInfo, snapshot: Snapshot) -> Constraints | None:
    """None if no rule between pods concerns this one: the common case, and quick."""
    affinity = pod.terms.affinity if pod.terms is not None else ()
    anti = pod.terms.anti_affinity if pod.terms is not None else ()
    spreads = required_spreads(pod, snapshot)
    forbidden = _Forbidden()
    for term, values in _selecting(snapshot.repelling_terms, pod, snapshot):
        forbidden.add(term.key, values, EXISTING_ANTI_AFFINITY)
    if not (affinity or anti or spreads or forbidden):
        return None
    for term in anti:
        forbidden.add(term.key, _domains(term, snapshot), ANTI_AFFINITY)
    wanted = [(term.key, _domains(term, snapshot)) for term in affinity]
    first = not any(counts for _, counts in wanted) and all(matches(term, pod, snapshot) for term in affinity)
    return Constraints(spreads, wanted, first, forbidden)


def matches(term: Term, pod: PodInfo, snapshot: Snapshot) -> bool:
    """Whether the term means this pod."""
    labels = snapshot.namespace_labels(pod.namespace) if term.namespace_selector is not None else {}
    return term.selects(pod.namespace, pod.labels, labels)


def _selecting(terms: TermCounts, pod: PodInfo, snapshot: Snapshot) -> list[tuple[Term, dict[str, int]]]:
    """Returns the terms of other pods that mean this one, each with the number of those pods by domain."""
    return [(term, values) for term, values in terms.candidates(pod) if matches(term, pod, snapshot)]


def _domains(term: Term, snapshot: Snapshot) -> dict[str, int]:
    """Returns the number of pods that the term means, by domain. The dict is shared: read only."""
    namespaces, by_labels = set(term.namespaces), term.namespace_selector
    if by_labels is not None:
        namespaces.update(name for name in snapshot.namespaces if by_labels.matches(snapshot.namespace_labels(name)))
    return snapshot.pods_by_domain(Query(term.selector, frozenset(namespaces), term.key)).pods


def preferred_affinity(pod: PodInfo, nodes: Sequence[NodeInfo], snapshot: Snapshot) -> list[int] | None:
    """0 to 100 for each node: the pod's preferred terms by the pods that are there, and what these pods prefer. A
    required affinity of a pod that is there weighs 1."""
    own = pod.terms.preferred if pod.terms is not None else ()
    if not own and not snapshot.attracting_pods:
        return None
    counted = [(term, values) for term in own if (values := _domains(term, snapshot))]
    counted += _selecting(snapshot.attracting, pod, snapshot)
    if not counted:
        return None
    rated = [0] * len(nodes)
    for term, values in counted:
        counts = (values.get(node.labels.get(term.key, ""), 0) for node in nodes)
        rated = [total + term.weight * count for total, count in zip(rated, counts, strict=True)]
    least, most = min(rated), max(rated)
    return [100 * (one - least) // (most - least) if most > least else 0 for one in rated]


__all__ = [
    "AFFINITY",
    "ANTI_AFFINITY",
    "SPREAD_LABEL",
    "Constraints",
    "Domain",
    "constraints",
    "matches",
    "preferred_affinity",
]
