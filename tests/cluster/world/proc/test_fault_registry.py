"""The supervisor's list of the rules and faults in force."""

import asyncio
import itertools
from unittest.mock import AsyncMock, Mock

import pytest

from cluster._world.container_rules import ContainerClock
from cluster._world.faults import Partition, to_data
from cluster._world.proc.supervisor.broadcast import FaultRegistry
from cluster._world.proc.supervisor.owners import Owner, Sender


def test_a_timed_rule_ends_even_if_its_timer_fires_before_the_worlds_clock_has_reached_the_time():
    async def play():
        ended = asyncio.Event()
        broadcaster = Mock(send=AsyncMock(return_value=[]), send_nowait=lambda message: ended.set())
        registry = FaultRegistry(broadcaster, Mock(), lambda: 100.0, drifting=False)
        rule = to_data(Partition(src=("a",), dst=("b",)))
        await registry.fault([rule], 0.001)
        await registry.fault([rule], 3600)
        await asyncio.wait_for(ended.wait(), 60)
        return [each["id"] for each in registry.data()]

    assert asyncio.run(play()) == ["f2"]


JUMPS = {1: ("worker-0", "worker-1"), 20: ("worker-0", "worker-1"), 300: ("worker-0",)}


@pytest.mark.parametrize("order", list(itertools.permutations(JUMPS)))
def test_the_containers_of_a_machine_have_only_the_latest_clock_rule_that_is_left(order):
    async def play():
        registry = FaultRegistry(Mock(send=AsyncMock(return_value=[])), Mock(), lambda: 0.0, drifting=False)
        left = {}
        for by, machines in JUMPS.items():
            for rule in [rule for rule in registry.rules.rules if rule.src[0] in machines]:
                await registry.set_aside(rule.id, str(by))
            rules = [to_data(ContainerClock(src=(machine,), offset=by)) for machine in machines]
            left[by] = (await registry.fault(rules, 0.0, Sender(Owner(None), str(by))))["ids"]
        for by in order:
            await registry.heal_each(left.pop(by))
            await registry.give_back(str(by))
            latest = {machine: each for each in left for machine in JUMPS[each]}
            assert sorted((rule.src[0], rule.offset) for rule in registry.rules.rules) == sorted(latest.items())

    asyncio.run(play())
