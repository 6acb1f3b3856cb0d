"""StatefulSets on a whole cluster: order, updates, and a node that is lost."""

import asyncio
from random import Random

import pytest

from cluster.api.meta import deleting, name_of, uid_of
from cluster.api.views import pod_node, pod_ready
from tests.scenarios.clusters import Cluster, manifest, run_scenario, run_steady

pytestmark = pytest.mark.slow

WEB = {"app": "web"}


async def running(c, **spec):
    """Create a set of three, with the rule that no two containers of one name run at once."""
    await c.event_log.follow("StatefulSet", "ControllerRevision", "PersistentVolumeClaim")
    one_container_a_name(c)
    await c.apply("statefulset-web", **spec)
    await c.until(lambda: complete(c), "three pods")


def complete(c, replicas=3):
    obj = c.get("StatefulSet", "web")
    status = obj.get("status", {})
    names = ("replicas", "readyReplicas", "availableReplicas", "currentReplicas", "updatedReplicas")
    done = [status.get(name, 0) for name in names] == [replicas] * 5
    same = status.get("currentRevision") == status.get("updateRevision")
    return done and same and status["observedGeneration"] == obj["metadata"]["generation"]


def one_container_a_name(c):
    names = {}

    def rule(kind, type, obj):
        if kind != "Pod":
            return ""
        names[uid_of(obj)] = name_of(obj)
        live = [names.get(uid) for n in range(c.spec.workers) for uid in c.containers(f"worker-{n}")]
        twice = {name for name in live if name and live.count(name) > 1}
        return f"two live containers of {', '.join(sorted(twice))}" if twice else ""

    c.event_log.rules.append(rule)


def images(c):
    return {name_of(pod): pod["spec"]["containers"][0]["image"] for pod in c.pods(WEB)}


def first_seen(c):
    """Names of pods in the order of their creation, each with the number of ready pods at that time."""
    seen, ready, order = set(), set(), []
    for event in c.event_log.events:
        if event.kind != "Pod":
            continue
        if event.type == "ADDED" and uid_of(event.object) not in seen:
            seen.add(uid_of(event.object))
            order.append((name_of(event.object), len(ready)))
        (ready.add if event.type != "DELETED" and pod_ready(event.object) else ready.discard)(uid_of(event.object))
    return order


def test_pods_start_and_are_updated_in_order():
    async def scenario(c: Cluster):
        await running(c)
        assert first_seen(c) == [("web-0", 0), ("web-1", 1), ("web-2", 2)]
        assert [name_of(obj) for obj in c.event_log.kind("ControllerRevision")] == [
            c.get("StatefulSet", "web")["status"]["updateRevision"]
        ]
        await c.set_image("StatefulSet", "web", "nginx", "nginx:1.28")
        await c.until(lambda: complete(c) and set(images(c).values()) == {"nginx:1.28"}, "updated")
        assert first_seen(c)[3:] == [("web-2", 2), ("web-1", 2), ("web-0", 2)]
        await c.scale("StatefulSet", "web", 1)
        await c.until(lambda: complete(c, 1) and c.settled(WEB, 1), "one is left")
        assert c.names(WEB) == ["web-0"]

    run_steady(scenario, masters=1)


def test_a_lost_node_keeps_its_pods_name():
    """web-1 is not replaced while its kubelet may still run it, and the rollout waits."""

    async def scenario(c: Cluster):
        await running(c)
        node = next(pod_node(pod) for pod in c.pods(WEB) if name_of(pod) == "web-1")
        await c.world.poweroff(node)
        await c.until(lambda: "web-1" not in c.names(WEB), "web-1 is evicted", within=120)
        await c.set_image("StatefulSet", "web", "nginx", "nginx:1.28")
        await asyncio.sleep(30)
        assert [name_of(pod) for pod in c.event_log.kind("Pod", WEB) if deleting(pod)] == ["web-1"]
        assert images(c) == {"web-0": "nginx:1.27", "web-2": "nginx:1.27"}
        await c.world.poweron(node)
        await c.until(lambda: complete(c) and set(images(c).values()) == {"nginx:1.28"}, "updated", within=120)

    run_steady(scenario, masters=1)


@pytest.mark.costly
@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
def test_no_pod_is_created_twice_when_controller_managers_crash(seed, policy):
    async def scenario(c: Cluster):
        await running(c, podManagementPolicy=policy)
        await c.set_image("StatefulSet", "web", "nginx", "nginx:1.28")
        for _ in range(4):
            leader = await c.holder("kube-controller-manager")
            await c.world.crash(leader)
            await asyncio.sleep(Random(seed).uniform(0.0, 3.0))
            await c.world.restart(leader)
        await c.until(lambda: complete(c) and set(images(c).values()) == {"nginx:1.28"}, "updated", within=180)
        assert sorted(images(c)) == ["web-0", "web-1", "web-2"]

    run_scenario(scenario, seed, masters=2, store=1)


def test_a_huge_set_leaves_the_other_controllers_working_and_can_be_deleted():
    async def scenario(c: Cluster) -> None:
        (huge,) = [obj for obj in manifest("statefulset-web") if obj["kind"] == "StatefulSet"]
        huge["spec"] |= {"replicas": 2**31 - 1, "podManagementPolicy": "Parallel", "volumeClaimTemplates": []}
        huge["spec"]["template"]["spec"]["nodeSelector"] = {"no": "node"}
        await c.client.create(huge)
        await c.apply("deployment-nginx")
        await c.until(lambda: c.pods() and len(c.pods(WEB)) > 127, "pods of both")
        await c.client.delete("StatefulSet", "web", "default")
        await c.until(lambda: c.rolled_out() and not c.pods(WEB), "only the Deployment's pods")

    run_steady(scenario, masters=1, workers=1)
