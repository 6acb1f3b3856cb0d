"""Defaults of HorizontalPodAutoscalers (Kubernetes: pkg/apis/autoscaling/v2/defaults.go)."""

from cluster.api.meta import Object, deep_copy

UTILIZATION = 80
"""Percent of the requested cpu that an autoscaler without metrics aims at."""
_SCALE_UP: Object = {
    "stabilizationWindowSeconds": 0,
    "selectPolicy": "Max",
    "policies": [
        {"type": "Pods", "value": 4, "periodSeconds": 15},
        {"type": "Percent", "value": 100, "periodSeconds": 15},
    ],
}
_SCALE_DOWN: Object = {"selectPolicy": "Max", "policies": [{"type": "Percent", "value": 100, "periodSeconds": 15}]}


def _autoscaler_spec(spec: Object) -> None:
    if spec.get("metrics", []) == []:
        target = {"type": "Utilization", "averageUtilization": UTILIZATION}
        spec["metrics"] = [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]


def _behavior(behavior: Object) -> None:
    """Where `behavior` is given, both directions are completed."""
    for direction, standard in (("scaleUp", _SCALE_UP), ("scaleDown", _SCALE_DOWN)):
        rules = behavior.setdefault(direction, {})
        if type(rules) is dict:
            for name, value in standard.items():
                rules.setdefault(name, deep_copy(value))


DEFAULTS = {"HorizontalPodAutoscalerSpec": _autoscaler_spec, "HorizontalPodAutoscalerBehavior": _behavior}
