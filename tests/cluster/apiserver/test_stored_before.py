"""Objects that an earlier release stored, and that today's rules refuse, go on working after an upgrade."""

import asyncio
import json
from pathlib import Path

import pytest

from cluster.api import meta
from cluster.api.kinds import KINDS
from cluster.api.schemas.defaults import default
from cluster.api.validation.validate import validate
from cluster.apiserver.storage.objects import encode
from cluster.base.errors import StatusError
from tests.cluster.apiserver.real import on_real_store
from tests.cluster.controllers.test_manager import Scene

RELEASES = sorted(Path(__file__).with_name("stored_before").glob("*.jsonl"))
WORKLOADS = {"Deployment": "web", "StatefulSet": "db", "DaemonSet": "agent", "Job": "work", "CronJob": "tick"}


async def upgraded(real, release):
    """Returns a running cluster whose store holds the release's objects, and these objects."""
    stored, store = [json.loads(line) for line in release.read_text().splitlines()], await real.scout()
    scene = Scene(real, await real.client("early"))
    await scene.join("n0")
    for obj in stored:
        await store.put(KINDS[obj["kind"]].storage_key("default", meta.name_of(obj)).encode(), encode(obj))
    return await Scene.open(real), stored


async def uids(scene, *kinds):
    return {meta.uid_of(obj) for kind in kinds for obj in await scene.items(kind)}


async def patch(scene, kind, name, change):
    return await scene.client.patch(kind, name, change, namespace="default", type="strategic")


async def has_pods(scene, **counts):
    async def holds():
        apps = [meta.labels_of(pod)["app"] for pod in await scene.items("Pod") if not meta.deleting(pod)]
        return all(apps.count(app) == count for app, count in counts.items())

    await scene.until(holds, 120)


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.stem)
def test_stored_workloads_keep_their_pods_and_get_new_ones(release):
    async def scenario(real):
        scene, stored = await upgraded(real, release)
        assert all(validate(default(obj)) for obj in stored if obj["kind"] != "ControllerRevision")
        town = asyncio.create_task(scene.live("n0"))
        made = ("Pod", "ReplicaSet", "ControllerRevision")
        before = {meta.uid_of(obj) for obj in stored if obj["kind"] in made}
        for obj in stored:  # each write gives the object today's defaults
            if obj["kind"] in (*WORKLOADS, "Pod", "PersistentVolumeClaim"):
                changed = await patch(scene, obj["kind"], meta.name_of(obj), {"metadata": {"labels": {"seen": "yes"}}})
                assert meta.generation_of(changed) == meta.generation_of(obj)
        await asyncio.sleep(20)
        assert await uids(scene, *made) == before

        for pod in await scene.items("Pod"):
            await scene.client.delete("Pod", meta.name_of(pod), "default", grace=0)
        await has_pods(scene, web=1, db=1, agent=1, work=1)
        assert not await uids(scene, "Pod") & before

        await patch(scene, "StatefulSet", "db", {"spec": {"replicas": 2}})
        await patch(scene, "CronJob", "tick", {"spec": {"suspend": False}})
        image = {"spec": {"containers": [{"name": "main", "image": "nginx:2"}]}}
        await patch(scene, "Deployment", "web", {"spec": {"template": image, "replicas": 2}})
        await has_pods(scene, web=2, db=2, tick=1)
        assert len(await scene.items("PersistentVolumeClaim")) == len(await scene.items("ReplicaSet")) == 2

        await scene.client.delete("ConfigMap", "held", "default")
        await scene.client.patch("ConfigMap", "held", {"metadata": {"finalizers": None}}, namespace="default")
        assert "held" not in map(meta.name_of, await scene.items("ConfigMap"))
        town.cancel()

    on_real_store(scenario, seed=1)  # with the seed of the recording, new uids would equal stored ones


def test_only_the_errors_of_the_stored_owner_are_excused():
    async def scenario(real):
        scene, stored = await upgraded(real, RELEASES[0])
        pod = next(obj for obj in stored if obj["kind"] == "Pod" and meta.labels_of(obj)["app"] == "db")
        [owner] = meta.owners_of(pod)

        def copy(owners, **more):
            metadata = {"name": "copy", "namespace": "default", "ownerReferences": owners}
            return {**pod, "metadata": metadata, "spec": {**pod["spec"], **more}}

        for wrong in (copy([]), copy([{**owner, "uid": "other"}]), copy([owner], nodeSelector={"a": "not valid"})):
            with pytest.raises(StatusError, match="is invalid"):
                await scene.client.create(wrong)
        await scene.client.create(copy([owner]))
        with pytest.raises(StatusError, match=r"^[^\[]*spec.template.spec.nodeName: Invalid value"):
            await patch(scene, "Deployment", "web", {"spec": {"template": {"spec": {"nodeName": "Not Valid"}}}})

    on_real_store(scenario, seed=1)  # with the seed of the recording, new uids would equal stored ones
