"""StatefulSets: the order of their pods, and which revision a new pod gets."""

from typing import Any

import pytest

from tests.capstan.checkers.runs import obj, run, run_check, seen

HASH = "controller-revision-hash"


def web(partition: int | None = None, policy: str = "OrderedReady", **status: Any) -> dict[str, Any]:
    rolling = {} if partition is None else {"rollingUpdate": {"partition": partition}}
    strategy = {"type": "RollingUpdate", **rolling}
    spec = {"replicas": 3, "podManagementPolicy": policy, "updateStrategy": strategy}
    return obj("StatefulSet", "web", 1, spec=spec, status=status)


def pod(number: int, *, ready: bool = True, revision: str = "") -> dict[str, Any]:
    owner = {"kind": "StatefulSet", "uid": "uid-web", "controller": True, "name": "web"}
    conditions = [{"type": "Ready", "status": str(ready)}]
    meta = {"ownerReferences": [owner], "labels": {HASH: revision}}
    return obj("Pod", f"web-{number}", 2, meta=meta, status={"phase": "Running", "conditions": conditions})


@pytest.mark.parametrize(
    ("policy", "ready", "expected"),
    [
        ("OrderedReady", True, ""),
        ("OrderedReady", False, "Pod default/web-1 was created at 5.000 s, though web-0 has not been ready since 3.0"),
        ("Parallel", False, ""),
    ],
)
def test_pods_are_created_in_order(policy: str, ready: bool, expected: str) -> None:
    events = [
        seen(1, "ADDED", web(policy=policy)),
        seen(2, "ADDED", pod(0)),
        seen(3, "MODIFIED", pod(0, ready=ready)),
        seen(5, "ADDED", pod(1, ready=False)),
    ]
    finding = run_check("statefulset-in-order", run(events=events))
    assert finding.outcome == ("unknown" if policy == "Parallel" else "violated" if expected else "ok"), finding
    assert expected in finding.summary


def test_a_pod_may_follow_one_that_was_ready_a_moment_ago() -> None:
    events = [
        seen(1, "ADDED", web()),
        seen(2, "ADDED", pod(0)),
        seen(4.5, "MODIFIED", pod(0, ready=False)),
        seen(5, "ADDED", pod(1)),
    ]
    assert run_check("statefulset-in-order", run(events=events)).outcome == "ok"
    assert run_check("statefulset-in-order", run(events=events), slack="0.1s").outcome == "violated"


@pytest.mark.parametrize(
    ("number", "revision", "expected"),
    [
        (0, "old", ""),
        (0, "new", "with revision new instead of old: the partition is 1"),
        (1, "new", ""),
        (1, "old", "with revision old instead of new: the partition is 1"),
    ],
)
def test_new_pods_have_the_revision_of_their_side_of_the_partition(number: int, revision: str, expected: str) -> None:
    events = [
        seen(1, "ADDED", web(1, currentRevision="old", updateRevision="new")),
        seen(5, "ADDED", pod(number, revision=revision)),
    ]
    finding = run_check("statefulset-partition", run(events=events))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.summary


def test_without_a_partition_the_revision_is_not_judged() -> None:
    events = [seen(1, "ADDED", web(currentRevision="old", updateRevision="new")), seen(5, "ADDED", pod(0))]
    assert run_check("statefulset-partition", run(events=events)).outcome == "unknown"
