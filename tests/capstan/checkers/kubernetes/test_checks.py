"""Each check of Kubernetes objects with a correct run and a violation. (tests/zoo finds them in whole clusters.)"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from capstan.history.run import Run
from tests.capstan.checkers.runs import node, note, obj, pod, run, run_alone, run_check, seen, strike, with_meta

GOING = "2026-01-01T00:00:00Z"
CONTROLLER: dict[str, Any] = {"controller": True, "blockOwnerDeletion": True}


def config_map(name: str, revision: int, **meta: Any) -> dict[str, Any]:
    return obj("ConfigMap", name, revision, meta=meta)


def owned_by(uid: str, kind: str = "ConfigMap") -> list[dict[str, Any]]:
    return [{"kind": kind, "name": "owner", "uid": uid, **CONTROLLER}]


def started(time: float, id: str, ip: str = "10.0.0.1", kubelet: str = "kubelet-1") -> tuple[Any, ...]:
    return note(time, kubelet, "container", {"id": id, "state": "running", "pod": "default/p", "ip": ip})


def ended(time: float, id: str, code: int = 0, kubelet: str = "kubelet-1") -> tuple[Any, ...]:
    return note(time, kubelet, "container", {"id": id, "state": "exited", "code": code})


def wrote(revision: int, verb: str, host: str = "kubelet-1", kind: str = "Pod") -> tuple[Any, ...]:
    data = {"kind": kind, "key": "default/p", "revision": revision, "verb": verb, "message": [host, 1, 2]}
    return note(revision, "apiserver-0", "write", data)


def running(name: str = "p", revision: int = 2, **spec: Any) -> dict[str, Any]:
    """A ready pod on worker-1."""
    found = pod(name, revision, "worker-1")
    conditions = [{"type": "Ready", "status": "True"}]
    status = {"phase": "Running", "podIP": "10.0.0.1", "conditions": conditions}
    return {**found, "spec": {**found["spec"], "containers": [{"name": "main"}], **spec}, "status": status}


WORKER = seen(0.1, "ADDED", node("worker-1", 1))
UP = note(0.0, "kubelet-1", "boot")


def bound(*before: Any, tolerations: Any = (), **spec: Any) -> list[Any]:
    """A pod that waits, and is bound to worker-1 at 9 s."""
    waiting = pod("p", 7)
    waiting["spec"] = {"tolerations": list(tolerations), "containers": [], **spec}
    placed = {**waiting, "spec": {**waiting["spec"], "nodeName": "worker-1"}}
    return [WORKER, *before, seen(8, "ADDED", waiting), seen(9, "MODIFIED", placed)]


def tainted(key: str = "zoo") -> dict[str, Any]:
    return node("worker-1", 2, spec={"taints": [{"key": key, "effect": "NoSchedule"}]})


def replica_set(replicas: int, revision: int = 1) -> dict[str, Any]:
    return obj("ReplicaSet", "web", revision, spec={"replicas": replicas})


def of_web(name: str) -> dict[str, Any]:
    return pod(name, 5, "worker-1", ownerReferences=owned_by("uid-web", "ReplicaSet"))


def lease(time: float, holder: str) -> Any:
    held = obj("Lease", "kube-controller-manager", int(time), meta={"namespace": "kube-system"})
    return seen(time, "MODIFIED", {**held, "spec": {"holderIdentity": holder}})


def endpoints(time: float, *addresses: str) -> tuple[Any, ...]:
    return note(time, "proxy-1", "endpoints", {"service": "default/web", "ready": list(addresses)})


def watched(*events: Any) -> tuple[Any, ...]:
    data = {"kind": "ConfigMap", "server": "apiserver-0", "since": 1, "told": [list(event) for event in events]}
    return note(9, "viewer", "watched", data)


CHANGES = [seen(2, "ADDED", config_map("a", 2)), seen(3, "ADDED", config_map("b", 3))]


def cached(time: float, revision: int, gone: bool = False) -> tuple[Any, ...]:
    return note(time, "keeper", "cached", {"kind": "ConfigMap", "key": "default/a", "revision": revision, "gone": gone})


def with_proxy(case: Run) -> Run:
    machines = {**case.meta.machines, "proxy-1": "worker-1"}
    return replace(case, meta=replace(case.meta, machines=machines))


def probed(at: float) -> Run:
    """Its probe begins 5 s after its start at 2 s; it says that it is ready at some time."""
    status = [{"name": "main", "ready": True, "containerID": "x://uid-p/main/0"}]
    containers = [{"name": "main", "readinessProbe": {"initialDelaySeconds": 5}}]
    ready = {**running(containers=containers), "status": {"containerStatuses": status}}
    return run(events=[WORKER, seen(at, "MODIFIED", ready)], records=[UP, started(2, "uid-p/main/0")])


def evicted(at: float) -> Run:
    """worker-1 has a NoExecute taint from 3 s on, which the pod tolerates for 6 s."""
    taints = [{"key": "lost", "effect": "NoExecute"}]
    tolerations = [{"key": "lost", "operator": "Exists", "tolerationSeconds": 6}]
    target = {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager"}
    return run(
        events=[
            seen(0.1, "ADDED", node("worker-1", 1)),
            seen(1, "ADDED", running(tolerations=tolerations)),
            seen(3, "MODIFIED", node("worker-1", 3, spec={"taints": taints})),
            seen(4, "ADDED", node("worker-2", 4, ready=False)),
            seen(at, "MODIFIED", {**running(tolerations=tolerations), "status": {"conditions": [target]}}),
        ]
    )


def rolled(*lost: str) -> Run:
    """Four pods of a Deployment, of which one may be missing; these are given up at 5 s."""
    owner = obj("Deployment", "web", 1, spec={"replicas": 4})
    rs = obj("ReplicaSet", "web-1", 2, meta={"ownerReferences": owned_by("uid-web", "Deployment")})
    mine: dict[str, Any] = {"ownerReferences": owned_by("uid-web-1", "ReplicaSet")}
    pods = [{**running(name), "metadata": {**running(name)["metadata"], **mine}} for name in "abcd"]
    events = [seen(1, "ADDED", owner), seen(1, "ADDED", rs), *(seen(2, "ADDED", each) for each in pods)]
    going = [each for each in pods if each["metadata"]["name"] in lost]
    return run(events=[*events, *(seen(5, "DELETED", each) for each in going)])


FINE: Mapping[str, Run] = {
    "created-once": run(events=[*CHANGES, seen(4, "DELETED", config_map("a", 4))]),
    "finalizers-held": run(
        events=[
            seen(2, "MODIFIED", config_map("a", 2, finalizers=["x"], deletionTimestamp=GOING)),
            seen(3, "DELETED", config_map("a", 3, finalizers=["x"], deletionTimestamp=GOING)),
        ]
    ),
    "status-apart": run(
        events=[seen(1, "ADDED", pod("p", 1)), seen(2, "MODIFIED", {**pod("p", 2), "status": {"phase": "Running"}})],
        records=[wrote(2, "patch-status")],
    ),
    "deletion-announced": run(
        events=[
            WORKER,
            seen(2, "ADDED", running()),
            seen(3, "MODIFIED", pod("p", 3, "worker-1", deletionTimestamp=GOING)),
            seen(4, "DELETED", pod("p", 4, "worker-1", deletionTimestamp=GOING)),
        ]
    ),
    "foreground-waits": run(
        events=[
            seen(2, "ADDED", config_map("owner", 2, finalizers=["foregroundDeletion"], deletionTimestamp=GOING)),
            seen(3, "ADDED", config_map("a", 3, ownerReferences=owned_by("uid-owner"))),
            seen(4, "DELETED", config_map("a", 4, ownerReferences=owned_by("uid-owner"))),
            seen(5, "DELETED", config_map("owner", 5)),
        ]
    ),
    "namespaces-emptied": run(events=[seen(2, "DELETED", obj("Namespace", "other", 2, meta={"namespace": ""}))]),
    "garbage-collected": run(
        events=[
            seen(1, "ADDED", config_map("owner", 1)),
            seen(2, "ADDED", config_map("a", 2, ownerReferences=owned_by("uid-owner"))),
        ]
    ),
    "controllers-spare": run(
        events=[
            seen(1, "ADDED", config_map("owner", 1)),
            seen(2, "ADDED", config_map("a", 2, ownerReferences=owned_by("uid-owner"))),
            seen(3, "DELETED", config_map("owner", 3)),
            seen(4, "DELETED", config_map("a", 4, ownerReferences=owned_by("uid-owner"))),
        ],
        records=[wrote(4, "delete", "controller-manager-0", "ConfigMap")],
    ),
    "taints-respected": run(events=bound(seen(1, "MODIFIED", tainted()), tolerations=[{"operator": "Exists"}])),
    "placed-as-asked": run(events=bound()),
    "bound-to-what-is": run(events=bound()),
    "ports-distinct": run(events=bound(containers=[{"ports": [{"hostPort": 80}]}])),
    "no-overcommit": run(events=bound()),
    "nothing-new-on-not-ready-nodes": run(events=bound()),
    "scheduled-if-it-fits": run(events=[WORKER, seen(1, "ADDED", pod("p", 2, "worker-1"))]),
    "one-incarnation": run(records=[started(1, "u/main/0"), ended(2, "u/main/0"), started(3, "u/main/1")]),
    "addresses-distinct": run(records=[started(1, "u/main/0"), ended(2, "u/main/0"), started(3, "v/main/0")]),
    "ended-with-their-pods": run(
        events=[WORKER, seen(1, "ADDED", running()), seen(3, "DELETED", running())],
        records=[UP, started(2, "uid-p/main/0"), ended(4, "uid-p/main/0")],
    ),
    "deleted-pods-end": run(
        events=[
            WORKER,
            seen(3, "MODIFIED", pod("p", 3, "worker-1", deletionTimestamp=GOING, deletionGracePeriodSeconds=1)),
            seen(5, "DELETED", pod("p", 4, "worker-1")),
        ],
        records=[UP],
    ),
    "own-status": run(
        events=[
            seen(
                2,
                "ADDED",
                {**running(), "status": {"containerStatuses": [{"name": "main", "containerID": "x://uid-p/main/0"}]}},
            )
        ]
    ),
    "restart-policy": run(
        events=[WORKER, seen(1, "ADDED", running(restartPolicy="OnFailure"))],
        records=[started(1, "uid-p/main/0"), ended(2, "uid-p/main/0", 1), started(3, "uid-p/main/1")],
    ),
    "crash-backoff": run(
        records=[
            *(started(1, "u/main/0"), ended(2, "u/main/0", 1)),
            *(started(2.1, "u/main/1"), ended(3, "u/main/1", 1)),
            started(13.5, "u/main/2"),
        ]
    ),
    "ready-again": run(events=[WORKER, seen(1, "ADDED", running())], records=[UP, started(1, "uid-p/main/0")]),
    "replicas-not-exceeded": run(
        events=[seen(1, "ADDED", replica_set(2)), seen(2, "ADDED", of_web("a")), seen(3, "ADDED", of_web("b"))]
    ),
    "proxies-follow": with_proxy(
        run(
            events=[WORKER, seen(1, "ADDED", running()), seen(5, "DELETED", running())],
            records=[UP, endpoints(2, "10.0.0.1"), endpoints(6)],
        )
    ),
    "ready-after-probe": probed(8.0),
    "evicted-by-the-rules": evicted(9.5),
    "rollout-available": rolled("a"),
    "no-dead-endpoints": run(events=[WORKER, seen(1, "ADDED", running())]),
    "one-holder-per-lease": run(
        events=[lease(1, "controller-manager-0")], records=[wrote(5, "create", "controller-manager-0")]
    ),
    "watch-tells-all": run(
        events=CHANGES, records=[watched((2, "ADDED", "default/a"), (3, "ADDED", "default/b"), (9, "BOOKMARK", ""))]
    ),
    "caches-follow": run(events=CHANGES[:1], records=[cached(3, 2)]),
}
"""A correct run with something to check."""
SLICE = obj("EndpointSlice", "web-1", 3, meta={"labels": {"kubernetes.io/service-name": "web"}})
TO_P = {"addresses": ["10.0.0.1"], "conditions": {"ready": True}, "targetRef": {"uid": "uid-p"}}
BIG: list[dict[str, Any]] = [{"resources": {"requests": {"cpu": "3"}}}]
SMALL_NODE = {**node("worker-1", 2), "status": {"allocatable": {"cpu": "4", "pods": "9"}, "conditions": []}}

WRONG: Mapping[str, tuple[Run, str]] = {
    "created-once": (
        run(events=[CHANGES[0], seen(4, "MODIFIED", config_map("a", 4, uid="another"))]),
        "the uid of ConfigMap default/a changed from uid-a to another at 4.000 s without a deletion: a create "
        "replaced the object",
    ),
    "finalizers-held": (
        run(events=[seen(2, "ADDED", config_map("a", 2, finalizers=["x"])), seen(3, "DELETED", config_map("a", 3))]),
        "ConfigMap default/a was removed at 3.000 s with finalizers x still set, and without a deletionTimestamp "
        "before",
    ),
    "status-apart": (
        run(
            events=[seen(1, "ADDED", pod("p", 1)), seen(2, "MODIFIED", pod("p", 2, "worker-1"))],
            records=[wrote(2, "patch-status")],
        ),
        "patch-status of Pod default/p changed its spec at 2.000 s: nodeName from None to 'worker-1'",
    ),
    "deletion-announced": (
        run(events=[WORKER, seen(2, "ADDED", running()), seen(4, "DELETED", running(revision=4))]),
        "Pod default/p was removed at 4.000 s while it ran on worker-1",
    ),
    "foreground-waits": (
        run(
            events=[
                seen(2, "ADDED", config_map("owner", 2, finalizers=["foregroundDeletion"])),
                seen(3, "ADDED", config_map("a", 3, ownerReferences=owned_by("uid-owner"))),
                seen(5, "DELETED", config_map("owner", 5)),
            ]
        ),
        "ConfigMap default/owner was removed at 5.000 s while 1 of its dependents with blockOwnerDeletion still "
        "existed, such as ConfigMap default/a",
    ),
    "namespaces-emptied": (
        run(events=[*CHANGES, seen(5, "DELETED", obj("Namespace", "default", 5, meta={"namespace": ""}))]),
        "namespace default was removed at 5.000 s with 2 objects still in it",
    ),
    "garbage-collected": (
        run(
            events=[
                seen(1, "ADDED", config_map("owner", 1)),
                seen(2, "ADDED", config_map("a", 2, ownerReferences=owned_by("uid-owner"))),
                seen(3, "DELETED", config_map("owner", 3)),
            ]
        ),
        "ConfigMap default/a still exists at 20.000 s, though its owner ConfigMap owner (uid uid-owner) has been "
        "gone since 3.000 s",
    ),
    "controllers-spare": (
        run(
            events=[*CHANGES, seen(4, "DELETED", config_map("a", 4))],
            records=[wrote(4, "delete", "controller-manager-0", "ConfigMap")],
        ),
        "controller-manager-0 deleted ConfigMap default/a at 4.000 s, though it has no owner",
    ),
    "taints-respected": (
        run(events=bound(seen(1, "MODIFIED", tainted()))),
        "Pod default/p was bound to worker-1 at 9.000 s, but does not tolerate the node's taint zoo:NoSchedule, set "
        "at 1.000 s",
    ),
    "placed-as-asked": (
        run(events=bound(nodeSelector={"disk": "ssd"})),
        "Pod default/p was bound to worker-1 at 9.000 s, whose labels {} do not match the pod's nodeSelector "
        "{'disk': 'ssd'}",
    ),
    "bound-to-what-is": (
        run(events=bound(seen(2, "DELETED", node("worker-1", 2)))),
        "Pod default/p was bound to worker-1 at 9.000 s, but that node was deleted at 2.000 s",
    ),
    "ports-distinct": (
        run(
            events=bound(
                seen(2, "ADDED", running("q", containers=[{"ports": [{"hostPort": 80}]}])),
                containers=[{"ports": [{"hostPort": 80}]}],
            )
        ),
        "Pod default/p was bound to worker-1 at 9.000 s, where host port 80 is in use by Pod default/q",
    ),
    "no-overcommit": (
        run(
            events=bound(
                seen(1, "MODIFIED", SMALL_NODE), seen(2, "ADDED", running("q", containers=BIG)), containers=BIG
            )
        ),
        "Pod default/p was bound to worker-1 at 9.000 s, whose 2 pods then request 6000m of cpu, of which 4000m are "
        "allocatable",
    ),
    "nothing-new-on-not-ready-nodes": (
        run(events=bound(seen(3, "MODIFIED", node("worker-1", 3, ready=False)))),
        "Pod default/p was bound to worker-1 at 9.000 s, but that node has not been Ready since 3.000 s",
    ),
    "scheduled-if-it-fits": (
        run(
            events=[
                seen(0.1, "ADDED", {**SMALL_NODE, "status": {**SMALL_NODE["status"], **node("x", 1)["status"]}}),
                seen(1, "ADDED", pod("p", 2)),
            ]
        ),
        "Pod default/p has been unscheduled since 1.000 s, though worker-1 has had room for it since 0.100 s",
    ),
    "one-incarnation": (
        run(records=[started(1, "u/main/0"), started(3, "u/main/1")]),
        "container main (attempt 1) of pod u (?) was started on worker-1 at 3.000 s while attempt 0 ran on worker-1",
    ),
    "addresses-distinct": (
        run(records=[started(1, "u/main/0"), started(3, "v/main/0")]),
        "pod v got the address 10.0.0.1 at 3.000 s on worker-1, which pod u has had since 1.000 s",
    ),
    "ended-with-their-pods": (
        run(
            events=[WORKER, seen(1, "ADDED", running()), seen(3, "DELETED", running())],
            records=[UP, started(2, "uid-p/main/0")],
        ),
        "container main (attempt 0) of pod uid-p (default/p) ran on worker-1 until 20.000 s, though the pod was "
        "deleted at 3.000 s and the kubelet could stop it from 3.000 s on",
    ),
    "deleted-pods-end": (
        run(
            events=[
                WORKER,
                seen(3, "MODIFIED", pod("p", 3, "worker-1", deletionTimestamp=GOING, deletionGracePeriodSeconds=1)),
            ],
            records=[UP],
        ),
        "Pod default/p was terminating from 3.000 s to 20.000 s with a grace period of 1 s, though the kubelet of "
        "worker-1 was running and connected from 3.000 s on",
    ),
    "own-status": (
        run(
            events=[
                seen(
                    2,
                    "ADDED",
                    {**running(), "status": {"containerStatuses": [{"name": "main", "containerID": "x://old/main/0"}]}},
                )
            ]
        ),
        "the status of Pod default/p (uid uid-p) at 2.000 s has container main of uid old, an earlier pod of that name",
    ),
    "restart-policy": (
        run(
            events=[WORKER, seen(1, "ADDED", running(restartPolicy="Never"))],
            records=[started(1, "uid-p/main/0"), ended(2, "uid-p/main/0", 1), started(3, "uid-p/main/1")],
        ),
        "Pod default/p has restartPolicy Never, but container main was restarted at 3.000 s after exit code 1",
    ),
    "crash-backoff": (
        run(
            records=[
                *(started(1, "u/main/0"), ended(2, "u/main/0", 1)),
                *(started(2.1, "u/main/1"), ended(3, "u/main/1", 1)),
                started(3.5, "u/main/2"),
            ]
        ),
        "container main of pod u exited at 3.000 s, and its restart number 2 came after 0.500 s instead of a "
        "back-off of 10 s",
    ),
    "ready-again": (
        run(
            events=[WORKER, seen(1, "ADDED", {**running(), "status": {"phase": "Running"}})],
            records=[UP, started(1, "uid-p/main/0")],
        ),
        "Pod default/p is not ready at the end (20.000 s), though all its containers have run since 1.000 s and the "
        "kubelet of worker-1 has been connected since 0.100 s",
    ),
    "replicas-not-exceeded": (
        run(events=[seen(1, "ADDED", replica_set(1)), seen(2, "ADDED", of_web("a")), seen(3, "ADDED", of_web("b"))]),
        "ReplicaSet owner (replicas: 1) had 2 pods at 3.000 s, when it created b",
    ),
    "proxies-follow": (
        with_proxy(
            run(
                events=[WORKER, seen(1, "ADDED", running()), seen(5, "DELETED", running())],
                records=[UP, endpoints(2, "10.0.0.1")],
            )
        ),
        "proxy-1 sent connections of default/web to 10.0.0.1 from 5.000 s to 20.000 s",
    ),
    "ready-after-probe": (
        probed(4.0),
        "Pod default/p had container main ready at 4.000 s, though it started at 2.000 s and its readiness probe has "
        "an initial delay of 5 s",
    ),
    "evicted-by-the-rules": (
        evicted(5.0),
        "Pod default/p was evicted from worker-1 at 5.000 s, when one leader had counted at most 2.0 s of its 6 s "
        "toleration",
    ),
    "rollout-available": (
        rolled("a", "b"),
        "Deployment default/web had 2 available pods at 5.000 s, when Pod default/b changed; the rollout must keep 3",
    ),
    "no-dead-endpoints": (
        run(
            events=[
                WORKER,
                seen(1, "ADDED", running()),
                seen(3, "ADDED", {**SLICE, "endpoints": [TO_P]}),
                seen(5, "DELETED", running(revision=5)),
            ]
        ),
        "EndpointSlice default/web-1 of Service web listed 10.0.0.1 (the pod does not exist) as ready from 5.000 s "
        "to 20.000 s",
    ),
    "one-holder-per-lease": (
        run(
            events=[lease(1, "controller-manager-0"), lease(3, "controller-manager-1")],
            records=[wrote(5, "create", "controller-manager-0")],
        ),
        "controller-manager-0 wrote as the leader at 5.000 s (create of Pod default/p at apiserver-0), but "
        "controller-manager-1 has held the Lease kube-controller-manager since 3.000 s",
    ),
    "watch-tells-all": (
        run(events=CHANGES, records=[watched((3, "ADDED", "default/b"))]),
        "the watch of ConfigMap by viewer at apiserver-0 from resourceVersion 1 on delivered default/b at 3, but not "
        "default/a, ADDED at 2 (2.000 s)",
    ),
    "caches-follow": (
        run(events=CHANGES[:1], records=[cached(3, 2), cached(4, 1)]),
        "the cache of keeper went back from resourceVersion 2 of ConfigMap default/a to 1 at 4.000 s",
    ),
}
"""A run with a violation, and how its sentence begins."""


@pytest.mark.parametrize("name", [name for name in FINE if name != "no-dead-endpoints"])
def test_a_correct_run_passes(name: str) -> None:
    finding = run_check(name, FINE[name])
    assert finding.outcome == "ok", finding.summary
    assert finding.looked_at > 0


@pytest.mark.parametrize("name", WRONG)
def test_a_violation_is_found_and_explained(name: str) -> None:
    case, sentence = WRONG[name]
    finding = run_check(name, case)
    assert finding.outcome == "violated", finding.summary
    assert finding.because[0].startswith(sentence), finding.because[0]


@pytest.mark.parametrize("name", WRONG)
def test_an_empty_run_is_unknown(name: str) -> None:
    assert run_check(name, run()).outcome == "unknown"


@pytest.mark.parametrize(("is_lost_again", "outcome"), [(False, "ok"), (True, "violated")])
def test_a_returning_kubelet_may_report_a_pod_before_its_node(is_lost_again: bool, outcome: str) -> None:
    lost = {**node("worker-1", 1), "status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
    events = [
        seen(0.1, "ADDED", lost),
        seen(1, "ADDED", {**running(), "status": {"phase": "Running"}}),
        seen(2, "MODIFIED", running(revision=3)),
        seen(3, "ADDED", {**SLICE, "endpoints": [TO_P]}),
        seen(12, "MODIFIED", node("worker-1", 8)),
    ]
    if is_lost_again:
        events.append(seen(13, "MODIFIED", {**node("worker-1", 9), "status": lost["status"]}))
    assert run_check("no-dead-endpoints", run(events=events)).outcome == outcome


def test_a_route_to_the_address_from_before_a_reboot_is_found() -> None:
    rebooted = running(revision=5)
    rebooted["status"]["podIP"] = "10.0.0.2"
    events = [WORKER, seen(1, "ADDED", running()), seen(5, "MODIFIED", rebooted)]
    case = with_proxy(run(events=events, records=[UP, endpoints(2, "10.0.0.1")]))
    assert run_check("proxies-follow", case).outcome == "violated"


def test_a_bookmark_ahead_of_missed_changes_is_found() -> None:
    finding = run_check(
        "watch-tells-all", run(events=CHANGES, records=[watched((2, "ADDED", "default/a"), (3, "BOOKMARK", ""))])
    )
    assert finding.outcome == "violated"
    assert "sent a bookmark at 3, but not default/b" in finding.summary


def test_a_new_taint_may_be_missing_in_the_schedulers_cache() -> None:
    assert run_check("taints-respected", run(events=bound(seen(8.5, "MODIFIED", tainted())))).outcome == "ok"


def test_a_kubelet_that_is_down_cannot_stop_anything() -> None:
    case = run(
        events=[WORKER, seen(1, "ADDED", running()), seen(3, "DELETED", running())],
        records=[UP, started(2, "uid-p/main/0"), note(2.5, "kubelet-1", "crash")],
    )
    assert run_check("ended-with-their-pods", case).outcome == "ok"


@pytest.mark.parametrize("name", ["ended-with-their-pods", "deleted-pods-end"])
@pytest.mark.parametrize(("end", "outcome"), [(13, "ok"), (19, "violated")])
def test_a_kubelet_has_time_to_open_its_watches_after_an_outage(name, end, outcome):
    going = pod("p", 3, "worker-1", deletionTimestamp=GOING, deletionGracePeriodSeconds=1)
    events = [seen(3, "MODIFIED", going), seen(end if name == "deleted-pods-end" else 4, "DELETED", going)]
    outage = [note(2.5, "kubelet-1", "pause"), note(5, "kubelet-1", "resume")]
    case = run(events=[WORKER, *events], records=[UP, started(2, "uid-p/main/0"), *outage, ended(end, "uid-p/main/0")])
    assert run_check(name, with_meta(case, timing={"watch_keepalive": 0.5})).outcome == outcome
    assert run_check(name, with_meta(case, timing={"watch_keepalive": 5.0})).outcome == "ok"


@pytest.mark.parametrize("name", ["ended-with-their-pods", "deleted-pods-end", "ready-again", "proxies-follow"])
@pytest.mark.parametrize(("killed", "reconnect", "outcome"), [(3, 8, "ok"), (3, 0, "violated"), (2, 8, "violated")])
def test_watches_back_off_twice_after_all_apiservers_were_away(name, killed, reconnect, outcome):
    fault = strike("kill", 2, 3, *(f"apiserver-{number}" for number in range(killed)))
    case = replace(WRONG[name][0], strikes=(fault,))
    assert run_check(name, case, reconnect=reconnect).outcome == outcome


@pytest.mark.parametrize("name", ["ended-with-their-pods", "deleted-pods-end", "ready-again", "proxies-follow"])
@pytest.mark.parametrize(("cut_off", "outcome"), [("worker-1", "ok"), ("worker-2", "violated")])
def test_a_node_that_is_cut_off_is_not_blamed_while_it_is_still_ready(name, cut_off, outcome):
    case = replace(WRONG[name][0], strikes=(strike("isolate", 2, 19, cut_off),))
    assert run_alone(name, case, reconnect=0).outcome == outcome


def test_a_new_image_begins_a_new_back_off():
    images = [{**pod("u", 2, uid="u"), "spec": {"containers": [{"name": "main", "image": each}]}} for each in "ab"]
    case = replace(WRONG["crash-backoff"][0], events=(seen(0, "ADDED", images[0]), seen(3, "MODIFIED", images[1])))
    assert run_alone("crash-backoff", case).outcome != "violated"
    assert run_alone("crash-backoff", replace(case, events=case.events[:1])).outcome == "violated"


def test_pods_that_their_replica_set_still_wanted_are_no_loss_of_a_rollout():
    case = rolled("a", "b")
    wanting = seen(1, "ADDED", {**case.events[1].object, "spec": {"replicas": 4}})
    assert (
        run_alone("rollout-available", replace(case, events=(case.events[0], wanting, *case.events[2:]))).outcome
        == "ok"
    )


def test_a_stale_route_counts_although_its_node_is_lost_later():
    case = WRONG["proxies-follow"][0]
    lost = replace(case, events=(*case.events, seen(15, "MODIFIED", node("worker-1", 9, ready=False))))
    assert run_alone("proxies-follow", lost).outcome == "violated"


@pytest.mark.parametrize(("status", "outcome"), [("False", "ok"), ("Unknown", "violated")])
def test_a_node_that_calls_itself_not_ready_keeps_its_ready_endpoints(status, outcome):
    unready = {**node("worker-1", 8), "status": {"conditions": [{"type": "Ready", "status": status}]}}
    listed = seen(3, "ADDED", {**SLICE, "endpoints": [TO_P]})
    events = [WORKER, seen(1, "ADDED", running()), listed, seen(5, "MODIFIED", unready)]
    assert run_check("no-dead-endpoints", run(events=events)).outcome == outcome


def test_nodes_that_were_never_ready_do_not_count_for_evictions() -> None:
    coming = [seen(0, "ADDED", node("worker-1", 1, ready=False)), seen(1, "MODIFIED", node("worker-1", 2))]
    assert run_check("evicted-by-the-rules", run(events=coming)).outcome == "unknown"
    lost = seen(5, "MODIFIED", node("worker-1", 3, ready=False))
    assert run_check("evicted-by-the-rules", run(events=[*coming, lost])).outcome == "ok"


REQUIRED = {"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": {}, "topologyKey": "zone"}]}
CLAIMED = {"volumes": [{"name": "d", "persistentVolumeClaim": {"claimName": "d"}}]}
UNBOUND = obj("PersistentVolumeClaim", "d", 3, spec={})


@pytest.mark.parametrize(
    ("spec", "others", "outcome", "words"),
    [
        ({"affinity": {"podAffinity": REQUIRED}}, [], "unknown", "its required pod affinity"),
        ({"topologySpreadConstraints": [{"whenUnsatisfiable": "DoNotSchedule"}]}, [], "unknown", "spread constraint"),
        ({}, [running("q", 3, affinity={"podAntiAffinity": REQUIRED})], "unknown", "anti-affinity of Pod default/q"),
        (CLAIMED, [UNBOUND], "unknown", "its unbound claim d"),
        (CLAIMED, [], "ok", ""),
        ({"affinity": {"podAffinity": REQUIRED}, "nodeSelector": {"no": "node"}}, [], "ok", ""),
        ({"topologySpreadConstraints": [{"whenUnsatisfiable": "ScheduleAnyway"}]}, [], "violated", "has had room"),
        ({"affinity": {"podAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{}]}}}, [], "violated", ""),
    ],
)
def test_a_waiting_pod_is_not_passed_over_for_a_rule_that_the_check_does_not_compute(spec, others, outcome, words):
    worker, waiting = node("worker-1", 1), pod("p", 2)
    worker["status"]["allocatable"] = {"pods": "9"}
    waiting["spec"].update(spec)
    events = [seen(1, "ADDED", each) for each in (worker, waiting, *others)]
    finding = run_check("scheduled-if-it-fits", run(events=events))
    assert (finding.outcome, words in finding.summary) == (outcome, True), finding.summary
