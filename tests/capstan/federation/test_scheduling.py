"""The federation's scheduler as a pure function: filters, spreading, division, and when a binding is placed again."""

from fractions import Fraction
from random import Random

import pytest

from cluster.api import meta
from cluster.config.spec import Timing
from cluster.controllers.controller import Context
from cluster.controllers.plan import Update
from cluster.federation.controllers import scheduler
from cluster.federation.controllers.division import by_weight, room_in
from cluster.federation.controllers.scheduling import schedule, targets_of
from tests.capstan.federation.placement_objects import (
    AGGREGATED,
    DYNAMIC,
    EVICTING,
    NOT_READY,
    binding,
    cluster,
    view_of,
    weights,
)


def clusters(**rooms):
    return [cluster(name, room) for name, room in rooms.items()]


def spread(least, most, **regions):
    constraints = [{"spreadByField": "cluster", "minGroups": least, "maxGroups": most}]
    return {"spreadConstraints": constraints + [{"spreadByField": "region", **regions}] * bool(regions)}


OVERFLOW = {
    "clusterAffinities": [
        {"affinityName": "own", "clusterNames": ["a"], "overflowAffinities": [{"clusterNames": ["c"]}]}
    ],
    **DYNAMIC,
}


@pytest.mark.parametrize(
    ("replicas", "placement", "held", "expected"),
    [
        (3, {}, {}, {"a": 3, "b": 3, "c": 3}),
        (0, weights(a=1), {}, {"a": 0, "b": 0, "c": 0}),
        (3, weights(a=1, b=2), {}, {"a": 1, "b": 2}),
        (9, weights(a=1, b=2), {"a": 1, "b": 2}, {"a": 3, "b": 6}),
        (1, weights(a=1, b=2), {}, {"b": 1}),
        (4, weights(a=1, b=0), {}, {"a": 4}),
        (6, weights(gone=5), {}, {"a": 2, "b": 2, "c": 2}),
        (6, {"replicaScheduling": {}} | spread(1, 1), {}, {"a": 2, "b": 2, "c": 2}),
        (12, DYNAMIC, {}, {"a": 2, "b": 4, "c": 6}),
        (12, DYNAMIC, {"a": 6}, {"a": 7, "b": 2, "c": 3}),
        (3, DYNAMIC, {"a": 4, "b": 2}, {"a": 2, "b": 1}),
        (6, DYNAMIC, {"a": 4, "b": 2}, {"a": 4, "b": 2}),
        (12, AGGREGATED, {}, {"c": 12}),
        (20, AGGREGATED, {}, {"b": 8, "c": 12}),
        (8, AGGREGATED, {"a": 3}, {"a": 8}),
        (4, AGGREGATED, {"a": 2, "b": 5}, {"b": 4}),
        (5, OVERFLOW, {}, {"a": 5}),
        (9, OVERFLOW, {}, {"a": 6, "c": 3}),
        (7, OVERFLOW, {"a": 2, "c": 6}, {"a": 7}),
        (2, spread(2, 2), {}, {"b": 2, "c": 2}),
        (2, spread(1, 1), {"a": 1}, {"a": 2}),
        (2, spread(2, 0), {}, {"a": 2, "b": 2, "c": 2}),
        (15, spread(1, 1) | DYNAMIC, {"a": 2}, {"c": 15}),
    ],
)
def test_replicas_go_where_the_strategy_says(replicas, placement, held, expected):
    decision = schedule(binding(replicas, placement, held), clusters(a=6, b=12, c=18))
    assert (decision.reason, decision.targets) == ("Success", expected)


def test_the_shortcut_of_the_division_gives_what_one_replica_at_a_time_gives():
    rng = Random(0)
    for _ in range(100):
        of = {name: rng.choice((1, 1, 2, 3, 7, 50)) for name in "abcde"[: rng.randint(1, 5)]}
        shares = dict.fromkeys(of, 0)
        for replicas in range(25):
            assert by_weight(replicas, of, "") == shares
            shares[min(of, key=lambda name: (-Fraction(of[name], 2 * shares[name] + 1), shares[name], name))] += 1
    assert by_weight(2**31 - 2, {"a": 1, "b": 2}, "") == {"a": 715827882, "b": 1431655764}


@pytest.mark.parametrize("uid", ["a", "b", "316faeb9-e11d-4c72-8412-6252a5793990", "316faeb9-e11d-4c72-8412-625"])
def test_the_hash_of_the_uid_decides_where_the_odd_replica_goes(uid):
    fnv = 2166136261
    for byte in uid.encode():
        fnv = (fnv ^ byte) * 16777619 % 2**32
    assert by_weight(3, {"a": 1, "b": 1}, uid) == ({"a": 1, "b": 2} if fnv & 1 else {"a": 2, "b": 1})


def test_room_is_what_the_scarcest_resource_leaves():
    summary = {
        "allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"},
        "allocated": {"cpu": "1", "pods": "9"},
        "allocating": {"cpu": "500m", "pods": "1"},
    }
    requests = [{}, {"cpu": "500m"}, {"cpu": "100m", "memory": "3Gi"}, {"example.com/gpu": "1"}]
    assert [room_in({"status": {"resourceSummary": summary}}, each) for each in requests] == [100, 5, 2, 0]


def field(key, operator, *values):
    return {"fieldSelector": {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}}


TOLERANT = {"clusterTolerations": [{"key": EVICTING["key"], "operator": "Exists"}]}
PATIENT = {"clusterTolerations": [{"key": EVICTING["key"], "operator": "Exists", "tolerationSeconds": 30}]}


@pytest.mark.parametrize(
    ("placement", "member", "spec", "filter"),
    [
        ({"clusterAffinity": {"clusterNames": ["b"]}}, {}, {}, "ClusterAffinity"),
        ({"clusterAffinity": {"clusterNames": ["a"], "exclude": ["a"]}}, {}, {}, "ClusterAffinity"),
        ({"clusterAffinity": {"labelSelector": {"matchLabels": {"x": "y"}}}}, {}, {}, "ClusterAffinity"),
        ({"clusterAffinity": {"labelSelector": {"matchLabels": {"x": "y"}}}}, {"labels": {"x": "y"}}, {}, ""),
        ({"clusterAffinity": field("zone", "In", "z2")}, {"zones": ["z1", "z2"]}, {}, ""),
        ({"clusterAffinity": field("region", "In", "eu")}, {}, {}, "ClusterAffinity"),
        ({"clusterAffinity": field("provider", "NotIn", "p")}, {"provider": "p"}, {}, "ClusterAffinity"),
        ({"clusterAffinity": field("provider", "NotIn", "p")}, {}, {}, ""),
        ({}, {"taints": [NOT_READY]}, {}, "TaintToleration"),
        ({}, {"taints": [NOT_READY, EVICTING]}, {"held": {"a": 1}}, ""),
        (TOLERANT, {"taints": [NOT_READY, EVICTING]}, {}, ""),
        (PATIENT, {"taints": [EVICTING]}, {}, "TaintToleration"),
        ({}, {}, {"gracefulEvictionTasks": [{"fromCluster": "a"}]}, "ClusterEviction"),
        ({}, {"served": []}, {}, "APIEnablement"),
        ({}, {"served": [{"groupVersion": "v1", "resources": [{"kind": "Pod"}]}]}, {}, "APIEnablement"),
        ({}, {"served": []}, {"held": {"a": 1}}, ""),
        (spread(1, 1, minGroups=1), {}, {}, "SpreadConstraint"),
    ],
)
def test_filters(placement, member, spec, filter):
    decision = schedule(binding(1, placement, **spec), [cluster("a", **member)], failover=True)
    found = (decision.reason, decision.targets, [refusal.filter for refusal in decision.refusals.values()])
    assert found == (("NoClusterFit", {}, [filter]) if filter else ("Success", {"a": 1}, []))


@pytest.mark.parametrize(
    ("placement", "expected"),
    [
        (spread(2, 2, minGroups=2, maxGroups=2), "a2 b1"),
        (spread(1, 4, minGroups=1, maxGroups=1), "a1 a2"),
        (spread(3, 3, minGroups=3, maxGroups=3), "a2 b1 c1"),
        (spread(3, 3, minGroups=1, maxGroups=3), "a1 a2 b1"),
        (spread(3, 3, minGroups=1, maxGroups=1), ""),
        (spread(1, 4, minGroups=4, maxGroups=4), ""),
    ],
)
def test_spreading_over_regions(placement, expected):
    members = [cluster(name, room, region=name[0]) for name, room in {"a1": 5, "a2": 9, "b1": 5, "c1": 5}.items()]
    decision = schedule(binding(2, placement), members)
    assert (decision.reason, list(decision.targets)) == ("Success" if expected else "SchedulerError", expected.split())


def reconciled(stored, members, now=0.0):
    """Returns the binding after the scheduler's writes, and checks that it then has nothing more to write."""
    for last in (False, True):
        plan = scheduler.reconcile(True, view_of(stored, *members), "default/web-deployment", context(now))
        assert not (last and plan.actions)
        stored = next((each.obj for each in reversed(plan.actions) if isinstance(each, Update)), stored)
    return stored


def context(now):
    return Context(now, Timing(), Random(0))


def changed(stored, **spec):
    return {**stored, "spec": stored["spec"] | spec}


def outcome(stored):
    return meta.condition(stored, "Scheduled")["reason"], targets_of(stored["spec"])


def test_a_member_that_returns_gets_divided_replicas_only_for_a_cause_and_duplicated_ones_at_once():
    away, back = [cluster("a", taints=[NOT_READY]), cluster("b")], clusters(a=9, b=9)
    assert outcome(reconciled(reconciled(binding(3, {}), away), back)) == ("Success", {"a": 3, "b": 3})
    divided = reconciled(reconciled(binding(3, weights(a=2, b=1)), away), back)
    assert outcome(divided) == ("Success", {"b": 3})
    assert outcome(reconciled(changed(divided, replicas=6), back)) == ("Success", {"a": 4, "b": 2})
    assert outcome(reconciled(changed(divided, placement=weights(a=1, b=2)), back)) == ("Success", {"a": 1, "b": 2})
    asked = changed(divided, rescheduleTriggeredAt=meta.timestamp(10))
    assert outcome(reconciled(asked, back, now=9)) == ("Success", {"b": 3})
    assert outcome(reconciled(asked, back, now=10)) == ("Success", {"a": 2, "b": 1})


def test_replicas_of_a_member_that_is_evicted_or_gone_go_to_the_others():
    members = clusters(a=9, b=9)
    placed = reconciled(binding(3, weights(a=1, b=2)), members)
    evicted = changed(placed, clusters=[{"name": "b", "replicas": 2}], gracefulEvictionTasks=[{"fromCluster": "a"}])
    assert outcome(reconciled(evicted, members)) == ("Success", {"b": 3})
    assert outcome(reconciled(placed, members[:1])) == ("Success", {"a": 3})


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"replicas": 99}, ("Unschedulable", {"a": 2, "b": 2})),
        ({"placement": weights(a=0, b=0)}, ("Unschedulable", {"a": 2, "b": 2})),
        ({"placement": spread(3, 3)}, ("SchedulerError", {"a": 2, "b": 2})),
        ({"placement": {"clusterAffinity": {"clusterNames": ["c"]}}}, ("NoClusterFit", {})),
    ],
)
def test_a_placement_that_fails_is_not_carried_out_in_part_and_can_be_taken_back(change, expected):
    members = clusters(a=9, b=9)
    placed = reconciled(binding(4, DYNAMIC), members)
    failed = reconciled(changed(placed, **change), members)
    assert outcome(failed) == expected
    assert outcome(reconciled(changed(failed, replicas=4, placement=DYNAMIC), members)) == outcome(placed)


def test_groups_are_tried_in_order_and_the_one_in_use_is_kept():
    groups = [{"affinityName": name, "clusterNames": [name]} for name in "ab"]
    stored = reconciled(binding(1, {"clusterAffinities": groups}), clusters(b=9))
    stored = reconciled(stored, clusters(a=9, b=9))
    assert (outcome(stored), stored["status"]["schedulerObservingAffinityName"]) == (("Success", {"b": 1}), "b")
    assert outcome(reconciled(stored, clusters(a=9))) == ("Success", {"a": 1})
