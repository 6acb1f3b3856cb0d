"""Autoscalers in whole clusters: pods follow the load, and stay when half of the samples are missing."""

import asyncio
from typing import Any

import pytest

from cluster.api.meta import condition, name_of
from cluster.api.views import pod_node
from cluster.faults.rules import Loss
from nodes.runtime.simulated.load import ANNOTATION
from tests.scenarios.clusters import Cluster, Object, run_steady

pytestmark = pytest.mark.slow

WEB = {"app": "web"}


def deployment(replicas: int, cpu: str = "100m") -> Object:
    container = {"name": "c", "image": "nginx", "resources": {"requests": {"cpu": cpu}}}
    spec = {"replicas": replicas, "selector": {"matchLabels": WEB}}
    template = {"metadata": {"labels": WEB}, "spec": {"containers": [container]}}
    meta = {"name": "web", "namespace": "default"}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": meta, "spec": {**spec, "template": template}}


def autoscaler(least: int = 1, most: int = 10, metrics: list[Object] | None = None, **spec: Any) -> Object:
    target = {"type": "Utilization", "averageUtilization": 50}
    metrics = metrics or [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    full = {"scaleTargetRef": reference, "minReplicas": least, "maxReplicas": most, "metrics": metrics, **spec}
    meta = {"name": "web", "namespace": "default"}
    return {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": meta, "spec": full}


async def load(cluster: Cluster, text: str) -> None:
    """What each pod uses from now on."""
    for pod in cluster.pods(WEB):
        await cluster.patch("Pod", name_of(pod), {"metadata": {"annotations": {ANNOTATION: text}}})


async def status(cluster: Cluster) -> Object:
    found = await cluster.client.get("HorizontalPodAutoscaler", "web", "default")
    return dict(found.get("status") or {})


@pytest.mark.costly
def test_a_deployment_grows_with_its_load_and_shrinks_later(seed: int) -> None:
    async def scenario(cluster: Cluster) -> None:
        await cluster.client.create(deployment(1))
        await cluster.until(lambda: cluster.settled(WEB, 1), "one pod")
        await cluster.client.create(autoscaler())
        await load(cluster, "cpu=150m")
        await cluster.until(lambda: len(cluster.pods(WEB)) == 3, "150 % of a target of 50 % needs three times the pods")
        await cluster.until(lambda: cluster.settled(WEB, 3), "three pods")
        assert "New size: 3; reason: cpu resource utilization (percentage of request) above target" in cluster.said(
            "SuccessfulRescale"
        )
        await load(cluster, "cpu=10m")
        await cluster.until(lambda: cluster.settled(WEB, 1), "back to one pod", within=120.0)
        assert "New size: 1; reason: All metrics below target" in cluster.said("SuccessfulRescale")
        found = await status(cluster)
        assert found["desiredReplicas"] == 1
        assert (condition({"status": found}, "ScalingActive") or {})["reason"] == "ValidMetricFound"

    run_steady(scenario, seed, masters=1)


@pytest.mark.costly
def test_missing_samples_do_not_shrink_a_workload(seed: int) -> None:
    async def scenario(cluster: Cluster) -> None:
        await cluster.client.create(deployment(4))
        await cluster.until(lambda: cluster.settled(WEB, 4), "four pods")
        await load(cluster, "cpu=20m")
        blind = {pod_node(pod) for pod in cluster.pods(WEB)[:2]}
        kubelets = tuple(f"kubelet-{node.rpartition('-')[2]}" for node in blind)
        loss = await cluster.world.fault(Loss(dst=kubelets, kinds=("kubelet.usage*",), probability=1.0))
        await cluster.client.create(autoscaler())
        await asyncio.sleep(60.0)
        assert len(cluster.pods(WEB)) == 4
        await cluster.world.heal(loss)
        await cluster.until(lambda: cluster.settled(WEB, 2), "two pods: 20 % of a target of 50 %", within=60.0)

    run_steady(scenario, seed, masters=1)


def test_to_zero_and_back_by_a_metric_from_outside() -> None:
    queue = {"metric": {"name": "queue"}, "target": {"type": "Value", "value": "30"}}

    async def lengthen(cluster: Cluster, length: str) -> None:
        await cluster.client.patch("ConfigMap", "queue", {"data": {"queue": length}}, namespace="default")

    async def scenario(cluster: Cluster) -> None:
        labels = {"metrics.capstan.dev/external": "true"}
        meta = {"name": "queue", "namespace": "default", "labels": labels}
        await cluster.client.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": {"queue": "0"}})
        await cluster.client.create(deployment(1))
        await cluster.until(lambda: cluster.settled(WEB, 1), "one pod")
        await cluster.client.create(autoscaler(0, metrics=[{"type": "External", "external": queue}]))
        await cluster.until(lambda: cluster.settled(WEB, 0), "no pod", within=60.0)
        assert (condition({"status": await status(cluster)}, "ScaledToZero") or {})["status"] == "True"
        await lengthen(cluster, "61")
        await cluster.until(lambda: cluster.settled(WEB, 3), "a pod for every 30")
        await cluster.client.scale("Deployment", "web", "default", 0)
        await asyncio.sleep(30.0)
        assert cluster.pods(WEB) == [], "a user wants none"
        assert (condition({"status": await status(cluster)}, "ScalingActive") or {})["reason"] == "ScalingDisabled"

    run_steady(scenario, masters=1)


@pytest.mark.fast
def test_a_metric_of_the_pods_themselves() -> None:
    source = {"metric": {"name": "requests"}, "target": {"type": "AverageValue", "averageValue": "10"}}

    async def scenario(cluster: Cluster) -> None:
        await cluster.client.create(deployment(1))
        await cluster.until(lambda: cluster.settled(WEB, 1), "one pod")
        await load(cluster, "requests=35")
        await cluster.client.create(autoscaler(metrics=[{"type": "Pods", "pods": source}]))
        await cluster.until(lambda: len(cluster.pods(WEB)) == 4, "35 requests, 10 for each pod")
        assert "New size: 4; reason: pods metric requests above target" in cluster.said("SuccessfulRescale")

    run_steady(scenario, masters=1)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("metric", "reason", "text"),
    [
        ({"type": "Pods", "pods": {"metric": {"name": "no"}, "target": {"type": "AverageValue", "averageValue": "1"}}},
         "FailedGetPodsMetric", "unable to get metric no: no metrics returned from custom metrics API"),
        ({"type": "External", "external": {"metric": {"name": "no"}, "target": {"type": "Value", "value": "1"}}},
         "FailedGetExternalMetric",
         "unable to get external metric default/no/nil: no metrics returned from external metrics API"),
        ({"type": "Resource",
          "resource": {"name": "memory", "target": {"type": "Utilization", "averageUtilization": 5}}},
         "FailedGetResourceMetric",
         "failed to get memory utilization: missing request for memory in container c of Pod web-"),
    ],
)  # fmt: skip
def test_a_metric_that_cannot_be_read_says_why(metric: Object, reason: str, text: str) -> None:
    async def scenario(cluster: Cluster) -> None:
        await cluster.client.create(deployment(2))
        await cluster.client.create(autoscaler(metrics=[metric]))
        await cluster.until(lambda: any(text in each for each in cluster.said(reason)), text)
        found = await status(cluster)
        active = condition({"status": found}, "ScalingActive") or {}
        assert active["reason"] == reason
        assert active["message"].startswith(f"the HPA was unable to compute the replica count: {text}")
        assert len(cluster.pods(WEB)) == 2

    run_steady(scenario, masters=1)


@pytest.mark.fast
def test_a_target_outside_of_its_bounds_is_corrected_without_a_metric() -> None:
    async def scenario(cluster: Cluster) -> None:
        await cluster.client.create(deployment(5))
        await cluster.client.create(autoscaler(most=3))
        await cluster.until(lambda: "New size: 3; reason: Current number of replicas above Spec.MaxReplicas"
                            in cluster.said("SuccessfulRescale"), "the correction")  # fmt: skip

    run_steady(scenario, masters=1)


def test_a_target_that_does_not_exist() -> None:
    async def scenario(cluster: Cluster) -> None:
        await cluster.client.create(autoscaler())
        await cluster.until(lambda: 'deployments.apps "web" not found' in cluster.said("FailedGetScale"), "the reason")
        await cluster.client.create(deployment(5))
        await asyncio.sleep(5.0)
        assert (condition({"status": await status(cluster)}, "AbleToScale") or {})["status"] == "True"

    run_steady(scenario, masters=1)
