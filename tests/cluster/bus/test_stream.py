"""A request that the bus repeats may be served twice. Its reader gets the items of one serving, without a gap."""

import asyncio
from itertools import count

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Delay, Duplicate, Loss
from cluster.sim import SimWorld

KEEPALIVE = 0.5


def server_of(length, interval):
    """Each serving sends `length` items, which name the serving and count from 1."""
    servings = count(1)

    async def numbers(request, sender):
        serving = next(servings)
        for number in range(1, length + 1):
            sender.send([serving, number])
            await asyncio.sleep(interval)

    async def server(host):
        Rpc(host, keepalive=KEEPALIVE).serve_stream("numbers", numbers)
        await asyncio.Event().wait()

    return server, servings


def read(seed, server, faults, pause=0.0):
    """Returns the items of one stream and the reason of its end. The server is paused after the second item."""
    items = []

    async def interrupt(world):
        await world.pause("server")
        await asyncio.sleep(pause)
        await world.resume("server")

    async def scenario(world):
        world.add("server", "m1", server)
        rpc = Rpc(await world.join("client", "m2"), keepalive=4 * KEEPALIVE)
        for fault in faults:
            await world.fault(fault)
        async with asyncio.TaskGroup() as tasks, rpc.stream("server", "numbers", {}) as stream:
            try:
                async for item in stream:
                    items.append(tuple(item))
                    if pause and len(items) == 2:
                        tasks.create_task(interrupt(world))
            except StatusError as error:
                return error.reason
        return "ended"

    with SimWorld(seed) as world:
        return items, world.run(scenario(world))


def one_serving(items):
    return [(items[0][0], number) for number in range(1, len(items) + 1)]


@pytest.mark.parametrize("loss", [0.0, 0.3])
def test_a_server_that_has_dropped_a_stream_does_not_continue_it_for_a_copy_of_the_request(loss):
    """After a pause the server takes the reader for gone, and then finds the copy. With loss, the reader may never see
    the second serving begin."""
    served_twice = 0
    for seed in range(30):
        server, servings = server_of(12, 0.05)
        copies = Duplicate(kinds=("numbers",), probability=1.0, spread=2.0)
        lost = [Loss(kinds=("numbers.item",), probability=loss)] if loss else []
        items, end = read(seed, server, [copies, *lost], pause=3.5 * KEEPALIVE)
        assert items == one_serving(items), seed
        assert end == "StreamBroken" or len(items) == 12, seed
        served_twice += next(servings) > 2
    assert served_twice >= 10


def test_a_second_serving_does_not_break_a_stream_whose_last_items_are_on_their_way():
    served_twice = 0
    for seed in range(30):
        server, servings = server_of(5, 0.001)
        copies = Duplicate(kinds=("numbers",), probability=1.0, spread=0.05)
        late = Delay(kinds=("numbers.item",), seconds=0.05, jitter=0.05, distribution="uniform")
        items, end = read(seed, server, [copies, late])
        assert (len(items), end) == (5, "ended"), seed
        assert items == one_serving(items), seed
        served_twice += next(servings) > 2
    assert served_twice >= 10


def test_a_request_that_is_repeated_while_its_stream_is_open_is_served_once(seed):
    server, servings = server_of(3, 0.1)
    assert read(seed, server, [Duplicate(dst=("server",))]) == ([(1, 1), (1, 2), (1, 3)], "ended")
    assert next(servings) == 2
