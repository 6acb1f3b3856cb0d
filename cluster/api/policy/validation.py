"""Validation of PodDisruptionBudgets (Kubernetes: pkg/apis/policy/validation)."""

from cluster.api.meta import Object
from cluster.api.validation.field_errors import ROOT, Errors, at
from cluster.api.validation.field_validation import at_most_100_percent

_SPEC = at(ROOT, "spec")


def disruption_budget(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    least, most = spec.get("minAvailable"), spec.get("maxUnavailable")
    if least is not None and most is not None:
        errors.invalid(_SPEC, spec, "minAvailable and maxUnavailable cannot be both set")
    if least is not None:
        at_most_100_percent(least, at(_SPEC, "minAvailable"), errors)
    if most is not None:
        at_most_100_percent(most, at(_SPEC, "maxUnavailable"), errors)
