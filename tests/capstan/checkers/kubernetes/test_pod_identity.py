"""Pods of one name that run at the same time, and pods that stay Terminating."""

from dataclasses import replace
from typing import Any

import pytest

from capstan.history.run import ObjectEvent, Run
from tests.capstan.checkers.runs import node, note, pod, run, run_check, seen, strike


def started(time: float, kubelet: str, uid: str) -> tuple[Any, ...]:
    return note(time, kubelet, "container", {"id": f"{uid}/main/1", "state": "running", "pod": "web-0", "ip": "1"})


def exited(time: float, kubelet: str, uid: str) -> tuple[Any, ...]:
    return note(time, kubelet, "container", {"id": f"{uid}/main/1", "state": "exited", "pod": "web-0", "code": 0})


def moved(*ends: tuple[Any, ...]) -> Run:
    """web-0 is deleted at 9.1 s while worker-1 is cut off, and runs on worker-2 from 9.2 s on."""
    events = [
        seen(1, "ADDED", pod("web-0", 1, "worker-1", "old")),
        seen(9.1, "MODIFIED", pod("web-0", 2, "worker-1", "old", deletionTimestamp="2026-01-01T00:00:00Z")),
        seen(9.15, "DELETED", pod("web-0", 2, "worker-1", "old")),
        seen(9.18, "ADDED", pod("web-0", 4, "worker-2", "new")),
    ]
    records = sorted([started(1.5, "kubelet-1", "old"), started(9.2, "kubelet-2", "new"), *ends])
    return run(events=events, records=records, strikes=[strike("isolate", 5, 15, "worker-1", name="isolate worker-1")])


def test_two_pods_of_one_name_are_found_and_explained() -> None:
    finding = run_check("one-running-pod-per-identity", moved(exited(12.4, "kubelet-1", "old")))
    assert finding.outcome == "violated"
    assert list(finding.because) == [
        "pod default/web-0 ran on worker-1 until 12.400 s and on worker-2 from 9.200 s",
        "the pod on worker-1 was deleted at 9.100 s",
        "worker-1 was cut off from 5.0 s to 15.0 s (isolate worker-1), so its kubelet did not see the deletion at "
        "9.1 s",
    ]


def test_a_pod_started_after_its_deletion_is_explained_by_the_stale_apiserver() -> None:
    events = [
        seen(1, "ADDED", pod("web-0", 1, "worker-1", "old")),
        seen(2, "DELETED", pod("web-0", 2, "worker-1", "old")),
        seen(3, "ADDED", pod("web-0", 4, "worker-2", "new")),
    ]
    records = [started(3.5, "kubelet-2", "new"), started(6, "kubelet-1", "old")]
    past = strike("api", 1.5, None, "apiserver-1", args={"way": "stale"}, name="past")
    again = strike("restart", 5, 5, "kubelet-1", name="restart kubelet-1")
    finding = run_check("one-running-pod-per-identity", run(events=events, records=records, strikes=[past, again]))
    assert list(finding.because) == [
        "pod default/web-0 ran on worker-2 until the end and on worker-1 from 6.000 s",
        "the pod on worker-1 had already been deleted at 2.000 s, which its kubelet had not seen",
        "apiserver-1 served stale data from 1.5 s on (past)",
        "kubelet-1 was restarting from 5.0 s to 5.0 s (restart kubelet-1)",
    ]


def test_two_pods_one_after_the_other_are_no_violation() -> None:
    assert run_check("one-running-pod-per-identity", moved(exited(9.19, "kubelet-1", "old"))).outcome == "ok"


def test_a_pod_ends_when_its_machine_is_powered_off() -> None:
    """In the simulator each host of the machine writes it down, on real processes the supervisor."""
    for host in ("kubelet-1", "supervisor"):
        off = moved(note(9.15, host, "poweroff", {"machine": "worker-1"}))
        assert run_check("one-running-pod-per-identity", off).outcome == "ok"
    other = moved(note(9.15, "supervisor", "poweroff", {"machine": "worker-0"}))
    assert run_check("one-running-pod-per-identity", other).outcome == "violated"


def test_without_kubelet_events_the_result_is_unknown() -> None:
    assert run_check("one-running-pod-per-identity", run(events=moved().events)).outcome == "unknown"


MARKED: dict[str, Any] = {"deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": 1}


def terminating(*strikes: Any, finalizers: list[str] | None = None, nodes: tuple[ObjectEvent, ...] = ()) -> Run:
    marked: dict[str, Any] = {**MARKED}
    if finalizers:
        marked["finalizers"] = finalizers
    events = [
        seen(0.5, "ADDED", node("worker-1", 1)),
        seen(1, "ADDED", pod("web-0", 1, "worker-1")),
        seen(6, "MODIFIED", pod("web-0", 2, "worker-1", **marked)),
        *nodes,
    ]
    return run(events=events, strikes=strikes)


@pytest.mark.parametrize(
    ("case", "expected", "why"),
    [
        (terminating(), "violated", "without a known reason"),
        (terminating(strike("isolate", 5, None, "worker-1")), "ok", "worker-1 was cut off from 5.0 s on"),
        (terminating(strike("pause", 5, None, "kubelet-1")), "ok", "kubelet-1 was paused from 5.0 s on"),
        (terminating(strike("pause", 5, None, "kubelet-2")), "violated", "without a known reason"),
        (terminating(finalizers=["x/y"]), "ok", "it waits for its finalizers x/y"),
        (terminating(nodes=(seen(7, "MODIFIED", node("worker-1", 3, ready=False)),)), "ok", "is not Ready (Unknown)"),
        (terminating(nodes=(seen(7, "DELETED", node("worker-1", 3)),)), "ok", "its node worker-1 was deleted"),
    ],
)
def test_pods_that_stay_terminating_have_a_reason(case: Run, expected: str, why: str) -> None:
    finding = run_check("terminating-explained", case)
    assert finding.outcome == expected
    assert why in finding.proof


def test_a_pod_that_was_removed_late_is_explained() -> None:
    case = terminating(strike("isolate", 5, 12, "worker-1"))
    gone = replace(case, events=(*case.events, seen(13, "DELETED", pod("web-0", 3, "worker-1", **MARKED))))
    finding = run_check("terminating-explained", gone)
    assert finding.outcome == "ok"
    assert finding.summary == (
        "no pod is stuck in Terminating; Pod default/web-0 was Terminating from 6.0 s to 13.0 s (grace period 1 s): "
        "worker-1 was cut off from 5.0 s to 12.0 s (isolate it), so no kubelet confirms that its containers have "
        "stopped"
    )
    soon = replace(case, events=(*case.events, seen(8, "DELETED", pod("web-0", 3, "worker-1", **MARKED))))
    assert run_check("terminating-explained", soon).summary == "no pod is stuck in Terminating"
