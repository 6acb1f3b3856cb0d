"""`placement`: the scheduler's reasons in text and as data."""

import json

import pytest

from cluster.config.spec import ClusterSpec
from tests.capstan.cli.seat import Seat
from tests.cluster.apiserver.cluster import Cluster, simulate
from tests.cluster.scheduler.objects import node
from tests.cluster.scheduler.test_component import create, fresh
from tests.cluster.scheduler.test_configuration import PACKING


def test_text_and_data(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await create(client, node("a"), node("b"), node("c", unschedulable=True))
        await create(client, fresh("web", "1"), fresh("big", "5"), fresh("there", "1"))
        await client.bind("default", "there", "a", "")
        seat = Seat(client, monkeypatch, capsys)
        assert (await seat.good("placement", "web")).splitlines() == [
            "default/web has no node; it fits on b now.",
            "",
            "NODE   TOTAL   NodeResourcesBalancedAllocation x1   NodeResourcesFit x1",
            "b      173     87                                   86",
            "a      147     75                                   72",
            "b is 26 ahead of a: NodeResourcesFit +14, NodeResourcesBalancedAllocation +12.",
            "",
            "REFUSED   FILTER              REASON                       WHAT WOULD HAVE TO CHANGE",
            "c         NodeUnschedulable   node(s) were unschedulable   uncordon the node",
        ]
        said = await seat.good("placement", "pod/big")
        assert said.startswith("default/big fits nowhere: 0/3 nodes are available: 1 node(s) were unschedulable, 2 Ins")
        assert "the pod requests 5, more than the whole node has (4)" in said
        assert (await seat.good("placement", "there")).startswith("default/there is on a; no node is better for it now")
        data = json.loads(await seat.good("placement", "web", "-o", "json"))
        assert (data["pod"], data["best"], [n["fits"] for n in data["nodes"]]) == ("default/web", ["b"], [1, 1, 0])
        assert (await seat.run("placement", "a", "b", "c")).status == 2
        assert "not found" in (await seat.run("placement", "nothing")).error

    simulate(scenario)


def test_the_profile_of_the_pod_decides(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        await create(client, node("a"), node("b"), fresh("web", "1"), fresh("there", "1"))
        await create(client, fresh("other", schedulerName="mine"))
        await client.bind("default", "there", "a", "")
        seat = Seat(client, monkeypatch, capsys)
        monkeypatch.setattr("tests.capstan.cli.seat._RunningCluster.spec", ClusterSpec(scheduler_config=PACKING))
        assert (await seat.good("placement", "web")).splitlines()[:2] == [
            "default/web has no node; it fits on a now.",
            "Its profile is default-scheduler, with the strategy MostAllocated.",
        ]
        assert "it has no profile mine (it has default-scheduler)" in await seat.good("placement", "other")

    simulate(scenario)
