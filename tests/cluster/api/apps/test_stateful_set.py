"""StatefulSets: defaults, validation and columns."""

from typing import Any

import pytest

from cluster.api.schemas.defaults import default
from tests.cluster.api.samples import POD_SPEC, Object, cells, create, errors_of


def sts(**spec: Any) -> Object:
    template = {"metadata": {"labels": {"app": "db"}}, "spec": POD_SPEC}
    return create("StatefulSet", spec={"selector": {"matchLabels": {"app": "db"}}, "template": template, **spec})


def claim(name: str) -> Object:
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return {"metadata": {"name": name}, "spec": spec}


def mounting(*names: str) -> Object:
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in names]
    spec = {"containers": [{"name": "main", "image": "nginx", "volumeMounts": mounts}]}
    return {"metadata": {"labels": {"app": "db"}}, "spec": spec}


VALID = [
    sts(),
    sts(template=mounting("data"), volumeClaimTemplates=[claim("data")]),
    sts(updateStrategy={"type": "OnDelete"}),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (sts(selector={}), "spec.selector: Invalid value: {}: empty selector is invalid for statefulset"),
    (sts(selector={"matchLabels": {"app": "x"}}),
     'spec.template.metadata.labels: Invalid value: {"app": "db"}: `selector` does not match template `labels`'),
    (sts(updateStrategy={"type": "OnDelete", "rollingUpdate": {"partition": 1}}),
     "spec.updateStrategy.rollingUpdate: Invalid value: {\"partition\": 1, \"maxUnavailable\": 1}: "
     "only allowed for updateStrategy "
     "'RollingUpdate'"),
    (sts(updateStrategy={"rollingUpdate": {"maxUnavailable": "0%"}}),
     'spec.updateStrategy.rollingUpdate.maxUnavailable: Invalid value: "0%": cannot be 0'),
    (sts(podManagementPolicy="Any"), 'spec.podManagementPolicy: Invalid value: "Any": must be one of '
     '"OrderedReady", "Parallel"'),
    (sts(replicas=-1), "spec.replicas: Invalid value: -1: must be greater than or equal to 0"),
    (sts(template={"metadata": {"labels": {"app": "db"}}, "spec": {**POD_SPEC, "restartPolicy": "Never"}}),
     'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"'),
    (sts(template=mounting("data", "other"), volumeClaimTemplates=[claim("data")]),
     'spec.template.spec.containers[0].volumeMounts[1].name: Not found: "other"'),
    (create("StatefulSet", "a.b", spec=sts()["spec"]),
     'metadata.name: Invalid value: "a.b": a lowercase RFC 1123 label'),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


UPDATES: list[tuple[Object, Object, str]] = [
    (sts(replicas=2), sts(), ""),
    (sts(template=mounting()), sts(), ""),
    (sts(serviceName="x"), sts(), "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', "
     "'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and "
     "'minReadySeconds' are forbidden"),
]  # fmt: skip


@pytest.mark.parametrize(("new", "old", "text"), UPDATES)
def test_which_fields_an_update_may_change(new: Object, old: Object, text: str) -> None:
    found = errors_of(new, old)
    assert found == [] if not text else any(text in error for error in found), found


def test_defaults() -> None:
    spec = sts(volumeClaimTemplates=[claim("data")])["spec"]
    assert spec["updateStrategy"] == {"type": "RollingUpdate", "rollingUpdate": {"partition": 0, "maxUnavailable": 1}}
    assert spec["persistentVolumeClaimRetentionPolicy"] == {"whenDeleted": "Retain", "whenScaled": "Retain"}
    [filled] = spec["volumeClaimTemplates"]
    assert (filled["kind"], filled["apiVersion"], filled["status"]) == (
        "PersistentVolumeClaim", "v1", {"phase": "Pending"},
    )  # fmt: skip


def test_columns() -> None:
    assert cells({**sts(replicas=3), "status": {"readyReplicas": 2}}, wide=True) == {
        "NAME": "thing", "READY": "2/3", "AGE": "60m", "CONTAINERS": "main", "IMAGES": "nginx",
    }  # fmt: skip
