"""Validation of PodDisruptionBudgets (Kubernetes: pkg/apis/policy/validation)."""

from cluster._kubernetes.api.field_errors import ROOT, Errors, at
from cluster._kubernetes.api.field_validation import at_most_100_percent
from cluster._kubernetes.api.meta import Object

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
