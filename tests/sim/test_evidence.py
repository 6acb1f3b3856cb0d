"""What the simulated world reports of its hosts: their states, evidence of faults, the latest peer, and a host that is
killed in the middle of a turn."""

import asyncio
from typing import Any

import pytest

from cluster.base.errors import UsageError
from cluster.bus.rpc import Request, Rpc
from cluster.faults.rules import DiskFault, KillAfter, Loss, Partition
from cluster.sim import SimWorld
from cluster.world.host import Host
from cluster.world.interface import HostStatus


async def echo(host: Host) -> None:
    rpc = Rpc(host)

    async def answer(request: Request) -> Any:
        return request.body

    rpc.serve("echo", answer)
    await asyncio.Event().wait()


async def caller(host: Host) -> None:
    """Two messages in one turn, then a write to its disk, again and again."""
    Rpc(host)
    while True:
        await asyncio.sleep(1.0)
        host.bus.send("a", "first", {})
        host.bus.send("a", "second", {})
        host.disk.append("log", b"after")


def test_host_statuses() -> None:
    with SimWorld(1) as world:

        async def scenario() -> None:
            for name in ("a", "b", "c"):
                world.add(name, f"m-{name}", echo)
            await world.pause("b")
            await world.crash("c")
            census = await world.host_statuses()
            assert census == {
                "a": HostStatus("m-a", "running", 1),
                "b": HostStatus("m-b", "paused", 1),
                "c": HostStatus("m-c", "down", 1),
            }
            ended = asyncio.ensure_future(world.wait_ended("a"))
            await world.wait_ended("c")
            await asyncio.sleep(1.0)
            assert not ended.done()
            await world.crash("a")
            await ended

        world.run(scenario())


def test_evidence_is_kept_for_each_link_after_the_rule_is_healed() -> None:
    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            rpc = Rpc(await world.join("client", "m2"))
            cut = await world.fault(Partition(src=("m1",), dst=("m2",)))
            noise = await world.fault(Loss(src=("unknown",), probability=0.5))
            for _ in range(3):
                with pytest.raises(Exception, match="no answer"):
                    await rpc.call("a", "echo", 1, timeout=0.1)
            await world.heal()
            await rpc.call("a", "echo", 1, timeout=0.1)
            evidence = await world.fault_counts()
            assert evidence[cut] == [("client", "a", 3, 0)]
            assert evidence[noise] == []

        world.run(scenario())


def test_a_host_that_a_fault_kills_does_nothing_after_its_last_message() -> None:
    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            world.add("b", "m2", caller)
            rule = await world.fault(KillAfter(src=("b",), kinds=("first",), n=2))
            await world.wait_ended("b")
            assert world.time() == pytest.approx(2.0)
            sent = [r[5] for r in world.network.records if r[2] == "b" and r[4] == "send"]
            assert sent == ["first", "second", "first"]
            assert bytes(world.disk_state("b").files["log"].data) in (b"", b"after")  # of the first turn at the most
            assert (await world.fault_counts())[rule] == [("b", "", 1, 1)]
            (crash,) = world.notes("crash")
            assert crash[5] == {"rule": rule}
            await world.heal(rule)
            await world.restart("b")
            await asyncio.sleep(3.5)
            assert world.running("b")

        world.run(scenario())


def test_wiped_and_lying_disks() -> None:
    async def writer(host: Host) -> None:
        host.disk.append(f"boot-{host.boot}", b"x")
        await host.disk.sync(f"boot-{host.boot}")
        await asyncio.Event().wait()

    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", writer)
            await asyncio.sleep(1.0)
            await world.fault(DiskFault(way="lie"))
            await world.restart("a")
            await asyncio.sleep(1.0)
            await world.crash("a", lose_unsynced=True)
            assert {n: bytes(f.data) for n, f in world.disk_state("a").files.items()} == {"boot-1": b"x", "boot-2": b""}
            await world.restart("a", wipe=True)
            assert list(world.disk_state("a").files) == []

        world.run(scenario())


def test_the_latest_peer_of_a_host() -> None:
    with SimWorld(1) as world:

        async def scenario() -> None:
            world.add("a", "m1", echo)
            world.add("b", "m1", caller)
            assert await world.latest_peer("b", "*") == ""
            await asyncio.sleep(1.5)
            assert await world.latest_peer("b", "a*") == "a"
            assert await world.latest_peer("b", "store-*") == ""
            with pytest.raises(UsageError):
                await world.latest_peer("unknown", "*")

        world.run(scenario())
