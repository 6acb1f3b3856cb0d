"""Quotas are counted anew when they should be, from live reads, and only then."""

import pytest

from cluster.controllers import resourcequota
from cluster.controllers.plan import DONE, Object, Recount
from tests.cluster.controllers.objects import ctx, make, pod, stamp, view
from tests.cluster.controllers.test_plan_executor import Setup


def quota(used: str = "", *, pods: str = "2", name: str = "q") -> Object:
    made = make("ResourceQuota", name, {"hard": {"pods": pods}})
    if used:
        made["status"] = {"hard": {"pods": pods}, "used": {"pods": used}}
    return made


def test_a_quota_is_counted_by_live_reads() -> None:
    plan = resourcequota.reconcile(view(quota()), "default/q", ctx())
    assert [type(action) for action in plan.actions] == [Recount]
    assert resourcequota.reconcile(view(), "default/q", ctx()) == DONE
    going = quota()
    going["metadata"]["deletionTimestamp"] = stamp()
    assert resourcequota.reconcile(view(going), "default/q", ctx()) == DONE


LOOKS: tuple[tuple[str, Object | None, Object | None, list[str]], ...] = (
    ("ResourceQuota", None, quota("1"), ["default/q"]),
    ("ResourceQuota", quota("1"), quota("2"), []),  # a charge
    ("ResourceQuota", quota("1"), quota("1", pods="3"), ["default/q"]),
    ("ResourceQuota", quota("1", name="other"), None, ["default/q"]),
    ("Pod", None, pod("p"), []),
    ("Pod", pod("p"), None, ["default/q"]),
    ("Pod", pod("p", phase="Running"), pod("p", phase="Failed"), ["default/q"]),
    ("Pod", pod("p", phase="Pending"), pod("p", phase="Running"), []),
    ("Pod", pod("p", namespace="elsewhere"), None, []),
    ("ConfigMap", make("ConfigMap", "c"), None, ["default/q"]),
    ("Node", make("Node", "n"), None, []),
)


@pytest.mark.parametrize(("kind", "old", "new", "keys"), LOOKS)
def test_keys(kind: str, old: Object | None, new: Object | None, keys: list[str]) -> None:
    assert list(resourcequota.CONTROLLER.keys(view(quota("1")), kind, old, new)) == keys


def test_a_recount_writes_the_current_usage() -> None:
    setup = Setup(quota("2"), pod("a"), pod("b", phase="Succeeded"))
    recount = resourcequota.reconcile(view(quota()), "default/q", ctx()).actions
    assert setup.execute(*recount) is None
    (stored,) = setup.server.all("ResourceQuota")
    assert stored["status"] == {"hard": {"pods": "2"}, "used": {"pods": "1"}}
    revision = stored["metadata"]["resourceVersion"]
    assert setup.execute(*recount) is None
    assert setup.server.all("ResourceQuota")[0]["metadata"]["resourceVersion"] == revision


def terminating(ago: float) -> Object:
    """A pod with a grace period of 30 s; its deletionTimestamp includes it."""
    return pod("late", "n", ready=False, deletionTimestamp=stamp(ago), deletionGracePeriodSeconds=30)


def test_a_pod_that_should_be_gone_no_longer_counts() -> None:
    for ago, used in ((20, "2"), (31, "1")):
        setup = Setup(quota(), pod("a"), terminating(ago))
        assert setup.execute(*resourcequota.reconcile(view(quota()), "default/q", ctx()).actions) is None
        assert setup.server.all("ResourceQuota")[0]["status"]["used"] == {"pods": used}


def test_quotas_are_counted_again_when_a_terminating_pod_should_be_gone() -> None:
    key, running = "overdue default/late", pod("late", "n", ready=True)
    keys = resourcequota.CONTROLLER.keys
    assert list(keys(view(quota("1")), "Pod", running, terminating(0))) == [key]
    assert list(keys(view(quota("1")), "Pod", terminating(0), terminating(0))) == []
    assert list(keys(view(), "Pod", running, terminating(0))) == []
    soon = resourcequota.reconcile(view(quota("1"), terminating(20)), key, ctx())
    assert (soon.actions, soon.requeue_after) == ((), pytest.approx(10, abs=0.01))
    late = resourcequota.reconcile(view(quota("1"), terminating(31)), key, ctx())
    assert [type(action) for action in late.actions] == [Recount]
    assert resourcequota.reconcile(view(quota("1")), key, ctx()) == DONE


def test_a_missing_quota_is_ignored() -> None:
    assert Setup().execute(*resourcequota.reconcile(view(quota()), "default/q", ctx()).actions) is None
