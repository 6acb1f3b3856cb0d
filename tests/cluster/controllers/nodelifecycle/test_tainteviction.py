"""Eviction by taints: one timer for each pod."""

from typing import Any

import pytest

from cluster.controllers.nodelifecycle import tainteviction
from cluster.controllers.nodelifecycle.controller import NOT_READY, UNREACHABLE
from cluster.controllers.plan import DONE, Delete, Emit, Object, Patch, Plan
from tests.cluster.controllers.objects import NOW, ctx, node, of, pod, stamp, view

MARKING, CANCELLING = "Marking for deletion Pod default/p", "Cancelling deletion of Pod default/p"


def bad(*taints: tuple[str, float], ready: str = "True") -> Object:
    """A node with these NoExecute taints, each so many seconds old."""
    return node("n", ready, taints=[{"key": k, "effect": "NoExecute", "timeAdded": stamp(age)} for k, age in taints])


def tolerant(*tolerations: tuple[str, float | None]) -> Object:
    p = pod("p", "n", ready=True)
    p["spec"]["tolerations"] = [
        {"key": k, "operator": "Exists", "effect": "NoExecute"} | ({} if s is None else {"tolerationSeconds": s})
        for k, s in tolerations
    ]
    return p


EVICTIONS: list[tuple[str, Object, Object, float | None]] = [
    ("no taint", tolerant(), bad(), None),
    ("not bound", pod("p"), bad((UNREACHABLE, 5)), None),
    ("not tolerated", tolerant(), bad((UNREACHABLE, 5)), 0),
    ("tolerated for 300 s", tolerant((UNREACHABLE, 300)), bad((UNREACHABLE, 5)), 300),
    ("the age of the taint does not count", tolerant((UNREACHABLE, 300)), bad((UNREACHABLE, 300)), 300),
    ("tolerated for ever", tolerant((UNREACHABLE, None)), bad((UNREACHABLE, 5000)), None),
    ("never tolerated long", tolerant((UNREACHABLE, -3)), bad((UNREACHABLE, 0)), 0),
    ("the first end counts", tolerant(("a", 100), ("b", 50)), bad(("a", 70), ("b", 10)), 50),
    ("one is not tolerated", tolerant(("a", 100)), bad(("a", 70), ("b", 10)), 0),
]


@pytest.mark.parametrize(("why", "p", "where", "left"), EVICTIONS, ids=[row[0] for row in EVICTIONS])
def test_eviction(why: str, p: Object, where: Object, left: float | None) -> None:
    plan = tainteviction.reconcile(view(p, where), "default/p", ctx(memory={}))
    if left == 0:
        assert [d.uid for d in of(plan, Delete)] == ["pod-p"], why
        assert of(plan, Emit)[0].reason == "TaintManagerEviction"
        assert [type(action) for action in plan.actions] == [Emit, Patch, Delete]
        target = plan.actions[1].patch["status"]["conditions"][-1]
        assert (target["type"], target["status"], target["reason"], target["message"]) == (
            "DisruptionTarget", "True", "DeletionByTaintManager", "Taint manager: deleting due to NoExecute taint"
        )  # fmt: skip
    else:
        assert plan.actions == ()
        assert plan.requeue_after == left


def look(timers, at, *objects):
    return tainteviction.reconcile(view(*objects), "default/p", ctx(NOW + at, memory=timers))


def messages(plan):
    return [event.message for event in of(plan, Emit)]


def test_a_taint_without_a_time_evicts_when_the_toleration_ends():
    timers, objects = {}, (tolerant(("a", 15)), node("n", taints=[{"key": "a", "effect": "NoExecute"}]))
    assert [look(timers, at, *objects) for at in (0, 10)] == [Plan((), 15), Plan((), 5)]
    assert messages(look(timers, 15, *objects)) == [MARKING]
    again = look(timers, 16, *objects)  # the deletion has failed
    assert [type(action) for action in again.actions] == [Patch, Delete]


@pytest.mark.parametrize("later", [[bad((NOT_READY, 0))], [bad((UNREACHABLE, 0), (NOT_READY, 0))], []])
def test_other_tolerated_taints_and_the_deletion_of_the_node_do_not_move_a_timer(later):
    timers, p = {}, tolerant((UNREACHABLE, 60), (NOT_READY, 5))
    look(timers, 0, p, bad((UNREACHABLE, 0)))
    assert look(timers, 20, p, *later) == Plan((), 40)


@pytest.mark.parametrize(
    "later", [(tolerant(("a", 60)), bad()), (tolerant(("a", None)), bad(("a", 0))), (bad(("a", 0)),)]
)
def test_a_timer_is_cancelled_with_an_event(later):
    timers = {}
    look(timers, 0, tolerant(("a", 60)), bad(("a", 0)))
    assert messages(look(timers, 20, *later)) == [CANCELLING]
    assert (look(timers, 60, *later), timers) == (DONE, {})


def test_a_taint_that_is_not_tolerated_replaces_the_timer():
    timers, p = {}, tolerant(("a", 60))
    look(timers, 0, p, bad(("a", 0)))
    assert messages(look(timers, 1, p, bad(("a", 0), ("b", 0)))) == [CANCELLING, MARKING]


def test_a_successor_of_the_same_name_has_its_own_timer():
    timers, p = {}, tolerant(("a", 60))
    look(timers, 0, tolerant(("a", 60)), bad(("a", 0)))
    p["metadata"]["uid"] = "next"
    assert look(timers, 50, p, bad(("a", 0))).requeue_after == 60


def test_a_terminating_pod_is_marked_once():
    timers, leaving = {}, pod("p", "n", deletionTimestamp=stamp())
    assert messages(look(timers, 0, leaving, bad(("a", 0)))) == [MARKING]
    assert look(timers, 600, leaving, bad(("a", 0))) == DONE
    assert look(timers, 601, leaving, bad()) == DONE


def test_keys_of_an_unhealthy_node_are_its_pods() -> None:
    cache = view(pod("p", "n", ready=True), pod("q", "m", ready=True))
    keys: Any = tainteviction.CONTROLLER.keys
    assert list(keys(cache, "Node", node("n"), bad((UNREACHABLE, 0)))) == ["default/p"]
    assert list(keys(cache, "Node", bad((UNREACHABLE, 0)), node("n"))) == ["default/p"]
    assert list(keys(cache, "Node", node("n"), node("n", label="x"))) == []
