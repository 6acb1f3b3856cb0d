"""Validation of claims for devices and of ResourceSlices."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.api.field_errors import ROOT, Errors, Path, at
from cluster.api.meta import Object

_SPEC = at(ROOT, "spec")


def claim(obj: Object, errors: Errors) -> None:
    _claim_spec(obj.get("spec") or {}, _SPEC, errors)


def claim_template(obj: Object, errors: Errors) -> None:
    _claim_spec((obj.get("spec") or {}).get("spec") or {}, at(_SPEC, "spec"), errors)


def resource_slice(obj: Object, errors: Errors) -> None:
    _exactly_one(obj["spec"], ("nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection"), _SPEC, errors)
    _unique_names(obj["spec"].get("devices") or (), at(_SPEC, "devices"), errors)


def _claim_spec(spec: Object, path: Path, errors: Errors) -> None:
    requests, place = (spec.get("devices") or {}).get("requests") or (), at(path, "devices", "requests")
    _unique_names(requests, place, errors)
    for index, request in enumerate(requests):
        _exactly_one(request, ("exactly", "firstAvailable"), at(place, index), errors)
        _unique_names(request.get("firstAvailable") or (), at(place, index, "firstAvailable"), errors)


def _exactly_one(value: Object, names: Sequence[str], path: Path, errors: Errors) -> None:
    given = [name for name in names if value.get(name)]
    if len(given) != 1:
        errors.invalid(path, given, f"exactly one of {', '.join(names)} is required")


def _unique_names(items: Sequence[Object], path: Path, errors: Errors) -> None:
    first: dict[str, int] = {}
    for index, item in enumerate(items):
        if first.setdefault(item["name"], index) != index:
            errors.duplicate(at(path, index, "name"), item["name"])
