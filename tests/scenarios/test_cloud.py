"""The cloud-controller-manager and the pretend cloud, which is honest, slow, refuses or lies."""

import asyncio

import pytest

from cluster.api.meta import condition, deleting
from cluster.api.views import taints
from cluster.base.errors import StatusError
from cluster.controllers.cloud.node import SHUTDOWN, UNINITIALIZED
from cluster.faults.rules import ApiFault, CloudFault, Partition
from cluster.world.interface import eventually
from nodes.cloud.balancers import Balancers
from tests.scenarios.clusters import run_steady

NAME = "my-nginx"
BOTH = ["worker-0", "worker-1"]


def in_a_cloud(scenario):
    def test():
        run_steady(scenario, masters=1, workers=2, cloud=True)

    return test


def address(c):
    return (c.get("Service", NAME).get("status", {}).get("loadBalancer", {}).get("ingress") or [{}])[0].get("ip")


async def balances_over(c, nodes, within=10):
    def last():
        return next((r[5]["nodes"] for r in reversed(c.world.network.records) if r[4] == "balancer"), None)

    await eventually(lambda: last() == nodes, within=within, every=0.5)


def is_routed(c, node):
    return (condition(c.event_log.one("Node", node) or {}, "NetworkUnavailable") or {}).get("status") == "False"


def tainted(c, node):
    return {taint["key"] for taint in taints(c.event_log.one("Node", node) or {})}


@pytest.mark.slow
@in_a_cloud
async def test_health_checks_choose_the_nodes_and_the_address_outlasts_restarts(c):
    await c.apply("deployment-nginx", replicas=1)
    await c.apply("service-loadbalancer", loadBalancerIP="127.77.14.9")
    await balances_over(c, BOTH)
    await c.world.fault(Partition(("cloud",), ("worker-1",)))
    await balances_over(c, ["worker-0"])
    await c.world.heal()
    await balances_over(c, BOTH)
    for host in ("cloud-0", "cloud-controller-manager-0"):
        await c.world.restart(host)
    await c.patch("Service", NAME, {"spec": {"externalTrafficPolicy": "Local", "loadBalancerIP": None}})
    await balances_over(c, c.placed())
    assert address(c) == "127.77.14.9"
    await c.patch("Service", NAME, {"spec": {"type": "NodePort"}})
    await c.until(lambda: not address(c) and not c.get("Service", NAME)["metadata"].get("finalizers"), "released")


@in_a_cloud
async def test_a_health_check_port_is_allocated_kept_and_released(c):
    await c.apply("service-loadbalancer", externalTrafficPolicy="Local", loadBalancerClass="other.test/balancer")
    port = c.get("Service", NAME)["spec"]["healthCheckNodePort"]
    await c.patch("Service", NAME, {"spec": {"healthCheckNodePort": None}})
    spec = {"type": "NodePort", "ports": [{"port": 80, "nodePort": port}]}
    rival = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "b", "namespace": "default"}, "spec": spec}
    with pytest.raises(StatusError, match="already allocated"):
        await c.client.create(rival)
    await c.patch("Service", NAME, {"spec": {"externalTrafficPolicy": "Cluster"}})
    await c.client.create(rival)
    await asyncio.sleep(1)
    assert not address(c), "it is of another class"


@in_a_cloud
async def test_while_the_cloud_refuses_a_service_stays_pending_or_terminating(c):
    rule = await c.world.fault(CloudFault(way="refuse", kinds=("balancer",)), duration=3)
    await c.apply("service-loadbalancer")
    await c.until(lambda: address(c), "an address")
    assert (await c.world.fault_counts())[rule][0][2] == 4, "after 0, 0.25, 0.75 and 1.75 s"
    assert c.said("SyncLoadBalancerFailed") == ["Error syncing load balancer: the cloud refuses ensure-balancer"]
    await c.world.fault(CloudFault(way="refuse"), duration=2)
    await c.client.delete("Service", NAME, "default")
    await asyncio.sleep(2)
    assert deleting(c.get("Service", NAME))
    await c.until(lambda: not c.event_log.one("Service", f"default/{NAME}"), "deleted")


@pytest.mark.slow
@in_a_cloud
async def test_a_slow_lie_gives_a_late_address_that_leads_nowhere(c):
    of_apiservers = ApiFault(way="error", kinds=("balancer",))
    await c.world.faults([CloudFault(way="lie", kinds=("balancer",)), CloudFault(seconds=6), of_apiservers])
    await c.apply("service-loadbalancer")
    await asyncio.sleep(5.9)
    assert not address(c)
    await c.until(lambda: address(c), "an address", within=1)
    await balances_over(c, [])
    await c.world.heal()
    await balances_over(c, BOTH, within=32)


@in_a_cloud
async def test_a_node_follows_its_instance(c):
    await c.until(lambda: is_routed(c, "worker-0") and not tainted(c, "worker-0"), "a route to worker-0")
    await c.world.fault(CloudFault(way="refuse"))
    await c.join("worker-2")
    await c.until(lambda: tainted(c, "worker-2") == {UNINITIALIZED, "node.kubernetes.io/network-unavailable"}, "held")
    assert not tainted(c, "worker-0")
    await c.world.heal()
    await c.until(lambda: not tainted(c, "worker-2"), "initialized and routed")
    await c.world.poweroff("worker-1")
    await c.until(lambda: SHUTDOWN in tainted(c, "worker-1"), "shut down")
    await c.world.poweron("worker-1")
    await c.until(lambda: not tainted(c, "worker-1"), "back")
    for host in ("kubelet-2", "proxy-2"):
        await c.world.remove(host)
    await c.until(lambda: not c.event_log.one("Node", "worker-2"), "deleted")


def test_a_new_cloud_keeps_the_addresses_that_services_have_published():
    cloud, published = Balancers("10.0.0.0/24", {}), {"a": "10.0.0.2", "b": "10.0.0.1", "moved": "10.9.0.1"}
    requests = ({"id": name, "ip": "", "ports": [], "published": published} for name in ("new", "a", "moved", "b"))
    assert list(map(cloud.ensure, requests)) == ["10.0.0.3", "10.0.0.2", "10.0.0.4", "10.0.0.1"]
