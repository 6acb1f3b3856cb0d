"""The guards against old caches, each also taken out: the wait of a new leader, and the live look at a node's Lease."""

import asyncio

import pytest

from cluster.controllers.manager import Runner
from cluster.controllers.plan_executor import PlanExecutor
from cluster.faults.rules import ApiFault
from tests.cluster.apiserver.cluster import deployment
from tests.cluster.apiserver.real import on_real_store
from tests.cluster.controllers.test_manager import Scene
from tests.scenarios.test_shipped_scenarios import load, play


@pytest.mark.slow
def test_the_shipped_scenario_fails_without_the_wait(monkeypatch):
    monkeypatch.setattr(Runner, "take_over", Runner.lead)
    _, verdict = play(load("stale-takeover"), 0)
    assert [r.finding.check for r in verdict.results if r.finding.outcome != "ok"] == ["replicas-not-exceeded"]


def test_a_new_leader_does_not_wait_for_the_periodic_bookmark(monkeypatch):
    monkeypatch.setattr("cluster.apiserver.storage.broadcaster.WatchBroadcaster.bookmark", lambda *_: None)

    async def scenario(real):
        scene = await Scene.open(real)
        await asyncio.sleep(3)
        await real.world.crash(scene.leader())
        await scene.client.create(deployment("web", 2))
        await asyncio.sleep(25)
        assert len(await scene.items("Pod")) == 2

    on_real_store(scenario)


@pytest.mark.slow
@pytest.mark.parametrize(("live", "ready"), [(True, "True"), (False, "Unknown")])
def test_a_node_is_not_lost_because_the_watch_of_leases_lags(live, ready, monkeypatch):
    if not live:
        monkeypatch.setattr(PlanExecutor, "_verify", lambda *_: asyncio.sleep(0))

    async def scenario(real):
        scene = await Scene.open(real)
        await scene.join("n")
        await asyncio.sleep(3)
        await real.world.fault(ApiFault(src=real.apiservers, way="stale"))
        for second in range(0, 60, 10):
            renewal = {"spec": {"renewTime": f"2030-01-01T00:00:{second:02}.000000Z"}}
            await scene.client.patch("Lease", "n", renewal, namespace="kube-node-lease")
            await asyncio.sleep(10)
        assert (await scene.client.get("Node", "n"))["status"]["conditions"][0]["status"] == ready

    on_real_store(scenario)
