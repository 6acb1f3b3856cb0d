"""The failover clock follows a lost node's pods, and nothing that happens to the workload for other reasons."""

from typing import Any

from capstan.checkers.failover.timeline import FailoverTimeline
from cluster.config.spec import Timing

LABELS = {"app": "web"}


def pod(uid: str, node: str = "", **metadata: Any) -> dict[str, Any]:
    meta = {"name": uid, "namespace": "default", "uid": uid, "labels": LABELS, **metadata}
    return {"kind": "Pod", "metadata": meta, "spec": {"nodeName": node}, "status": {}}


def node_state(ready: str, *taints: str) -> dict[str, Any]:
    spec = {"taints": [{"key": key, "effect": "NoExecute"} for key in taints]}
    status = {"conditions": [{"type": "Ready", "status": ready}]}
    return {"kind": "Node", "metadata": {"name": "worker-1"}, "spec": spec, "status": status}


def started(*uids: str) -> FailoverTimeline:
    clock = FailoverTimeline("worker-1", LABELS, "web")
    clock.start([pod(uid, "worker-1") for uid in uids])
    return clock


def lose(clock: FailoverTimeline, now: float) -> None:
    clock.feed("Node", "MODIFIED", node_state("Unknown", "node.kubernetes.io/unreachable"), now)


def seen(clock: FailoverTimeline) -> dict[str, float | None]:
    return {step.name: step.seconds for step in clock.steps(0.0, Timing())}


def test_a_new_pod_after_an_eviction_is_the_replacement() -> None:
    clock = started("old")
    lose(clock, 4.0)
    clock.feed("Pod", "MODIFIED", pod("old", "worker-1", deletionTimestamp="2026-01-01T00:00:09Z"), 9.0)
    clock.feed("Pod", "ADDED", pod("new"), 9.1)
    clock.feed("Pod", "MODIFIED", pod("new", "worker-2"), 9.2)
    assert seen(clock) == {
        "detected": 4.0,
        "endpoint removed": None,
        "tainted": 4.0,
        "evicted": 9.0,
        "recreated": 9.1,
        "bound": 9.2,
        "running": None,
        "endpoint added": None,
    }


def test_each_evicted_pod_needs_its_replacement() -> None:
    clock = started("a", "b")
    lose(clock, 4.0)
    for uid in "ab":
        clock.feed("Pod", "DELETED", pod(uid, "worker-1"), 9.0)
    clock.feed("Pod", "ADDED", pod("c", "worker-2"), 9.1)
    clock.feed("Pod", "ADDED", pod("d"), 9.2)
    assert (seen(clock)["recreated"], seen(clock)["bound"]) == (9.2, None)


def test_new_pods_of_a_rollout_are_no_replacements() -> None:
    clock = started("old")
    clock.feed("Pod", "ADDED", pod("rolled", "worker-2"), 1.0)
    lose(clock, 4.0)
    clock.feed("Pod", "MODIFIED", pod("rolled", "worker-2"), 5.0)
    steps = seen(clock)
    assert steps["recreated"] is None
    assert steps["bound"] is None


def test_a_pod_deleted_by_a_rollout_before_the_detection_is_not_evicted() -> None:
    clock = started("old", "other")
    given_up = pod("old", "worker-1", deletionTimestamp="2026-01-01T00:00:01Z")
    clock.feed("Pod", "MODIFIED", given_up, 1.0)
    lose(clock, 4.0)
    clock.feed("Pod", "DELETED", given_up, 5.0)
    assert seen(clock)["evicted"] is None
    clock.feed("Pod", "DELETED", pod("other", "worker-1"), 9.0)
    assert seen(clock)["evicted"] == 9.0
