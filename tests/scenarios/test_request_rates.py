"""The programs of a whole simulated cluster keep Kubernetes' rates of requests."""

from typing import Any

import pytest

import capstan

pytestmark = pytest.mark.slow


def deployment(name: str, replicas: int, **pod: Any) -> dict[str, Any]:
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "a", "image": "nginx"}], **pod}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


def small(**options: Any) -> capstan.Cluster:
    return capstan.Cluster.simulated(**{"masters": 1, "workers": 1, "profile": "kubernetes", **options})


def pods_with_events(cluster: capstan.Cluster) -> int:
    about = (event["involvedObject"] for event in cluster.list("events"))
    return len({each["name"] for each in about if each["kind"] == "Pod"})


def test_a_loop_of_controllers_makes_about_nine_pods_a_second() -> None:
    """The pods are pinned to a node that refuses them. kube-controller-manager 1.34.3 makes 8.4 to 9.0 a second."""
    taints = [{"key": "k", "effect": "NoExecute"}]
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker-0"}, "spec": {"taints": taints}}
    with small() as cluster:
        cluster.apply(node, merge=True)
        cluster.apply(deployment("web", 1, nodeName="worker-0"))
        cluster.sleep(3)
        before = pods_with_events(cluster)
        cluster.sleep(5)
        assert (pods_with_events(cluster) - before) / 5 == pytest.approx(9, abs=1.5)


@pytest.mark.parametrize(
    ("options", "seconds", "least", "most"),
    [
        ({}, 2, 35, 70),
        ({"profile": "fast"}, 0.1, 35, 70),
        ({"timers": {"kube-api-qps": 1, "controller-manager-kube-api-qps": 20}}, 2, 35, 70),
        ({"timers": {"kube-api-qps": -1}}, 2, 100, 100),
    ],
)
def test_a_replicaset_creates_its_burst_and_then_its_rate(
    options: dict[str, Any], seconds: float, least: int, most: int
) -> None:
    with small(**options) as cluster:
        cluster.apply(deployment("web", 100, schedulerName="absent"))
        cluster.sleep(seconds)
        assert least <= len(cluster.list("pods")) <= most


def test_a_busy_controller_holds_up_neither_another_one_nor_the_lease() -> None:
    with small(timers={"controller-manager-kube-api-qps": 0.5}) as cluster:
        leader = cluster.get("lease", "kube-controller-manager", namespace="kube-system")["spec"]["holderIdentity"]
        cluster.apply(deployment("web", 200, schedulerName="absent"))
        cluster.sleep(60)
        cluster.apply(deployment("late", 1))
        cluster.sleep(1)
        assert len(cluster.list("replicasets")) == 2
        assert len(cluster.list("pods")) <= 60
        lease = cluster.get("lease", "kube-controller-manager", namespace="kube-system")
        assert lease["spec"]["holderIdentity"] == leader


def test_a_scheduler_binds_at_its_own_rate() -> None:
    with small(timers={"scheduler-kube-api-qps": 1, "scheduler-kube-api-burst": 5}) as cluster:
        cluster.sleep(10)
        cluster.apply(deployment("web", 20))
        cluster.sleep(5.5)
        assert sum("nodeName" in pod["spec"] for pod in cluster.list("pods")) == 10


def test_a_slow_kubelet_reports_pods_late_but_keeps_its_heartbeat() -> None:
    with small(timers={"kubelet-kube-api-qps": 0.2, "kubelet-kube-api-burst": 5}) as cluster:
        cluster.apply(deployment("web", 30))
        cluster.sleep(70)
        assert sum(pod["status"]["phase"] == "Running" for pod in cluster.list("pods")) < 20
        assert "NodeNotReady" not in {event["reason"] for event in cluster.list("events")}
