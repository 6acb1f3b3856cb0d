"""Terms of pod affinity and anti-affinity, parsed once per pod."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api import selectors
from cluster.api.selectors import Requirement, Selector
from cluster.api.views import Object

REQUIRED, PREFERRED = (
    "requiredDuringSchedulingIgnoredDuringExecution",
    "preferredDuringSchedulingIgnoredDuringExecution",
)


@dataclass(frozen=True, slots=True)
class Term:
    """One PodAffinityTerm: pods of these namespaces with these labels, counted by a label of their nodes."""

    selector: Selector
    namespaces: tuple[str, ...]
    namespace_selector: Selector | None
    """Further namespaces, by their labels."""
    key: str
    weight: int = 1

    @classmethod
    def of(cls, term: Object, namespace: str, labels: Mapping[str, str], weight: int = 1) -> Term:
        """`namespace`, `labels`: those of the pod that has the term."""
        chosen = term.get("namespaceSelector")
        listed = tuple(term.get("namespaces") or ())
        return cls(
            with_label_keys(term, labels),
            listed if listed or chosen is not None else (namespace,),
            None if chosen is None else selectors.from_label_selector(chosen),
            term["topologyKey"],
            weight,
        )

    def selects(self, namespace: str, labels: Mapping[str, str], namespace_labels: Mapping[str, str]) -> bool:
        """Whether a pod with this namespace and these labels is meant."""
        by_labels = self.namespace_selector is not None and self.namespace_selector.matches(namespace_labels)
        return (by_labels or namespace in self.namespaces) and self.selector.matches(labels)


@dataclass(frozen=True, slots=True)
class PodTerms:
    """All terms of one pod."""

    affinity: tuple[Term, ...]
    anti_affinity: tuple[Term, ...]
    preferred: tuple[Term, ...]
    """Those of preferred anti-affinity have negative weights."""

    @property
    def by_namespace_labels(self) -> bool:
        """Whether the labels of namespaces matter."""
        terms = (*self.affinity, *self.anti_affinity, *self.preferred)
        return any(t.namespace_selector is not None and not t.namespace_selector.everything for t in terms)


def pod_terms(affinity: Object, namespace: str, labels: Mapping[str, str]) -> PodTerms | None:
    """`affinity`: the pod's spec.affinity. None if it says nothing about other pods."""
    near, far = affinity.get("podAffinity") or {}, affinity.get("podAntiAffinity") or {}
    if not near and not far:
        return None

    def required(found: Object) -> tuple[Term, ...]:
        return tuple(Term.of(term, namespace, labels) for term in found.get(REQUIRED) or ())

    def preferred(found: Object, sign: int) -> tuple[Term, ...]:
        weighted: Sequence[Any] = found.get(PREFERRED) or ()
        return tuple(
            Term.of(each["podAffinityTerm"], namespace, labels, sign * int(each["weight"])) for each in weighted
        )

    return PodTerms(required(near), required(far), (*preferred(near, 1), *preferred(far, -1)))


def with_label_keys(term: Object, labels: Mapping[str, str]) -> Selector:
    """The labelSelector, narrowed to pods that have the same value of matchLabelKeys as these labels, and another one
    of mismatchLabelKeys."""
    selector = selectors.from_label_selector(term.get("labelSelector"))
    same = [Requirement(key, "In", (labels[key],)) for key in term.get("matchLabelKeys") or () if key in labels]
    other = [Requirement(key, "NotIn", (labels[key],)) for key in term.get("mismatchLabelKeys") or () if key in labels]
    if not same and not other:
        return selector
    return Selector((*selector.requirements, *same, *other), selector.nothing)
