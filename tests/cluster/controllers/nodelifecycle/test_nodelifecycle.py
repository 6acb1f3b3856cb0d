"""Node lifecycle: silence, conditions, taints, rates, zones; and what becomes of the pods."""

from typing import Any

import pytest

from cluster.api import meta, views
from cluster.controllers.nodelifecycle import pods as nodelifecycle_pods
from cluster.controllers.nodelifecycle.controller import (
    CONTROLLER,
    EXCLUDE_DISRUPTION,
    LEASE_NAMESPACE,
    MONITOR,
    NodeHealthMonitor,
    reconcile,
)
from cluster.controllers.nodelifecycle.pods import ReadinessObservations
from cluster.controllers.nodelifecycle.zones import ZoneState, zone_state
from cluster.controllers.plan import DONE, Emit, Object, Patch, Plan, Update, Verify
from tests.cluster.controllers.objects import NOW, ctx, make, node, of, pod, stamp, view

NOT_READY, UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"


def lease(name: str, renewed: str = "a", revision: int = 5) -> Object:
    spec = {"holderIdentity": name, "renewTime": renewed}
    return make("Lease", name, spec, namespace=LEASE_NAMESPACE, resourceVersion=str(revision))


class Leader:
    """Runs the controller second by second, and reconciles a key only when it has asked for that or has changed."""

    def __init__(self, *nodes: Object) -> None:
        self.cache, self.memory, self.now, self._revision = view(), NodeHealthMonitor(), 0, 100
        self.due: dict[str, float] = {MONITOR: 0}
        self.alive = {meta.name_of(each) for each in nodes if views.node_ready(each)}
        self.log: list[tuple[int, str, Any]] = []
        for each in nodes:
            self.put(each)

    def put(self, obj: Object, type: str = "MODIFIED") -> None:
        self._revision += 1
        self.cache.apply_event(
            obj["kind"], type, {**obj, "metadata": {**obj["metadata"], "resourceVersion": str(self._revision)}}
        )
        if obj["kind"] == "Node":
            self.due[meta.name_of(obj)] = self.now

    def report(self, name: str, ready: str) -> None:
        condition = {"type": "Ready", "status": ready, "lastHeartbeatTime": stamp(-self.now)}
        self.put({**self.cache.get("Node", "", name), "status": {"conditions": [condition]}})

    def run(self, until: int) -> Leader:
        while self.now < until:
            for name in self.alive if self.now % 10 == 0 else ():
                self.put(lease(name, str(self.now)))
            while key := min((key for key, at in self.due.items() if at <= self.now), default=None):
                plan = reconcile(self.cache, key, ctx(NOW + self.now, memory=self.memory))
                self.due[key] = self.now + (plan.requeue_after or 10**6)
                self._apply(plan)
            self.now += 1
        return self

    def _apply(self, plan: Plan) -> None:
        self.log += [(self.now, meta.name_of(event.about), event.reason) for event in of(plan, Emit)]
        for update in of(plan, Update):
            self.put(update.obj)
        for patch in of(plan, Patch):
            before = self.cache.get("Node", "", patch.name)
            assert patch.patch["metadata"]["resourceVersion"] == before["metadata"]["resourceVersion"]
            self.put({**before, "spec": before["spec"] | patch.patch["spec"]})
            self.log.append((self.now, patch.name, [(t["key"], t["effect"]) for t in views.taints(patch.patch)]))

    def story(self, name: str) -> list[tuple[int, Any]]:
        return [(at, what) for at, who, what in self.log if who == name and what != "RegisteredNode"]

    def times(self, what: Any) -> list[tuple[int, str]]:
        return [(at, who) for at, who, found in self.log if found == what]


CLOSED = [(UNREACHABLE, "NoSchedule")]
EVICTING = [*CLOSED, (UNREACHABLE, "NoExecute")]


def lost(name: str) -> Object:
    return node(name, "Unknown", [{"key": key, "effect": effect} for key, effect in EVICTING])


def in_zone(name: str, zone: str, ready: str = "True") -> Object:
    return node(name, ready, **{"topology.kubernetes.io/zone": zone})


def test_a_healthy_node_is_reconciled_at_the_end_of_its_grace_period() -> None:
    leader = Leader(node("n")).run(100)
    assert (leader.log, leader.due["n"]) == ([(0, "n", "RegisteredNode")], 120)


def test_a_node_without_heartbeats() -> None:
    cache, memory = view(node("n"), lease("n")), NodeHealthMonitor()
    assert reconcile(cache, "n", ctx(NOW + 1000, memory=memory)).requeue_after == 40  # however old its Lease is
    verify, update, event = reconcile(cache, "n", ctx(NOW + 1040, memory=memory)).actions
    assert verify == Verify("Lease", LEASE_NAMESPACE, "n", "unchanged", resource_version="5")
    ready = meta.condition(update.obj, "Ready")
    assert (ready["status"], ready["reason"], event.reason) == ("Unknown", "NodeStatusUnknown", "NodeNotReady")
    assert (ready["message"], ready["lastHeartbeatTime"]) == ("Kubelet stopped posting node status.", stamp())
    assert meta.condition(update.obj, "MemoryPressure")["reason"] == "NodeStatusNeverUpdated"
    # The live read has found a renewal.
    assert reconcile(view(node("n"), lease("n", "b")), "n", ctx(NOW + 1041, memory=memory)).actions == ()


def test_loss_and_return_are_noticed_at_the_passes_but_no_schedule_ends_at_once() -> None:
    leader = Leader(node("n"), node("m")).run(12)
    leader.alive.remove("n")
    leader.report("n", "True")  # a status is a heartbeat too, and the pass at 15 sees it
    leader.run(101).report("n", "True")
    assert leader.run(120).story("n") == [
        (55, "NodeNotReady"),
        (55, CLOSED),
        (55, EVICTING),
        (101, EVICTING[1:]),
        (105, []),
    ]


def test_a_node_without_any_heartbeat_has_a_minute_from_its_creation() -> None:
    young = node("n", ready="")
    young["metadata"]["creationTimestamp"] = stamp(20)
    leader = Leader(young, node("m")).run(60)
    assert leader.story("n") == [(40, CLOSED), (40, EVICTING)]
    assert meta.condition(leader.cache.get("Node", "", "n"), "Ready")["message"] == "Kubelet never posted node status."


def test_a_new_leader_taints_lost_nodes_anew_at_the_rate_of_their_zone() -> None:
    leader = Leader(lost("a"), lost("b"), node("c")).run(100)
    assert (leader.story("a"), leader.story("b")) == ([(0, CLOSED), (0, EVICTING)], [(0, CLOSED), (10, EVICTING)])


def test_recovery_removes_managed_taints_only() -> None:
    back = node("n", taints=[*views.taints(lost("n")), {"key": "dedicated", "effect": "NoExecute"}])
    assert Leader(back).run(1).story("n")[-1] == (0, [("dedicated", "NoExecute")])


CONDITIONS = [
    ("MemoryPressure", "True", "node.kubernetes.io/memory-pressure"),
    ("DiskPressure", "True", "node.kubernetes.io/disk-pressure"),
    ("PIDPressure", "True", "node.kubernetes.io/pid-pressure"),
    ("NetworkUnavailable", "True", "node.kubernetes.io/network-unavailable"),
]


@pytest.mark.parametrize(("type", "status", "key"), CONDITIONS)
def test_pressure_taints(type: str, status: str, key: str) -> None:
    pressed = node("n")
    pressed["status"]["conditions"].append({"type": type, "status": status})
    assert Leader(pressed).run(1).story("n") == [(0, [(key, "NoSchedule")])]


def test_a_cordoned_node_is_tainted() -> None:
    cordoned = node("n")
    cordoned["spec"]["unschedulable"] = True
    assert Leader(cordoned).run(1).story("n") == [(0, [("node.kubernetes.io/unschedulable", "NoSchedule")])]


def test_unreachable_changes_to_not_ready_without_another_wait() -> None:
    leader = Leader(node("n", "Unknown"), node("m")).run(2)
    leader.report("n", "False")
    assert leader.run(20).story("n")[-1] == (5, [(NOT_READY, "NoSchedule"), (NOT_READY, "NoExecute")])


@pytest.mark.parametrize(
    ("ready", "not_ready", "expected"),
    [
        (3, 0, ZoneState.NORMAL),
        (0, 0, ZoneState.NORMAL),
        (0, 1, ZoneState.FULL),
        (1, 2, ZoneState.NORMAL),
        (2, 3, ZoneState.PARTIAL),
        (3, 3, ZoneState.NORMAL),
        (45, 55, ZoneState.PARTIAL),
        (46, 54, ZoneState.NORMAL),
    ],
)
def test_zone_state(ready: int, not_ready: int, expected: ZoneState) -> None:
    assert zone_state(ready, not_ready) is expected


def test_a_small_zone_that_is_partly_down_evicts_nothing_until_it_has_recovered() -> None:
    leader = Leader(*map(node, "abcde"))
    leader.alive -= set("abc")
    leader.run(98).report("c", "True")
    assert leader.run(130).times(EVICTING) == [(110, "a"), (120, "b")]


def test_a_large_zone_that_is_partly_down_evicts_ten_times_slower() -> None:
    leader = Leader(*(node(f"a{i}", "Unknown" if i < 30 else "True") for i in range(51)))
    assert leader.run(101).times(EVICTING) == [(0, "a0"), (100, "a1")]


def test_one_zone_down_of_two_evicts_normally() -> None:
    leader = Leader(*(in_zone(name, "x", "Unknown") for name in "abc"), in_zone("d", "y"))
    assert leader.run(30).times(EVICTING) == [(0, "a"), (10, "b"), (20, "c")]


def test_evictions_are_cancelled_while_all_nodes_are_down_and_resume_one_interval_after_a_return() -> None:
    leader = Leader(node("a", "Unknown"), node("b"), node("c", **{EXCLUDE_DISRUPTION: ""}))
    leader.alive.remove("b")
    leader.run(99).report("b", "True")
    assert leader.run(130).story("a") == [(0, CLOSED), (0, EVICTING), (40, CLOSED), (110, EVICTING)]
    assert leader.story("b") == [(40, "NodeNotReady"), (40, CLOSED), (99, [])]


def test_only_relevant_changes_trigger_a_reconciliation() -> None:
    same = node("n")
    same["status"]["images"] = []
    cache = view()
    assert list(CONTROLLER.keys(cache, "Lease", lease("n"), lease("n", "b"))) == []
    assert list(CONTROLLER.keys(cache, "Node", node("n"), same)) == []
    assert list(CONTROLLER.keys(cache, "Node", node("n"), node("n", "False"))) == ["n"]
    assert list(CONTROLLER.keys(cache, "Node", node("n"), None)) == ["n"]


def test_a_node_that_left_is_forgotten() -> None:
    leader = Leader(node("n")).run(2)
    leader.put(node("n"), "DELETED")
    assert leader.run(20).story("n") == [(5, "RemovingNode")]
    assert (leader.memory.heartbeats, leader.memory.zones.nodes) == ({}, {})


# ── pods ─────────────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize("metadata", [{}, {"deletionTimestamp": stamp()}])
def test_pods_of_an_unknown_node_are_not_ready(metadata: Object) -> None:
    p = pod("p", "n", ready=True, **metadata)
    plan = nodelifecycle_pods.reconcile(view(p, node("n", "Unknown")), "default/p", ctx(memory=ReadinessObservations()))
    (patch,) = of(plan, Patch)
    assert (patch.subresource, patch.patch["status"]["conditions"][0]["status"]) == ("status", "False")
    assert patch.patch["metadata"]["resourceVersion"]
    assert [(e.type, e.reason) for e in of(plan, Emit)] == [("Warning", "NodeNotReady")]


def test_pods_that_a_live_kubelet_reports_stay_ready() -> None:
    assert nodelifecycle_pods.reconcile(view(pod("p", "n", ready=True), node("n", "False")), "default/p", ctx()) == DONE


def test_a_pod_reported_by_a_briefly_connected_kubelet_stays_ready_until_the_next_loss() -> None:
    """It called its pod ready again, and fell silent before it could say so of its node."""
    silent, memory = node("n", "Unknown"), ReadinessObservations()
    quiet, speaks = pod("p", "n", ready=False), pod("p", "n", ready=True)
    tell: Any = nodelifecycle_pods.CONTROLLER.observe
    keys: Any = nodelifecycle_pods.CONTROLLER.keys
    tell(memory, "Node", node("n"), silent, 100.0)
    tell(memory, "Pod", quiet, speaks, 103.0)
    assert keys(view(speaks, silent), "Pod", quiet, speaks) == ["default/p"]

    def look(at: float) -> Plan:
        return nodelifecycle_pods.reconcile(view(speaks, silent), "default/p", ctx(memory=memory, monotonic=at))

    assert (look(1000.0).actions, look(1000.0).requeue_after) == ((), None)
    tell(memory, "Node", silent, node("n"), 1001.0)
    tell(memory, "Node", node("n"), silent, 1100.0)
    assert of(look(1100.0), Patch)


def test_readiness_from_before_the_node_became_unknown_does_not_count() -> None:
    silent, memory = node("n", "Unknown"), ReadinessObservations()
    quiet, speaks = pod("p", "n", ready=False), pod("p", "n", ready=True)
    tell: Any = nodelifecycle_pods.CONTROLLER.observe
    tell(memory, "Pod", quiet, speaks, 99.0)
    tell(memory, "Node", node("n"), silent, 100.0)
    plan = nodelifecycle_pods.reconcile(view(speaks, silent), "default/p", ctx(memory=memory, monotonic=100.0))
    assert of(plan, Patch)
    tell(memory, "Node", silent, node("n"), 101.0)
    tell(memory, "Pod", speaks, None, 101.0)
    assert memory == ReadinessObservations()
