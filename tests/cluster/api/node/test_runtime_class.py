"""RuntimeClasses: validation and columns."""

from typing import Any

import pytest

from cluster.api.schemas.defaults import default
from tests.cluster.api.samples import Object, cells, create, errors_of


def runtime(**fields: Any) -> Object:
    return create("RuntimeClass", **{"handler": "crun", **fields})


VALID = [
    runtime(),
    runtime(overhead={"podFixed": {"cpu": "10m"}}, scheduling={"tolerations": [{"operator": "Exists"}]}),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (runtime(handler=""), 'handler: Invalid value: ""'),
    (runtime(handler="Not Ok"), 'handler: Invalid value: "Not Ok"'),
    (runtime(scheduling={"tolerations": [{"key": "a", "operator": "Exists", "value": "b"}]}),
     'tolerations[0].operator: Invalid value: "b": value must be empty when `operator` is'),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


def test_the_handler_cannot_change() -> None:
    assert errors_of(runtime(handler="runc"), runtime()) == ['handler: Invalid value: "runc": field is immutable']


def test_columns() -> None:
    assert cells(runtime()) == {"NAME": "thing", "HANDLER": "crun", "AGE": "60m"}
