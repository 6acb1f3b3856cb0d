"""The trace of a connection that leaves the cluster, on both pod networks."""

from random import Random

import pytest

from cluster._kubernetes.api.network_policy import essentials
from nodes._network.datapath.routing import End, Router
from nodes._network.datapath.trace import trace
from nodes.proxy.table import ServiceAddress
from tests.nodes.network.datapath.test_shaping import network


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
