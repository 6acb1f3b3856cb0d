"""The simulated world: time, owners, crashes, pauses, links, disks."""

import asyncio
import gc
from typing import Any

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc, Sender
from cluster.faults.rules import Delay, Duplicate, Partition
from cluster.sim import SimWorld
from cluster.sim.loop import Deadlock
from cluster.world.host import Host


async def echo(host: Host) -> None:
    rpc = Rpc(host)

    async def answer(request: Request) -> Any:
        return {"host": host.name, "boot": host.boot, "got": request.body}

    async def count(request: Request, sender: Sender) -> None:
        n = 0
        while True:
            n += 1
            sender.send(n)
            await asyncio.sleep(0.1)

    rpc.serve("echo", answer)
    rpc.serve_stream("count", count)
    await asyncio.Event().wait()


def test_virtual_time_and_a_call() -> None:
    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            await asyncio.sleep(3600)
            rpc = Rpc(await world.join("client", "m2"))
            answer = await rpc.call("a", "echo", {"x": 1}, timeout=1)
            assert answer == {"host": "a", "boot": 1, "got": {"x": 1}}

        world.run(scenario())
        assert world.time() >= 3600


def test_a_partition_makes_a_call_time_out_and_healing_restores_it() -> None:
    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            rpc = Rpc(await world.join("client", "m2"))
            rule = await world.fault(Partition(src=("m1",), dst=("m2",)))
            with pytest.raises(StatusError) as caught:
                await rpc.call("a", "echo", {}, timeout=1)
            assert caught.value.reason == "Timeout"
            assert not caught.value.definite
            await world.heal(rule)
            assert await rpc.call("a", "echo", {}, timeout=1)

        world.run(scenario())


def test_a_crash_runs_no_finally_and_a_restart_counts_boots() -> None:
    ran: list[str] = []

    async def stubborn(host: Host) -> None:
        try:
            await echo(host)
        finally:
            ran.append(f"{host.name}.{host.boot}")

    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", stubborn)
            await asyncio.sleep(1)
            await world.crash("a")
            await asyncio.sleep(1)
            assert ran == []
            await world.restart("a")
            rpc = Rpc(await world.join("client", "m2"))
            assert (await rpc.call("a", "echo", {}, timeout=1))["boot"] == 2
            assert ran == []

        world.run(scenario())


def test_a_host_may_crash_in_the_turn_that_starts_it() -> None:
    """Nothing of it has run then, and nothing is left that could warn later."""
    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            await world.crash("a")
            await world.restart("a")
            rpc = Rpc(await world.join("client", "m2"))
            assert (await rpc.call("a", "echo", {}, timeout=1))["boot"] == 2

        world.run(scenario())
    gc.collect()


def test_a_paused_host_goes_on_after_resume() -> None:
    ticks: list[float] = []

    async def ticker(host: Host) -> None:
        while True:
            await asyncio.sleep(1)
            ticks.append(host.clock.monotonic())

    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", ticker)
            await asyncio.sleep(2.5)
            await world.pause("a")
            await asyncio.sleep(5)
            await world.resume("a")
            await asyncio.sleep(1.5)

        world.run(scenario())
    assert ticks == [1, 2, 7.5, 8.5]


def test_a_partition_breaks_a_stream_and_a_new_one_works_after_it() -> None:
    with SimWorld(3) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            rpc = Rpc(await world.join("client", "m2"), keepalive=0.5)
            seen = []

            async def follow() -> None:
                async with rpc.stream("a", "count", {}) as items:
                    async for item in items:
                        seen.append(item)
                        if item == 3:
                            await world.fault(Partition(src=("m1",), dst=("m2",)), duration=5)

            with pytest.raises(StatusError) as caught:
                await follow()
            assert caught.value.reason == "StreamBroken"
            assert seen == [1, 2, 3]
            await asyncio.sleep(5)
            async with rpc.stream("a", "count", {}) as items:
                assert await anext(items) == 1

        world.run(scenario())


@pytest.mark.parametrize("rng", range(8))
def test_a_restarted_server_serves_a_second_copy_of_a_request(rng: int) -> None:
    """It numbers its items from one again. The reader would drop those that it has had already as duplicates, take the
    next one, and so miss what lies between."""
    seen: list[Any] = []

    async def server(host: Host) -> None:
        async def count(request: Request, sender: Sender) -> None:
            for _ in range(40):
                sender.send(host.boot)
                await asyncio.sleep(0.1)

        Rpc(host).serve_stream("count", count)
        await asyncio.Event().wait()

    async def follow(world: SimWorld) -> None:
        rpc = Rpc(await world.join("client", "m2"), keepalive=2.0)
        async with rpc.stream("a", "count", {}) as items:
            async for item in items:
                seen.append(item)
                if len(seen) == 2:
                    await world.restart("a")

    with SimWorld(rng) as world:

        async def scenario() -> None:
            world.add("a", "m1", server)
            await world.fault(Duplicate(kinds=("count",), probability=1.0, spread=1.0))
            with pytest.raises(StatusError) as caught:
                await follow(world)
            assert caught.value.reason == "StreamBroken"

        world.run(scenario())
    assert seen == [1, 1]


def test_clock_skew_does_not_change_durations() -> None:
    seen: list[float] = []

    async def stamps(host: Host) -> None:
        while True:
            seen.append(host.clock.now())
            await asyncio.sleep(1)

    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", stamps)
            await asyncio.sleep(1.5)
            await world.skew("m1", offset=100.0)
            await asyncio.sleep(1)

        world.run(scenario())
    assert [round(b - a) for a, b in zip(seen, seen[1:], strict=False)] == [1, 101]


def test_a_crash_keeps_synced_data_and_a_part_of_the_rest(seed: int) -> None:
    async def writer(host: Host) -> None:
        if host.boot == 1:
            host.disk.append("f", b"synced")
            await host.disk.sync("f")
            host.disk.append("f", b"pending")
        await asyncio.Event().wait()

    with SimWorld(seed) as world:

        async def scenario() -> bytes:
            world.add("a", "m1", writer)
            await asyncio.sleep(1)
            await world.restart("a")
            return bytes(world.disk_state("a").files["f"].data)

        data = world.run(scenario())
    assert data.startswith(b"synced")
    assert b"pending".startswith(data[6:]) or data[6:] == bytes(7), "a prefix, or its only sector lost"


def test_a_message_may_outlive_the_crash_of_its_receiver() -> None:
    """As in a socket's queue: the next boot has to cope with it."""
    got: list[tuple[int, int]] = []

    async def reader(host: Host) -> None:
        host.bus.listen(lambda e: got.append((host.boot, e.body)))
        await asyncio.Event().wait()

    with SimWorld(5) as world:

        async def scenario() -> None:
            world.add("a", "m1", reader)
            client = await world.join("client", "m2")
            await asyncio.sleep(1)
            await world.crash("a")
            for i in range(100):
                client.bus.send("a", "x", i)
            await asyncio.sleep(1)
            await world.restart("a")
            await asyncio.sleep(1)

        world.run(scenario())
    assert 0 < len(got) < 100
    assert {boot for boot, _ in got} == {2}


def test_waiting_without_timers_is_a_deadlock() -> None:
    with SimWorld(1) as world, pytest.raises(Deadlock):
        world.run(asyncio.Event().wait())


def test_a_failing_component_fails_the_run() -> None:
    async def broken(host: Host) -> None:
        await asyncio.sleep(1)
        raise ZeroDivisionError("a bug")

    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", broken)
            await asyncio.sleep(5)

        with pytest.raises(ZeroDivisionError):
            world.run(scenario())


def _chatter(seed: int) -> str:
    async def caller(host: Host) -> None:
        rpc = Rpc(host)
        while True:
            async with asyncio.TaskGroup() as group:
                for i in range(5):
                    group.create_task(_try(rpc, i))
            await asyncio.sleep(host.rng.random())

    async def _try(rpc: Rpc, i: int) -> None:
        try:
            await rpc.call("a", "echo", {"i": i}, timeout=0.5)
        except StatusError:
            rpc.host.note("failed", {"i": i})

    with SimWorld(seed) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            for i in range(4):
                world.add(f"c{i}", f"n{i}", caller)
            await world.fault(Delay(src=("n1",), seconds=0.3, jitter=0.3, distribution="uniform"))
            for _ in range(10):
                await asyncio.sleep(1)
                await world.restart("a")
                await world.fault(Partition(src=("n2",), dst=("m1",)), duration=0.5)

        world.run(scenario())
        return world.digest()


def test_the_seed_determines_the_run() -> None:
    assert len({_chatter(1) for _ in range(4)}) == 1
    assert _chatter(1) != _chatter(2)
