"""Pods are bound to a node once."""

from typing import Any

from capstan.checkers.kubernetes.scheduling import find_rebound_pods


def pod(name: str, node: str, revision: int, **status: str) -> dict[str, Any]:
    meta = {"name": name, "namespace": "default", "uid": f"uid-{name}", "resourceVersion": str(revision)}
    return {"metadata": meta, "spec": {"nodeName": node}, "status": status}


def event(type: str, obj: dict[str, Any]) -> dict[str, Any]:
    return {"type": type, "object": obj}


def test_a_pod_that_moves_is_found() -> None:
    events = [
        event("ADDED", pod("a", "", 1)),
        event("MODIFIED", pod("a", "n1", 2)),
        event("MODIFIED", pod("a", "n2", 3)),
    ]
    (violation,) = find_rebound_pods(events)
    assert violation.sentence == "pod default/a was bound to n1 and then to n2"
    assert find_rebound_pods(events[:2]) == []
