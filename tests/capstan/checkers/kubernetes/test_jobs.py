"""Pods of Jobs are counted once, and CronJobs create one Job for each time."""

from typing import Any

import pytest

from tests.capstan.checkers.runs import obj, run, run_check, seen

TRACKING = "batch.kubernetes.io/job-tracking"


def job(revision: int, count: int = 0, **uncounted: list[str]) -> dict[str, Any]:
    """`count`: pods that have succeeded."""
    status = {"succeeded": count, "uncountedTerminatedPods": uncounted}
    return obj("Job", "work", revision, spec={}, status=status)


def member(revision: int, phase: str, tracked: bool = True) -> dict[str, Any]:
    owner = {"kind": "Job", "uid": "uid-work", "controller": True, "name": "work"}
    meta = {"ownerReferences": [owner], "finalizers": [TRACKING] if tracked else []}
    return obj("Pod", "a", revision, meta=meta, status={"phase": phase})


BEGIN = [job(1), member(2, "Running"), member(3, "Succeeded")]


@pytest.mark.parametrize(
    ("versions", "sentence"),
    [
        ([job(4, succeeded=["uid-a"]), member(5, "Succeeded", False), job(6, 1)], ""),
        (
            [member(5, "Succeeded", False)],
            "Pod default/a ended as Succeeded and lost its finalizer, but Job default/work",
        ),
        ([], "waits since 3.0 s"),
        ([job(4, succeeded=["uid-a"]), job(5, 2)], "counts 2 more pods as succeeded, but 1 were waiting"),
        (
            [job(4, succeeded=["uid-a"]), job(5, 1), job(6, 1, succeeded=["uid-a"])],
            "it was counted as succeeded before",
        ),
        (
            [job(4, succeeded=["uid-a"], failed=["uid-a"])],
            "lists pod uid-a as failed, though it was counted as succeeded",
        ),
    ],
)
def test_every_ended_pod_is_counted_once(versions: list[dict[str, Any]], sentence: str) -> None:
    events = [seen(float(each["metadata"]["resourceVersion"]), "MODIFIED", each) for each in (*BEGIN, *versions)]
    finding = run_check("job-pods-counted-once", run(events=events))
    assert finding.outcome == ("violated" if sentence else "ok"), finding
    assert sentence in finding.proof


def test_pods_of_a_deleted_job_need_not_be_counted() -> None:
    events = [seen(float(n), "MODIFIED", each) for n, each in enumerate(BEGIN)]
    events += [seen(4, "DELETED", job(4)), seen(5, "MODIFIED", member(5, "Succeeded", False))]
    assert run_check("job-pods-counted-once", run(events=events)).outcome == "ok"


def scheduled(name: str, revision: int, due: str, ended: bool = False) -> dict[str, Any]:
    owner = {"kind": "CronJob", "uid": "uid-tick", "controller": True, "name": "tick"}
    annotations = {"batch.kubernetes.io/cronjob-scheduled-timestamp": due}
    conditions = [{"type": "Complete", "status": "True"}] if ended else []
    meta = {"ownerReferences": [owner], "annotations": annotations}
    return obj("Job", name, revision, meta=meta, status={"conditions": conditions})


@pytest.mark.parametrize(
    ("policy", "due", "ended", "sentence"),
    [
        ("Allow", "08:01", False, ""),
        ("Allow", "08:00", False, "Job default/b was created at 3.000 s for 08:00, though Job default/a had been"),
        ("Forbid", "08:01", True, ""),
        ("Forbid", "08:01", False, "Job default/b was created at 3.000 s while Job default/a ran"),
    ],
)
def test_a_cronjob_creates_one_job_for_each_time(policy: str, due: str, ended: bool, sentence: str) -> None:
    events = [
        seen(0, "ADDED", obj("CronJob", "tick", 1, spec={"concurrencyPolicy": policy})),
        seen(1, "ADDED", scheduled("a", 2, "08:00")),
        seen(2, "MODIFIED", scheduled("a", 3, "08:00", ended)),
        seen(3, "ADDED", scheduled("b", 4, due)),
    ]
    finding = run_check("cronjob-runs-once", run(events=events))
    assert finding.outcome == ("violated" if sentence else "ok"), finding
    assert sentence in finding.proof
