"""A killed process refuses at once, where one that is cut off, paused or without power is silent."""

import asyncio
from collections.abc import Awaitable
from typing import Any

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Partition
from cluster.world.interface import Spec, World
from tests.conformance.conftest import Play
from tests.conformance.probe import Collector
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.fast

PROBE = Spec("tests.conformance.probe:run")
NEVER = 1e5
"""A timeout or keep-alive that no test lives to see."""
REFUSED, UNKNOWN, BROKEN = ("ServiceUnavailable", True), ("Timeout", False), ("StreamBroken", True)


async def failure(work: Awaitable[Any], within: float = PATIENCE) -> tuple[str, bool]:
    with pytest.raises(StatusError) as caught:
        await asyncio.wait_for(work, within)
    return caught.value.reason, caught.value.definite


def test_only_a_running_and_reachable_machine_refuses(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "right", PROBE)
        rpc = Rpc(await world.join("a", "left"), keepalive=NEVER)
        raw = await world.join("raw", "left")
        heard = Collector(raw)

        async def is_silent() -> bool:
            return await failure(rpc.call("p", "do", 1, timeout=0.1)) == UNKNOWN

        raw.bus.send("p", "do", ["hang"], timeout=NEVER)
        single = asyncio.ensure_future(rpc.call("p", "do", ["hang"], timeout=NEVER))
        batch = [rpc.call_batched("p", "do", ["hang"], NEVER) for _ in range(2)]
        async with rpc.stream("p", "follow", 1) as items:
            assert await anext(items) == 1
            await world.crash("p")
            assert await failure(anext(items)) == BROKEN
        assert [await failure(call) for call in (single, *batch)] == [UNKNOWN] * 3

        raw.bus.send("p", "do", 1, timeout=NEVER)
        newcomer = Rpc(await world.join("b", "left"))
        assert await failure(newcomer.call("p", "do", 1, timeout=NEVER)) == REFUSED
        assert await failure(rpc.call_batched("p", "do", 1, NEVER)) == REFUSED
        async with rpc.stream("p", "follow", 1) as items:
            assert await failure(anext(items)) == BROKEN

        for src, dst in (("left", "right"), ("right", "left")):
            await world.fault(Partition(src=(src,), dst=(dst,), both=False))
            assert await is_silent()
            await world.heal()
        await world.poweroff("right")
        assert await is_silent()
        assert heard.got == []

        await world.poweron("right")
        in_flight = rpc.call_batched("p", "do", ["hang"], NEVER)
        assert await rpc.call("p", "do", 2, timeout=PATIENCE) == 2
        await world.pause("p")
        assert await is_silent()
        await world.poweroff("right")
        assert await is_silent()
        assert not in_flight.done()

        await world.poweron("right")
        await world.crash("p")
        assert await failure(rpc.call("p", "do", 1, timeout=NEVER)) == REFUSED
        assert await failure(in_flight) == UNKNOWN

    play(scenario)
