"""PodDisruptionBudgets: defaults, validation and columns."""

from typing import Any

import pytest

from cluster.api.schemas.defaults import default
from tests.cluster.api.samples import Object, cells, create, errors_of


def pdb(**spec: Any) -> Object:
    return create("PodDisruptionBudget", spec={"selector": {"matchLabels": {"app": "web"}}, **spec})


VALID = [
    pdb(minAvailable=1),
    pdb(maxUnavailable="50%", unhealthyPodEvictionPolicy="AlwaysAllow"),
    pdb(),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (pdb(minAvailable=1, maxUnavailable=1), "minAvailable and maxUnavailable cannot be both set"),
    (pdb(minAvailable="101%"), 'spec.minAvailable: Invalid value: "101%": must not be greater than 100%'),
    (pdb(maxUnavailable=-1), "spec.maxUnavailable: Invalid value: -1: must be greater than or equal to 0"),
    (pdb(maxUnavailable="lots"), 'spec.maxUnavailable: Invalid value: "lots": a valid percent string'),
    (pdb(unhealthyPodEvictionPolicy="Never"), 'supported values: "AlwaysAllow", "IfHealthyBudget"'),
    (pdb(selector={"matchExpressions": [{"key": "a", "operator": "In"}]}),
     "spec.selector.matchExpressions[0].values: Required value"),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


def test_an_update_may_change_everything() -> None:
    assert errors_of(pdb(minAvailable=2, selector={}), pdb(minAvailable=1)) == []


def test_the_status_starts_with_zeros() -> None:
    status = {"disruptionsAllowed": 0, "currentHealthy": 0, "desiredHealthy": 0, "expectedPods": 0}
    assert pdb()["status"] == status


def test_columns() -> None:
    assert cells({**pdb(minAvailable="50%"), "status": {"disruptionsAllowed": 2}}) == {
        "NAME": "thing", "MIN AVAILABLE": "50%", "MAX UNAVAILABLE": "N/A", "ALLOWED DISRUPTIONS": "2", "AGE": "60m",
    }  # fmt: skip
    assert cells(pdb(maxUnavailable=0))["MAX UNAVAILABLE"] == "0"
