"""A small cluster sends less than the bare profile `fast` would, in both worlds, and reacts to faults as soon."""

import asyncio
from collections import Counter

import pytest

import capstan
from capstan.execution.context import RunEnvironment, cluster_spec
from cluster.api.meta import condition
from cluster.base.ticks import until_tick
from cluster.bus.wire import unpack
from cluster.config.spec import PROFILES, Timing
from tests.scenarios.clusters import Cluster, run_with_timing
from tests.scenarios.test_shipped_scenarios import load

FAST = PROFILES["fast"]
IDLE = FAST.for_workers(3)


def test_only_a_small_fast_cluster_gets_it() -> None:
    assert IDLE.is_aligned
    assert FAST.for_workers(11) == FAST
    assert PROFILES["kubernetes"].for_workers(3) == PROFILES["kubernetes"]


@pytest.mark.parametrize("world", ["sim", "proc"])
def test_a_scenario_has_the_timing_of_up_in_both_worlds(world):
    assert cluster_spec(load("master-lost"), RunEnvironment(world)).timing == IDLE


@pytest.mark.slow
def test_a_simulated_cluster_has_it_too():
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        cluster.sleep(1)
        renewed = []
        for _ in range(20):
            cluster.sleep(0.05)
            renewed.append(cluster.get("lease", "kube-scheduler", namespace="kube-system")["spec"]["renewTime"])
    assert len(set(renewed)) == 1 + 1 / IDLE.leader_renew


@pytest.mark.parametrize(("now", "tick"), [(10.0, 10.25), (10.1, 10.25), (10.249, 10.5)])
def test_a_timer_that_fires_early_waits_for_the_following_tick(now: float, tick: float) -> None:
    assert now + until_tick(now, 0.25) == pytest.approx(tick)


def sent_while_idle(timing: Timing) -> Counter[str]:
    kinds: Counter[str] = Counter()

    async def scenario(cluster: Cluster) -> None:
        await asyncio.sleep(2)
        first = len(cluster.world.network.records)
        await asyncio.sleep(5)
        sends = [record for record in list(cluster.world.network.records)[first:] if record[4] == "send"]
        kinds.update(send[5] for send in sends if cluster.client.rpc.host.name not in (send[2], send[6]))

    run_with_timing(scenario, timing)
    return kinds


@pytest.mark.slow
def test_an_idle_cluster_sends_half_as_much_and_keeps_its_watches() -> None:
    kinds = sent_while_idle(IDLE)
    assert kinds.total() <= min(sent_while_idle(FAST).total() / 2, 5 * 230)
    assert [kind for kind in kinds if kind.endswith((".watch", ".list"))] == []
    ticks = 5 / IDLE.leader_renew
    assert kinds["store.watch.item"] <= 3 * ticks + 6, "the renewals of a tick are one entry"
    assert kinds["lease.watch.item"] <= ticks + 2, "only the leading controller manager watches Leases"


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "waits"), [("Lease", True), ("ConfigMap", False)])
def test_only_the_update_of_a_lease_waits_for_those_of_its_tick(kind, waits):
    async def scenario(cluster: Cluster) -> None:
        now, version = asyncio.get_running_loop().time, "coordination.k8s.io/v1" if kind == "Lease" else "v1"
        metadata = {"name": "mine", "namespace": "default"}
        made = await cluster.client.create({"apiVersion": version, "kind": kind, "metadata": metadata})
        await asyncio.sleep(1 + until_tick(now(), IDLE.leader_renew) + 0.003)
        began = now()
        await cluster.client.update({**made, "metadata": {**made["metadata"], "labels": {"a": "b"}}})
        assert (now() - began > 0.012) == waits
        assert now() - began < 0.025

    run_with_timing(scenario, IDLE)


@pytest.mark.slow
@pytest.mark.plain
def test_no_apiserver_changes_an_object_that_it_shares_with_the_others(monkeypatch):
    decoded = []

    def remembering(data):
        decoded.append((data, unpack(data)))
        return decoded[-1][1]

    async def scenario(cluster: Cluster) -> None:
        await cluster.apply("deployment-spread")
        await asyncio.sleep(1)
        await cluster.world.poweroff("worker-1")
        await asyncio.sleep(3)

    monkeypatch.setattr("cluster.sim.host.unpack", remembering)
    run_with_timing(scenario, IDLE)
    assert {"Pod", "Node", "Lease", "Deployment"} <= {obj["kind"] for _, obj in decoded}
    assert [obj for data, obj in decoded if obj != unpack(data)] == []


def roles(cluster: Cluster, role: str) -> list[tuple[float, str]]:
    notes = (each for each in cluster.world.network.records if each[4] == "role" and each[2].startswith("scheduler"))
    return [(note[0], note[2]) for note in notes if note[5]["role"] == role and note[5]["explained"]]


@pytest.mark.slow
@pytest.mark.parametrize("phase", [0.02, 0.24, 0.27, 0.49])
def test_a_standby_takes_over_in_time_and_well_after_the_leader_has_stopped(phase: float) -> None:
    async def scenario(cluster: Cluster) -> None:
        await asyncio.sleep(1 + until_tick(asyncio.get_running_loop().time(), 0.5) + phase)
        [(_, leader)] = roles(cluster, "leader")
        await cluster.world.crash(leader.replace("scheduler", "apiserver"))
        await asyncio.sleep(FAST.leader_lease + 4.4 * FAST.leader_retry)  # the latest takeover under FAST
        [(stopped, _)], [_, (began, _)] = roles(cluster, "standby"), roles(cluster, "leader")
        assert began - stopped >= FAST.leader_lease - FAST.leader_retry - FAST.leader_renew_deadline

    run_with_timing(scenario, IDLE)


@pytest.mark.slow
def test_the_standby_beside_the_leader_of_the_store_does_not_win_every_takeover():
    async def scenario(cluster: Cluster) -> None:
        near, won = (await cluster.store_leader()).replace("store", "scheduler"), []
        while len(won) < 8:
            await asyncio.sleep(1.5)
            leader = await cluster.holder("kube-scheduler")
            await cluster.world.crash(leader)
            await asyncio.sleep(1.5)
            if leader != near:
                won.append(await cluster.holder("kube-scheduler") == near)
            await cluster.world.restart(leader)
        assert set(won) == {True, False}

    run_with_timing(scenario, IDLE, workers=0)


@pytest.mark.slow
def test_an_idle_cluster_notices_a_lost_node_and_a_paused_member_in_time() -> None:
    async def scenario(cluster: Cluster) -> None:
        await asyncio.sleep(2)
        await cluster.world.pause("kubelet-1")
        await asyncio.sleep(FAST.node_monitor_grace + 2 * FAST.node_monitor_period)
        ready = condition(await cluster.client.get("Node", "worker-1"), "Ready")
        assert ready is not None
        assert ready["status"] == "Unknown"
        await cluster.world.pause("store-0")
        records = cluster.world.network.records
        await asyncio.sleep(3)  # docs/reference/apiserver.md
        assert {note[2] for note in records if "apiserver-unready" in str(note[5])} == {"apiserver-0"}

    run_with_timing(scenario, IDLE)
