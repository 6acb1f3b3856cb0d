"""Rollouts: how many pods ReplicaSets may ask for."""

from typing import Any

import pytest

from tests.capstan.checkers.runs import obj, run, run_check, seen


def deployment(replicas: int, surge: Any, kind: str = "RollingUpdate") -> dict[str, Any]:
    strategy: dict[str, Any] = {"type": kind}
    if kind == "RollingUpdate":
        strategy["rollingUpdate"] = {"maxSurge": surge}
    return obj("Deployment", "web", 1, spec={"replicas": replicas, "strategy": strategy})


def replica_set(name: str, replicas: int) -> dict[str, Any]:
    owner = {"kind": "Deployment", "uid": "uid-web", "controller": True, "name": "web"}
    return obj("ReplicaSet", name, 2, meta={"ownerReferences": [owner]}, spec={"replicas": replicas})


@pytest.mark.parametrize(
    ("owner", "second", "expected"),
    [
        (deployment(4, 1), 1, ""),
        (
            deployment(4, 1),
            2,
            "the 2 ReplicaSets of Deployment default/web ask for 6 pods at 2.000 s; it may have 5",
        ),
        (deployment(4, "50%"), 2, ""),
        (deployment(4, None, "Recreate"), 1, "it may have 4"),
    ],
)
def test_a_rollout_stays_within_max_surge(owner: dict[str, Any], second: int, expected: str) -> None:
    events = [
        seen(0, "ADDED", owner),
        seen(1, "ADDED", replica_set("web-1", 4)),
        seen(2, "ADDED", replica_set("web-2", second)),
    ]
    finding = run_check("rollout-surge", run(events=events))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary


def controlled(name: str, kind: str, labels: dict[str, str], ready: bool = True, **meta: Any) -> dict[str, Any]:
    owner = {"kind": kind, "uid": "uid-web", "controller": True, "name": "web"}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
    return obj("Pod", name, 3, meta={"ownerReferences": [owner], "labels": labels, **meta}, status=status)


WEB = {"app": "web"}
SELECTORS = {"ReplicationController": WEB, "ReplicaSet": {"matchLabels": WEB}, "StatefulSet": {"matchLabels": WEB}}


@pytest.mark.parametrize("kind", SELECTORS)
def test_each_set_has_its_number_of_pods_at_the_end(kind: str) -> None:
    owner = obj(kind, "web", 2, spec={"replicas": 2, "selector": SELECTORS[kind]})
    events = [seen(1, "ADDED", owner), seen(2, "ADDED", controlled("web-0", kind, WEB))]
    one = run_check("replicas-reached", run(events=events))
    assert one.summary == (
        f"{kind} default/web has 1 pods at the end (20.0 s) instead of 2, though nothing has changed since 2.0 s"
    )
    other = seen(3, "ADDED", controlled("web-1", kind, {"app": "another"}))
    assert run_check("replicas-reached", run(events=[*events, other])).outcome == "violated"
    second = seen(3, "ADDED", controlled("web-1", kind, WEB))
    assert run_check("replicas-reached", run(events=[*events, second])).outcome == "ok"
    late = seen(18, "ADDED", controlled("web-1", kind, {"app": "another"}))
    assert run_check("replicas-reached", run(events=[*events, late])).outcome == "unknown"


def test_a_statefulset_waits_for_a_pod_that_has_not_ended() -> None:
    owner = obj("StatefulSet", "web", 2, spec={"replicas": 2, "selector": {"matchLabels": WEB}})
    ending = controlled("web-0", "StatefulSet", WEB, deletionTimestamp="2026-01-01T00:00:00Z")
    events = [seen(1, "ADDED", owner), seen(2, "ADDED", ending)]
    assert run_check("replicas-reached", run(events=events)).outcome == "ok"
