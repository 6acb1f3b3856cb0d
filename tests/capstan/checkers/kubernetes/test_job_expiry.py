"""A finished Job can be deleted only while the control plane works."""

import pytest

from tests.capstan.checkers.kubernetes.test_jobs import scheduled
from tests.capstan.checkers.runs import obj, run, run_alone, seen, strike


@pytest.mark.parametrize(
    ("off", "deleted", "outcome"), [("master-0", 61, "ok"), ("master-0", 900, "violated"), ("worker-1", 61, "violated")]
)
def test_the_limit_begins_when_the_masters_are_back(off, deleted, outcome):
    job = {**scheduled("a", 2, "08:00", ended=True), "spec": {"ttlSecondsAfterFinished": 3}}
    lease = obj("Lease", "kube-controller-manager", 3, meta={"namespace": "kube-system"})
    renewals = [seen(time, "MODIFIED", lease) for time in (1, *range(60, 1000, 2))]
    events = sorted([seen(1, "ADDED", job), seen(deleted, "DELETED", job), *renewals], key=lambda event: event.time)
    case = run(1000, events=events, strikes=[strike("poweroff", 2, 60, off)])
    assert run_alone("finished-jobs-expire", case).outcome == outcome
