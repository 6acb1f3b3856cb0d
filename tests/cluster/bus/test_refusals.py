"""Refusals and resets under faults of the network. tests/conformance has the plain cases, in both worlds."""

import asyncio
from random import Random

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Delay, Duplicate, KillAfter, Loss, Partition, Reorder
from cluster.federation.world.member_host import as_member
from cluster.sim import SimWorld
from tests.conformance.test_refusals import BROKEN, NEVER, PROBE, REFUSED, UNKNOWN, failure

KEEPALIVE = 2.0


def play(scenario, seed=0):
    async def main(world):
        await world.start("p", "right", PROBE)
        await scenario(world, Rpc(await world.join("a", "left"), keepalive=KEEPALIVE))

    with SimWorld(seed) as world:
        world.run(main(world))


def test_no_copy_of_a_refused_request_reaches_any_boot(seed):
    served = set()

    async def server(host):
        Rpc(host).serve_fast("write", lambda request, answer: served.add(request.body))
        await asyncio.Event().wait()

    async def scenario(world, rpc):
        world.add("server", "right", server)
        await world.faults([Duplicate(spread=0.5), Reorder(window=0.5), Loss(probability=0.2)])
        rng, calls = Random(seed), []
        for number in range(200):
            calls.append(rpc.call_batched("server", "write", number, 2.0))
            await asyncio.sleep(0.02)
            if rng.random() < 0.1:
                await (world.crash if world.running("server") else world.restart)("server")
        await world.restart("server")
        errors = await asyncio.gather(*calls, return_exceptions=True)
        await asyncio.sleep(2)
        refused = {number for number, error in enumerate(errors) if error.definite}
        assert refused
        assert served
        assert refused.isdisjoint(served)

    play(scenario, seed)


def test_a_refusal_takes_a_round_trip_and_is_in_the_journal():
    async def scenario(world, rpc):
        await world.crash("p")
        await world.fault(Delay(seconds=0.3))
        assert await failure(rpc.call("p", "do", 1, timeout=NEVER)) == REFUSED
        assert world.time() == pytest.approx(0.6, abs=0.01)
        [sent], [dropped] = world.notes("send"), world.notes("drop")
        assert dropped[5:] == ("do", "p", sent[7], "host is down")

    play(scenario)


def test_a_late_reset_spares_what_was_sent_to_the_next_boot():
    async def scenario(world, rpc):
        old = rpc.call_batched("p", "do", ["hang"], NEVER)
        await asyncio.sleep(0.1)
        await world.fault(Delay(seconds=0.3))
        await world.restart("p")
        async with rpc.stream("p", "follow", 1) as items:
            assert await rpc.call("p", "do", 2, timeout=1.0) == 2
            assert await anext(items) == 1
        assert await failure(old) == UNKNOWN

    play(scenario)


def test_the_last_answer_comes_before_the_reset():
    async def scenario(world, rpc):
        await world.fault(KillAfter(src=("p",)))
        unanswered = rpc.call_batched("p", "do", ["hang"], NEVER)
        await asyncio.sleep(0.1)
        assert await rpc.call("p", "do", 1, timeout=1.0) == 1
        assert await failure(unanswered, within=0.01) == UNKNOWN

    play(scenario)


def test_a_cut_stops_a_reset_under_way_and_the_next_ping_is_refused():
    async def scenario(world, rpc):
        async with rpc.stream("p", "follow", 1) as items:
            await anext(items)
            await world.crash("p")
            await world.fault(Partition(src=("left",), dst=("right",)), duration=KEEPALIVE / 2)
            with pytest.raises(StatusError):
                await anext(items)
        assert world.time() == pytest.approx(KEEPALIVE, abs=0.01)

    play(scenario)


def test_a_member_of_a_federation_is_refused_under_its_own_names():
    async def scenario(world, _):
        await world.start("east.p", "east.right", PROBE)
        rpc = Rpc(as_member(await world.join("east.a", "east.left")), keepalive=NEVER)
        async with rpc.stream("p", "follow", 1) as items:
            await anext(items)
            await world.crash("east.p")
            assert await failure(anext(items), within=0.01) == BROKEN
        assert await failure(rpc.call("p", "do", 1, timeout=NEVER)) == REFUSED
        assert await rpc.call("hub.p", "do", 1, timeout=1.0) == 1

    play(scenario)
