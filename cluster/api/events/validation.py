"""The rules that Events meet only when they are written as events.k8s.io/v1. They get the stored form."""

from dataclasses import replace

from cluster.api.meta import Object, name_of
from cluster.api.validation import formats
from cluster.api.validation.field_errors import ROOT, Errors, at
from cluster.api.validation.field_validation import check_immutable

_DEPRECATED = ("firstTimestamp", "lastTimestamp", "count", "source")
_FIXED = ("involvedObject", "reason", "message", "type", "eventTime", "action", "related", "reportingInstance")


def create(obj: Object, errors: Errors) -> None:
    _rename(errors)
    if wrong := formats.dns_subdomain(name_of(obj)):
        errors.invalid(at(ROOT, "metadata", "name"), name_of(obj), wrong)
    _series(obj, errors)
    if not obj.get("eventTime"):
        errors.required(at(ROOT, "eventTime"))
    if obj.get("type") not in ("Normal", "Warning"):
        errors.invalid(at(ROOT, "type"), obj.get("type", ""), "must be Normal or Warning")
    for name in _DEPRECATED:
        if obj.get(name):
            errors.invalid(at(ROOT, name), "", "needs to be unset")


def update(new: Object, old: Object, errors: Errors) -> None:
    """Checks that only the series and the metadata have changed."""
    _rename(errors)
    if new.get("series") != old.get("series"):
        _series(new, errors)
    for name in (*_FIXED, *_DEPRECATED):
        check_immutable(new.get(name), old.get(name), at(ROOT, name), errors)
    check_immutable(
        new.get("reportingComponent"), old.get("reportingComponent"), at(ROOT, "reportingController"), errors
    )


def _rename(errors: Errors) -> None:
    """Reports reportingComponent under its name in this version. Kubernetes does that for no other renamed field."""
    for index, error in enumerate(errors.found):
        if error.path == "reportingComponent":
            errors.found[index] = replace(error, path="reportingController")


def _series(obj: Object, errors: Errors) -> None:
    if "series" in obj and obj["series"].get("count", 0) < 2:
        errors.invalid(at(ROOT, "series", "count"), obj["series"].get("count", 0), "should be at least 2")
    if "series" in obj and not obj["series"].get("lastObservedTime"):
        errors.required(at(ROOT, "series", "lastObservedTime"))
