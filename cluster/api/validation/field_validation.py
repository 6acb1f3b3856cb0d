"""Validation rules that kinds of several groups share, in Kubernetes' words.

Like all rules of the groups they rely on the schema having checked types, required fields and single values.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, Path, at

IMMUTABLE = "field is immutable"


def check_immutable(new: Any, old: Any, path: Path, errors: Errors) -> None:
    """The two must be equal; None, "" and {} all count as absent."""
    if (new or None) != (old or None):
        errors.invalid(path, new, IMMUTABLE)


def immutable(*paths: str) -> Callable[[Any, Any, Errors], None]:
    """The `Kind.validate_update` that keeps these fields ("spec.pool.name") as they are."""

    def check(new: Any, old: Any, errors: Errors) -> None:
        for path in paths:
            value, before = new, old
            for name in path.split("."):
                value, before = (value or {}).get(name), (before or {}).get(name)
            check_immutable(value, before, at(ROOT, *path.split(".")), errors)

    return check


def label_selector(selector: Mapping[str, Any] | None, path: Path, errors: Errors) -> None:
    """In and NotIn need values; Exists and DoesNotExist may not have any."""
    for index, expression in enumerate((selector or {}).get("matchExpressions") or ()):
        place, values = at(path, "matchExpressions", index, "values"), expression.get("values")
        if expression["operator"] in ("In", "NotIn"):
            if not values:
                errors.required(place, "must be specified when `operator` is 'In' or 'NotIn'")
        elif values and expression["operator"] in ("Exists", "DoesNotExist"):
            errors.forbidden(place, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")


def is_zero(value: Any) -> bool:
    """Returns whether a number or percentage is 0. As in Go, so is a text that is neither."""
    if isinstance(value, str):
        return not re.fullmatch(r"0*[1-9][0-9]*%|[-+]?0*[1-9][0-9]*", value)
    return bool(value == 0)


def at_most_100_percent(value: Any, path: Path, errors: Errors) -> None:
    """For fields that take a number or a percentage."""
    if isinstance(value, str) and not formats.percent(value) and float(value[:-1]) > 100:
        errors.invalid(path, value, "must not be greater than 100%")


def replica_counts(*names: str) -> Callable[[Any, Path, Errors], None]:
    """Returns the rule for the status of a workload: no count exceeds that of all pods, and only ready pods are
    available. `names` are the counts that the kind has besides those two."""

    def check(status: Mapping[str, Any], path: Path, errors: Errors) -> None:
        for name in (*names, "readyReplicas", "availableReplicas"):
            if status.get(name, 0) > status.get("replicas", 0):
                errors.invalid((path, name), status.get(name, 0), "cannot be greater than status.replicas")
        if (available := status.get("availableReplicas", 0)) > status.get("readyReplicas", 0):
            errors.invalid((path, "availableReplicas"), available, "cannot be greater than readyReplicas")

    return check


def unique_names(items: Iterable[Mapping[str, Any]], path: Path, errors: Errors, key: str = "name") -> None:
    """Reports items with the name of an earlier one, in a list that is not merged by that name."""
    seen = set()
    for index, item in enumerate(items):
        if item.get(key, "") in seen:
            errors.duplicate(at(path, index, key), item.get(key, ""))
        seen.add(item.get(key, ""))


def unique_items(items: Iterable[str], path: Path, errors: Errors) -> None:
    """Reports repeated items of a list that is not merged as a set."""
    seen = set()
    for index, item in enumerate(items):
        if item in seen:
            errors.duplicate(at(path, index), item)
        seen.add(item)
