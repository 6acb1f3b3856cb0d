"""The rules of Jobs: how many pods run, which failures end a Job, indexes, waits and conditions."""

import pytest

from cluster.api import meta
from cluster.controllers.controller import Failure
from cluster.controllers.job.backoff import JobMemory, observe
from cluster.controllers.job.controller import CONTROLLER, reconcile
from cluster.controllers.job.indexes import INDEX, format_indexes, free_indexes, parse_indexes
from cluster.controllers.job.tracking import TRACKING
from cluster.controllers.plan import DONE, Create, Delete, Emit, Patch, Update, Verify
from tests.cluster.controllers.objects import NOW, ctx, make, of, owned, pod, stamp, view
from tests.cluster.controllers.test_job_counting import new_job


def member(job, name, phase="Running", index=None, code=None, **metadata):
    annotations = {} if index is None else {INDEX: str(index)}
    metadata = {"finalizers": [TRACKING], "labels": {"job-name": "work"}, **metadata}
    metadata["annotations"] = {**annotations, **metadata.get("annotations", {})}
    found = owned(pod(name, "n", phase=phase, **metadata), job)
    if code is not None:
        ended = {"exitCode": code, "finishedAt": stamp(0)}
        found["status"]["containerStatuses"] = [{"name": "c", "restartCount": 0, "state": {"terminated": ended}}]
    return found


def sync(job, *pods, now=NOW, memory=None, **options):
    return reconcile(view(job, *pods), "default/work", ctx(now, memory or JobMemory(), **options))


def status_of(plan):
    updates = of(plan, Update)
    return updates[-1].obj["status"] if updates else None


def conditions_of(plan):
    return [(entry["type"], entry.get("reason")) for entry in status_of(plan)["conditions"]]


# ── how many pods run ────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize(
    ("spec", "succeeded", "created"),
    [
        ({"completions": 5, "parallelism": 2}, 0, 2),
        ({"completions": 5, "parallelism": 9}, 3, 2),
        ({"completions": 5, "parallelism": 0}, 0, 0),
        ({"parallelism": 3}, 0, 3),
        ({"parallelism": 3}, 1, 0),
        ({"completions": 9, "parallelism": 9, "suspend": True}, 0, 0),
        ({"completions": 900, "parallelism": 900}, 0, 500),
    ],
)
def test_missing_pods_are_created(spec, succeeded, created):
    job = new_job(**spec)
    job["status"] = {"succeeded": succeeded}
    plan = sync(job)
    pods = [action.obj for action in of(plan, Create)]
    assert len(pods) == created == len([event for event in of(plan, Emit) if event.reason == "SuccessfulCreate"])
    for each in pods:
        assert meta.name_of(each).startswith("work-")
        assert meta.finalizers_of(each) == [TRACKING]
    assert status_of(plan).get("active", 0) == created


def test_surplus_pods_lose_the_finalizer_before_they_are_deleted():
    job = new_job(completions=5, parallelism=1)
    plan = sync(job, member(job, "a"), member(job, "b"))
    (patch,), (delete,) = of(plan, Patch), of(plan, Delete)
    assert plan.actions.index(patch) < plan.actions.index(delete)
    assert patch.patch["metadata"]["resourceVersion"]  # it may have ended meanwhile
    assert status_of(plan)["active"] == 1


def test_a_refused_create_is_written_down_and_is_no_failed_pod():
    text = 'pods "work-abcde" is forbidden: exceeded quota: small'
    plan = sync(new_job(), failure=Failure("create", "Pod", "Forbidden", text))
    assert [type(action) for action in plan.actions[:3]] == [Emit, Update, Create]
    assert plan.actions[0].reason == "FailedCreate"
    assert plan.actions[0].message == 'Error creating: pods "work-" is forbidden: exceeded quota: small'
    assert "failed" not in status_of(plan)


def test_a_job_of_another_controller_is_left_alone():
    assert sync(new_job(managedBy="example.com/queue")) == DONE


def test_pods_change_often_and_the_job_is_looked_at_once_a_second():
    job, memory = new_job(), JobMemory()
    assert sync(job, memory=memory).actions
    assert sync(job, memory=memory, now=NOW + 0.4).requeue_after == pytest.approx(0.6)
    job["metadata"]["generation"] = 2
    assert sync(job, memory=memory, now=NOW + 0.4).actions


# ── counting ─────────────────────────────────────────────────────────────────────────────────────────────────────


def test_the_three_steps_of_counting():
    job = new_job(completions=2)
    job["status"] = {"startTime": stamp()}
    plan = sync(job, member(job, "a", "Succeeded"))
    assert status_of(plan)["uncountedTerminatedPods"] == {"succeeded": ["pod-a"]}
    assert "succeeded" not in status_of(plan)
    assert isinstance(plan.actions[-1], Patch)
    job["status"] = status_of(plan)
    plan = sync(job, member(job, "a", "Succeeded", finalizers=None))
    assert status_of(plan)["uncountedTerminatedPods"] == {}
    assert status_of(plan)["succeeded"] == 1


def test_a_new_leader_waits_until_its_cache_has_what_the_last_one_wrote():
    context = ctx(memory=JobMemory())
    object.__setattr__(context, "takeover_revision", 99)
    plan = reconcile(view(new_job()), "default/work", context)
    assert plan.actions == ()
    assert plan.requeue_after == 1


def test_pods_that_no_job_will_count_lose_the_finalizer():
    job = new_job()
    orphan = member(job, "a", "Succeeded")
    cache = view(orphan)
    (key,) = [key for key in CONTROLLER.keys(cache, "Pod", None, orphan) if key.startswith("#pod")]
    plan = reconcile(cache, key, ctx(memory=JobMemory()))
    assert [type(action) for action in plan.actions] == [Verify, Patch]
    assert list(CONTROLLER.keys(view(job, orphan), "Pod", None, orphan)) == ["default/work"]


# ── how it ends ──────────────────────────────────────────────────────────────────────────────────────────────────


def test_it_fails_in_two_steps():
    job = new_job(completions=3, parallelism=2, backoffLimit=0)
    plan = sync(job, member(job, "a", "Failed"), member(job, "b"))
    assert conditions_of(plan) == [("FailureTarget", "BackoffLimitExceeded")]
    assert status_of(plan)["uncountedTerminatedPods"] == {"failed": ["pod-a", "pod-b"]}
    assert [delete.name for delete in of(plan, Delete)] == ["b"]
    job["status"] = status_of(plan)
    plan = sync(job, member(job, "b", finalizers=None, deletionTimestamp=stamp()))
    assert conditions_of(plan) == [("FailureTarget", "BackoffLimitExceeded")]
    job["status"] = status_of(plan)
    plan = sync(job)
    assert conditions_of(plan)[1] == ("Failed", "BackoffLimitExceeded")
    assert status_of(plan)["failed"] == 2
    assert of(plan, Emit)[0].message == "Job has reached the specified backoff limit"


def test_the_deadline():
    job = new_job(activeDeadlineSeconds=30)
    job["status"] = {"startTime": stamp()}
    assert sync(job, member(job, "a"), now=NOW + 10).requeue_after == 20
    plan = sync(job, member(job, "a"), now=NOW + 30)
    assert conditions_of(plan) == [("FailureTarget", "DeadlineExceeded")]


def test_restarts_count_with_restart_policy_on_failure():
    job = new_job(backoffLimit=2)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    busy = member(job, "a")
    busy["status"]["containerStatuses"] = [{"name": "c", "restartCount": 2}]
    assert conditions_of(sync(job, busy)) == [("FailureTarget", "BackoffLimitExceeded")]


@pytest.mark.parametrize(
    ("rule", "code", "outcome"),
    [
        (
            {"action": "FailJob", "onExitCodes": {"operator": "In", "values": [42]}},
            42,
            "Container c for pod default/a failed with exit code 42 matching FailJob rule at index 0",
        ),
        ({"action": "FailJob", "onExitCodes": {"operator": "NotIn", "values": [42]}}, 42, ""),
        ({"action": "FailJob", "onExitCodes": {"operator": "NotIn", "values": [42]}}, 0, ""),
        (
            {"action": "FailJob", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]},
            1,
            "Pod default/a has condition DisruptionTarget matching FailJob rule at index 0",
        ),
        ({"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}, 1, None),
    ],
)
def test_pod_failure_policy(rule, code, outcome):
    job = new_job(podFailurePolicy={"rules": [rule]}, podReplacementPolicy="Failed")
    failed = member(job, "a", "Failed", code=code)
    failed["status"]["conditions"] = [{"type": "DisruptionTarget", "status": "True"}]
    plan = sync(job, failed)
    if outcome:
        assert status_of(plan)["conditions"][0]["message"] == outcome
        assert conditions_of(plan) == [("FailureTarget", "PodFailurePolicy")]
    else:
        counted = {"failed": ["pod-a"]} if outcome == "" else {}
        assert status_of(plan)["uncountedTerminatedPods"] == counted
        assert len(of(plan, Create)) == 1


def test_a_success_policy_stops_the_rest_without_counting_it():
    rules = [{"succeededIndexes": "7"}, {"succeededIndexes": "0,2", "succeededCount": 1}]
    job = new_job(completions=8, parallelism=8, completionMode="Indexed", successPolicy={"rules": rules})
    plan = sync(job, member(job, "a", "Succeeded", 2), member(job, "b", index=3))
    assert status_of(plan)["conditions"][0]["message"] == "Matched rules at index 1"
    assert status_of(plan)["uncountedTerminatedPods"] == {}
    assert isinstance(plan.actions[0], Update)  # the next leader must not take the stopped pod for a failure
    assert [delete.name for delete in of(plan, Delete)] == ["b"]


@pytest.mark.parametrize("before", [{}, {"startTime": stamp()}])
def test_suspend_and_resume(before):
    job = {**new_job(suspend=True), "status": before}
    plan = sync(job, member(job, "a"))
    assert [delete.name for delete in of(plan, Delete)] == ["a"]
    assert conditions_of(plan) == [("Suspended", "JobSuspended")]
    assert "startTime" not in status_of(plan)
    job["status"] = status_of(plan)
    job["spec"]["suspend"] = False
    plan = sync(job, now=NOW + 60)
    assert conditions_of(plan) == [("Suspended", "JobResumed")]
    assert status_of(plan)["startTime"] == meta.timestamp(NOW + 60)
    assert "Resumed" in [event.reason for event in of(plan, Emit)]


# ── lost nodes ───────────────────────────────────────────────────────────────────────────────────────────────────


def test_a_pod_that_is_being_deleted_is_replaced_at_once_or_after_its_end():
    for policy, created, failed in (("TerminatingOrFailed", 1, ["pod-a"]), ("Failed", 0, None)):
        job = new_job(podReplacementPolicy=policy)
        plan = sync(job, member(job, "a", deletionTimestamp=stamp()))
        assert len(of(plan, Create)) == created
        assert status_of(plan)["uncountedTerminatedPods"].get("failed") == failed
        assert status_of(plan)["terminating"] == 1


# ── waits ────────────────────────────────────────────────────────────────────────────────────────────────────────


def test_the_wait_after_an_eviction_counts_from_the_loss_of_readiness():
    job, memory = new_job(), JobMemory()
    lost, evicted = member(job, "p"), member(job, "p", deletionTimestamp=stamp(0))
    for each in (lost, evicted):
        each["status"]["conditions"] = [{"type": "Ready", "status": "False", "lastTransitionTime": stamp(0)}]
    observe(memory, "Pod", lost, evicted, 7.0)
    assert sync(job, now=NOW + 7, memory=memory).requeue_after == 3


def test_failures_in_a_row_make_the_wait_longer():
    job, memory = new_job(backoffLimit=99), JobMemory()
    observe(memory, "Job", None, job, 0)
    for number, wait in enumerate((10, 20, 40, 80)):
        old, new = member(job, f"p{number}"), member(job, f"p{number}", "Failed")
        observe(memory, "Pod", old, new, 0.0)
        plan = sync(job, memory=JobMemory(memory.jobs, memory.failures, memory.successes))
        assert plan.requeue_after == wait
        assert of(plan, Create) == []
    observe(memory, "Pod", member(job, "q"), member(job, "q", "Succeeded"), 0.0)
    assert len(of(sync(job, memory=memory), Create)) == 1
    observe(memory, "Job", job, None, 0)
    observe(memory, "Pod", member(job, "q", "Failed"), None, 0.0)
    assert memory == JobMemory()


# ── indexes ──────────────────────────────────────────────────────────────────────────────────────────────────────


def test_lists_of_indexes():
    assert format_indexes([7, 1, 3, 4, 5, 8]) == "1,3-5,7,8"
    assert parse_indexes("1,3-5,7,x,9-", 5) == {1, 3, 4}
    assert parse_indexes("0-99999999999", 3) == {0, 1, 2}
    assert free_indexes({0, 2}, 2, 9) == [1, 3]
    assert free_indexes({0, 2}, 9, 4) == [1, 3]


def test_a_pod_knows_its_index():
    job = new_job(completions=3, parallelism=2, completionMode="Indexed")
    job["status"] = {"completedIndexes": "0"}
    first, second = (action.obj for action in of(sync(job), Create))
    assert [each["spec"]["hostname"] for each in (first, second)] == ["work-1", "work-2"]
    assert meta.name_of(first).startswith("work-1-")
    assert meta.labels_of(first)[INDEX] == meta.annotations_of(first)[INDEX] == "1"
    (entry,) = first["spec"]["containers"][0]["env"]
    assert entry["name"] == "JOB_COMPLETION_INDEX"


def test_of_two_pods_with_one_index_one_is_deleted():
    job = new_job(completions=2, parallelism=2, completionMode="Indexed")
    plan = sync(job, member(job, "a", index=0), member(job, "b", index=0), member(job, "c", index=5))
    assert len(of(plan, Delete)) == 2
    assert "c" in [delete.name for delete in of(plan, Delete)]


def test_a_limit_for_each_index():
    count = "batch.kubernetes.io/job-index-failure-count"
    job = new_job(completions=2, parallelism=2, completionMode="Indexed", backoffLimit=999, backoffLimitPerIndex=1)
    failed = member(job, "a", "Failed", 0, code=1)
    plan = sync(job, failed, member(job, "b", index=1))
    assert plan.requeue_after == 10
    assert of(plan, Patch) == []  # its successor needs the number of failures
    plan = sync(job, failed, member(job, "b", index=1), now=NOW + 11)
    assert meta.annotations_of(of(plan, Create)[0].obj)[count] == "1"
    again = member(job, "c", "Failed", 0, code=1, annotations={count: "1"})
    plan = sync(job, again, member(job, "b", index=1), now=NOW + 60)
    assert status_of(plan)["failedIndexes"] == "0"
    assert of(plan, Create) == []
    job["status"] = status_of(plan)
    assert conditions_of(sync(job, member(job, "b", "Succeeded", 1))) == [("FailureTarget", "FailedIndexes")]


def test_an_adopted_pod_gets_the_finalizer():
    job = new_job(manualSelector=True)
    stray = make("Pod", "stray", {"containers": []}, labels={"job-name": "work"})
    patch = of(sync(job, stray), Patch)[0].patch["metadata"]
    assert patch["finalizers"] == [TRACKING]
    assert patch["ownerReferences"][0]["name"] == "work"
