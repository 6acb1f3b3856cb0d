"""The first DNS queries of a starting cluster wait for kube-dns, and no others do."""

import asyncio
from random import Random

import pytest

from cluster.proc.network.link import TIMEOUT
from cluster.sim.world import SimWorld
from nodes.network.datapath.first_queries import STARTS_WITHIN, FirstQueries
from nodes.network.datapath.routing import End, Router
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress

DNS = ServiceAddress("127.7.240.10", 53, "UDP")
CLIENT, SERVER = End("127.7.16.9", "worker-0", "default/client"), End("127.7.17.1", "worker-1", "kube-system/kube-dns")


class Starting:
    def __init__(self):
        self.router, self.released = Router(Random(0)), []
        self.queries = FirstQueries(self.router)
        self.queries.begin()

    def holds(self, source=CLIENT, to=DNS):
        return self.queries.holds(source, to, lambda: self.released.append(source))

    def program(self, node, *servers):
        endpoints = tuple(Endpoint(each.ip, 53, each.machine) for each in servers)
        self.router.node(node).rules[DNS] = ForwardingRule(DNS, "kube-system/kube-dns", "dns", endpoints)
        self.queries.routes_changed()


def test_a_query_waits_until_its_own_node_knows_a_server_that_runs():
    async def main():
        cluster = Starting()
        assert cluster.holds()
        cluster.program("worker-0")
        cluster.program("worker-1", SERVER)
        cluster.program("worker-0", SERVER)  # as after `down` and `up`: the endpoint is stored, its pod does not run
        assert cluster.released == []
        cluster.router.pods[SERVER.ip] = SERVER
        cluster.queries.routes_changed()
        assert cluster.released == [CLIENT]
        cluster.program("worker-0")
        assert not cluster.holds(), "a kube-dns that was lost is a fault, which the pod has to meet"
        await asyncio.sleep(60)
        assert cluster.released == [CLIENT]

    SimWorld(0).run(main())


def test_without_kube_dns_a_query_goes_on_before_the_interceptor_gives_up():
    async def main():
        cluster = Starting()
        assert cluster.holds()
        await asyncio.sleep(TIMEOUT - 0.5)
        assert cluster.released == [CLIENT]
        await asyncio.sleep(STARTS_WITHIN)
        assert not cluster.holds()

    SimWorld(0).run(main())


@pytest.mark.parametrize(
    ("source", "to"),
    [
        (End("127.7.1.1", "worker-0"), DNS),
        (CLIENT, ServiceAddress("127.7.240.11", 53, "UDP")),
        (CLIENT, ServiceAddress("127.7.240.10", 9153, "TCP")),
        (CLIENT, ServiceAddress("::1", 53, "UDP")),
    ],
)
def test_nothing_else_waits(source, to):
    async def main():
        assert not Starting().holds(source, to)
        assert not FirstQueries(Router(Random(0))).holds(CLIENT, DNS, print), "this data path replaces a dead one"

    SimWorld(0).run(main())
