"""From Services and slices, over each node's table, to the endpoint of a connection."""

from random import Random

import pytest

from cluster.faults.container_rules import PauseContainer
from cluster.faults.protocol_rules import HttpFault
from cluster.faults.rules import Loss, Partition
from nodes.network.datapath.proxy_choice import ProxyChoice
from nodes.network.datapath.routing import End, LoadBalancer, Route, Router
from nodes.network.datapath.trace import trace
from nodes.proxy.table import SCHEDULER, ForwardingRule, ServiceAddress, ServiceTable
from tests.nodes.network.datapath.test_shaping import network
from tests.nodes.proxy.objects import endpoint, service, slice_of

WEB = ServiceAddress("127.7.240.1", 80, "TCP")
PODS = [endpoint("127.7.16.1"), endpoint("127.7.17.1", "worker-1")]


def router_of(web, endpoints=PODS):
    router = Router(Random(0))
    for number, zone in enumerate("aba"):
        table = ServiceTable(f"worker-{number}", f"127.7.1.{number + 1}")
        table.service(None, web)
        table.slice(None, slice_of(*endpoints))
        table.zone(zone)
        router.node(f"worker-{number}").rules = {
            k: ForwardingRule.from_data(r.to_data()) for k, r in table.rules.items()
        }
    return router


def route(router, machine="worker-0", ip="127.7.16.9"):
    return router.route(End(ip, machine), WEB, 0.0)


def reached(router, machine):
    return {route(router, machine).endpoint.node[-1] for _ in range(30)}


def scheduled(name):
    web = service()
    web["metadata"]["annotations"] = {SCHEDULER: name}
    return router_of(web)


@pytest.mark.parametrize(
    ("scope", "names", "expected"),
    [
        ("forZones", "ab", ["0", "1", "0", "01"]),
        ("forZones", "ac", ["0", "01", "0", "01"]),
        ("forZones", ["a", ""], ["01"] * 4),
        ("forNodes", ["worker-0", "worker-1"], ["0", "1", "01", "01"]),
    ],
)
def test_hints(scope, names, expected):
    hinted = [{**e, "hints": {scope: [{"name": name}]}} if name else e for e, name in zip(PODS, names, strict=True)]
    router = router_of(service(), hinted)
    assert [reached(router, m) for m in ("worker-0", "worker-1", "worker-2", "outside")] == list(map(set, expected))


def test_no_local_endpoint_is_silence_and_no_usable_one_a_refusal():
    assert not route(router_of(service(internalTrafficPolicy="Local")), "worker-2").refused
    assert route(router_of(service(), [])).refused
    assert route(router_of(service(), [endpoint("192.0.2.1")])).refused
    assert (
        "Service itself"
        in route(router_of(service(ports=[{"name": "http", "port": 80}, {"port": 8080}]), [endpoint(WEB.ip)])).reason
    )


def test_a_node_keeps_its_old_rules_and_clients_outside_get_the_newest():
    router = router_of(service(), PODS[:1])
    old = route(router, "worker-1")
    router.nodes["worker-1"].rules = router_of(service(), PODS[1:]).nodes["worker-1"].rules
    router.nodes["worker-1"].revision = 2
    assert (reached(router, "worker-0"), reached(router, "outside")) == ({"0"}, {"1"})
    assert not router.is_current(old)


def test_least_connections_and_hashes():
    router = scheduled("lc")
    (first := route(router)).count_open(1)
    assert reached(router, "worker-0") == {"1"}
    first.count_open(-1)
    assert reached(router, "worker-0") == {"0", "1"}
    assert len(reached(scheduled("sh"), "worker-0")) == 1
    for name, count in (("sh", 2), ("dh", 1)):
        assert len({route(scheduled(name), ip=f"127.7.16.{n}").endpoint for n in range(10)}) == count


def test_a_trace_names_the_next_endpoint_and_does_not_use_it_up():
    router = scheduled("rr")
    for pod in PODS:
        way = trace(router, network(), End("127.7.16.9", "worker-0"), WEB, 0.0)
        assert way["server"][0] == route(router).endpoint.ip == pod["addresses"][0]


def test_a_balancer_stands_between_the_outside_and_healthy_nodes_only():
    web = service(type="LoadBalancer", externalTrafficPolicy="Local")
    web["spec"]["ports"][0]["nodePort"] = 30080
    router = router_of({**web, "status": {"loadBalancer": {"ingress": [{"ip": "127.7.14.1"}]}}})
    router.machines["127.7.1.2"] = End("127.7.1.2", "worker-1")
    public, outside, pod = (
        ServiceAddress("127.7.14.1", 80, "TCP"),
        router.end("127.0.0.1"),
        End("127.7.18.1", "worker-2"),
    )
    router.balancers[public] = LoadBalancer(30080, ("127.7.1.2",))
    found = router.route(outside, public, 0)
    assert ([hop.ip for hop in found.hops], found.seen_as) == (["127.0.0.1", "127.7.1.2", "127.7.17.1"], outside)
    router.balancers[public] = LoadBalancer(30080, ())
    assert router.route(outside, public, 0).refused
    assert {router.route(pod, public, 0).endpoint.node for _ in range(30)} == {"worker-0", "worker-1"}
    router.balancers[public] = LoadBalancer(30080, ("127.7.1.2",), sources=("127.7.0.0/16",))
    assert not router.route(outside, public, 0).refused
    assert router.route(pod, public, 0).endpoint


def test_an_external_address_passes_to_the_next_service_that_wants_it():
    table, shared = ServiceTable("worker-0", "127.7.1.1"), ServiceAddress("127.7.13.1", 80, "TCP")
    first, second = (service(f"s{n}", f"127.7.240.{n}", externalIPs=[shared.ip, "192.0.2.1"]) for n in (1, 2))
    for each in (first, second):
        table.service(None, each)
    assert (table.rules[shared].service, len(table.rules)) == ("default/s1", 3)
    assert table.service(first, None).set[shared].service == "default/s2"


def test_a_fault_of_traffic_is_known_to_miss_a_pod_with_host_network():
    router, on_node = Router(Random(0)), End("10.240.1.1", "worker-0", "ns/h")
    router.machines[on_node.ip] = End(on_node.ip, "worker-0")
    router.add_pod(on_node)
    rules = [
        Partition(id="cut", src=(on_node.name,)),
        HttpFault(id="http", dst=(on_node.name,)),
        Partition(id="with its node", src=(on_node.name, "worker-0")),
        Partition(id="another", src=("pod/ns/a",)),
        PauseContainer(id="no traffic", src=(on_node.name,)),
    ]
    assert sorted(router.on_host_network(rules)) == ["cut", "http"]
    router.add_pod(End("10.244.0.2", "worker-0", "ns/h"))
    assert router.on_host_network(rules) == {}


def test_a_confined_client_reaches_only_the_pods_and_workers_of_its_cluster():
    router = router_of(service())
    router.machines = {ip: End(ip, name) for ip, name in (("127.7.0.2", "master-1"), ("127.7.1.1", "worker-0"))}
    router.add_pod(End("127.7.16.1", "worker-0", "default/a"))
    router.add_pod(End("127.8.16.1", "east.worker-0", "east.default/a"))
    proxy = End("127.7.0.1", "master-0", host="apiserver-0", confined=True)
    every = (*router.machines, *router.pods, WEB.ip, "127.7.16.99", "127.0.0.1", "192.0.2.1")
    found = [ip for ip in every if isinstance(router.route(proxy, ServiceAddress(ip, 80, "TCP"), 0.0), Route)]
    assert found == ["127.7.1.1", "127.7.16.1"]


STALE, FRESH = ("worker-0", "worker-1"), ("worker-2", "master-0")


@pytest.mark.parametrize(
    ("machine", "rules", "is_answered"),
    [
        ("outside", [], False),
        ("outside", [Partition(STALE, FRESH, outside=("with-src",))], True),
        ("outside", [Partition(STALE, FRESH, outside=("with-dst",))], False),
        ("outside", [Partition(FRESH, STALE, both=False, outside=("dst",))], True),
        ("outside", [Partition(STALE, ("master-0",), outside=("beside-src",))], True),
        ("outside", [Partition(("outside",), FRESH)], True),
        ("outside", [Partition(("pod/a/b",), ("pod/a/c",), outside=("with-src",))], False),
        ("outside", [Loss(STALE, FRESH, outside=("with-src",))], True),
        ("outside", [Loss(STALE, FRESH, outside=("with-src",), probability=0.5)], False),
        ("master-1", [Partition((*STALE, "master-1"), FRESH)], True),
        ("master-1", [Partition(("master-1",), (*STALE, *FRESH))], False),
    ],
)
def test_a_client_without_a_proxy_has_the_endpoints_of_its_side(machine, rules, is_answered):
    router = router_of(service())
    fresh = router.node("worker-2")
    fresh.rules, fresh.revision = router_of(service(), []).node("worker-2").rules, 1
    router.proxies = ProxyChoice(rules)
    for found in (route(router, machine), *router.routes(End("127.0.0.1", machine), WEB, 0.0)):
        assert isinstance(found, Route) == is_answered
