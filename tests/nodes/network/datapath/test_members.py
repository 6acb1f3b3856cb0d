"""One data path for two members of a federation, which have the same names for their nodes and pods."""

import asyncio
from random import Random
from types import SimpleNamespace

import pytest

from cluster.bus.zeromq.network_state import NetworkState
from cluster.faults import rules as f
from cluster.proc.host import ProcLinks
from cluster.proc.network import seccomp
from nodes.network.datapath.component import DataPath
from nodes.network.datapath.routing import End, Router
from nodes.network.datapath.trace import trace
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress
from tests.nodes.network.datapath.test_shaping import network

EAST = End("127.7.16.1", "east.worker-0", "east.default/web-0")
WEST = End("127.8.16.1", "west.worker-0", "west.default/web-0")
NEIGHBOUR = End("127.7.16.2", "east.worker-0", "east.default/web-1")
OUTSIDE = End("127.0.0.1", f.OUTSIDE)
WEB, DERIVED = ServiceAddress("127.7.240.1", 80, "TCP"), ServiceAddress("127.8.240.1", 80, "TCP")
TO_EAST = ServiceAddress(EAST.ip, 80, "TCP")
FROM_WEB = {"podSelector": {"matchLabels": {"app": "web"}}}


def program(router, cluster, address, node, revision, policy):
    objects = [("Pod", f"default/web-{i}", {"labels": {"app": "web"}, "ports": {}}) for i in range(2)]
    objects += [("Namespace", "default", {"labels": {}}), ("NetworkPolicy", "default/p", policy)]
    rule = ForwardingRule(address, "default/web", "", (Endpoint(EAST.ip, 80, node),))
    header = {"cluster": cluster, "node": "worker-0", "mode": "random", "revision": revision, "whole": True}
    router.program({**header, "set": [rule.to_data()], "removed": [], "objects": objects})


def router_of(east=None, west=None):
    router = Router(Random(0))
    router.pods = {end.ip: end for end in (EAST, WEST, NEIGHBOUR)}
    program(router, "east", WEB, "worker-0", 1, east)
    program(router, "west", DERIVED, "east.worker-0", 900, west)
    return router


def outcome(router, source, to, *rules):
    return trace(router, network(*rules), source, to, 0.0)["outcome"]


def test_a_cluster_ip_serves_its_own_cluster_and_clients_outside():
    router = router_of()
    for source, to in ((NEIGHBOUR, WEB), (WEST, DERIVED), (OUTSIDE, WEB), (OUTSIDE, DERIVED)):
        assert router.route(source, to, 0.0).hops == (source, EAST)
    assert outcome(router, End("127.7.0.1", "east.master-0"), WEB) == "open"
    for source in (WEST, End("127.8.0.1", "west.master-0"), End("127.6.0.1", "master-0")):
        assert "a Service's address in east" in router.route(source, WEB, 0.0).reason


def test_an_endpoint_whose_pod_is_unknown_is_on_the_machine_that_its_slice_names():
    router = router_of()
    router.pods.clear()
    assert [router.route(OUTSIDE, to, 0.0).hops[-1].machine for to in (WEB, DERIVED)] == ["east.worker-0"] * 2


@pytest.mark.parametrize("to", [DERIVED, TO_EAST])
def test_faults_hold_between_the_machines_and_pods_that_they_name(to):
    router = router_of()
    for ends in ((WEST.machine, EAST.machine), (EAST.machine, WEST.machine), (WEST.name, EAST.name)):
        cut = f.Partition(ends[:1], ends[1:], both=False)
        assert (outcome(router, WEST, to, cut), outcome(router, NEIGHBOUR, WEB, cut)) == ("dropped", "open")
    assert outcome(router, WEST, to, f.Partition(("worker-0", "pod/default/web-0"))) == "open"


@pytest.mark.parametrize("to", [DERIVED, TO_EAST])
@pytest.mark.parametrize(
    ("peer", "expected"),
    [
        (FROM_WEB, "denied"),
        ({"namespaceSelector": {}}, "denied"),
        ({"ipBlock": {"cidr": "127.7.0.0/16"}}, "by egress only"),
        ({"ipBlock": {"cidr": "127.0.0.0/8"}}, "open"),
    ],
)
def test_only_an_ip_block_matches_a_pod_of_another_cluster(to, peer, expected):
    ingress = router_of(east={"ingress": [{"from": [peer]}]})
    egress = router_of(west={"policyTypes": ["Egress"], "egress": [{"to": [peer]}]})
    assert outcome(ingress, NEIGHBOUR, WEB) == "open"
    assert outcome(ingress, WEST, to) == ("open" if expected == "open" else "denied")
    assert outcome(egress, WEST, to) == ("denied" if expected == "denied" else "open")


def test_a_policy_does_not_select_the_namesake_in_another_cluster():
    assert outcome(router_of(west={"policyTypes": ["Ingress"]}), WEST, DERIVED) == "open"
    assert outcome(router_of(east={"policyTypes": ["Egress"]}), WEST, DERIVED) == "open"


def test_a_balancer_stands_for_the_masters_of_its_own_cluster():
    faults = network(f.Partition((EAST.machine, WEST.machine), ("east.master-0",)))
    faults.masters = ("master-0", "east.master-0", "west.master-0")
    for cluster, is_cut in (("east", True), ("west", False)):
        assert bool(faults.along((EAST, End("k", f"{cluster}.balancer")), "tcp")[0]) == is_cut


@pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())
def test_a_member_that_starts_late_waits_for_its_policies_and_one_that_stops_is_forgotten():
    async def main():
        state = NetworkState(None, None)
        path = DataPath(SimpleNamespace(links=ProcLinks(state), rng=Random(0), bus=None))
        router, dns = path._router, ServiceAddress("127.7.240.10", 53, "UDP")
        proxy = EAST.machine, "127.7.1.1", 7006
        for _ in range(2):
            state._apply({"op": "peers", "set": {"east.proxy-0": proxy}, "gone": []})
            router.pods = {end.ip: end for end in (EAST, WEST)}
            assert outcome(router, WEST, TO_EAST) == "denied"
            assert [path._first_queries.holds(pod, dns, print) for pod in (EAST, WEST)] == [True, False]
            program(router, "east", WEB, "worker-0", 1, None)
            assert outcome(router, WEST, TO_EAST) == "open"
            state._apply({"op": "peers", "set": {}, "gone": ["east.proxy-0"]})
            assert (router.nodes, router.machines, router.pods) == ({}, {}, {WEST.ip: WEST})

    asyncio.run(main())
