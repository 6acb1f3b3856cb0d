"""What Kubernetes' conformance tests ask of controllers: orders of deletion, and statuses that others write."""

import asyncio
import json

import pytest

from cluster.api import meta
from tests.cluster.apiserver.cluster import config_map, deployment, pod, simulate
from tests.cluster.controllers.test_manager import Scene


def play(scenario):
    async def with_a_node(cluster):
        scene = await Scene.open(cluster)
        await scene.join("n")
        node = asyncio.create_task(scene.live("n"))
        await scenario(scene, scene.client)
        node.cancel()

    simulate(with_a_node)


def workload(kind):
    spec = deployment("web", 1)["spec"]
    spec = {"selector": spec["selector"], "template": spec["template"]}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def quota(hard):
    return {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "q"}, "spec": {"hard": hard}}


def test_a_namespace_loses_its_pods_before_anything_else():
    """Their controllers are still there then, and a Job has to release its pods although it cannot replace them."""

    async def scenario(scene, client):
        await client.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}})
        await asyncio.sleep(3)
        held = pod("held")
        held["metadata"]["finalizers"] = ["example.com/hold"]
        spec = {"parallelism": 3, "template": {"spec": {**held["spec"], "restartPolicy": "Never"}}}
        job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"}, "spec": spec}
        for obj in (held, job, config_map("settings"), deployment("web", 2)):
            await client.create({**obj, "metadata": {**obj["metadata"], "namespace": "team"}})
        await asyncio.sleep(3)
        assert len(await scene.items("Pod", "team")) == 6
        await client.delete("Namespace", "team")
        await asyncio.sleep(15)
        assert [(meta.name_of(each), meta.deleting(each)) for each in await scene.items("Pod", "team")] == [
            ("held", True)
        ]
        assert not meta.deleting(await client.get("ConfigMap", "settings", "team"))
        await client.patch("Pod", "held", {"metadata": {"finalizers": None}}, namespace="team")
        await asyncio.sleep(5)
        assert "team" not in map(meta.name_of, await scene.items("Namespace", ""))

    play(scenario)


@pytest.mark.slow
@pytest.mark.parametrize(("size", "deleted"), [(1, 1), (2, 2), (3, 1), (6, 3)])
def test_a_circle_of_owners_is_deleted_but_waits_for_other_dependents(size, deleted):
    async def scenario(scene, client):
        circle = [await client.create(config_map(f"c{i}")) for i in range(size)]
        await client.create(config_map("c-held"))
        for name, owner in [("c-held", circle[0]), *((f"c{i}", circle[i - 1]) for i in range(size))]:
            await client.patch("ConfigMap", name, {"metadata": {"ownerReferences": [meta.owner_reference(owner)]}})
        await client.patch("ConfigMap", "c-held", {"metadata": {"finalizers": ["example.com/hold"]}})
        await asyncio.gather(*(client.delete("ConfigMap", f"c{i}", propagation="Foreground") for i in range(deleted)))
        await asyncio.sleep(10)
        assert meta.deleting(await client.get("ConfigMap", "c0"))
        await client.patch("ConfigMap", "c-held", {"metadata": {"finalizers": None}})
        await asyncio.sleep(10)
        assert [name for name in map(meta.name_of, await scene.items("ConfigMap")) if name.startswith("c")] == []

    play(scenario)


@pytest.mark.parametrize(("part", "seconds"), [("hard", 1), ("used", 20)])
def test_the_overwritten_status_of_a_quota_is_restored(part, seconds, monkeypatch):
    monkeypatch.setattr("cluster.controllers.resourcequota.RESYNC_S", 20)

    async def scenario(scene, client):
        await client.create(quota({"pods": "2"}))
        await asyncio.sleep(5)
        await client.patch("ResourceQuota", "q", {"status": {part: {"pods": "9"}}}, subresource="status")
        await asyncio.sleep(seconds)
        assert (await client.get("ResourceQuota", "q"))["status"] == {"hard": {"pods": "2"}, "used": {"pods": "0"}}

    play(scenario)


@pytest.mark.parametrize("kind", ["DaemonSet", "StatefulSet", "Deployment", "ReplicaSet"])
def test_a_controller_keeps_the_conditions_of_others(kind):
    async def scenario(scene, client):
        await client.create(workload(kind))
        conditions = [{"type": "Audited", "status": "True"}]
        await client.patch(kind, "web", {"status": {"conditions": conditions}}, subresource="status")
        await asyncio.sleep(5)
        found = await client.get(kind, "web")
        assert found["status"]["observedGeneration"] == 1
        assert meta.condition(found, "Audited")

    play(scenario)


def test_a_failed_daemon_pod_is_replaced_under_another_name():
    async def scenario(scene, client):
        await client.create(workload("DaemonSet"))
        await asyncio.sleep(5)
        for _ in range(3):
            (old,) = await scene.items("Pod")
            await client.patch("Pod", meta.name_of(old), {"status": {"phase": "Failed"}}, subresource="status")
            await asyncio.sleep(5)
            (new,) = await scene.items("Pod")
            assert meta.name_of(new) != meta.name_of(old)

    play(scenario)


def test_the_keys_of_a_revision_are_sorted():
    async def scenario(scene, client):
        await client.create(workload("DaemonSet"))
        await asyncio.sleep(5)
        (revision,) = await scene.items("ControllerRevision")
        assert json.dumps(revision["data"]) == json.dumps(revision["data"], sort_keys=True)

    play(scenario)
