"""ReplicationControllers and PodTemplates: defaults, validation and columns."""

from typing import Any

import pytest

from cluster.api.schemas.defaults import default
from cluster.api.selectors import from_workload_selector, parse_field_selector
from tests.cluster.api.samples import POD_SPEC, Object, cells, create, errors_of


def rc(**spec: Any) -> Object:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": POD_SPEC}
    return create("ReplicationController", spec={"template": template, **spec})


VALID = [
    rc(),
    create("PodTemplate", template={"spec": POD_SPEC}),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (rc(selector={"app": "x"}), "spec.template.metadata.labels: Invalid value"),
    (create("ReplicationController", spec={}), "spec.selector: Required value"),
    (create("ReplicationController", spec={"selector": {"a": "b"}}), "spec.template: Required value"),
    (create("PodTemplate"), "template.spec.containers: Required value"),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


def test_the_selector_and_the_labels_default_to_those_of_the_template() -> None:
    assert rc()["spec"]["selector"] == rc()["metadata"]["labels"] == {"app": "web"}


def test_field_selectors_compare_a_missing_number_as_0() -> None:
    assert parse_field_selector("status.replicas!=0").matches({**rc(), "status": {"replicas": 2}})
    assert not parse_field_selector("status.replicas!=0").matches({"kind": "ReplicaSet"})


def test_label_selectors_and_plain_maps_of_labels() -> None:
    assert str(from_workload_selector({"matchLabels": {"a": "b"}})) == str(from_workload_selector({"a": "b"})) == "a=b"
    assert from_workload_selector({}).everything
    assert from_workload_selector(None).nothing


def test_columns() -> None:
    assert cells({**rc(replicas=2), "status": {"replicas": 1}}, wide=True) == {
        "NAME": "thing", "DESIRED": "2", "CURRENT": "1", "READY": "0", "AGE": "60m", "CONTAINERS": "main",
        "IMAGES": "nginx", "SELECTOR": "app=web",
    }  # fmt: skip
    template = {"metadata": {"labels": {"a": "b"}}, "spec": POD_SPEC}
    assert cells(create("PodTemplate", template=template)) == {
        "NAME": "thing", "CONTAINERS": "main", "IMAGES": "nginx", "POD LABELS": "a=b",
    }  # fmt: skip
