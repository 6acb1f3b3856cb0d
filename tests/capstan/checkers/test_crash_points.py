"""A violation in a sweep names the crash point that it has followed."""

from dataclasses import replace

import pytest

from capstan.checkers.checker import Finding
from capstan.checkers.crash_points import with_crash_point
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.history.run import TimelineEvent
from cluster.faults.power import VolumeLoss
from tests.capstan.checkers.runs import read, run, strike, write


def point(time, pod="default/db"):
    fault = strike("crashPoint", time, time + 1, "worker-0")
    return replace(fault, name=f"point at {time}", losses=(VolumeLoss(pod, "/data"),))


def txn(time, *step):
    return replace(write(0, time, time + 0.1), kind="txn", key="", value=(step,), result=(step,))


def summary(*operations):
    case = run(operations=list(operations), strikes=[point(10), point(20), point(30)])
    return evaluate(case, [ManualCheckRequest("lost-writes")]).results[0].finding.summary


@pytest.mark.parametrize(
    ("seen", "missed", "clause"),
    [
        (5, 15, "`point at 10`"),
        (15, 25, "`point at 20`"),
        (15, 35, "one of 2 crash points, from `point at 20` to `point at 30`"),
    ],
)
def test_a_loss_lies_between_the_last_read_that_had_the_write_and_the_next(seen, missed, clause):
    reads = txn(seen, "r", "k", (1,)), txn(missed, "r", "k", ()), txn(40, "r", "k", ())
    assert summary(txn(1, "append", "k", 1), *reads).endswith(f"; a write vanished at {clause}")


def test_a_lost_register_names_the_points_after_its_write():
    assert summary(write(1, 24, 25), read(None, 40, 41)).endswith("a write vanished at `point at 30`")


def test_a_check_that_holds_names_no_point():
    assert "point" not in summary(write(1, 24, 25), read(1, 40, 41))


def test_another_violation_names_the_last_point_of_its_own_pods_that_was_reached():
    case = run(strikes=[point(10), point(20, "default/other"), replace(point(30), losses=None)])
    found = with_crash_point(case, Finding("availability", "violated", "it is down"), {"default/db"})
    assert found.summary == "it is down; the last crash point before it was `point at 10`"


def test_a_condition_that_fails_names_the_last_point_before_it():
    failed = TimelineEvent(25, "the pod is not ready", place="sweep.yaml:9", outcome="violated")
    verdict = evaluate(run(strikes=[point(10), point(20), point(30)], moments=[failed]), [])
    assert verdict.reason == "sweep.yaml:9: the pod is not ready; the last crash point before it was `point at 20`"
