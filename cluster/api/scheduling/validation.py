"""Validation of PriorityClasses (Kubernetes: pkg/apis/scheduling/validation)."""

from cluster.api.meta import Object, name_of
from cluster.api.validation.field_errors import ROOT, Errors, at
from cluster.api.validation.field_validation import immutable

HIGHEST_USER_PRIORITY = 1_000_000_000
SYSTEM_VALUES = {"system-cluster-critical": 2_000_000_000, "system-node-critical": 2_000_001_000}


def priority_class(obj: Object, errors: Errors) -> None:
    if name_of(obj).startswith("system-"):
        if SYSTEM_VALUES.get(name_of(obj)) != obj["value"] or obj.get("globalDefault"):
            text = "priority class names with 'system-' prefix are reserved for system use only"
            errors.forbidden(at(ROOT, "metadata", "name"), text)
    elif obj["value"] > HIGHEST_USER_PRIORITY:
        errors.forbidden(
            at(ROOT, "value"), f"maximum allowed value of a user defined priority is {HIGHEST_USER_PRIORITY}"
        )


def priority_class_update(new: Object, old: Object, errors: Errors) -> None:
    if new["value"] != old.get("value", 0):
        errors.forbidden(at(ROOT, "value"), "may not be changed in an update.")
    immutable("preemptionPolicy")(new, old, errors)
