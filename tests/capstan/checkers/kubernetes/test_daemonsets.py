"""DaemonSets: one pod on each eligible node."""

from typing import Any

import pytest

from capstan.history.run import ObjectEvent
from tests.capstan.checkers.invariants import find_duplicate_daemon_pods
from tests.capstan.checkers.runs import node, note, obj, pod, run, run_alone, run_check, seen, strike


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


def daemon_pod(name: str, revision: int, where: str, ready: bool = True, **container: Any) -> dict[str, Any]:
    owner = {"kind": "DaemonSet", "uid": "uid-agent", "controller": True, "name": "agent"}
    found = pod(name, revision, where, ownerReferences=[owner])
    found["spec"]["containers"] = [{"name": "main", **container}]
    found["status"]["containerStatuses"] = [{"name": "main", "ready": ready, "containerID": f"//uid-{name}/main/0"}]
    return found


AGENT = obj("DaemonSet", "agent", 1, spec={"template": {"metadata": {}, "spec": {}}})


NODES = [seen(0, "ADDED", node("worker-1", 1)), seen(0, "ADDED", node("worker-2", 2)), seen(0.5, "ADDED", AGENT)]


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ([seen(1, "ADDED", daemon_pod("a", 3, "worker-1")), seen(1, "ADDED", daemon_pod("b", 4, "worker-2"))], ""),
        (
            [seen(1, "ADDED", daemon_pod("a", 3, "worker-1"))],
            "worker-2 was live and had no working pod of DaemonSet default/agent",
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
            "worker-2 was live and had no working pod",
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


def started(time, attempt=0):
    return note(time, "kubelet-1", "container", {"id": f"uid-a/main/{attempt}", "state": "running"})


def exited(time):
    return note(time, "kubelet-1", "container", {"id": "uid-a/main/0", "state": "exited", "code": 1})


def reported(time, ready=True, type="MODIFIED", **container):
    return seen(time, type, daemon_pod("a", 3, "worker-1", ready, **container))


def tainted(time, key):
    return seen(time, "MODIFIED", node("worker-1", 4, False, spec={"taints": [{"key": key, "effect": "NoSchedule"}]}))


PROBE = {"readinessProbe": {}}
UNREACHABLE = tainted(4, "node.kubernetes.io/unreachable")
TERMINATING = reported(4, False, **PROBE)
TERMINATING.object["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
POWER_CUT = note(3, "kubelet-1", "poweroff", {"machine": "worker-1"})
LACKS = {
    "a start": ([], [], [], 0.5),
    "an exit that the API never shows": ([UNREACHABLE], [exited(5), started(12, 1)], [], 7),
    "a restart that the API never shows": ([reported(5, False)], [exited(5), started(7, 1)], [], 2),
    "a failed probe": ([reported(5, False, **PROBE), reported(11, **PROBE)], [], [], 6),
    "a new container is not ready by the old one's probe": (
        [reported(2, **PROBE)],
        [exited(9), started(10, 1)],
        [],
        11,
    ),
    "a terminating pod works until it ends": ([TERMINATING], [exited(17)], [], 3),
    "a deleted pod that runs on": ([reported(4, type="DELETED")], [], [], 0.5),
    "a paused pod": ([], [], [strike("pause", 4, 8, "pod/default/a")], 4),
    "a node that is cut off": ([UNREACHABLE], [], [strike("isolate", 3, 19, "worker-1")], 0.5),
    "a dead kubelet": ([UNREACHABLE], [exited(3), started(13, 1)], [strike("kill", 3, 12, "kubelet-1")], 10),
    "a node that is off": ([UNREACHABLE], [POWER_CUT, started(13, 1)], [strike("poweroff", 3, 12, "worker-1")], 1),
    "a node that is no longer eligible": ([tainted(6, "gpu")], [exited(4)], [], 2),
    "a node under pressure": ([tainted(6, "node.kubernetes.io/disk-pressure")], [exited(4)], [], 16),
}


@pytest.mark.parametrize("case", LACKS)
def test_the_longest_lack_is_measured_and_judged(case):
    events, records, strikes, longest = LACKS[case]
    events = [NODES[0], NODES[2], reported(1, type="ADDED"), *events]
    given = run(events=events, records=[started(1), *records], strikes=strikes)
    above, below = (run_check("daemonset-coverage", given, within=longest + more) for more in (0.01, -0.01))
    assert (above.outcome != "violated", below.outcome) == (True, "violated")
    assert above.figures == below.figures == {"longest": pytest.approx(longest)}


@pytest.mark.parametrize(
    ("surge", "version", "outcome"), [("10%", "2", "ok"), (1, "1", "violated"), (0, "2", "violated")]
)
def test_a_surge_puts_a_new_pod_beside_an_old_one(surge: int | str, version: str, outcome: str) -> None:
    agent = {**AGENT, "spec": {**AGENT["spec"], "updateStrategy": {"rollingUpdate": {"maxSurge": surge}}}}
    old, new = daemon_pod("a", 3, "worker-1"), daemon_pod("b", 4, "worker-1")
    old["metadata"]["labels"] = {"controller-revision-hash": "1"}
    new["metadata"]["labels"] = {"controller-revision-hash": version}
    events = [seen(0, "ADDED", agent), seen(1, "ADDED", old), seen(2, "ADDED", new)]
    assert run_check("daemonset-coverage", run(events=events)).outcome == outcome


@pytest.mark.parametrize(
    ("boot", "last", "outcome"), [(1, "DELETED", "ok"), (1, "MODIFIED", "violated"), (2, "DELETED", "violated")]
)
def test_an_old_leaders_create_may_make_a_twin_that_is_then_deleted(boot: int, last: str, outcome: str) -> None:
    manager, create = "controller-manager-0", {"kind": "Pod", "verb": "create"}
    lease = {"kind": "Lease", "verb": "update", "key": "kube-system/kube-controller-manager"}
    records = [
        note(1, "apiserver-0", "write", {**lease, "revision": 2, "message": [manager, 2, 0]}),
        note(1, manager, "role", {"name": "kube-controller-manager", "role": "leader"}, 2),
        note(2, "apiserver-0", "write", {**create, "key": "default/a", "revision": 3, "message": [manager, 2, 1]}),
        note(3, "apiserver-0", "write", {**create, "key": "default/b", "revision": 4, "message": [manager, boot, 9]}),
    ]
    first, twin = daemon_pod("a", 3, "worker-1"), daemon_pod("b", 4, "worker-1")
    events = [seen(0, "ADDED", AGENT), seen(2, "ADDED", first), seen(3, "ADDED", twin), seen(4, last, twin)]
    assert run_check("daemonset-coverage", run(events=events, records=records)).outcome == outcome


@pytest.mark.parametrize(("action", "outcome"), [("leave", "ok"), ("cordon", "violated")])
def test_a_machine_that_has_left_needs_no_pod_even_if_its_node_stays(action: str, outcome: str) -> None:
    events = [*NODES, seen(1, "ADDED", daemon_pod("a", 3, "worker-1"))]
    failed = strike(action, 2, 7, error="no answer from apiserver-0")
    case = run(events=events, records=[note(2, "kubelet-2", "crash")], strikes=[failed])
    assert run_alone("daemonset-coverage", case).outcome == outcome
