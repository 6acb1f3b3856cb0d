"""Validation of HorizontalPodAutoscalers (Kubernetes: pkg/apis/autoscaling/validation)."""

from collections.abc import Mapping

from cluster.api.meta import Object
from cluster.api.validation.field_errors import ROOT, Errors, Path, at

_SPEC = at(ROOT, "spec")
SOURCES: Mapping[str, str] = {
    "Resource": "resource",
    "ContainerResource": "containerResource",
    "Pods": "pods",
    "Object": "object",
    "External": "external",
}
"""By type of a metric: the field that describes it."""


def autoscaler(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    least, most = spec["minReplicas"], spec["maxReplicas"]
    if least == 0 and not any(metric["type"] in ("Object", "External") for metric in spec.get("metrics") or ()):
        text = "must specify at least one Object or External metric to support scaling to zero replicas"
        errors.forbidden(at(_SPEC, "metrics"), text)
    if most < least:
        errors.invalid(at(_SPEC, "maxReplicas"), most, "must be greater than or equal to `minReplicas`")
    target = spec["scaleTargetRef"]
    if "/" not in target.get("apiVersion", "").lstrip("/") and target["kind"] != "ReplicationController":
        text = "apiVersion must specify API group"
        errors.invalid(at(_SPEC, "scaleTargetRef", "apiVersion"), target.get("apiVersion", ""), text)


def _reference(reference: Object, path: Path, errors: Errors) -> None:
    if reference.get("apiVersion", "").count("/") > 1:
        errors.invalid(at(path, "apiVersion"), reference["apiVersion"], "unexpected GroupVersion string")


def _metric(metric: Object, path: Path, errors: Errors) -> None:
    wanted = SOURCES.get(metric["type"])
    given = [name for name in ("object", "external", "pods", "resource", "containerResource") if name in metric]
    if not metric["type"]:
        errors.unsupported(at(path, "type"), "", SOURCES)
    for name in given[:1]:
        _target(metric[name]["target"], name, at(path, name, "target"), errors)
    for name in given[1:]:  # Kubernetes looks only into the first
        errors.discard(at(path, name))
    if wanted and wanted not in given:
        errors.required(at(path, wanted), "must populate information for the given metric source")
    for name in given if len(given) > 1 else ():
        if name != wanted:
            errors.forbidden(at(path, name), "must populate the given metric source only")


def _target(target: Object, source: str, path: Path, errors: Errors) -> None:
    per_pod, utilization, value = target.get("averageValue"), target.get("averageUtilization"), target.get("value")
    if target["type"] not in ("Utilization", "Value", "AverageValue"):
        errors.invalid(at(path, "type"), target["type"], "must be either Utilization, Value, or AverageValue")
    for name in ("averageValue", "value"):
        if target.get(name) in ("0", 0):
            errors.invalid(at(path, name), target[name], "must be positive")
    if source in ("resource", "containerResource"):
        if utilization is None and per_pod is None:
            errors.required(
                at(path, "averageUtilization"), "must set either a target raw value or a target utilization"
            )
        if utilization is not None and per_pod is not None:
            errors.forbidden(at(path, "averageValue"), "may not set both a target raw value and a target utilization")
    elif source == "pods":
        if per_pod is None:
            errors.required(at(path, "averageValue"), "must specify a positive target averageValue")
    elif per_pod is None and value is None:
        errors.required(at(path, "averageValue"), "must set either a target value for metric or a per-pod target")
    elif source == "external" and per_pod is not None and value is not None:
        errors.forbidden(at(path, "value"), "may not set both a target value for metric and a per-pod target")


def _rules(rules: Object, path: Path, errors: Errors) -> None:
    if not rules.get("policies"):
        errors.required(at(path, "policies"), "must specify at least one Policy")


RULES = {"CrossVersionObjectReference": _reference, "MetricSpec": _metric, "HPAScalingRules": _rules}
