"""DaemonSets: one pod on each eligible node, never two."""

from __future__ import annotations

from typing import Any

import pytest

from cluster._experiments.checkers.kubernetes.daemonsets import find_duplicate_daemon_pods
from cluster._experiments.history.run import ObjectEvent
from tests.cluster.experiments.checkers.runs import node, obj, pod, run, run_check, seen


def agent_pod(name: str, node: str, revision: int, **status: str) -> dict[str, Any]:
    owner = {"kind": "DaemonSet", "uid": "ds", "controller": True, "name": "agent"}
    meta = {"name": name, "namespace": "default", "uid": f"uid-{name}", "resourceVersion": str(revision)}
    return {"metadata": {**meta, "ownerReferences": [owner]}, "spec": {"nodeName": node}, "status": status}


def watch_event(type: str, obj: dict[str, Any]) -> dict[str, Any]:
    return {"type": type, "object": obj}


def test_two_daemon_pods_on_one_node_are_found() -> None:
    events = [
        watch_event("ADDED", agent_pod("a", "n1", 1)),
        watch_event("ADDED", agent_pod("b", "n2", 2)),
        watch_event("ADDED", agent_pod("c", "n1", 3)),
    ]
    (violation,) = find_duplicate_daemon_pods(events)
    assert violation.sentence == "node n1 has 2 pods of one DaemonSet: default/a, default/c"


def test_finished_and_deleted_daemon_pods_do_not_count() -> None:
    for last in (
        watch_event("DELETED", agent_pod("a", "n1", 2)),
        watch_event("MODIFIED", agent_pod("a", "n1", 2, phase="Failed")),
    ):
        events = [watch_event("ADDED", agent_pod("a", "n1", 1)), last, watch_event("ADDED", agent_pod("b", "n1", 3))]
        assert find_duplicate_daemon_pods(events) == []


def test_a_daemon_pod_counts_from_its_creation() -> None:
    """The DaemonSet controller pins its pods by node affinity before the scheduler binds them."""
    pinned = agent_pod("b", "", 2)
    field = {"key": "metadata.name", "operator": "In", "values": ["n1"]}
    required = {"nodeSelectorTerms": [{"matchFields": [field]}]}
    pinned["spec"]["affinity"] = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}
    assert (
        len(find_duplicate_daemon_pods([watch_event("ADDED", agent_pod("a", "n1", 1)), watch_event("ADDED", pinned)]))
        == 1
    )


def daemon_pod(name: str, revision: int, where: str) -> dict[str, Any]:
    owner = {"kind": "DaemonSet", "uid": "uid-agent", "controller": True, "name": "agent"}
    return pod(name, revision, where, ownerReferences=[owner])


AGENT = obj("DaemonSet", "agent", 1, spec={"template": {"metadata": {}, "spec": {}}})


NODES = [seen(0, "ADDED", node("worker-1", 1)), seen(0, "ADDED", node("worker-2", 2)), seen(0.5, "ADDED", AGENT)]


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([seen(1, "ADDED", daemon_pod("a", 3, "worker-1")), seen(1, "ADDED", daemon_pod("b", 4, "worker-2"))], ""),
        (
            [seen(1, "ADDED", daemon_pod("a", 3, "worker-1"))],
            "worker-2 has no pod of DaemonSet default/agent at the end",
        ),
        (
            [
                seen(1, "ADDED", daemon_pod("a", 3, "worker-1")),
                seen(1, "ADDED", daemon_pod("b", 4, "worker-2")),
                seen(2, "ADDED", daemon_pod("c", 5, "worker-2")),
            ],
            "node worker-2 has 2 pods of one DaemonSet",
        ),
        (
            [seen(1, "ADDED", daemon_pod("a", 3, "worker-1")), seen(18, "MODIFIED", node("worker-2", 6, ready=False))],
            "",
        ),
        (
            [
                seen(1, "ADDED", daemon_pod("a", 3, "worker-1")),
                seen(2, "MODIFIED", node("worker-2", 6, spec={"taints": [{"key": "gpu", "effect": "NoSchedule"}]})),
            ],
            "",
        ),
    ],
)
def test_daemon_sets_cover_their_nodes(events: list[ObjectEvent], expected: str) -> None:
    finding = run_check("daemonset-coverage", run(events=[*NODES, *events]))
    assert finding.outcome == ("violated" if expected else "ok"), finding
    assert expected in finding.proof + finding.summary
