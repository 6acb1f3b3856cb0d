"""The rules of selectors, affinities, tolerations and topology spread constraints."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.api.schemas.scalars import Check
from cluster.api.validation import formats
from cluster.api.validation.field_errors import Errors, Path, at
from cluster.api.validation.field_validation import label_selector

Map = Mapping[str, Any]


def toleration(found: Map, path: Path, errors: Errors) -> None:
    operator, value, place = found.get("operator") or "Equal", found.get("value"), (path, "operator")
    if not found.get("key") and operator != "Exists":
        why = "operator must be Exists when `key` is empty, which means 'match all values and all keys'"
        errors.invalid(place, found.get("operator", ""), why)
    if value and operator == "Exists":
        errors.invalid(place, value, "value must be empty when `operator` is 'Exists'")
    elif value and operator == "Equal" and (wrong := formats.label_value(value)):
        errors.invalid(place, value, wrong)
    if found.get("tolerationSeconds") is not None and found.get("effect") != "NoExecute":
        why = "effect must be 'NoExecute' when `tolerationSeconds` is set"
        errors.invalid((path, "effect"), found.get("effect", ""), why)


def node_term(term: Map, path: Path, errors: Errors) -> None:
    for index, requirement in enumerate(term.get("matchExpressions") or ()):
        _label_requirement(requirement, at(path, "matchExpressions", index, "values"), errors)
    for index, requirement in enumerate(term.get("matchFields") or ()):
        _field_requirement(requirement, at(path, "matchFields", index), errors)


def _label_requirement(requirement: Map, path: Path, errors: Errors) -> None:
    operator, values = requirement["operator"], requirement.get("values") or ()
    if operator in ("In", "NotIn") and not values:
        errors.required(path, "must be specified when `operator` is 'In' or 'NotIn'")
    elif operator in ("Exists", "DoesNotExist") and values:
        errors.forbidden(path, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
    elif operator in ("Gt", "Lt") and len(values) != 1:
        errors.required(path, "must be specified single value when `operator` is 'Lt' or 'Gt'")


def _field_requirement(requirement: Map, path: Path, errors: Errors) -> None:
    values = requirement.get("values") or ()
    if requirement["operator"] not in ("In", "NotIn"):
        errors.invalid((path, "operator"), requirement["operator"], "not a valid selector operator")
    elif len(values) != 1:
        errors.required((path, "values"), "must be only one value when `operator` is 'In' or 'NotIn'")
    if requirement["key"] != "metadata.name":
        errors.invalid((path, "key"), requirement["key"], "not a valid field selector key")
        return
    for index, name in enumerate(values):
        if wrong := formats.dns_subdomain(name):
            errors.invalid(at(path, "values", index), name, wrong)


def _node_selector(selector: Map, path: Path, errors: Errors) -> None:
    """A term that must hold needs valid label values, which a preferred term does not."""
    for number, term in enumerate(selector["nodeSelectorTerms"]):
        for index, requirement in enumerate(term.get("matchExpressions") or ()):
            for place, value in enumerate(requirement.get("values") or ()):
                if wrong := formats.label_value(value):
                    way = ("nodeSelectorTerms", number, "matchExpressions", index, "values", place)
                    errors.invalid(at(path, *way), value, wrong)


def _label_keys(term: Map, path: Path, errors: Errors) -> None:
    selector = term.get("labelSelector")
    for name in ("matchLabelKeys", "mismatchLabelKeys"):
        if term.get(name) and selector is None:
            errors.discard((path, name))
            errors.forbidden((path, name), "must not be specified when labelSelector is not set")
    if not (keys := term.get("matchLabelKeys")):
        return
    # A pod's selector has one requirement for each of these keys already, so a second one is the user's.
    uses = Counter(each["key"] for each in (selector or {}).get("matchExpressions") or ())
    uses.update(list((selector or {}).get("matchLabels") or ()))
    for key, index in {key: index for index, key in enumerate(keys)}.items():
        if uses[key] > 1:
            errors.invalid((path, index), key, "exists in both matchLabelKeys and labelSelector")
    others = set(term.get("mismatchLabelKeys") or ())
    for index, key in enumerate(keys):
        if key in others:
            why = "exists in both matchLabelKeys and mismatchLabelKeys"
            errors.invalid(at(path, "matchLabelKeys", index), key, why)


def _constraint(constraint: Map, path: Path, errors: Errors) -> None:
    _label_keys(constraint, path, errors)
    if "minDomains" in constraint and constraint["whenUnsatisfiable"] != "DoNotSchedule":
        why = f"can only use minDomains if whenUnsatisfiable=DoNotSchedule, not {constraint['whenUnsatisfiable']}"
        errors.invalid((path, "minDomains"), constraint["minDomains"], why)


def distinct_constraints(constraints: Sequence[Map], path: Path, errors: Errors) -> None:
    pairs = [f"{{{each['topologyKey']}, {each['whenUnsatisfiable']}}}" for each in constraints]
    last = {pair: index for index, pair in enumerate(pairs)}
    for index, pair in enumerate(pairs):
        if index != last[pair]:
            errors.duplicate(at(path, index, "{topologyKey, whenUnsatisfiable}"), pair)


RULES: Mapping[str, Check] = {
    "LabelSelector": label_selector,
    "Toleration": toleration,
    "NodeSelector": _node_selector,
    "NodeSelectorTerm": node_term,
    "PodAffinityTerm": _label_keys,
    "TopologySpreadConstraint": _constraint,
}
