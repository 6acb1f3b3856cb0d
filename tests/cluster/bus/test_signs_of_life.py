"""Answers stand for the pings and keep-alives of streams, and no fault is noticed later for it."""

import asyncio
from collections import Counter

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Loss
from cluster.sim import SimWorld

KEEPALIVE = 0.5
PATIENCE = 3 * KEEPALIVE


class Pair:
    """A reader has one stream from a server, and asks it something at each tick."""

    def __init__(self, world, is_aligned):
        self.world, self.is_aligned = world, is_aligned
        self.senders, self.ended_at, self.broken_at = [], [], []
        world.add("server", "master-0", self.serve)
        world.add("reader", "worker-0", self.read)

    async def serve(self, host):
        async def stream(request, sender):
            self.senders.append(sender)
            try:
                await asyncio.Event().wait()
            finally:
                self.ended_at.append(self.world.time())

        async def answer(request):
            return True

        rpc = Rpc(host, keepalive=KEEPALIVE, is_aligned=self.is_aligned)
        rpc.serve_stream("watch", stream)
        rpc.serve("ask", answer)
        await asyncio.Event().wait()

    async def read(self, host):
        rpc = Rpc(host, keepalive=KEEPALIVE, is_aligned=True)
        asking = asyncio.create_task(self.ask(rpc))
        try:
            async with rpc.stream("server", "watch", {}) as items:
                async for _ in items:
                    pass
        except StatusError:
            self.broken_at.append(self.world.time())
        await asking

    async def ask(self, rpc):
        while True:
            await asyncio.sleep(KEEPALIVE - self.world.time() % KEEPALIVE + 0.01)
            try:
                await rpc.call("server", "ask", {}, timeout=0.2)
            except StatusError:
                continue


def play(scenario, *, is_aligned=True):
    async def main():
        pair = Pair(world, is_aligned)
        await asyncio.sleep(3.2)
        await scenario(world, pair)

    with SimWorld(0) as world:
        world.run(main())


@pytest.mark.parametrize(("is_aligned", "pings", "keepalives"), [(True, 4, 0), (False, 40, 40)])
def test_a_stream_beside_requests_needs_only_a_rare_ping(is_aligned, pings, keepalives):
    async def scenario(world, pair):
        since = world.time()
        await asyncio.sleep(40 * KEEPALIVE)
        sent = Counter(record[5] for record in world.notes("send") if record[0] > since)
        assert (sent["stream.ping"], sent["watch.item"]) == (pings, keepalives)
        assert pair.broken_at == pair.ended_at == []

    play(scenario, is_aligned=is_aligned)


def test_an_item_that_a_brief_fault_has_lost_breaks_the_stream():
    async def scenario(world, pair):
        await world.fault(Loss(), duration=0.001)
        pair.senders[0].send("lost")
        await asyncio.sleep(PATIENCE)
        assert len(pair.broken_at) == 1

    play(scenario)


def test_answers_do_not_hide_a_fault_that_drops_only_the_items():
    async def scenario(world, pair):
        await world.fault(Loss(kinds=("watch.item",)))
        await asyncio.sleep(PATIENCE + KEEPALIVE)
        assert len(pair.broken_at) == 1

    play(scenario)


@pytest.mark.parametrize(("silent", "noticed"), [("server", "broken_at"), ("reader", "ended_at")])
def test_a_paused_peer_is_noticed_after_three_keepalives(silent, noticed):
    async def scenario(world, pair):
        await world.pause(silent)
        await asyncio.sleep(PATIENCE - KEEPALIVE)
        assert getattr(pair, noticed) == []
        await asyncio.sleep(2 * KEEPALIVE)
        assert len(getattr(pair, noticed)) == 1

    play(scenario)


def test_the_answers_to_a_restarted_reader_do_not_keep_its_former_stream():
    async def scenario(world, pair):
        await world.restart("reader")
        await asyncio.sleep(PATIENCE + 2 * KEEPALIVE)
        assert (len(pair.senders), len(pair.ended_at), pair.broken_at) == (2, 1, [])

    play(scenario)
