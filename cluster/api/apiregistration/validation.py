"""Validation of APIServices (Kubernetes: kube-aggregator, apiregistration/validation)."""

from __future__ import annotations

from cluster.api.field_errors import ROOT, Errors, at
from cluster.api.meta import Object, name_of


def api_service(obj: Object, errors: Errors) -> None:
    spec = obj.get("spec") or {}
    name = f"{spec.get('version', '')}.{spec.get('group', '')}"
    if name_of(obj) != name:
        errors.invalid(at(ROOT, "metadata", "name"), name_of(obj), f'must be `spec.version+"."+spec.group`: "{name}"')
    for field, most in (("groupPriorityMinimum", 20000), ("versionPriority", 1000)):
        if not 0 < spec.get(field, 0) <= most:
            errors.invalid(at(ROOT, "spec", field), spec.get(field, 0), f"must be positive and less than {most}")
    for field in ("namespace", "name") if "service" in spec else ():
        if not spec["service"].get(field):
            errors.required(at(ROOT, "spec", "service", field))
