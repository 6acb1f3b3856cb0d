"""Field ownership: server-side apply, updates, and sets of fields."""

from copy import deepcopy
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api.patching import field_sets
from cluster.api.patching.field_sets import compare, decode, encode, field_set, format_path, merge, remove_fields
from cluster.api.patching.managed_fields import (
    Manager,
    entries_for_apply,
    server_side_apply,
    track_create,
    track_update,
    with_entries,
)
from cluster.api.schemas.defaults import default
from cluster.api.schemas.schema import REGISTRY
from cluster.api.wire.zero_values import with_zero_values
from cluster.base.errors import StatusError

Object = dict[str, Any]

DEPLOYMENT = REGISTRY.struct("Deployment")
_NAMES = st.sampled_from(("a", "b", "c"))
_PORTS = st.lists(
    st.fixed_dictionaries({"containerPort": st.integers(80, 82), "protocol": st.sampled_from(("TCP", "UDP"))}),
    min_size=1,
    max_size=3,
    unique_by=lambda port: (port["containerPort"], port["protocol"]),
)
_CONTAINERS = st.lists(
    st.fixed_dictionaries(
        {"name": _NAMES},
        optional={"image": _NAMES, "ports": _PORTS, "args": st.lists(_NAMES, min_size=1, max_size=2)},
    ),
    min_size=1,
    max_size=3,
    unique_by=lambda container: container["name"],
)
_SPEC = st.fixed_dictionaries(
    {"template": st.fixed_dictionaries({"spec": st.fixed_dictionaries({"containers": _CONTAINERS})})},
    optional={"replicas": st.integers(0, 3), "selector": st.fixed_dictionaries({"matchLabels": st.just({"a": "b"})})},
)
_META = st.fixed_dictionaries(
    {"name": st.just("web")},
    optional={
        "labels": st.dictionaries(_NAMES, _NAMES, min_size=1, max_size=3),
        "finalizers": st.lists(_NAMES, min_size=1, max_size=3, unique=True),
    },
)
DEPLOYMENTS = st.builds(
    lambda spec, meta: {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": meta, "spec": spec}, _SPEC, _META
)


def manager(name: str, second: int = 0) -> Manager:
    return Manager(name, "apps/v1", f"2026-01-01T00:00:{second:02}Z", struct=REGISTRY.struct("Deployment"))


def first(config: Object, name: str = "one") -> Object:
    """The object that applying `config` makes."""
    return with_entries(config, entries_for_apply(config, manager(name)))


def without_owners(obj: Object) -> Object:
    return with_entries(obj, [])


def deployment(**spec: Any) -> Object:
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}


def containers(*items: Object) -> Object:
    return {"spec": {"containers": list(items)}}


def config_map(**data: str) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": data}


def claims(obj: Object, *, made: bool = False) -> field_sets.Fields:
    return field_set(DEPLOYMENT, without_owners(obj), include_maps=made)


def changes(old: Object, new: Object) -> field_sets.Changes:
    return compare(DEPLOYMENT, old, new)


# ── sets ─────────────────────────────────────────────────────────────────────────────────────────────────────


@given(DEPLOYMENTS, st.booleans())
def test_field_sets_survive_encoding_as_fieldsv1(obj: Object, made: bool) -> None:
    fields = claims(obj, made=made)
    assert decode(encode(fields)) == fields
    assert field_sets.encode_value(DEPLOYMENT, obj) == encode(claims(obj, made=True))


@given(DEPLOYMENTS, DEPLOYMENTS)
def test_merge_applies_the_configuration_and_keeps_other_fields(live: Object, config: Object) -> None:
    before, applied = deepcopy(live), deepcopy(config)
    merged = merge(DEPLOYMENT, live, config)
    assert (live, config) == (before, applied)
    assert claims(merged) == claims(live) | claims(config)
    assert not changes(merged, merge(DEPLOYMENT, merged, config))
    happened = changes(live, merged)
    assert not happened.removed
    assert happened.touched <= claims(config, made=True)
    assert not changes(merged, live).added


@given(DEPLOYMENTS, DEPLOYMENTS)
def test_remove_fields_removes_exactly_these(one: Object, other: Object) -> None:
    gone, whole = set(claims(other)), claims(one)
    left = field_set(DEPLOYMENT, remove_fields(DEPLOYMENT, one, gone))
    assert not left & gone
    assert {path for path in whole if not field_sets.is_within(path, gone)} <= left
    assert all(any(path[: len(hull)] == hull for path in whole) for hull in left - whole)  # the parents of structs stay
    assert remove_fields(DEPLOYMENT, one, set()) == one


def test_fieldsv1_format() -> None:
    obj = deployment(
        replicas=2,
        selector={"matchLabels": {"app": "web"}},
        template=containers({"name": "web", "image": "nginx", "ports": [{"containerPort": 80}], "args": ["-v"]}),
    )
    obj["metadata"] |= {"labels": {"app": "web"}, "finalizers": ["a/b"]}
    port: Object = {'k:{"containerPort":80,"protocol":"TCP"}': {".": {}, "f:containerPort": {}}}
    web = {".": {}, "f:args": {}, "f:image": {}, "f:name": {}, "f:ports": port}
    template = {"f:spec": {"f:containers": {'k:{"name":"web"}': web}}}
    (entry,) = entries_for_apply(obj, manager("one"))
    assert entry["fieldsV1"] == {
        "f:metadata": {"f:finalizers": {'v:"a/b"': {}}, "f:labels": {"f:app": {}}},
        "f:spec": {"f:replicas": {}, "f:selector": {}, "f:template": template},
    }
    paths = decode({"f:spec": {'k:{"name":"web"}': {"f:image": {}}, 'v:"x"': {}}})
    assert sorted(map(format_path, paths)) == ['.spec[="x"]', '.spec[name="web"].image']


@pytest.mark.parametrize("wrong", [3, {"x": {}}, {"f:a": 1}, {"f:a": {"g": {}}}])
def test_malformed_fieldsv1_is_refused(wrong: Any) -> None:
    with pytest.raises(ValueError, match="FieldsV1"):
        decode(wrong)


# ── apply ────────────────────────────────────────────────────────────────────────────────────────────────────


@given(DEPLOYMENTS)
def test_apply_is_idempotent(config: Object) -> None:
    live = first(config)
    assert server_side_apply(live, config, manager("one", 9)) is live
    filled = default(live)
    assert server_side_apply(filled, config, manager("one", 9)) is filled


@given(DEPLOYMENTS, DEPLOYMENTS)
def test_apply_by_the_only_manager_sets_exactly_its_fields(one: Object, other: Object) -> None:
    """Fields that the manager leaves out now are removed."""
    result = server_side_apply(first(one), other, manager("one", 9))
    assert claims(result) == claims(other)
    assert not changes(without_owners(result), other).touched


@given(DEPLOYMENTS, DEPLOYMENTS)
def test_apply_conflicts_on_different_values_unless_forced(one: Object, other: Object) -> None:
    live = first(one)
    differ = changes(without_owners(live), merge(DEPLOYMENT, without_owners(live), other)).modified
    if differ:
        with pytest.raises(StatusError) as refused:
            server_side_apply(live, other, manager("two", 9))
        assert refused.value.reason == "Conflict"
        assert {cause["field"] for cause in refused.value.details["causes"]} == {format_path(path) for path in differ}
    result = server_side_apply(live, other, manager("two", 9), force=bool(differ))
    assert claims(result) == claims(one) | claims(other)
    assert not changes(result, merge(DEPLOYMENT, result, other))
    assert server_side_apply(result, other, manager("two", 10)) is result


def test_conflict_messages() -> None:
    live = track_create(config_map(a="1", b="1"), Manager("editor", "v1", "2026-01-01T00:00:00Z"))
    with pytest.raises(StatusError) as one:
        server_side_apply(live, config_map(a="2"), Manager("kubectl", "v1", ""))
    assert one.value.message == 'Apply failed with 1 conflict: conflict with "editor" using v1: .data.a'
    assert one.value.details["causes"][0]["field"] == ".data.a"
    with pytest.raises(StatusError) as two:
        server_side_apply(live, config_map(a="2", b="2"), Manager("kubectl", "v1", ""))
    assert two.value.message == (
        'Apply failed with 2 conflicts: conflicts with "editor" using v1:\n- .data.a\n- .data.b'
    )
    kubectl = Manager("kubectl", "v1", "", struct=REGISTRY.struct("ConfigMap"))
    forced = server_side_apply(live, config_map(a="2"), kubectl, force=True)
    by_manager = {row["manager"]: row["fieldsV1"] for row in forced["metadata"]["managedFields"]}
    assert by_manager == {"kubectl": {"f:data": {"f:a": {}}}, "editor": {"f:data": {".": {}, "f:b": {}}}}


def test_shared_fields_are_removed_by_their_last_owner() -> None:
    live = first(config_map(a="1", b="1"))
    both = server_side_apply(live, config_map(a="1"), manager("two"))
    assert server_side_apply(both, config_map(b="1"), manager("one"))["data"] == {"a": "1", "b": "1"}
    alone = server_side_apply(
        server_side_apply(both, config_map(b="1"), manager("one")), config_map(b="1"), manager("two")
    )
    assert alone["data"] == {"b": "1"}


def test_a_list_entry_is_removed_with_its_defaults() -> None:
    web, side = {"name": "web", "image": "nginx"}, {"name": "side", "image": "busybox"}
    live = default(first(deployment(replicas=1, template=containers(web, side))))
    result = server_side_apply(live, deployment(replicas=1, template=containers(web)), manager("one"))
    assert [c["name"] for c in result["spec"]["template"]["spec"]["containers"]] == ["web"]
    assert result["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"]


def test_first_apply_to_an_untracked_object() -> None:
    with pytest.raises(StatusError, match='conflict with "before-first-apply" using v1: .data.a'):
        server_side_apply(config_map(a="1"), config_map(a="2"), manager("one"))
    result = server_side_apply(config_map(a="1"), config_map(a="1"), manager("one"))
    assert [row["manager"] for row in result["metadata"]["managedFields"]] == ["one", "before-first-apply"]


# ── updates ──────────────────────────────────────────────────────────────────────────────────────────────────


def test_an_update_owns_the_fields_that_it_changes() -> None:
    config, one = config_map(a="1", b="1"), Manager("one", "v1", "", struct=REGISTRY.struct("ConfigMap"))
    live = with_entries(config, entries_for_apply(config, one))
    changed = track_update(live, {**live, "data": {"a": "2", "c": "3"}}, manager("editor", 5))
    by_manager = {row["manager"]: row for row in changed["metadata"]["managedFields"]}
    assert "one" not in by_manager
    assert by_manager["editor"]["fieldsV1"] == {"f:data": {"f:a": {}, "f:c": {}}}
    assert track_update(live, live, manager("editor", 5)) == live
    assert (
        track_update(live, without_owners(live), manager("editor", 5)) == live
    )  # leaving them out does not take them away


def test_requests_can_set_managed_fields() -> None:
    live = first(config_map(a="1"))
    assert "managedFields" not in track_update(live, with_entries(live, [{}]), manager("x"))["metadata"]
    moved = [{**live["metadata"]["managedFields"][0], "manager": "two"}]
    assert track_update(live, with_entries(live, moved), manager("x"))["metadata"]["managedFields"] == moved
    nonsense = with_entries(live, [{"operation": "Steal"}])
    assert track_update(live, nonsense, manager("x")) == live
    assert "managedFields" not in track_update(config_map(a="1"), config_map(a="2"), manager("x"))["metadata"]


def test_old_updates_are_merged() -> None:
    live = track_create(config_map(k="0"), manager("maker"))
    for i in range(15):
        live = track_update(live, {**live, "data": {**live["data"], f"k{i}": "1"}}, manager(f"m{i:02}", i + 1))
    rows = live["metadata"]["managedFields"]
    assert len(rows) == 10
    assert rows[0]["manager"] == "ancient-changes"
    assert {"f:k", "f:k0", "f:k5"} <= set(rows[0]["fieldsV1"]["f:data"])


@pytest.mark.slow
@given(DEPLOYMENTS, DEPLOYMENTS, DEPLOYMENTS)
def test_owned_fields_exist_and_include_the_last_apply(one: Object, two: Object, three: Object) -> None:
    live = first(one)
    live = track_update(live, {**two, "metadata": {**live["metadata"], **two["metadata"]}}, manager("editor", 3))
    live = server_side_apply(live, three, manager("two", 4), force=True)
    owned = {row["manager"]: decode(row["fieldsV1"]) for row in live["metadata"]["managedFields"]}
    there = claims(with_zero_values(live), made=True)
    assert frozenset[field_sets.Path]().union(*owned.values()) <= there
    assert owned["two"] == {
        path for path in claims(three) if path[-1] not in ("f:name", "f:kind", "f:apiVersion") or len(path) > 2
    }
