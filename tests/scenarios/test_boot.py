"""The cluster boots under every seed: all nodes are Ready, and each component has one leader."""

import asyncio
from collections import Counter

import pytest

from cluster.api.meta import condition
from cluster.faults.rules import Loss
from tests.scenarios.clusters import Cluster, run_scenario

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("rng", range(3))
def test_boot(rng: int) -> None:
    async def scenario(c: Cluster) -> None:
        assert c.world.time() < 5.0
        for node in ("worker-0", "worker-1", "worker-2"):
            ready = condition(c.get("Node", node, ""), "Ready")
            assert ready is not None
            assert (ready["status"], ready["reason"]) == ("True", "KubeletReady")
        assert len(c.event_log.kind("Node")) == 3
        assert (await c.holder("kube-controller-manager")).startswith("controller-manager-")
        assert (await c.holder("kube-scheduler")).startswith("scheduler-")
        assert (await c.store_leader()).startswith("store-")
        for name in ("kube-controller-manager", "kube-scheduler"):
            leaders = [r[2] for r in c.world.notes("role") if r[5].get("name") == name and r[5]["role"] == "leader"]
            assert leaders == [await c.holder(name)]
        assert all(c.world.running(name) for name in c.world.hosts())
        assert len(c.world.hosts()) == 18

    run_scenario(scenario, seed=rng)


@pytest.mark.parametrize(("kinds", "own"), [((), 0), (("nothing",), 6)])
def test_watches_share_their_bookmarks_unless_a_fault_may_be_aimed_at_a_kind_in_use(kinds, own):
    async def scenario(c):
        await c.world.fault(Loss(kinds=kinds, probability=0))
        await asyncio.sleep(1)
        since = c.world.time()
        await asyncio.sleep(3)
        sent = [r for r in c.world.notes("send") if r[0] > since and "controller-manager-0" in (r[2], r[6])]
        counts = Counter(record[5] for record in sent)
        assert (counts["bookmark.watch.items"], counts["node.watch.item"]) == (6, own)
        assert not {"job.watch.item", "job.watch"} & set(counts), "no bookmark of its own, and the watch goes on"

    run_scenario(scenario, masters=1, workers=1)
