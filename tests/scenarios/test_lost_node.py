"""One node is cut off under every kind of workload, and the four ways out of it."""

import asyncio

import pytest

from cluster.api import meta
from cluster.api.views import pod_node, pod_ready
from cluster.faults.rules import Partition
from tests.scenarios.clusters import run_scenario
from tests.zoo.objects import pod, service, workload
from tests.zoo.workloads.volumes import claim, mounting

pytestmark = pytest.mark.slow

LOST, OTHER = "worker-0", "worker-1"
APPS = ("web", "set", "job", "patient", "disk", "local")
WAYS = ("comes back", "force", "out-of-service", "node deleted")


def job(name, **spec):
    body = pod("x", "busybox", command=["sleep", "9999"], restartPolicy="Never", terminationGracePeriodSeconds=1)
    template = {"metadata": {"labels": {"app": name}}, "spec": body["spec"]}
    metadata = {"name": name, "namespace": "default"}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": {"template": template, **spec}}


def ready(c):
    """The workloads that have a ready pod, each with its node."""
    return {app: pod_node(each) for app in APPS for each in c.ready_pods({"app": app})}


def attached(c):
    return [each["spec"]["nodeName"] for each in c.event_log.kind("VolumeAttachment")]


def counted(c, field):
    return [c.get("Job", name)["status"].get(field, 0) for name in ("job", "patient")]


async def lose_a_node(c):
    """Until its pods are evicted. Returns them."""
    await c.event_log.follow("Job", "VolumeAttachment")
    await c.patch("Node", OTHER, {"spec": {"unschedulable": True}}, namespace="")
    for obj in (
        workload("Deployment", "web"),
        service("web"),
        workload("StatefulSet", "set", serviceName="set"),
        job("job"),
        job("patient", podReplacementPolicy="Failed"),
        claim("disk"),
        claim("local", "standard"),
        *(workload("Deployment", name, pod=mounting("x", name)["spec"]) for name in ("disk", "local")),
    ):
        await c.client.create(obj)
    await c.until(lambda: ready(c) == dict.fromkeys(APPS, LOST) and c.addresses("web"), "all run on one node")
    await c.patch("Node", OTHER, {"spec": {"unschedulable": False}}, namespace="")
    old = c.event_log.kind("Pod")
    await c.world.fault(Partition(src=(LOST,), dst=("master-0", OTHER)))

    await c.until(lambda: not ready(c) and not c.addresses("web"), "not ready, and out of the Service")
    assert (counted(c, "active"), attached(c)) == ([1, 1], [LOST])

    await c.until(lambda: ready(c) == {"web": OTHER, "job": OTHER}, "successors")
    await asyncio.sleep(c.spec.timing.force_detach + 1)
    assert all(meta.deleting(c.get("Pod", meta.name_of(each))) for each in old)
    assert c.pods({"app": "set"}) == c.pods({"app": "patient"}) == []
    assert attached(c) == [LOST], "a pod that is only Terminating keeps its disk"
    assert [(pod_node(p), pod_ready(p)) for app in ("disk", "local") for p in c.pods({"app": app})] == [
        (OTHER, False),
        ("", False),
    ]
    assert "Multi-Attach error" in c.said("FailedAttachVolume")[0]
    return old


async def way_out(c, way, old):
    """Returns the seconds from the end of the old pod with the disk until its successor runs."""
    if way == "comes back":
        await c.world.heal()
    elif way == "force":
        for each in old:
            await c.client.delete("Pod", meta.name_of(each), "default", grace=0)
    elif way == "out-of-service":
        taint = {"key": "node.kubernetes.io/out-of-service", "value": "nodeshutdown", "effect": "NoExecute"}
        await c.client.patch("Node", LOST, [{"op": "add", "path": "/spec/taints/-", "value": taint}], type="json")
    else:
        await c.client.delete("Node", LOST)
    await c.until(lambda: len(c.event_log.kind("Pod", {"app": "disk"})) == 1, "the old pod is gone")
    gone = c.world.time()
    await c.until(lambda: "disk" in ready(c), "the disk has moved")
    waited = c.world.time() - gone
    assert attached(c) == [OTHER]

    stuck = {"comes back": set(), "force": {"local", "patient"}}.get(way, {"local"})
    await c.until(lambda: set(ready(c)) == set(APPS) - stuck, "the others have successors")
    await c.until(lambda: counted(c, "failed") == [1, int(way != "force")], "old pods are counted once")
    last = {meta.uid_of(e.object): e for e in c.event_log.events if e.kind == "Pod"}
    ends = {meta.labels_of(each)["app"]: last[meta.uid_of(each)] for each in old}
    assert {app for app, end in ends.items() if end.type != "DELETED"} == stuck - {"local"}
    assert meta.condition(ends["patient"].object, "DisruptionTarget")
    return waited


@pytest.mark.soak(way="node deleted")
@pytest.mark.parametrize("way", WAYS)
def test_a_lost_node_under_every_workload(way):
    async def scenario(c):
        old = await lose_a_node(c)
        waited = await way_out(c, way, old)
        six_minutes = c.spec.timing.force_detach
        assert waited == pytest.approx(six_minutes if way in ("force", "node deleted") else 0, abs=1.5)
        still_running = set(c.containers(LOST)) & set(map(meta.uid_of, old))
        assert len(still_running) == (0 if way == "comes back" else len(old))

    run_scenario(scenario, masters=1, workers=2)
