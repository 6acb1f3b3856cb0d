"""The checks of grace periods, tolerations and piles of pods, under failovers, stale caches and wrong clocks."""

from dataclasses import replace

import pytest

from cluster.api.meta import micro_timestamp
from tests.capstan.checkers.runs import node, note, obj, pod, run, run_check, seen, strike, with_meta

FIRST, SECOND = "controller-manager-0", "controller-manager-1"
UNREACHABLE = "node.kubernetes.io/unreachable"
EVICTED = {"conditions": [{"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager"}]}
STALE = strike("api", 5, 60, "apiserver-0", args={"way": "stale"})
FAST_CLOCK = strike("clockDrift", 0, None, "master-0", args={"rate": 10})
WORKER_CUT = strike("isolate", 5, None, "worker-1")


def role(time, host, role="leader"):
    return note(time, host, "role", {"name": "kube-controller-manager", "role": role})


def failover(time):
    return [role(time - 5, FIRST, "standby"), role(time, SECOND)]


def case(events, records=(), fault=None):
    records = [note(0, FIRST, "boot"), role(0, FIRST), *records]
    events = sorted([seen(0, "ADDED", node("worker-1", 1)), *events], key=lambda event: event.time)
    return run(400, events=events, records=records, strikes=[fault] if fault else [])


def marked(time, stamps=(0, 10, 20), **more):
    """The node renews its Lease every 10 s with these stamps. Its grace period is 40 s."""
    lease = obj("Lease", "worker-1", 2, meta={"namespace": "kube-node-lease"})
    leases = [{**lease, "spec": {"renewTime": micro_timestamp(stamp)}} for stamp in stamps]
    renewals = [seen(10 * number, "MODIFIED", each) for number, each in enumerate(leases)]
    return case([*renewals, seen(time, "MODIFIED", node("worker-1", 3, ready=False))], **more)


MARKINGS = {
    "after the grace period": (marked(60), "ok"),
    "before its end": (marked(59), "violated"),
    "a cut of the worker is no excuse": (marked(59, fault=WORKER_CUT), "violated"),
    "soon after a failover": (marked(70, records=failover(40)), "violated"),
    "a grace period after a failover": (marked(80, records=failover(40)), "ok"),
    "by a paused leader that wakes": (marked(70, records=[role(40, SECOND)]), "ok"),
    "on a stale cache": (marked(45, fault=STALE), "ok"),
    "on a stale cache after a failover": (marked(45, fault=STALE, records=failover(30)), "violated"),
    "by a fast clock": (marked(25, fault=FAST_CLOCK), "ok"),
    "when the kubelet's clock went back": (marked(50, stamps=(100, 110, 20, 30, 40)), "ok"),
}


@pytest.mark.parametrize("name", MARKINGS)
def test_a_node_is_marked(name):
    recorded, outcome = MARKINGS[name]
    assert run_check("nodes-get-their-grace", recorded).outcome == outcome


def taint(time, *keys, ready=True):
    taints = [{"key": key, "effect": "NoExecute", "timeAdded": "1999-01-01T00:00:00Z"} for key in keys]
    return seen(time, "MODIFIED", node("worker-1", 2, ready, spec={"taints": taints}))


def life(created, evicted, name="p", seconds=(30,)):
    owner = [{"kind": "ReplicaSet", "name": "web", "uid": "uid-web", "controller": True}]
    new = pod(name, 3, "worker-1", ownerReferences=owner)
    new["spec"]["tolerations"] = [{"operator": "Exists", "tolerationSeconds": each} for each in seconds]
    going = {**new, "status": EVICTED, "metadata": {**new["metadata"], "deletionTimestamp": "2026-01-01T00:00:00Z"}}
    return [seen(created, "ADDED", new), *([seen(evicted, "MODIFIED", going)] if evicted else [])]


TAINTED = taint(10, "a")
TWICE = [TAINTED, taint(20), taint(25, "a")]
EVICTIONS = {
    "on time": (case([TAINTED, *life(1, 40)]), "ok"),
    "early": (case([TAINTED, *life(1, 38)]), "violated"),
    "late": (case([TAINTED, *life(1, 55)], fault=WORKER_CUT), "violated"),
    "never": (case([TAINTED, *life(1, None)]), "violated"),
    "never, and tolerates for ever": (case([TAINTED, *life(1, None, seconds=[None])]), "unknown"),
    "without a taint": (case(life(1, 40)), "violated"),
    "at once, without a toleration": (case([TAINTED, *life(1, 10, seconds=[])]), "ok"),
    "by its second toleration": (case([TAINTED, *life(1, 15, seconds=[30, 5])]), "violated"),
    "by the age of the taint": (case([TAINTED, *life(35, 40)]), "violated"),
    "by its own age": (case([TAINTED, *life(35, 65)]), "ok"),
    "by the last leader's timer": (case([TAINTED, *life(1, 40)], failover(30)), "violated"),
    "by the new leader's timer": (case([TAINTED, *life(1, 60)], failover(30)), "ok"),
    "though one taint replaced another": (case([TAINTED, taint(20, "b"), *life(1, 40)]), "ok"),
    "by a cancelled timer": (case([*TWICE, *life(1, 40)]), "violated"),
    "since a stale cache hid the cancellation": (case([*TWICE, *life(1, 40)], fault=STALE), "ok"),
    "late, on a stale cache": (case([TAINTED, *life(1, 95)], fault=STALE), "ok"),
    "never, long after a stale cache": (case([TAINTED, *life(1, None)], fault=STALE), "violated"),
    "by a fast clock": (case([TAINTED, *life(1, 13)], fault=FAST_CLOCK), "ok"),
    "after its Node was deleted": (case([TAINTED, seen(20, "DELETED", TAINTED.object), *life(1, 40)]), "ok"),
    "while all nodes are lost": (case([taint(10, UNREACHABLE, ready=False), *life(1, 40)]), "violated"),
    "by a hand-made taint while all are lost": (case([taint(10, "a", ready=False), *life(1, 40)]), "ok"),
}


@pytest.mark.parametrize("name", EVICTIONS)
def test_a_pod_is_evicted(name):
    recorded, outcome = EVICTIONS[name]
    assert run_check("evicted-by-the-rules", recorded).outcome == outcome


def test_a_timer_may_be_older_than_a_run_on_a_running_cluster():
    recorded = run(events=[taint(0.1, "a"), *life(0.1, 5)])
    recorded = replace(recorded, meta=replace(recorded.meta, phases={"boot": (0, 1), "timeline": (1, 20)}))
    assert run_check("evicted-by-the-rules", recorded).outcome == "ok"


@pytest.mark.parametrize("name", ["early", "late", "by the age of the taint", "by the last leader's timer"])
def test_a_run_of_an_earlier_release_whose_timers_followed_other_rules_is_unknown(name):
    stored = with_meta(EVICTIONS[name][0], timing={"node_monitor_grace": 40.0})
    finding = run_check("evicted-by-the-rules", stored)
    assert (finding.outcome, "repeat the run" in finding.summary) == ("unknown", True)


def status_heartbeat(time):
    ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": micro_timestamp(time)}
    return seen(time, "MODIFIED", {**node("worker-1", 2), "status": {"conditions": [ready]}})


@pytest.mark.parametrize(
    ("check", "events", "in_the_lab"),
    [
        ("evicted-by-the-rules", [taint(10, UNREACHABLE, ready=False), *life(1, None)], "ok"),
        ("evicted-by-the-rules", [TAINTED, *life(1, None)], "violated"),
        ("nodes-get-their-grace", [*marked(60).events, status_heartbeat(30), status_heartbeat(50)], "ok"),
        ("nodes-get-their-grace", marked(50).events, "violated"),
    ],
)
def test_the_lab_about_lost_nodes_keeps_its_rules(check, events, in_the_lab):
    assert run_check(check, case(events)).outcome == "violated"
    assert run_check(check, with_meta(case(events), labs=("node-lifecycle-controller",))).outcome == in_the_lab


def replaced(every, *, evicted=True, seconds=(30,), fault=None):
    events = [seen(0, "ADDED", obj("ReplicaSet", "web", 1, spec={"replicas": 1})), TAINTED]
    for number in range(5):
        created = 10 + number * every
        events += life(created, created + every if evicted else None, f"p{number}", seconds)
    return case(events, fault=fault)


PILES = {
    "one in each toleration period": (replaced(30), "ok"),
    "faster": (replaced(1), "violated"),
    "faster, under a fault": (replaced(1, fault=STALE), "violated"),
    "faster, without a toleration": (replaced(1, seconds=[]), "ok"),
    "side by side": (replaced(1, evicted=False), "violated"),
    "side by side, on a stale cache": (replaced(1, evicted=False, fault=STALE), "ok"),
}


@pytest.mark.parametrize("name", PILES)
def test_a_controller_creates_pods(name):
    recorded, outcome = PILES[name]
    assert run_check("pods-bounded", recorded).outcome == outcome


WRONG = {
    "nodes-get-their-grace": (marked(50), "after at most 30.0 s of silence under one leader; the grace period is 40 s"),
    "pods-bounded": (replaced(1), "went through 3 pods within one toleration period, by 12.000 s; it wants 1"),
}
