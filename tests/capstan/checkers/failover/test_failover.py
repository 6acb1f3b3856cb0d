"""Failover: a new leader, or a lost node's pods on other nodes, in time."""

from dataclasses import asdict, replace
from typing import Any

import pytest

from capstan.history.run import Run
from cluster.config.spec import PROFILES
from tests.capstan.checkers.runs import (
    cut,
    node,
    note,
    obj,
    pod,
    run,
    run_check,
    seen,
    strike,
    with_meta,
    write,
)


def role(time: float, host: str, term: int, name: str = "leader", boot: int = 1) -> tuple[Any, ...]:
    return note(time, host, "role", {"term": term, "role": name, "leader": host}, boot)


A, B = "store-0", "store-1"


FAILOVER = [role(1, A, 1), role(6.4, B, 2)]


@pytest.mark.parametrize(
    ("strikes", "within", "expected"),
    [
        ([strike("kill", 6, None, A)], "500ms", "ok"),
        ([strike("kill", 6, None, A)], "300ms", "violated"),
        ([strike("kill", 6, None, B)], "300ms", "unknown"),
        ([cut(6, 9)], "300ms", "violated"),
        ([strike("partition", 6, 9, groups=(("master-2",), ("master-0", "master-1")))], "300ms", "unknown"),
        ([strike("kill", 7, None, "master-1")], "1s", "violated"),
    ],
)
def test_a_new_leader_is_elected_in_time(strikes: list[Any], within: str, expected: str) -> None:
    operations = [write(1, 6.5, 6.6)]
    finding = run_check("failover", run(records=FAILOVER, strikes=strikes, operations=operations), within=within)
    assert finding.outcome == expected
    if expected == "ok":
        assert finding.figures == {"seconds": pytest.approx(0.4), "firstWrite": pytest.approx(0.6)}


def lost_node(ready_again: float) -> Run:
    """worker-1 is cut off at 5 s; its pod's successor is ready on worker-2 at `ready_again`."""
    labels = {"app": "web"}
    ready = {"conditions": [{"type": "Ready", "status": "True"}], "podIP": "10.0.0.2"}
    old, new = pod("web-a", 2, "worker-1", labels=labels), pod("web-b", 6, "worker-2", labels=labels)
    old["spec"]["tolerations"] = [{"operator": "Exists", "tolerationSeconds": 3}]
    gone = pod("web-a", 5, "worker-1", labels=labels, deletionTimestamp="2026-01-01T00:00:00Z")
    tainted = node(
        "worker-1", 4, ready=False, spec={"taints": [{"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}]}
    )
    web = obj("Deployment", "web", 1, spec={"selector": {"matchLabels": labels}})
    lease = obj("Lease", "worker-1", 3, meta={"namespace": "kube-node-lease"})
    events = [
        seen(0, "ADDED", node("worker-1", 1)),
        seen(0, "ADDED", node("worker-2", 1)),
        seen(0, "ADDED", web),
        seen(1, "ADDED", old),
        seen(4.5, "ADDED", lease),
        seen(7, "MODIFIED", tainted),
        seen(8, "MODIFIED", gone),
        seen(8.1, "ADDED", new),
        seen(ready_again, "MODIFIED", {**new, "status": ready}),
    ]
    return run(events=events, strikes=[strike("isolate", 5, 30, "worker-1", name="isolate worker-1")])


def test_the_pods_of_a_lost_node_are_replaced_in_time() -> None:
    fine = run_check("failover", lost_node(9.0), workload="web", within=6)
    assert (fine.outcome, fine.looked_at) == ("ok", 1)
    assert fine.figures["running"] == pytest.approx(4.5)
    assert "running 4.500 s after the last renewal (expected: within 6.0 s)" in fine.proof
    late = run_check("failover", lost_node(15.0), workload="web", within=6)
    assert late.outcome == "violated"
    assert late.figures["running"] == pytest.approx(10.5)
    assert run_check("failover", lost_node(9.0), workload="app=web", within=6).outcome == "ok"
    assert run_check("failover", lost_node(9.0), workload="other", within=6).outcome == "unknown"
    predicted = run_check("failover", lost_node(9.0), workload="web")
    assert predicted.outcome == "violated"
    assert "expected: 40.0" in predicted.proof


@pytest.mark.parametrize(("until", "seconds"), [(6.5, 0.4), (6.3, 0.1)], ids=["before", "after"])
def test_a_replaced_leader_may_hand_over_before_or_after_it_leaves(until: float, seconds: float) -> None:
    replaced = strike("replaceMember", 6, until, A, "store-3")
    finding = run_check("failover", run(records=FAILOVER, strikes=[replaced]))
    assert (finding.outcome, finding.figures) == ("ok", {"seconds": pytest.approx(seconds)})


@pytest.mark.parametrize("harmless", [strike("delay", 2, 9, A), strike("pause", 5.7, 5.8, A)], ids=["delay", "pause"])
@pytest.mark.parametrize("action", ["kill", "replaceMember"])
def test_an_election_is_the_work_of_the_fault_that_explains_it_best(harmless: Any, action: str) -> None:
    deposing = strike(action, 6, 6.3, A)
    finding = run_check("failover", run(records=FAILOVER, strikes=[harmless, deposing]), within="500ms")
    assert (finding.outcome, finding.looked_at) == ("ok", 1)


def test_a_disturbance_is_charged_with_an_election_that_nothing_else_explains() -> None:
    delayed = run(records=FAILOVER, strikes=[strike("delay", 2, 9, A)])
    assert run_check("failover", delayed, within="500ms").outcome == "violated"


def test_a_node_that_came_back_is_not_charged_with_the_eviction_of_a_later_loss() -> None:
    lost = lost_node(9.0)
    renewal = next(event for event in lost.events if event.kind == "Lease")
    earlier = [replace(renewal, time=time) for time in (1.1, 2.1)]
    events = tuple(sorted([*lost.events, *earlier], key=lambda event: event.time))
    strikes = (strike("isolate", 1.5, 2, "worker-1"), *lost.strikes)
    both = replace(lost, events=events, strikes=strikes, meta=replace(lost.meta, timing={"node_monitor_grace": 2.0}))
    finding = run_check("failover", both, workload="web", within=6)
    assert (finding.outcome, finding.looked_at) == ("ok", 1)


@pytest.mark.parametrize(
    ("strikes", "expected"),
    [
        ([strike("pause", 2, 19, A)], "violated"),
        ([strike("pause", 2, 19, A, B)], "unknown"),
        ([strike("pause", 2, 19, A), strike("pause", 2, 19, B)], "unknown"),
        ([strike("pause", 2, 19, A), strike("isolate", 1.5, 19, B)], "unknown"),
        ([strike("pause", 2, 19, A), strike("pause", 10, 19, B)], "violated"),
    ],
)
def test_no_leader_is_demanded_while_any_faults_leave_no_majority(strikes: list[Any], expected: str) -> None:
    assert run_check("failover", run(records=FAILOVER[:1], strikes=strikes)).outcome == expected


@pytest.mark.parametrize(
    ("killed", "seconds", "expected"), [((A,), 20, "violated"), ((A, B), 20, "unknown"), ((A, B), 2000, "violated")]
)
def test_the_time_for_an_election_begins_when_one_is_possible(killed: Any, seconds: float, expected: str) -> None:
    case = run(seconds, records=FAILOVER[:1], strikes=[strike("kill", 2, 19, *killed)])
    assert run_check("failover", case).outcome == expected


@pytest.mark.parametrize("action", ["kill", "isolate"])
@pytest.mark.parametrize(("away", "expected"), [((B,), "violated"), ((A,), "unknown"), ((B, "store-2"), "unknown")])
def test_no_eviction_is_demanded_while_other_faults_stop_the_api(action: str, away: Any, expected: str) -> None:
    """The only manager is on the machine of A, so its apiserver needs that member."""
    lost = lost_node(9.0)
    strikes = (strike(action, 5, 30, "worker-1"), *(strike("kill", 5, 30, member) for member in away))
    meta = replace(lost.meta, seconds=40, timing={"node_monitor_grace": 2.0, "default_toleration": 3.0})
    never_evicted = replace(lost, events=lost.events[:5], strikes=strikes, meta=meta)
    assert run_check("failover", never_evicted, workload="web").outcome == expected


@pytest.mark.parametrize(("elected", "expected"), [(1, "violated"), (7.5, "violated"), (14, "ok"), (19, "violated")])
def test_a_new_manager_counts_the_toleration_anew(elected: float, expected: str) -> None:
    lost = lost_node(9.0)
    events = [replace(event, time=event.time + 9) if event.time >= 8 else event for event in lost.events]
    election = note(elected, "controller-manager-0", "role", {"name": "kube-controller-manager", "role": "leader"})
    timing = {"node_monitor_grace": 2.0, "node_monitor_period": 0.25, "default_toleration": 3.0}
    case = with_meta(run(events=events, strikes=lost.strikes, records=[election]), timing=timing)
    assert run_check("failover", case, workload="web").outcome == expected


@pytest.mark.parametrize(("written", "expected"), [(1, "violated"), (3, "unknown")])
def test_a_leader_need_not_be_replaced_before_the_duration_that_it_has_written(written: int, expected: str) -> None:
    lease = obj("Lease", "kube-scheduler", 2, meta={"namespace": "kube-system"}, spec={"leaseDurationSeconds": written})
    elected = note(1, "scheduler-0", "role", {"name": "kube-scheduler", "role": "leader"})
    paused = run(records=[elected], events=[seen(5, "ADDED", lease)], strikes=[strike("pause", 6, 8, "scheduler-0")])
    machines = {f"{part}-{i}": f"master-{i}" for part in ("store", "apiserver", "scheduler") for i in range(3)}
    fast = with_meta(paused, machines=machines, timing=asdict(PROFILES["fast"]))
    assert run_check("failover", fast, role="kube-scheduler").outcome == expected


@pytest.mark.parametrize(
    ("records", "strikes"),
    [
        (FAILOVER, [strike("kill", 6, None, A), strike("kill", 19.9, None, B, id="s2")]),
        ([role(1, A, 1), role(5.9, A, 2, "follower"), role(6.01, B, 2)], [strike("kill", 6, 7, A)]),
        ([role(1, A, 1), role(10.01, B, 9)], [strike("kill", 6, 10, A)]),
    ],
    ids=["the second election outlasts the run", "it no longer led", "only healing ended the election"],
)
def test_no_time_is_given_that_would_flatter_the_store(records: list[Any], strikes: list[Any]) -> None:
    case = with_meta(run(records=records, strikes=strikes), phases={"timeline": (2, 10)})
    assert "seconds" not in run_check("failover", case).figures


def test_the_time_of_several_failovers_is_the_longest_until_a_first_election() -> None:
    records = [*FAILOVER, role(6.5, B, 3, "follower"), role(7, "store-2", 3), role(9.7, B, 4)]
    strikes = [strike("kill", 6, 8, A), strike("kill", 9, 11, "store-2", id="s2")]
    assert run_check("failover", run(records=records, strikes=strikes)).figures == {"seconds": pytest.approx(0.7)}
