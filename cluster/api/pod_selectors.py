"""Reads the text with which targets, conditions and checks name pods: [NAMESPACE/]KEY=VALUE[,KEY=VALUE...].

A plus may stand for the comma, because a comma separates targets. `NAMESPACE/` alone means all pods there. A prefix
with a dot belongs to the label's key, as in `example.com/app=web`. `!=` negates a term, and the value `*` stands for
any. A key that begins with a dot is a field of the pod, as in `.status.phase=Running` or `.metadata.annotations.KEY=V`.
`.controller.kind` and `.controller.name` are those of the owner that controls the pod, and `.deployment` names the
Deployment behind its ReplicaSet.
A semicolon joins such texts to one that selects the pods of all of them, as in `shop/app=web;bank/app=web`.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api.meta import annotations_of, controller_of, labels_of, namespace_of
from cluster.api.selectors import Requirement, Selector, field_text, parse_label_selector

TERM = r"[-a-zA-Z0-9_./]+!?=(?:\*|[-a-zA-Z0-9_.]*)"
"""A regular expression for one KEY=VALUE."""
ANNOTATION = ".metadata.annotations."
_CONTROLLER = ".controller."


@dataclass(frozen=True, slots=True)
class PodSelector:
    """Selects pods by their labels, in one namespace, or in all if `namespace` is empty."""

    namespace: str
    labels: Selector
    fields: Selector = Selector()
    alternatives: tuple[PodSelector, ...] = ()
    """If there are any, a pod must also match one of these."""

    def selects(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Returns whether a pod there with these labels could match, whatever its fields are."""
        if self.alternatives and not any(each.selects(namespace, labels) for each in self.alternatives):
            return False
        return self.namespace in ("", namespace) and self.labels.matches(labels)

    def matches(self, obj: Mapping[str, Any]) -> bool:
        if not self.selects(namespace_of(obj), labels_of(obj)):
            return False
        if self.alternatives and not any(each.matches(obj) for each in self.alternatives):
            return False
        values = ((each.key, _field(obj, each.key)) for each in self.fields.requirements)
        return self.fields.matches({key: value for key, value in values if value is not None})


def _field(obj: Mapping[str, Any], key: str) -> str | None:
    if key.startswith(ANNOTATION):
        return annotations_of(obj).get(key.removeprefix(ANNOTATION))
    if key.startswith(_CONTROLLER):
        return (controller_of(obj) or {}).get(key.removeprefix(_CONTROLLER))
    if key == ".deployment":
        return _deployment_of(obj)
    return field_text(obj, key[1:])


def _deployment_of(pod: Mapping[str, Any]) -> str | None:
    """A Deployment names each ReplicaSet after itself and the hash that the pods carry as a label."""
    owner, ending = controller_of(pod) or {}, f"-{labels_of(pod).get('pod-template-hash', '')}"
    name = str(owner.get("name", ""))
    return name.removesuffix(ending) if owner.get("kind") == "ReplicaSet" and name.endswith(ending) else None


def union_of(selector: str) -> str:
    """Returns a regular expression for one or more matches of `selector` with semicolons between them."""
    one = rf"(?>(?:{selector})(?![^;]))"  # atomic, or a mistake at the end would try every reading of each before it
    return f"{one}(?:;{one})*"


def split_namespace(text: str) -> tuple[str, str]:
    """Returns the namespace that the text begins with ("" if none), and the rest."""
    namespace, slash, rest = text.partition("/")
    return (namespace, rest) if slash and "=" not in namespace and "." not in namespace else ("", text)


def parse_pods(text: str, default_namespace: str = "") -> PodSelector:
    """Raises StatusError if the labels are no label selector."""
    if ";" in text:
        return PodSelector(
            "", Selector(), alternatives=tuple(parse_pods(t, default_namespace) for t in text.split(";"))
        )
    namespace, rest = split_namespace(text)
    terms = re.split("[+,]", rest)
    labels = ",".join(_label_term(term) for term in terms if not term.startswith("."))
    fields = tuple(_field_term(term) for term in terms if term.startswith("."))
    return PodSelector(namespace or default_namespace, parse_label_selector(labels), Selector(fields))


def _label_term(term: str) -> str:
    """Returns the term in the grammar of Kubernetes, where `KEY` and `!KEY` ask whether a label exists."""
    return f"!{term.removesuffix('!=*')}" if term.endswith("!=*") else term.removesuffix("=*")


def _field_term(term: str) -> Requirement:
    key, _, value = term.partition("=")
    negated, key = key.endswith("!"), key.removesuffix("!")
    if value == "*":
        return Requirement(key, "DoesNotExist" if negated else "Exists")
    return Requirement(key, "NotIn" if negated else "In", (value,))
