"""API faults: which requests and events they affect, how often, and what they count."""

from random import Random

import pytest

from cluster.base.errors import UsageError
from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.rules import ApiFault, Partition, from_data, to_data
from cluster.faults.ruleset import RuleSet
from cluster.world.host import NO_API_FAULT


def rules_of(*faults: ApiFault, now: float = 0.0) -> ApiFaultInjector:
    rules = RuleSet()
    for number, fault in enumerate(faults):
        rules.install(from_data({**to_data(fault), "id": f"f{number}"}))
    return ApiFaultInjector(rules, "apiserver-0", "master-0", lambda: now, Random(1))


def test_without_faults_there_is_no_effect() -> None:
    made = rules_of()
    assert made.request("kubelet-0", "get", "Pod") is NO_API_FAULT
    assert not made.is_cache_frozen()
    assert not made.drops_event("kubelet-0", "Pod")


def test_faults_select_requests_by_user_verb_and_kind() -> None:
    made = rules_of(ApiFault(way="error", code=503, verbs=("create",), kinds=("pod",), users=("scheduler-*",)))
    assert made.request("scheduler-1", "bind", "Pod").code == 503  # a bind is a create, as Kubernetes counts
    assert made.request("scheduler-1", "get", "Pod").code == 0
    assert made.request("scheduler-1", "create", "Node").code == 0
    assert made.request("kubelet-1", "create", "Pod").code == 0
    assert made.rules.counts() == {"f0": [("scheduler-1", "create", 1, 0)]}


def test_slow_and_overloaded_combine_and_spared_hosts_are_served() -> None:
    made = rules_of(ApiFault(way="slow", seconds=0.2), ApiFault(way="overloaded", spares=("observer",)))
    assert (made.request("a", "list", "Pod").seconds, made.request("a", "list", "Pod").code) == (0.2, 429)
    assert made.request("observer", "list", "Pod").code == 0


def test_half_of_the_requests_with_an_indefinite_error_are_carried_out() -> None:
    for code, least, most in ((504, 150, 250), (500, 150, 250), (503, 0, 0), (429, 0, 0)):
        made = rules_of(ApiFault(way="error", code=code))
        done = sum(made.request("a", "create", "Pod").done for _ in range(400))
        assert least <= done <= most, code


def test_stale_and_missed_apply_to_the_named_apiserver_until_they_expire() -> None:
    assert rules_of(ApiFault(way="stale", src=("apiserver-0",))).is_cache_frozen()
    assert rules_of(ApiFault(way="stale", src=("master-0",))).is_cache_frozen()
    assert not rules_of(ApiFault(way="stale", src=("apiserver-1",))).is_cache_frozen()
    assert not rules_of(ApiFault(way="stale", expires=5.0), now=5.0).is_cache_frozen()
    made = rules_of(ApiFault(way="missed", probability=0.25, kinds=("Pod",)))
    missed = sum(made.drops_event("a", "Pod") for _ in range(400))
    assert 60 <= missed <= 140
    assert not any(made.drops_event("a", "Node") for _ in range(50))
    assert made.rules.counts()["f0"] == [("a", "watch", missed, 400 - missed)]


def test_api_faults_do_not_affect_messages() -> None:
    made = rules_of(ApiFault(way="error"))
    made.rules.install(Partition(src=("a",), id="p"))
    assert made.request("a", "get", "Pod").code == 500


def test_invalid_api_faults_are_refused() -> None:
    with pytest.raises(UsageError, match="unknown API fault"):
        ApiFault(way="angry")
    with pytest.raises(UsageError, match="code 418"):
        ApiFault(way="error", code=418)
