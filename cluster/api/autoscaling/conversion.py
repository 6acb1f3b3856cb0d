"""Conversion of HorizontalPodAutoscalers between autoscaling/v2, which is stored, and autoscaling/v1.

v1 has fields for cpu only. Everything else is kept in annotations, so that an object that is read and written in v1
loses nothing (Kubernetes: pkg/apis/autoscaling/v1/conversion.go). Conversion comes before validation, so it accepts any
shape.
"""

import json
from typing import Any

from cluster.api.meta import Object, dict_or_empty

V1, V2 = "autoscaling/v1", "autoscaling/v2"
_ALPHA = "autoscaling.alpha.kubernetes.io/"
METRICS, BEHAVIOR = _ALPHA + "metrics", _ALPHA + "behavior"
CURRENT_METRICS, CONDITIONS = _ALPHA + "current-metrics", _ALPHA + "conditions"
ANNOTATIONS = (METRICS, BEHAVIOR, CURRENT_METRICS, CONDITIONS)
CPU = "targetCPUUtilizationPercentage"
CURRENT_CPU = "currentCPUUtilizationPercentage"
_CARRIED = ((METRICS, "spec", "metrics"), (BEHAVIOR, "spec", "behavior"),
            (CURRENT_METRICS, "status", "currentMetrics"), (CONDITIONS, "status", "conditions"))  # fmt: skip


def to_v1(obj: Object) -> Object:
    """Convert an autoscaling/v2 object to autoscaling/v1."""
    spec, status = dict(dict_or_empty(obj.get("spec"))), dict(dict_or_empty(obj.get("status")))
    cpu, metrics = _split_cpu(spec.pop("metrics", None), "target")
    current, currents = _split_cpu(status.pop("currentMetrics", None), "current")
    if cpu is not None:
        spec[CPU] = cpu
    if current is not None:
        status[CURRENT_CPU] = current
    carried = {
        METRICS: metrics,
        BEHAVIOR: spec.pop("behavior", None),
        CURRENT_METRICS: currents,
        CONDITIONS: status.pop("conditions", None),
    }
    return _assemble(obj, V1, carried, spec, status)


def from_v1(obj: Object) -> Object:
    """Convert an autoscaling/v1 object to autoscaling/v2."""
    spec, status = dict(dict_or_empty(obj.get("spec"))), dict(dict_or_empty(obj.get("status")))
    annotations = dict_or_empty(dict_or_empty(obj.get("metadata")).get("annotations"))
    for key, part, name in _CARRIED:
        value = _read(annotations.get(key))
        if value:
            (spec if part == "spec" else status)[name] = value
    if (cpu := spec.pop(CPU, None)) is not None:
        spec["metrics"] = [_cpu("target", {"type": "Utilization", "averageUtilization": cpu}), *spec.get("metrics", [])]
    if (current := status.pop(CURRENT_CPU, None)) is not None:
        measured = _cpu("current", {"averageUtilization": current})
        status["currentMetrics"] = [measured, *status.get("currentMetrics", [])]
    return _assemble(obj, V2, {}, spec, status)


def _assemble(obj: Object, version: str, carried: Object, spec: Object, status: Object) -> Object:
    metadata = dict_or_empty(obj.get("metadata"))
    annotations = {k: v for k, v in dict_or_empty(metadata.get("annotations")).items() if k not in ANNOTATIONS}
    for key, value in carried.items():
        if value:
            annotations[key] = json.dumps(value, separators=(",", ":"))
    metadata = {**metadata, "annotations": annotations}
    if not annotations:
        del metadata["annotations"]
    result = {**obj, "apiVersion": version, "metadata": metadata}
    if "spec" in obj:
        result["spec"] = spec
    if "status" in obj:
        result["status"] = status
    return result


def _read(text: Any) -> Any:
    """The JSON value of an annotation; None if it is missing or malformed."""
    try:
        return json.loads(text) if type(text) is str else None
    except ValueError, RecursionError:
        return None


def _cpu(place: str, value: Object) -> Object:
    return {"type": "Resource", "resource": {"name": "cpu", place: value}}


def _split_cpu(metrics: Any, place: str) -> tuple[Any, list[Any]]:
    """The utilization of cpu, for which v1 has a field, and the other metrics."""
    found, rest = None, []
    for metric in metrics if type(metrics) is list else ():
        source = dict_or_empty(dict_or_empty(metric).get("resource"))
        utilization = dict_or_empty(source.get(place)).get("averageUtilization")
        if found is None and source.get("name") == "cpu" and utilization is not None:
            found = utilization
        else:
            rest.append(metric)
    return found, rest
