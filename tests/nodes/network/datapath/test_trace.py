"""Traces of the ways that leave the cluster, or that pass a third machine."""

from random import Random

import pytest

from cluster.api.network_policy import essentials
from cluster.faults.rules import Delay, Partition
from nodes.network.datapath.routing import End, Route, Router
from nodes.network.datapath.shaping import Flow
from nodes.network.datapath.trace import describe, trace
from nodes.proxy.table import ServiceAddress
from tests.nodes.network.datapath.test_shaping import A, B, C, network


@pytest.mark.parametrize("ip", ["127.7.16.9", "10.244.0.9"])
def test_only_egress_policies_decide_about_an_address_outside(ip):
    router, pod = Router(Random(0)), End(ip, "worker-0", "default/client")
    egress = [{"to": [{"ipBlock": {"cidr": "192.0.2.0/29"}}]}]
    policy = {"spec": {"podSelector": {}, "policyTypes": ["Egress"], "egress": egress}}
    for kind, name, obj in (("NetworkPolicy", "few", policy), ("Pod", "client", {"spec": {}, "status": {"podIP": ip}})):
        known = essentials(kind, {**obj, "metadata": {"name": name, "namespace": "default"}})
        router.node("worker-0").policies.set(kind, f"default/{name}", known)
    ways = [trace(router, network(), pod, ServiceAddress(to, 443, "TCP"), 0.0) for to in ("192.0.2.7", "192.0.2.8")]
    assert [way["outcome"] for way in ways] == ["open", "denied"]
    assert [hop["step"] for hop in ways[0]["hops"]] == ["egress", "server"]


def test_the_users_machine_is_outside_on_loopback_too():
    way = trace(Router(Random(0)), network(), A, ServiceAddress("127.255.0.1", 5432, "TCP"), 0.0)
    assert (way["outcome"], way["server"]) == ("open", ["127.255.0.1", 5432])


@pytest.mark.parametrize(
    ("sides", "outcome"),
    [
        ({"src": (A.name,), "dst": (C.name,)}, "dropped"),
        ({"src": (C.name,), "dst": (A.name,)}, "dropped"),
        ({"src": ("worker-0",), "dst": (C.name,)}, "dropped"),
        ({"src": (B.name,), "dst": (C.name,)}, "open"),
        ({"src": ("worker-0",), "dst": ("worker-1",)}, "open"),
    ],
)
def test_a_node_port_is_a_detour_only_around_a_fault_between_machines(sides, outcome):
    faults, route = network(Partition(**sides)), Route((A, End("n", "worker-2"), C), A, 80, "TCP")
    assert describe(Router(Random(0), enforces=False), faults, A, route, "TCP")["outcome"] == outcome
    assert (Flow(faults, route.hops, "TCP").handshake(0.0) is None) == (outcome == "dropped")


def test_a_delay_of_a_pod_acts_once_on_a_way_through_a_node_port():
    for sides in ({"src": (A.name,), "dst": (C.name,)}, {"src": (A.name,)}):
        flow = Flow(network(Delay(**sides, seconds=0.3)), (A, End("n", "worker-2"), C), "TCP")
        assert flow.handshake(0.0) == pytest.approx(0.3)
