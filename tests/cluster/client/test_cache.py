"""The cache never goes back in time, in whatever order watch events and responses arrive."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api.selectors import parse_field_selector, parse_label_selector
from cluster.client.cache import Cache, Scope, is_removed

Object = dict[str, Any]


def obj(name: str, revision: int, *, namespace: str = "default", **meta: Any) -> Object:
    own = {"name": name, "namespace": namespace, "resourceVersion": str(revision), **meta}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": own}


def pods() -> Cache:
    cache = Cache()
    cache.track("Pod", Scope())
    return cache


def names(cache: Cache, namespace: str | None = None) -> list[str]:
    return [o["metadata"]["name"] for o in cache.list("Pod", namespace)]


def test_lists_are_sorted_and_by_namespace() -> None:
    cache = pods()
    for name, namespace in (("b", "x"), ("a", "x"), ("c", "xy"), ("d", "w")):
        cache.apply_event("Pod", "ADDED", obj(name, 5, namespace=namespace))
    assert names(cache) == ["d", "a", "b", "c"]
    assert names(cache, "x") == ["a", "b"]
    assert names(cache, "nowhere") == []
    assert cache.list("Node") == []
    assert cache.get("Node", "", "n") is None
    found = cache.get("Pod", "xy", "c")
    assert found is not None


def test_own_writes_are_visible_at_once_and_stay() -> None:
    cache, seen = pods(), list[tuple[int, int]]()
    cache.on_change("Pod", lambda old, new: seen.append((rev(old), rev(new))))
    cache.apply_event("Pod", "ADDED", obj("a", 3))
    cache.record_write(obj("a", 7))
    cache.apply_event("Pod", "MODIFIED", obj("a", 5))
    cache.apply_event("Pod", "MODIFIED", obj("a", 7))
    cache.apply_event("Pod", "MODIFIED", obj("a", 9))
    assert seen == [(0, 3), (3, 7), (7, 9)]


def test_a_removed_object_comes_back_only_when_it_is_created_again() -> None:
    cache = pods()
    cache.record_write(obj("a", 3))
    cache.record_delete(obj("a", 8, deletionTimestamp="2026-01-01T00:00:00Z", deletionGracePeriodSeconds=0))
    cache.apply_event("Pod", "MODIFIED", obj("a", 6))
    assert names(cache) == []
    cache.replace("Pod", [obj("a", 6)], 7)
    assert names(cache) == []
    cache.apply_event("Pod", "ADDED", obj("a", 9))
    assert names(cache) == ["a"]
    cache.apply_event("Pod", "DELETED", obj("a", 8))
    assert names(cache) == ["a"]


def test_a_late_response_does_not_bring_back_an_object_that_the_watch_removed() -> None:
    """A second DELETE of a terminating pod returns the pod as it was; the watch may have removed it already."""
    cache = pods()
    owner = [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "u1"}]
    going: dict[str, Any] = {
        "deletionTimestamp": "2026-01-01T00:00:00Z",
        "deletionGracePeriodSeconds": 30,
        "ownerReferences": owner,
    }
    cache.apply_event("Pod", "ADDED", obj("a", 5, ownerReferences=owner))
    cache.apply_event("Pod", "MODIFIED", obj("a", 6, **going))
    cache.apply_event("Pod", "DELETED", obj("a", 9, **going))
    cache.record_write(obj("a", 6, **going))
    assert names(cache) == []
    assert cache.dependents("u1") == []
    cache.record_write(obj("a", 11))
    assert names(cache) == ["a"]


def test_a_list_removes_missing_objects_unless_they_are_newer() -> None:
    cache = pods()
    cache.record_write(obj("old", 3))
    cache.record_write(obj("new", 12))
    cache.replace("Pod", [obj("listed", 4)], 10)
    assert names(cache) == ["listed", "new"]


def test_a_scope_excludes_objects_that_do_not_match() -> None:
    cache = Cache()
    cache.track("Pod", Scope("default", parse_label_selector("app=web"), parse_field_selector("metadata.name!=b")))
    cache.record_write(obj("a", 1, labels={"app": "web"}))
    cache.record_write(obj("b", 2, labels={"app": "web"}))
    cache.record_write(obj("c", 3, labels={"app": "db"}))
    cache.record_write(obj("d", 4, namespace="other", labels={"app": "web"}))
    assert names(cache) == ["a"]
    cache.record_write(obj("a", 5, labels={"app": "db"}))
    assert names(cache) == []
    with pytest.raises(ValueError, match="other selectors"):
        cache.track("Pod", Scope())
    cache.record_write({**obj("x", 1), "kind": "Node"})


def test_lookup_by_owner() -> None:
    cache = pods()
    cache.record_write(obj("a", 1, ownerReferences=[{"uid": "u1"}]))
    cache.record_write(obj("b", 2, ownerReferences=[{"uid": "u1"}, {"uid": "u2"}]))
    assert [o["metadata"]["name"] for o in cache.owned_by("u1", "Pod")] == ["a", "b"]
    assert cache.owned_by("u1", "ReplicaSet") == []
    cache.record_write(obj("b", 3, ownerReferences=[{"uid": "u2"}]))
    assert [o["metadata"]["name"] for o in cache.dependents("u1")] == ["a"]
    cache.apply_event("Pod", "DELETED", obj("a", 9))
    assert cache.dependents("u1") == []


@pytest.mark.parametrize(
    ("meta", "more", "expected"),
    [
        ({}, {}, False),
        ({"deletionTimestamp": "t"}, {}, True),
        ({"deletionTimestamp": "t", "deletionGracePeriodSeconds": 0}, {}, True),
        ({"deletionTimestamp": "t", "deletionGracePeriodSeconds": 30}, {}, False),
        ({"deletionTimestamp": "t", "finalizers": ["x"]}, {}, False),
        ({"deletionTimestamp": "t"}, {"kind": "Namespace", "spec": {"finalizers": ["kubernetes"]}}, False),
        ({"deletionTimestamp": "t"}, {"kind": "Namespace", "spec": {"finalizers": []}}, True),
    ],
)
def test_is_removed(meta: Object, more: Object, expected: bool) -> None:
    assert is_removed({**obj("a", 1, **meta), **more}) is expected


def rev(o: Object | None) -> int:
    return int(o["metadata"]["resourceVersion"]) if o else 0


history = st.lists(st.tuples(st.sampled_from("ab"), st.booleans()), max_size=12)


@given(history, st.randoms(use_true_random=False))
def test_responses_before_and_after_the_watch(scenario: list[tuple[str, bool]], rng: Any) -> None:
    """The watch tells the history in order; answers to our own writes come at any time before that, or after. At the
    end the cache has what the history ends with, and on the way no object's revision ever falls."""
    facts = [(obj(name, i), alive) for i, (name, alive) in enumerate(scenario, 1)]
    cache, last = pods(), dict[str, int]()

    def check(old: Object | None, new: Object | None) -> None:
        name = (new or old or {})["metadata"]["name"]
        if new is not None:
            assert rev(new) > last.get(name, 0)
            last[name] = rev(new)

    cache.on_change("Pod", check)
    for at, (fact, alive) in enumerate(facts):
        answers = [other for other in facts[at:] if rng.random() < 0.3]
        lagging = [other for other in facts[: at + 1] if rng.random() < 0.1]
        for ahead in (True, False):
            for other, lives in answers if ahead else lagging:
                stamped = {**other["metadata"], **({} if lives else {"deletionTimestamp": "t"})}
                cache.record_write({**other, "metadata": stamped})
            if ahead:
                cache.apply_event("Pod", "MODIFIED" if alive else "DELETED", fact)
    ends = {fact["metadata"]["name"]: alive for fact, alive in facts}
    assert names(cache) == sorted(name for name, alive in ends.items() if alive)
