"""Every plan is bounded, whatever number a user writes. Work is counted in lines executed, never in seconds."""

import sys
from contextlib import contextmanager

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api import meta
from cluster.api.kinds import KINDS
from cluster.controllers.job.index_set import IndexSet
from cluster.controllers.job.indexes import INDEX
from cluster.controllers.manager import CONTROLLERS
from cluster.controllers.plan import Create, Delete, Update
from tests.cluster.controllers.objects import NOW, ctx, make, node, of, owned, pod, stamp, view, workload
from tests.cluster.controllers.statefulset.test_statefulset import DATA, Scene, web
from tests.cluster.controllers.test_job_counting import new_job

HUGE = 2**31 - 1
MAX_LINES = 300_000
"""Twice what the largest plan takes, the 500 pods of an Indexed Job."""


@contextmanager
def bounded_work():
    lines = 0

    def count(frame, event, argument):
        nonlocal lines
        lines += 1
        assert lines < MAX_LINES, "the work grows with the user's number"
        return count

    before = sys.gettrace()
    sys.settrace(count)
    try:
        yield
    finally:
        sys.settrace(before)


def plan_for(obj, *others):
    """What the controller of that kind plans; the row of `get` is part of the work."""
    controller = next(each for each in CONTROLLERS if each.kinds[:1] == (obj["kind"],))
    cache = view(obj, *others)
    with bounded_work():
        KINDS[obj["kind"]].printer.row(obj, NOW)
        return controller.reconcile(cache, meta.key_of(obj), ctx(NOW, controller.memory()))


def with_status(obj, **status):
    return {**obj, "status": status}


def indexed(**spec):
    return new_job(completionMode="Indexed", completions=HUGE, parallelism=100_000, **spec)


PARALLEL = {"podManagementPolicy": "Parallel", "revisionHistoryLimit": HUGE, "minReadySeconds": HUGE}
ROLLING = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": HUGE, "maxUnavailable": HUGE}}
PARTITION = {"type": "RollingUpdate", "rollingUpdate": {"partition": HUGE, "maxUnavailable": HUGE}}
SELECTOR = {"selector": {"matchLabels": {"app": "web"}}}
CRON = {"schedule": "* * * * *", "jobTemplate": {"spec": new_job()["spec"]}, "startingDeadlineSeconds": HUGE}
CASES = {
    "ordered StatefulSet": (web(HUGE), 2),
    "parallel StatefulSet": (web(HUGE, **PARALLEL), 128),
    "from a high ordinal": (web(HUGE, **PARALLEL, ordinals={"start": HUGE}, updateStrategy=PARTITION), 128),
    "with claims": (web(HUGE, **PARALLEL, volumeClaimTemplates=[DATA]), 129),
    "ReplicaSet": (workload("ReplicaSet", replicas=HUGE), 127),
    "ReplicationController": (workload("ReplicationController", replicas=HUGE, selector={"app": "web"}), 127),
    "Deployment": (workload("Deployment", replicas=HUGE, strategy=ROLLING, revisionHistoryLimit=HUGE), 1),
    "DaemonSet": (workload("DaemonSet", updateStrategy=ROLLING, revisionHistoryLimit=HUGE), 2),
    "Job": (new_job(completions=HUGE, parallelism=HUGE, backoffLimit=HUGE, activeDeadlineSeconds=HUGE), 500),
    "Indexed Job": (indexed(successPolicy={"rules": [{"succeededIndexes": f"0-{HUGE - 1}"}]}), 500),
    "CronJob": (with_status(make("CronJob", "often", CRON), lastScheduleTime=stamp(10**9)), 1),
    "budget": (make("PodDisruptionBudget", "web", {**SELECTOR, "minAvailable": HUGE}), 0),
}


@pytest.mark.parametrize(("obj", "created"), CASES.values(), ids=CASES)
def test_the_largest_number_makes_a_small_plan(obj, created):
    plan = plan_for(obj, node("n"))
    assert plan.actions
    assert len(of(plan, Create)) == created


def test_an_indexed_job_that_has_come_far_goes_on_at_the_first_gap():
    job = indexed(backoffLimitPerIndex=1, successPolicy={"rules": [{"succeededIndexes": f"5-{HUGE - 1}"}]})
    done = {"completedIndexes": "0-999999999", "failedIndexes": f"1000000001-{HUGE - 2}"}
    plan = plan_for(with_status(job, **done))
    assert [meta.labels_of(each.obj)[INDEX] for each in of(plan, Create)] == ["1000000000", str(HUGE - 1)]
    assert of(plan, Update)[-1].obj["status"].items() >= {**done, "succeeded": 10**9}.items()


def test_a_statefulset_grows_in_steps_and_its_rollout_counts_missing_pods():
    scene = Scene(web(300, podManagementPolicy="Parallel")).look(3)
    assert len(scene.cache.list("Pod")) == 300
    huge = web(HUGE, podManagementPolicy="Parallel")
    old = owned(pod(f"web-{HUGE - 1}", "n", ready=True, labels={"app": "web"}), huge)
    assert of(plan_for(huge, old), Delete) == [], "too many are unavailable to replace one that works"


def test_a_statefulset_shrinks_in_steps_from_the_top():
    shrunk = with_status(web(0, podManagementPolicy="Parallel"), replicas=HUGE, currentReplicas=HUGE)
    pods = [owned(pod(f"web-{HUGE - n}", labels={"app": "web"}), shrunk) for n in range(1, 502)]
    deleted = [each.name for each in of(plan_for(shrunk, *pods), Delete)]
    assert deleted == [meta.name_of(each) for each in pods[:500]]


@given(st.lists(st.builds(range, st.integers(-1, 20), st.integers(0, 20))))
def test_an_index_set_is_the_set_of_its_ranges(ranges):
    found, plain = IndexSet().union(*ranges), set().union(*ranges)
    assert (list(found), len(found)) == (sorted(plain), len(plain))
    assert [n for n in range(-2, 22) if n in found] == sorted(plain)
    assert list(found.gaps(15)) == [n for n in range(15) if n not in plain]
    assert all(each.stop not in plain for each in found.ranges())
