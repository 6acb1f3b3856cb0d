"""The table of built-in kinds."""

import pytest

from cluster.api.kinds import KINDS, Kind, kind_for_object, lookup
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation.validate import validate
from cluster.base.errors import UsageError


@pytest.mark.parametrize("kind", KINDS.values(), ids=lambda kind: kind.kind)
def test_every_kind_has_its_fields_and_is_found_by_all_its_names(kind: Kind) -> None:
    struct = REGISTRY.struct(kind.kind)
    for field in ("apiVersion", "kind", "metadata"):
        assert struct.field(field) is not None
    assert (struct.field("status") is not None) == kind.status
    for path in kind.fields:
        assert struct.field(path.partition(".")[0]) is not None
    for word in (kind.kind, kind.plural.upper(), kind.singular, kind.group_resource, *kind.short_names):
        assert lookup(word) is kind
    assert kind_for_object({"kind": kind.kind, "apiVersion": kind.api_version}) is kind
    assert not [e for e in validate({"kind": kind.kind, "apiVersion": kind.api_version}) if e.path == "kind"]


def test_storage_keys() -> None:
    assert KINDS["Pod"].storage_key("default", "web") == "/registry/pods/default/web"
    assert KINDS["Node"].storage_key("", "worker-0") == "/registry/nodes/worker-0"


@pytest.mark.parametrize(
    ("obj", "message"),
    [
        ({}, "no kind is given"),
        ({"kind": "Deploymant", "apiVersion": "apps/v1"}, "did you mean 'Deployment'"),
        ({"kind": "Deployment"}, "no apiVersion is given"),
        ({"kind": "Deployment", "apiVersion": "extensions/v1beta1"}, "use apps/v1"),
        ({"kind": ["Pod"]}, "no kind is given"),
    ],
)
def test_objects_of_an_unknown_kind_are_refused(obj: dict[str, object], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        kind_for_object(obj)


def test_a_misspelt_name_gets_a_suggestion() -> None:
    with pytest.raises(UsageError, match="did you mean 'pods'"):
        lookup("podss")
