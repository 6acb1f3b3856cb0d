"""Capstan's components write statuses that the apiserver accepts, also in rare situations."""

import asyncio

import pytest

from cluster.api.meta import generation_of
from tests.releases.record_workloads import WORKLOADS, workload
from tests.scenarios.clusters import run_steady
from tests.scenarios.test_job import create, has

pytestmark = pytest.mark.slow


def test_a_job_can_end_while_it_is_suspended():
    async def scenario(c):
        await create(c, command="exit 3")
        await c.until(lambda: (c.get("Job", "pi").get("status") or {}).get("failed"), "a pod has failed")
        await c.patch("Job", "pi", {"spec": {"suspend": True}})
        await c.until(lambda: has(c, "Suspended"), "it is suspended")
        await c.patch("Job", "pi", {"spec": {"backoffLimit": 0}})
        await c.until(lambda: has(c, "Failed"), "it has failed")

    run_steady(scenario, masters=1, workers=1)


@pytest.mark.parametrize("kind", WORKLOADS)
def test_a_collision_count_of_zero_is_kept(kind):
    async def scenario(c):
        name = kind.lower()
        await c.client.create(workload(kind))
        await c.client.patch(kind, name, {"status": {"collisionCount": 0}}, namespace="default", subresource="status")
        await c.client.patch(kind, name, {"spec": {"minReadySeconds": 1}}, namespace="default")
        await asyncio.sleep(5)
        found = await c.client.get(kind, name, "default")
        assert (found["status"].get("observedGeneration"), generation_of(found)) == (2, 2)

    run_steady(scenario, masters=1, workers=1)


def test_a_pod_is_reported_as_not_ready_while_an_init_container_with_its_own_policy_runs_again():
    first = {"name": "first", "image": "busybox", "command": ["sleep", "20"], "restartPolicy": "OnFailure"}
    spec = {"initContainers": [first], "containers": [{"name": "main", "image": "nginx"}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": "default"}, "spec": spec}

    async def scenario(c):
        def is_ready():
            return [entry["ready"] for entry in c.get("Pod", "p")["status"].get("containerStatuses", ())] == [True]

        await c.wait_until_seen(await c.client.create(pod))
        await c.until(is_ready, "it is ready")
        await c.world.poweroff("worker-0")
        await c.world.poweron("worker-0")
        await asyncio.sleep(10)
        assert not is_ready()
        await c.until(is_ready, "it is ready again")

    run_steady(scenario, masters=1, workers=1)
