"""An upgrade replaces no pod: workloads that earlier releases stored keep their revisions and their pods."""

import asyncio
import json
from pathlib import Path

import pytest

from cluster.api.kinds import KINDS
from cluster.api.meta import deleting, generation_of, name_of, uid_of
from cluster.apiserver.admission.priority import SYSTEM_PRIORITIES
from cluster.apiserver.storage.objects import encode
from cluster.controllers.deployment.rollout import revision_number
from store.mvcc.values import Delete, Put
from tests.releases.record_workloads import EMPTY_VALUES, WORKLOADS, workload
from tests.scenarios.clusters import run_scenario

pytestmark = pytest.mark.slow

RECORDED = Path(__file__).resolve().parents[1] / "releases" / "workloads-169d2f06.json"
"""The release 0ca710d stores the very same bytes."""
HISTORY = ("ReplicaSet", "ControllerRevision")


def revisions_by_uid(objects, kinds):
    living = [obj for obj in objects if obj["kind"] in kinds and not deleting(obj)]
    return {uid_of(obj): obj.get("revision") or revision_number(obj) for obj in living}


async def pods_and_history(c):
    await asyncio.sleep(2)
    found = [obj for kind in ("Pod", *HISTORY) for obj in (await c.client.list(kind, "default"))["items"]]
    return set(revisions_by_uid(found, ["Pod"])), revisions_by_uid(found, HISTORY)


def test_stored_workloads_keep_their_pods_when_they_are_applied_again_and_scaled():
    stored = json.loads(RECORDED.read_text())
    pods, history = set(revisions_by_uid(stored, ["Pod"])), revisions_by_uid(stored, HISTORY)
    assert (len(pods), len(history)) == (3, 6)

    async def scenario(c):
        keys = [KINDS[obj["kind"]].storage_key("default", name_of(obj)).encode() for obj in stored]
        await c._store_client.txn((), [Put(key, encode(obj)) for key, obj in zip(keys, stored, strict=True)])
        assert await pods_and_history(c) == (pods, history)

        for kind in WORKLOADS:
            before = await c.client.get(kind, kind.lower(), "default")
            for more in (EMPTY_VALUES, {}):
                again = [{"op": "replace", "path": "/spec", "value": workload(kind, **more)["spec"]}]
                after = await c.client.patch(kind, kind.lower(), again, type="json", namespace="default")
                assert generation_of(after) == generation_of(before)
        for kind in ("Deployment", "StatefulSet"):
            await c.client.scale(kind, kind.lower(), "default", 2)
        scaled, revisions = await pods_and_history(c)
        assert (len(scaled), pods <= scaled, revisions) == (5, True, history)

        for kind in WORKLOADS:  # the zero of a pointer is a change
            change = {"spec": {"template": {"spec": {"enableServiceLinks": False}}}}
            await c.client.patch(kind, kind.lower(), change, namespace="default")
        await c.until(lambda: pods.isdisjoint(map(uid_of, c.event_log.kind("Pod"))), "all pods are replaced")

    run_scenario(scenario, seed=1, masters=1, workers=1)  # the recording's seed would draw the same uids again


def test_a_stored_workload_gets_the_runtime_class_that_it_names():
    stored = next(obj for obj in json.loads(RECORDED.read_text()) if obj["kind"] == "Deployment")
    stored["spec"]["template"]["spec"]["runtimeClassName"] = "gvisor"

    async def classes_after_a_restart(c):
        await c.world.restart("apiserver-0")
        await asyncio.sleep(5)
        return [name_of(obj) for obj in (await c.client.list("RuntimeClass"))["items"]]

    async def scenario(c):
        key = KINDS["Deployment"].storage_key("default", name_of(stored)).encode()
        await c._store_client.txn((), [Put(key, encode(stored))])
        assert (await classes_after_a_restart(c), c.event_log.kind("Pod")) == ([], [])
        keys = [KINDS["PriorityClass"].storage_key("", name).encode() for name in SYSTEM_PRIORITIES]
        await c._store_client.txn((), [Delete(key) for key in keys])  # earlier releases did not store them
        assert await classes_after_a_restart(c) == ["gvisor"]
        await c.until(lambda: c.event_log.kind("Pod"), "its pod is admitted")

    run_scenario(scenario, seed=1, masters=1, workers=1)
