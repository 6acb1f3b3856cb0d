"""Labels decide which pods belong to a ReplicaSet: pods are released and adopted."""

import pytest

from cluster.api.meta import controller_of, key_of, name_of, uid_of
from cluster.api.views import pod_ip
from tests.scenarios.clusters import NGINX, Cluster, run_steady

pytestmark = pytest.mark.slow

FREE = {"app": "debug"}


async def freed(c: Cluster) -> str:
    """Change the labels of one of two pods, and return its name."""
    await c.apply("deployment-nginx")
    await c.until(lambda: c.settled(NGINX, 2) and len(c.addresses()) == 2, "the Deployment runs")
    pod = c.pods()[0]
    await c.patch("Pod", name_of(pod), {"metadata": {"labels": FREE}})
    await c.until(lambda: c.settled(NGINX, 2) and c.rolled_out(), "another takes its place")
    await c.until(lambda: controller_of(c.get("Pod", name_of(pod))) is None, "it is set free")
    free = c.get("Pod", name_of(pod))
    assert uid_of(free) == uid_of(pod)
    assert len(c.event_log.kind("Pod")) == 3
    await c.until(lambda: len(c.addresses()) == 2 and pod_ip(pod) not in c.addresses(), "it serves no more")
    return name_of(pod)


def test_a_pod_whose_labels_no_longer_match_is_released() -> None:
    async def scenario(c: Cluster) -> None:
        name = await freed(c)
        assert [name_of(pod) for pod in c.ready_pods(FREE)] == [name]
        await c.client.delete("Deployment", "nginx", "default", propagation="Foreground")
        await c.until(lambda: not c.event_log.kind("Pod", NGINX) and not c.event_log.kind("Deployment"), "all gone")
        assert [name_of(pod) for pod in c.ready_pods(FREE)] == [name]

    run_steady(scenario)


def test_a_pod_whose_labels_match_again_is_adopted() -> None:
    async def scenario(c: Cluster) -> None:
        name = await freed(c)
        keys = [key_of(pod) for pod in c.event_log.kind("Pod")]
        await c.patch("Pod", name, {"metadata": {"labels": NGINX}})
        await c.until(lambda: c.settled(NGINX, 2) and len(c.event_log.kind("Pod")) == 2, "two are left")
        assert all(key_of(pod) in keys for pod in c.pods())
        owner = c.event_log.kind("ReplicaSet")[0]
        assert all((controller_of(pod) or {})["uid"] == uid_of(owner) for pod in c.pods())
        await c.until(lambda: c.rolled_out() and len(c.addresses()) == 2, "counted right")

    run_steady(scenario)


def test_an_existing_pod_with_matching_labels_is_adopted() -> None:
    async def scenario(c: Cluster) -> None:
        name = await freed(c)
        template_hash = c.event_log.kind("ReplicaSet")[0]["metadata"]["labels"]["pod-template-hash"]
        assert c.get("Pod", name)["metadata"]["labels"]["pod-template-hash"] == template_hash
        await c.client.delete("Deployment", "nginx", "default", propagation="Orphan")
        await c.until(lambda: not c.event_log.kind("Deployment"), "the Deployment is gone")
        assert len(c.event_log.kind("ReplicaSet")) == 1
        rs = c.event_log.kind("ReplicaSet")[0]
        await c.until(lambda: controller_of(c.event_log.kind("ReplicaSet")[0]) is None, "its set is free")
        await c.patch("Pod", name, {"metadata": {"labels": NGINX}})
        await c.patch("ReplicaSet", name_of(rs), {"spec": {"replicas": 3}})

        def owners() -> list[str]:
            return [str((controller_of(pod) or {}).get("uid")) for pod in c.pods()]

        await c.until(lambda: c.settled(NGINX, 3) and owners() == 3 * [uid_of(rs)], "three run, all of the set")
        assert name in c.names()

    run_steady(scenario)
