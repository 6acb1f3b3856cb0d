"""HorizontalPodAutoscalers: defaults, validation, columns, and conversion between v2 and v1."""

import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api.autoscaling import conversion
from cluster.api.schemas.defaults import default
from tests.cluster.api.samples import Object, cells, create, errors_of
from tests.cluster.api.test_meta import JSON

WEB = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}


def cpu(percent: int) -> Object:
    target = {"type": "Utilization", "averageUtilization": percent}
    return {"type": "Resource", "resource": {"name": "cpu", "target": target}}


def per_pod(name: str, value: str) -> Object:
    return {
        "type": "Pods",
        "pods": {"metric": {"name": name}, "target": {"type": "AverageValue", "averageValue": value}},
    }


def hpa(**spec: Any) -> Object:
    return create("HorizontalPodAutoscaler", spec={"scaleTargetRef": WEB, "maxReplicas": 5, **spec})


VALID = [
    hpa(),
    hpa(minReplicas=2, metrics=[cpu(50), per_pod("requests", "10")]),
    hpa(behavior={"scaleDown": {"stabilizationWindowSeconds": 60}}),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


NO_TARGET: Object = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization"}}}
INVALID: list[tuple[Object, str]] = [
    (hpa(maxReplicas=0), "spec.maxReplicas: Invalid value: 0: must be greater than or equal to 1"),
    (hpa(minReplicas=6), "spec.maxReplicas: Invalid value: 5: must be greater than or equal to `minReplicas`"),
    (hpa(minReplicas=-1), "spec.minReplicas: Invalid value: -1: must be greater than or equal to 0"),
    (hpa(minReplicas=0),
     "spec.metrics: Forbidden: must specify at least one Object or External metric to support scaling to zero"),
    (hpa(behavior={"scaleUp": {"tolerance": "-1"}}), "spec.behavior.scaleUp.tolerance: Invalid value: \"-1\": must be"),
    (hpa(scaleTargetRef={"kind": "a/b", "name": "c"}), "spec.scaleTargetRef.kind: Invalid value: \"a/b\": may not"),
    (hpa(metrics=[{"type": "Pods"}]),
     "spec.metrics[0].pods: Required value: must populate information for the given metric source"),
    (hpa(metrics=[{**cpu(1), "pods": per_pod("a", "1")["pods"]}]),
     "spec.metrics[0].pods: Forbidden: must populate the given metric source only"),
    (hpa(metrics=[NO_TARGET]), "must set either a target raw value or a target utilization"),
    (hpa(metrics=[cpu(0)]), "averageUtilization: Invalid value: 0: must be greater than or equal to 1"),
    (hpa(behavior={"scaleUp": {"policies": [{"type": "Pods", "value": 0, "periodSeconds": 1801}]}}),
     "spec.behavior.scaleUp.policies[0].value: Invalid value: 0: must be greater than or equal to 1"),
    (hpa(behavior={"scaleUp": {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 1801}]}}),
     "spec.behavior.scaleUp.policies[0].periodSeconds: Invalid value: 1801: must be between 1 and 1800"),
    (hpa(behavior={"scaleDown": {"stabilizationWindowSeconds": 3601}}), "must be between 0 and 3600"),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


def test_defaults() -> None:
    assert hpa()["spec"]["metrics"] == [cpu(80)]
    assert hpa()["spec"]["minReplicas"] == 1
    assert "behavior" not in hpa()["spec"]
    behavior = hpa(behavior={"scaleDown": {"stabilizationWindowSeconds": 60}})["spec"]["behavior"]
    assert behavior["scaleDown"] == {
        "stabilizationWindowSeconds": 60,
        "selectPolicy": "Max",
        "policies": [{"type": "Percent", "value": 100, "periodSeconds": 15}],
    }
    assert [policy["value"] for policy in behavior["scaleUp"]["policies"]] == [4, 100]


def test_columns() -> None:
    assert cells(hpa()) == {
        "NAME": "thing", "REFERENCE": "Deployment/web", "TARGETS": "cpu: <unknown>/80%", "MINPODS": "1", "MAXPODS": "5",
        "REPLICAS": "0", "AGE": "60m",
    }  # fmt: skip
    measured = {"type": "Resource", "resource": {"name": "cpu", "current": {"averageUtilization": 20}}}
    several = hpa(metrics=[cpu(50), per_pod("requests", "10"), per_pod("b", "1")])
    status = {"currentMetrics": [measured], "currentReplicas": 3}
    assert cells({**several, "status": status})["TARGETS"] == "cpu: 20%/50%, <unknown>/10 + 1 more..."
    assert cells({**several, "status": status})["REPLICAS"] == "3"


def test_conversion_of_a_v1_object() -> None:
    v1: Object = {
        "apiVersion": "autoscaling/v1",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web"},
        "spec": {"scaleTargetRef": WEB, "minReplicas": 1, "maxReplicas": 3, "targetCPUUtilizationPercentage": 50},
    }
    stored = conversion.from_v1(v1)
    assert stored["apiVersion"] == "autoscaling/v2"
    assert stored["spec"] == {"scaleTargetRef": WEB, "minReplicas": 1, "maxReplicas": 3, "metrics": [cpu(50)]}
    assert conversion.to_v1(stored) == v1


def test_v1_keeps_fields_of_v2_in_annotations() -> None:
    full = hpa(metrics=[per_pod("requests", "10"), cpu(50)], behavior={"scaleUp": {"selectPolicy": "Min"}})
    full["metadata"]["annotations"] = {"mine": "kept"}
    full["status"] = {
        "desiredReplicas": 2,
        "currentReplicas": 2,
        "currentMetrics": [{"type": "Resource", "resource": {"name": "cpu", "current": {"averageUtilization": 20}}}],
        "conditions": [{"type": "AbleToScale", "status": "True"}],
    }
    shown = conversion.to_v1(full)
    assert shown["spec"]["targetCPUUtilizationPercentage"] == 50
    assert shown["status"]["currentCPUUtilizationPercentage"] == 20
    assert not {"metrics", "behavior"} & shown["spec"].keys()
    annotations = shown["metadata"]["annotations"]
    assert json.loads(annotations["autoscaling.alpha.kubernetes.io/metrics"]) == [per_pod("requests", "10")]
    assert annotations["mine"] == "kept"
    back = conversion.from_v1(shown)
    assert back["metadata"]["annotations"] == {"mine": "kept"}
    assert sorted(map(str, back["spec"].pop("metrics"))) == sorted(map(str, full["spec"].pop("metrics")))
    assert back == full


@given(JSON, st.sampled_from(["spec", "status", "metadata"]))
def test_conversion_accepts_any_shape(value: Any, where: str) -> None:
    obj = {**hpa(metrics=[cpu(1)]), where: value}
    conversion.to_v1(conversion.from_v1(obj))
    conversion.from_v1(conversion.to_v1(obj))
