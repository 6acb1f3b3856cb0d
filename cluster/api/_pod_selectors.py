"""Reads the text with which targets, conditions and checks name pods: [NAMESPACE/]KEY=VALUE[,KEY=VALUE...].

A plus may stand for the comma, because a comma separates targets. `NAMESPACE/` alone means all pods there. A prefix
with a dot belongs to the label's key, as in `example.com/app=web`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api.meta import labels_of, namespace_of
from cluster.api.selectors import Selector, parse_label_selector


@dataclass(frozen=True, slots=True)
class PodSelector:
    """Selects pods by their labels, in one namespace, or in all if `namespace` is empty."""

    namespace: str
    labels: Selector

    def selects(self, namespace: str, labels: Mapping[str, str]) -> bool:
        return self.namespace in ("", namespace) and self.labels.matches(labels)

    def matches(self, obj: Mapping[str, Any]) -> bool:
        return self.selects(namespace_of(obj), labels_of(obj))


def split_namespace(text: str) -> tuple[str, str]:
    """Returns the namespace that the text begins with ("" if none), and the rest."""
    namespace, slash, rest = text.partition("/")
    return (namespace, rest) if slash and "=" not in namespace and "." not in namespace else ("", text)


def parse_pods(text: str, default_namespace: str = "") -> PodSelector:
    """Raises StatusError if the labels are no label selector."""
    namespace, labels = split_namespace(text)
    return PodSelector(namespace or default_namespace, parse_label_selector(labels.replace("+", ",")))
