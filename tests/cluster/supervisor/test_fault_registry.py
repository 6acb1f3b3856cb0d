"""The supervisor's list of the rules and faults in force."""

import asyncio
from unittest.mock import AsyncMock, Mock

from cluster.faults.rules import Partition, to_data
from cluster.supervisor.broadcast import FaultRegistry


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
