"""`placement`: the scheduler's reasons in text and as data."""

from __future__ import annotations

import json

import pytest

from tests.cluster.apiserver.cluster import Cluster, simulate
from tests.cluster.cli.seat import Seat
from tests.cluster.scheduler.objects import node
from tests.cluster.scheduler.test_component import create, fresh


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
            "b      174     88                                   86",
            "a      149     77                                   72",
            "b is 25 ahead of a: NodeResourcesFit +14, NodeResourcesBalancedAllocation +11.",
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
