"""Jobs on a whole cluster: completions, retries, indexes, policies, suspension, deadlines and deletion."""

import asyncio

import pytest

from cluster.api.meta import condition, deleting, name_of
from cluster.api.views import pod_phase
from tests.scenarios.clusters import run_steady


def new_job(name="pi", command="true", restart="Never", **spec):
    container = {"name": "main", "image": "busybox", "command": ["sh", "-c", command]}
    template = {"spec": {"restartPolicy": restart, "containers": [container]}}
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"template": template, **spec},
    }


async def create(c, *args, **spec):
    await c.event_log.follow("Job")
    await c.wait_until_seen(await c.client.create(new_job(*args, **spec)))


def has(c, type, name="pi"):
    return (condition(c.get("Job", name), type) or {}).get("status") == "True"


def pods_of(c, name="pi"):
    return c.event_log.kind("Pod", {"job-name": name})


def test_a_job_completes_and_keeps_its_pods():
    async def scenario(c):
        await create(c, completions=5, parallelism=2)
        await c.until(lambda: has(c, "Complete"), "the Job completes")
        status = c.get("Job", "pi")["status"]
        assert {name: status.get(name) for name in ("succeeded", "failed", "active", "ready", "terminating")} == {
            "succeeded": 5, "failed": None, "active": None, "ready": 0, "terminating": 0,
        }  # fmt: skip
        assert status["uncountedTerminatedPods"] == {}
        assert [entry["type"] for entry in status["conditions"]] == ["SuccessCriteriaMet", "Complete"]
        assert {entry["reason"] for entry in status["conditions"]} == {"CompletionsReached"}
        assert status["completionTime"] >= status["startTime"]
        assert [pod_phase(pod) for pod in pods_of(c)] == ["Succeeded"] * 5
        assert not any(pod["metadata"].get("finalizers") for pod in pods_of(c))
        await c.until(lambda: c.said("Completed") == ["Job completed"], "an Event")
        assert len(c.said("SuccessfulCreate")) == 5

    run_steady(scenario, masters=1)


def test_a_job_that_fails_too_often():
    async def scenario(c):
        await create(c, command="exit 3", backoffLimit=2)
        await c.until(lambda: has(c, "Failed"), "the Job fails")
        job = c.get("Job", "pi")
        assert job["status"]["failed"] == 3
        assert condition(job, "Failed")["reason"] == "BackoffLimitExceeded"
        assert condition(job, "Failed")["message"] == "Job has reached the specified backoff limit"
        await c.until(lambda: c.said("BackoffLimitExceeded"), "an Event")

    run_steady(scenario, masters=1)


def test_an_indexed_job_repeats_the_index_that_failed():
    async def scenario(c):
        await c.event_log.follow("Job")
        job = new_job(completions=3, parallelism=3, completionMode="Indexed", backoffLimitPerIndex=1)
        job["spec"]["template"]["spec"]["containers"][0]["command"] = ["sleep", "1"]
        await c.wait_until_seen(await c.client.create(job))
        await c.until(lambda: len(pods_of(c)) == 3, "three pods")
        victim = next(pod for pod in pods_of(c) if pod["spec"]["hostname"] == "pi-1")
        await c.client.delete("Pod", name_of(victim), "default")
        await c.until(lambda: has(c, "Complete"), "the Job completes")
        status = c.get("Job", "pi")["status"]
        assert (status["completedIndexes"], status["failedIndexes"], status["failed"]) == ("0-2", "", 1)
        again = [pod for pod in pods_of(c) if pod["spec"]["hostname"] == "pi-1"]
        assert again[-1]["metadata"]["annotations"]["batch.kubernetes.io/job-index-failure-count"] == "1"

    run_steady(scenario, masters=1)


def test_a_suspended_job_has_no_pods_and_starts_anew():
    async def scenario(c):
        await create(c, command="sleep 5", suspend=True)
        await c.until(lambda: has(c, "Suspended"), "it is suspended")
        await c.patch("Job", "pi", {"spec": {"suspend": False}})
        await c.until(lambda: c.get("Job", "pi")["status"].get("ready"), "a pod runs")
        await c.patch("Job", "pi", {"spec": {"suspend": True}})
        await c.until(lambda: not pods_of(c), "the pod is gone")
        await c.patch("Job", "pi", {"spec": {"suspend": False}})
        await c.until(lambda: has(c, "Complete"), "the Job completes")
        assert "failed" not in c.get("Job", "pi")["status"]
        assert sorted(c.said("Suspended")) == ["Job suspended"]

    run_steady(scenario, masters=1)


@pytest.mark.slow
def test_a_deleted_job_takes_its_pods_with_it():
    async def scenario(c):
        for propagation in ("Background", "Foreground", "Orphan"):
            await create(c, command="sleep 60", parallelism=2)
            await c.until(lambda: c.get("Job", "pi")["status"].get("ready") == 2, "two pods run")
            await c.client.delete("Job", "pi", "default", propagation=propagation)
            await c.until(lambda: c.event_log.one("Job", "default/pi") is None, "the Job is gone")
            if propagation == "Orphan":
                await c.until(lambda: not any(p["metadata"].get("finalizers") for p in pods_of(c)), "free pods")
                assert not any(deleting(pod) for pod in pods_of(c))
            else:
                await c.until(lambda: not pods_of(c), "its pods are gone")

    run_steady(scenario, masters=1)


@pytest.mark.slow
def test_an_idle_job_writes_nothing():
    async def scenario(c):
        await create(c, command="sleep 600")
        await c.until(lambda: c.get("Job", "pi")["status"].get("ready"), "the pod runs")
        await asyncio.sleep(5.0)
        before = c.get("Job", "pi")["metadata"]["resourceVersion"]
        await asyncio.sleep(60.0)
        assert c.get("Job", "pi")["metadata"]["resourceVersion"] == before

    run_steady(scenario, masters=1)
