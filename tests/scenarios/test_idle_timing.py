"""The timing that `up` gives a small cluster sends less than the profile `fast`, and reacts to faults as soon."""

from __future__ import annotations

import asyncio
from collections import Counter

import pytest

from cluster._base.config import PROFILES, Timing
from cluster._base.ticks import until_tick
from cluster._kubernetes.api.meta import condition
from tests.scenarios.clusters import Cluster, run_with_timing

FAST = PROFILES["fast"]
IDLE = FAST.for_processes(3)


def test_only_a_small_fast_cluster_gets_it() -> None:
    assert IDLE.is_aligned
    assert FAST.for_processes(11) == FAST
    assert PROFILES["kubernetes"].for_processes(3) == PROFILES["kubernetes"]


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
    assert kinds.total() <= sent_while_idle(FAST).total() / 2
    assert [kind for kind in kinds if kind.endswith((".watch", ".list"))] == []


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
