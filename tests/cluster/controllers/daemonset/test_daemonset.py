"""DaemonSet: eligible nodes, one pod each, replacement, rolling update, revisions, status."""

from dataclasses import replace
from typing import Any

import pytest

from cluster.api import meta
from cluster.controllers import controller_revisions
from cluster.controllers.controller import Failure
from cluster.controllers.daemonset.controller import CONTROLLER, Memory, reconcile
from cluster.controllers.daemonset.pods import NodeEligibility, node_eligibility, pinned_pod, target_node
from cluster.controllers.plan import Create, Delete, Emit, Object, Patch, Plan, Update
from tests.cluster.controllers.objects import NOW, ctx, node, of, stamp, template, view, workload

KEY = "default/web"


def look(*objects: Object, now: float = NOW, memory: Memory | None = None) -> Plan:
    return reconcile(view(*objects), KEY, ctx(now, memory=memory or Memory()))


def revision_of(ds: Object, number: int = 1) -> Object:
    """The ControllerRevision that the controller makes for the set's template."""
    (create,) = [a for a in controller_revisions.sync_revisions(view(ds), ds).actions if isinstance(a, Create)]
    obj = {**create.obj, "revision": number}
    obj["metadata"] = {**obj["metadata"], "uid": f"rev-{number}", "creationTimestamp": stamp(100)}
    return obj


def daemon_pod(ds: Object, where: str, *, ready: bool = True, phase: str = "Running") -> Object:
    revision = meta.template_hash(ds["spec"]["template"])
    p = pinned_pod(ds, where, revision, f"web-{where}-{revision}")
    p["metadata"].update(uid=f"uid-{meta.name_of(p)}", creationTimestamp=stamp(500))
    p["spec"]["nodeName"] = where
    state = "True" if ready else "False"
    p["status"] = {
        "phase": phase,
        "conditions": [{"type": "Ready", "status": state, "lastTransitionTime": stamp(400)}],
    }
    return p


def daemonset(image: str = "agent:1", **spec: Any) -> Object:
    return workload("DaemonSet", template=template(image), **spec)


def nodes_of(plan: Plan) -> list[str]:
    return [target_node(c.obj) for c in of(plan, Create) if c.obj["kind"] == "Pod"]


TAINT = {"key": "dedicated", "value": "db", "effect": "NoSchedule"}
EVICT = {"key": "dedicated", "value": "db", "effect": "NoExecute"}
DEDICATED = {"key": "dedicated", "operator": "Exists"}


def standard(key: str, effect: str) -> dict[str, Any]:
    return {"key": f"node.kubernetes.io/{key}", "effect": effect}


NO_NETWORK = standard("network-unavailable", "NoSchedule")
ELIGIBLE: list[tuple[str, dict[str, Any], Object, NodeEligibility]] = [
    ("plain", {}, node("n"), NodeEligibility(True, True)),
    ("selector", {"nodeSelector": {"disk": "ssd"}}, node("n", disk="ssd"), NodeEligibility(True, True)),
    ("selector misses", {"nodeSelector": {"disk": "ssd"}}, node("n", disk="hdd"), NodeEligibility(False, False)),
    ("nodeName", {"nodeName": "other"}, node("n"), NodeEligibility(False, False)),
    ("taint keeps new ones away", {}, node("n", taints=[TAINT]), NodeEligibility(False, True)),
    ("NoExecute drives away", {}, node("n", taints=[EVICT]), NodeEligibility(False, False)),
    ("tolerated", {"tolerations": [DEDICATED]}, node("n", taints=[EVICT]), NodeEligibility(True, True)),
    *(
        (f"{key} is tolerated by all", {}, node("n", taints=[standard(key, effect)]), NodeEligibility(True, True))
        for key, effect in (
            ("not-ready", "NoExecute"),
            ("unreachable", "NoExecute"),
            ("disk-pressure", "NoSchedule"),
            ("memory-pressure", "NoSchedule"),
            ("pid-pressure", "NoSchedule"),
            ("unschedulable", "NoSchedule"),
        )
    ),
    ("no network", {}, node("n", taints=[NO_NETWORK]), NodeEligibility(False, True)),
    ("no network, on the host's", {"hostNetwork": True}, node("n", taints=[NO_NETWORK]), NodeEligibility(True, True)),
]


@pytest.mark.parametrize(("why", "spec", "where", "expected"), ELIGIBLE, ids=[row[0] for row in ELIGIBLE])
def test_node_eligibility(why: str, spec: dict[str, Any], where: Object, expected: NodeEligibility) -> None:
    ds = daemonset()
    ds["spec"]["template"]["spec"].update(spec)
    assert node_eligibility(ds, where) == expected, why


def test_a_pod_on_each_node_that_joins() -> None:
    ds = daemonset()
    plan = look(ds, node("a"), node("b"))
    first = of(plan, Create)[0].obj
    assert (first["kind"], first["revision"]) == ("ControllerRevision", 1)
    assert nodes_of(plan) == ["a", "b"]
    made = of(plan, Create)[1].obj
    assert meta.labels_of(made)[controller_revisions.HASH] == meta.labels_of(first)[controller_revisions.HASH]
    term = made["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    assert term == {
        "nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}]
    }
    assert "nodeName" not in made["spec"]
    mine = [daemon_pod(ds, "a"), daemon_pod(ds, "b")]
    assert nodes_of(look(ds, revision_of(ds), *mine, node("a"), node("b"), node("c"))) == ["c"]


def test_a_successor_has_a_new_name_and_a_repeated_create_has_the_same() -> None:
    cache, context = view(daemonset(), node("a")), ctx(memory=CONTROLLER.memory())

    def name(failure: Failure | None) -> str:
        return meta.name_of(of(reconcile(cache, KEY, replace(context, failure=failure)), Create)[1].obj)

    first = name(None)
    assert len(first) == len("web-abcde")
    assert name(Failure("create", "Pod", "Timeout", "")) == first
    assert name(None) != first


def test_a_pod_is_deleted_when_its_node_is_removed_before_the_binding_or_is_no_longer_eligible() -> None:
    ds = daemonset()
    mine = daemon_pod(ds, "gone")
    assert of(look(ds, revision_of(ds), mine), Delete) == []
    del mine["spec"]["nodeName"]
    (delete,) = of(look(ds, revision_of(ds), mine, node("a", taints=[EVICT])), Delete)
    assert delete.uid == meta.uid_of(mine)
    (delete,) = of(look(ds, revision_of(ds), daemon_pod(ds, "a"), node("a", taints=[EVICT])), Delete)
    assert delete.name == meta.name_of(daemon_pod(ds, "a"))
    assert of(look(ds, revision_of(ds), daemon_pod(ds, "a"), node("a", taints=[TAINT])), Delete) == []


def test_a_terminating_pod_keeps_its_node_and_counts_until_it_has_ended() -> None:
    ds = daemonset()
    leaving = daemon_pod(ds, "a")
    leaving["metadata"]["deletionTimestamp"] = stamp()
    plan = look(ds, revision_of(ds), leaving, node("a"))
    assert of(plan, Create) + of(plan, Delete) == []
    status = of(plan, Update)[0].obj["status"]
    assert (status["currentNumberScheduled"], status["numberAvailable"]) == (1, 1)
    leaving["status"]["phase"] = "Succeeded"
    plan = look(ds, revision_of(ds), leaving, node("a"))
    assert (nodes_of(plan), of(plan, Update)[0].obj["status"]["currentNumberScheduled"]) == (["a"], 0)


def test_of_two_on_a_node_the_older_bound_one_stays() -> None:
    ds = daemonset()
    twins = [daemon_pod(ds, "a"), daemon_pod(ds, "a")]
    for suffix, twin in zip("xy", twins, strict=True):
        twin["metadata"].update(name=f"web-{suffix}", uid=suffix)
    twins[0]["metadata"]["creationTimestamp"] = stamp(1)
    assert [d.uid for d in of(look(ds, revision_of(ds), *twins, node("a")), Delete)] == ["x"]
    del twins[1]["spec"]["nodeName"]
    assert [d.uid for d in of(look(ds, revision_of(ds), *twins, node("a")), Delete)] == ["y"]


def test_a_failed_pod_is_replaced_with_backoff() -> None:
    ds, memory = daemonset(), Memory()

    def failed(uid: str) -> Object:
        p = daemon_pod(ds, "a", phase="Failed")
        p["metadata"]["uid"] = uid
        return p

    base = (ds, revision_of(ds), node("a"))
    plan = look(*base, failed("one"), memory=memory)
    assert [d.uid for d in of(plan, Delete)] == ["one"]
    assert [e.reason for e in of(plan, Emit)] == ["FailedDaemonPod", "SuccessfulDelete"]
    plan = look(*base, failed("two"), memory=memory, now=NOW + 0.5)
    assert (of(plan, Delete), plan.requeue_after) == ([], 1)
    assert [d.uid for d in of(look(*base, failed("two"), memory=memory, now=NOW + 1.5), Delete)] == ["two"]
    assert look(*base, failed("three"), memory=memory, now=NOW + 2).requeue_after == 2
    assert of(look(*base, failed("much later"), memory=memory, now=NOW + 20), Delete)


def rolling(old: int, new: int, **strategy: Any) -> Plan:
    """A set with `old` nodes still at version 1 and `new` at version 2, all ready."""
    before, now = daemonset("agent:1"), daemonset("agent:2", updateStrategy={"rollingUpdate": strategy})
    pods = [daemon_pod(before, f"o{i}") for i in range(old)] + [daemon_pod(now, f"n{i}") for i in range(new)]
    nodes = [node(f"o{i}") for i in range(old)] + [node(f"n{i}") for i in range(new)]
    return look(now, revision_of(before), revision_of(now, 2), *pods, *nodes)


@pytest.mark.parametrize(
    ("old", "new", "limit", "gone"), [(4, 0, 1, 1), (4, 0, "50%", 2), (3, 1, 3, 3), (0, 4, 1, 0), (10, 0, "15%", 2)]
)
def test_rolling_update(old: int, new: int, limit: int | str, gone: int) -> None:
    assert len(of(rolling(old, new, maxUnavailable=limit), Delete)) == gone


def test_unavailable_pods_count_for_max_unavailable() -> None:
    before, now = daemonset("agent:1"), daemonset("agent:2")
    base = (now, revision_of(before), revision_of(now, 2), node("a"), node("b"), node("c"))
    waiting = daemon_pod(now, "a", ready=False)
    plan = look(*base, waiting, daemon_pod(before, "b"), daemon_pod(before, "c"))
    assert of(plan, Delete) == []
    broken = daemon_pod(before, "b", ready=False)
    plan = look(*base, waiting, broken, daemon_pod(before, "c"))
    assert [d.uid for d in of(plan, Delete)] == [meta.uid_of(broken)]


def test_on_delete_replaces_deleted_pods_only() -> None:
    before, now = daemonset("agent:1"), daemonset("agent:2", updateStrategy={"type": "OnDelete"})
    plan = look(now, revision_of(before), revision_of(now, 2), daemon_pod(before, "a"), node("a"), node("b"))
    assert of(plan, Delete) == []
    assert nodes_of(plan) == ["b"]


def test_with_max_surge_the_new_pod_comes_first() -> None:
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    before, now = daemonset("agent:1"), daemonset("agent:2", updateStrategy=strategy)
    base = (now, revision_of(before), revision_of(now, 2), node("a"), node("b"))
    old = [daemon_pod(before, "a"), daemon_pod(before, "b")]
    plan = look(*base, *old)
    assert (nodes_of(plan), of(plan, Delete)) == (["a"], [])
    plan = look(*base, *old, daemon_pod(now, "a", ready=False))
    assert (nodes_of(plan), of(plan, Delete)) == ([], [])
    plan = look(*base, *old, daemon_pod(now, "a"))
    assert [d.uid for d in of(plan, Delete)] == [meta.uid_of(old[0])]


def test_revisions() -> None:
    one, two = daemonset("agent:1"), daemonset("agent:2")
    revisions = [revision_of(one, 1), revision_of(two, 2)]
    back = look(one, *revisions)
    (patch,) = of(back, Patch)
    assert (patch.name, patch.patch) == (meta.name_of(revisions[0]), {"revision": 3})
    many = [revision_of(daemonset(f"agent:{n}"), n) for n in range(1, 6)]
    current = daemonset("agent:5", revisionHistoryLimit=1)
    in_use = daemon_pod(daemonset("agent:2"), "a")
    gone = [d.name for d in of(look(current, *many, in_use, node("a")), Delete) if d.kind == "ControllerRevision"]
    assert gone == [meta.name_of(many[0]), meta.name_of(many[2])]


def test_status() -> None:
    before, now = daemonset("agent:1"), daemonset("agent:2", updateStrategy={"type": "OnDelete"})
    pods = [daemon_pod(before, "a"), daemon_pod(now, "b", ready=False), daemon_pod(before, "t")]
    plan = look(
        now, revision_of(before), revision_of(now, 2), *pods, node("a"), node("b"), node("c"), node("t", taints=[TAINT])
    )
    (update,) = of(plan, Update)
    assert update.obj["status"] == {
        "currentNumberScheduled": 2,
        "numberMisscheduled": 1,
        "desiredNumberScheduled": 3,
        "numberReady": 1,
        "updatedNumberScheduled": 1,
        "numberAvailable": 1,
        "numberUnavailable": 2,
        "observedGeneration": 1,
    }


def test_keys_of_a_node() -> None:
    ds = daemonset()
    ds["spec"]["template"]["spec"]["nodeSelector"] = {"disk": "ssd"}
    cache = view(ds)
    assert list(CONTROLLER.keys(cache, "Node", None, node("n"))) == [KEY]
    assert list(CONTROLLER.keys(cache, "Node", node("n"), node("n", other="x"))) == []
    assert list(CONTROLLER.keys(cache, "Node", node("n"), node("n", disk="ssd"))) == [KEY]
    assert list(CONTROLLER.keys(cache, "Node", node("n", disk="ssd"), None)) == []


def test_a_toleration_of_the_template_does_not_limit_a_standard_one():
    ds, for_ever = daemonset(), {**standard("unreachable", "NoExecute"), "operator": "Exists"}
    ds["spec"]["template"]["spec"]["tolerations"] = [{**for_ever, "tolerationSeconds": 10}]
    assert [t for t in pinned_pod(ds, "a", "x", "p")["spec"]["tolerations"] if t["key"] == for_ever["key"]] == [
        for_ever
    ]


def test_a_lost_node_uses_up_max_unavailable():
    old, new = daemonset(), daemonset("agent:2")
    lost = daemon_pod(old, "b", ready=False)
    nodes = (node("a"), node("b", taints=[standard("unreachable", "NoSchedule")]))
    rest = (new, revision_of(old), revision_of(new, 2), *nodes, daemon_pod(old, "a"))
    assert [action.name for action in of(look(*rest, lost), Delete)] == [meta.name_of(lost)]
    lost["metadata"]["deletionTimestamp"] = stamp(1)
    assert of(look(*rest, lost), Delete) == []


OLD = daemonset()
SURGING = daemonset("agent:2", updateStrategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})


def surge(*objects):
    return look(SURGING, revision_of(OLD), revision_of(SURGING, 2), *objects)


@pytest.mark.parametrize(
    ("ready", "others_ready", "goes"), [(False, False, True), (True, True, True), (True, False, False)]
)
def test_with_max_surge_a_misscheduled_old_pod_goes_unless_it_is_needed(ready, others_ready, goes):
    pods = daemon_pod(OLD, "a", ready=ready), daemon_pod(SURGING, "b", ready=others_ready)
    plan = surge(node("a", taints=[TAINT]), node("b"), *pods)
    assert (nodes_of(plan), len(of(plan, Delete))) == ([], goes)


def test_with_max_surge_nothing_waits_for_a_terminating_pod():
    leaving = daemon_pod(OLD, "a")
    leaving["metadata"] |= {"deletionTimestamp": stamp(), "creationTimestamp": stamp(900)}
    assert nodes_of(surge(node("a"), leaving)) == ["a"]
    plan = surge(node("a"), node("b"), leaving, daemon_pod(SURGING, "a"), daemon_pod(OLD, "b"))
    assert nodes_of(plan) == ["b"]
    assert "updatedNumberScheduled" not in of(plan, Update)[0].obj["status"]  # the oldest pod of a node counts
