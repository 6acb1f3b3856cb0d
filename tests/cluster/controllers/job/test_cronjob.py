"""The rules of CronJobs: which Job is created when, what the status says, and which Jobs are deleted."""

import pytest

from cluster.api import meta
from cluster.controllers.controller import Failure
from cluster.controllers.job.cronjob import CONTROLLER, SCHEDULED, reconcile
from cluster.controllers.plan import Create, Delete, Emit, Update, Verify
from tests.cluster.controllers.objects import NOW, ctx, make, of, owned, stamp, template, view


def cronjob(schedule="0 * * * *", since=1800, **spec):
    """It has run, or was created, `since` seconds ago."""
    limits = {"successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1}
    job_template = {"metadata": {"labels": {"team": "a"}}, "spec": {"template": template("busybox")}}
    found = make("CronJob", "tick", {"schedule": schedule, "jobTemplate": job_template, **limits, **spec})
    found["metadata"]["creationTimestamp"] = stamp(since)
    return found


def job(owner, ago=0, end="", name="", **status):
    """The Job that was due so many seconds ago."""
    due = NOW - ago
    found = owned(make("Job", name or f"tick-{int(due // 60)}", {}), owner)
    if not name:
        found["metadata"]["annotations"] = {SCHEDULED: meta.timestamp(due)}
    found["status"] = {"startTime": meta.timestamp(due), **status}
    if end:
        found["status"]["conditions"] = [{"type": end, "status": "True"}]
        if end == "Complete":
            found["status"]["completionTime"] = meta.timestamp(due + 5)
    return found


def running(owner, *jobs, last=None):
    """The CronJob, whose status says that these Jobs run."""
    active = [meta.object_reference(each) for each in jobs]
    owner["status"] = {"active": active} if active else {}
    if last is not None:
        owner["status"]["lastScheduleTime"] = stamp(last)
    return owner


def look(owner, *jobs, now=NOW + 1, **options):
    return reconcile(view(owner, *jobs), "default/tick", ctx(now, **options))


def events(plan):
    return {emit.reason: emit.message for emit in of(plan, Emit)}


def status_of(plan):
    return of(plan, Update)[-1].obj["status"]


def created(plan):
    return [meta.name_of(create.obj) for create in of(plan, Create)]


def test_the_job_that_is_due():
    plan = look(cronjob())
    (create,) = of(plan, Create)
    assert meta.name_of(create.obj) == f"tick-{int(NOW // 60)}"
    assert meta.annotations_of(create.obj) == {SCHEDULED: "2027-01-15T08:00:00Z"}
    assert meta.labels_of(create.obj) == {"team": "a"}
    assert meta.controller_of(create.obj)["name"] == "tick"
    assert events(plan) == {"SuccessfulCreate": f"Created job tick-{int(NOW // 60)}"}
    assert plan.requeue_after == pytest.approx(3599.1)


def test_nothing_is_due():
    plan = look(cronjob(), now=NOW - 600)
    assert plan.actions == ()
    assert plan.requeue_after == pytest.approx(600.1)
    assert look(cronjob(suspend=True)).actions == ()
    assert look(running(cronjob(), last=0)).actions == ()


def test_the_status_follows_the_jobs():
    owner = cronjob()
    first = job(owner)
    plan = look(owner, first)
    assert status_of(plan)["active"] == [meta.object_reference(first)]
    assert status_of(plan)["lastScheduleTime"] == stamp(0)
    assert created(plan) == []
    done = job(owner, end="Complete")
    plan = look(running(owner, first, last=0), done)
    assert status_of(plan) == {"lastScheduleTime": stamp(0), "lastSuccessfulTime": stamp(-5)}
    assert events(plan) == {"SawCompletedJob": f"Saw completed job: tick-{int(NOW // 60)}, condition: Complete"}


def test_a_job_that_vanished_and_one_that_another_client_created():
    owner = cronjob()
    plan = look(running(owner, job(owner), last=0), job(owner, name="by-hand"))
    (verify,) = of(plan, Verify)
    assert (verify.name, verify.expect) == (f"tick-{int(NOW // 60)}", "gone")
    assert set(events(plan)) == {"MissingJob", "UnexpectedJob"}
    assert "active" not in status_of(plan)


def test_of_several_missed_times_the_last_one_counts():
    assert created(look(cronjob(since=3 * 3600 + 60))) == [f"tick-{int(NOW // 60)}"]
    plan = look(cronjob("* * * * *", since=7200))
    assert created(plan) == [f"tick-{int(NOW // 60)}"]
    assert events(plan)["TooManyMissedTimes"].startswith("too many missed start times. Set or decrease .spec.start")
    assert "TooManyMissedTimes" not in events(look(cronjob("* * * * *", since=7200, startingDeadlineSeconds=200)))


def test_too_late():
    plan = look(cronjob(startingDeadlineSeconds=30), now=NOW + 31)
    assert events(plan) == {"MissSchedule": "Missed scheduled time to start a job: Fri, 15 Jan 2027 08:00:00 +0000"}
    assert created(look(cronjob(startingDeadlineSeconds=30), now=NOW + 30)) == [f"tick-{int(NOW // 60)}"]


@pytest.mark.parametrize(("policy", "starts", "deletes"), [("Allow", 1, 0), ("Forbid", 0, 0), ("Replace", 1, 1)])
def test_the_last_job_still_runs(policy, starts, deletes):
    owner = cronjob(concurrencyPolicy=policy)
    old = job(owner, 3600)
    plan = look(running(owner, old, last=3600), old)
    assert (len(created(plan)), len(of(plan, Delete))) == (starts, deletes)
    if policy == "Forbid":
        assert "JobAlreadyActive" in events(plan)
        assert len(created(look(running(owner, last=3600), job(owner, 3600, "Complete")))) == 1
    if policy == "Replace":
        assert of(plan, Delete)[0].propagation == "Background"
        assert "active" not in status_of(plan)


def test_finished_jobs_beyond_the_limits_are_deleted():
    owner = running(cronjob(), last=0)
    done = [job(owner, hours * 3600, "Complete") for hours in range(5)]
    failed = [job(owner, hours * 3600 + 1800, "Failed") for hours in range(3)]
    plan = look(owner, *done, *failed)
    assert {delete.name for delete in of(plan, Delete)} == {meta.name_of(each) for each in (*done[3:], *failed[1:])}
    kept = look(running(cronjob(successfulJobsHistoryLimit=None, failedJobsHistoryLimit=None), last=0), *done, *failed)
    assert of(kept, Delete) == []


def test_schedules_and_zones_that_are_never_due():
    assert set(events(look(cronjob("0 0 31 2 *")))) == {"InvalidSchedule"}
    assert set(events(look(cronjob(timeZone="Mars/Olympus")))) == {"UnknownTimeZone"}
    assert set(events(look(cronjob("TZ=UTC 0 * * * *")))) == {"UnparseableSchedule"}


def test_the_time_zone():
    plan = look(cronjob("0 9 * * *", timeZone="Europe/Berlin"))
    assert meta.annotations_of(of(plan, Create)[0].obj)[SCHEDULED] == "2027-01-15T09:00:00+01:00"


def test_a_create_that_fails_is_reported_and_tried_again():
    plan = look(cronjob(), failure=Failure("create", "Job", "Forbidden", "exceeded quota: small"))
    assert events(plan)["FailedCreate"] == "Error creating job: exceeded quota: small"
    assert len(created(plan)) == 1


def test_a_new_leader_waits_until_its_cache_has_what_the_last_one_wrote():
    context = ctx(NOW + 1)
    object.__setattr__(context, "takeover_revision", 99)
    assert reconcile(view(cronjob()), "default/tick", context).actions == ()


def test_a_changed_job_wakes_its_cronjob():
    owner = cronjob()
    assert list(CONTROLLER.keys(view(), "Job", None, job(owner))) == ["default/tick"]
    assert list(CONTROLLER.keys(view(), "Job", None, make("Job", "alone", {}))) == []
