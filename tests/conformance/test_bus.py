"""The bus: which messages arrive, and what faults do to them."""

import asyncio
import math

import pytest

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Corrupt, Delay, Duplicate, Loss, Partition
from cluster.world.host import Host
from cluster.world.interface import Spec, World, eventually
from tests.conformance.conftest import Play
from tests.conformance.probe import Collector
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.fast

PROBE = Spec("tests.conformance.probe:run")


async def pair(world: World) -> tuple[Host, Host, Collector]:
    """Two hosts on two machines; the second keeps the messages that it receives."""
    a, b = await world.join("a", "left"), await world.join("b", "right")
    return a, b, Collector(b)


async def arrives(a: Host, got: Collector, kind: str) -> None:
    """Send until a message has arrived: the first one may be lost, because the bus promises nothing."""

    def holds() -> bool:
        if kind in got.kinds():
            return True
        a.bus.send("b", kind, None)
        return False

    await eventually(holds, within=PATIENCE, what=f"{kind} arrives")


def test_a_message_arrives_as_it_was_sent(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b, got = await pair(world)
        body = {"text": "ü", "blob": b"\x00\xff", "list": [1, -2, 3.5, None, True], "map": {"deep": {"er": []}}}
        id = a.bus.send("b", "some.kind", body, corr=7, timeout=1.5)
        await eventually(lambda: len(got.got) == 1, within=PATIENCE)
        envelope = got.got[0]
        assert (envelope.kind, envelope.src, envelope.dst) == ("some.kind", "a", "b")
        assert (envelope.id, envelope.corr, envelope.timeout, envelope.body) == (id, 7, 1.5, body)
        assert (envelope.boot, id >> 32) == (a.boot, a.boot)
        assert envelope.lamport > 0

    play(scenario)


def test_ids_rise_and_order_between_two_is_kept_without_faults(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b, got = await pair(world)
        await arrives(a, got, "first")
        ids = [a.bus.send("b", "n", n) for n in range(500)]
        await eventually(lambda: got.kinds().count("n") == 500, within=PATIENCE)
        assert ids == sorted(set(ids))
        assert sorted(e.body for e in got.got if e.kind == "n") == list(range(500))

    play(scenario)


def test_a_body_that_cannot_be_packed_is_a_type_error(play: Play) -> None:
    async def scenario(world: World) -> None:
        a = await world.join("a", "left")
        with pytest.raises(TypeError):
            a.bus.send("b", "k", object())

    play(scenario)


def test_a_message_to_an_unknown_host_is_lost(play: Play) -> None:
    async def scenario(world: World) -> None:
        a = await world.join("a", "left")
        assert a.bus.send("unknown", "k", 1) > 0
        await world.start("p", "right", PROBE)
        rpc = Rpc(a)
        assert await rpc.call("p", "do", 1, timeout=PATIENCE) == 1
        await world.remove("p")
        with pytest.raises(StatusError, match="no answer") as caught:
            await rpc.call("p", "do", 1, timeout=0.3)
        assert (caught.value.reason, caught.value.definite) == ("Timeout", False)

    play(scenario)


def test_a_host_sends_to_itself(play: Play) -> None:
    async def scenario(world: World) -> None:
        b = await world.join("b", "right")
        got = Collector(b)
        b.bus.send("b", "self", [1])
        assert got.got == []  # never within send
        await eventually(lambda: got.kinds() == ["self"], within=PATIENCE)

    play(scenario)


def test_messages_before_listen_are_kept(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b = await world.join("a", "left"), await world.join("b", "right")
        a.bus.send("b", "early", 1)
        await asyncio.sleep(0.3)
        got = Collector(b)
        await eventually(lambda: got.kinds() == ["early"], within=PATIENCE)

    play(scenario)


def test_partitions_both_ways_one_way_and_by_kind_until_healed(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b, got = await pair(world)
        back = Collector(a)
        await arrives(a, got, "before")
        rule = await world.fault(Partition(src=("left",), dst=("right",)))
        a.bus.send("b", "cut", 1)
        b.bus.send("a", "cut", 1)
        await world.heal(rule)
        one = await world.fault(Partition(src=("left",), dst=("right",), both=False))
        a.bus.send("b", "cut", 1)
        await eventually(lambda: b.bus.send("a", "through", 1) > 0 and "through" in back.kinds(), within=PATIENCE)
        await world.heal(one)
        await world.fault(Partition(src=("left",), dst=("right",), kinds=("raft.*",)))
        a.bus.send("b", "raft.cut", 1)
        await arrives(a, got, "lease.renew")
        await world.heal()
        await arrives(a, got, "raft.append")
        assert not {"cut", "raft.cut"} & {*got.kinds(), *back.kinds()}

    play(scenario)


def test_a_partition_stops_a_message_that_is_under_way(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b, got = await pair(world)
        await arrives(a, got, "before")
        seconds, took = 0.1, math.inf
        while took >= seconds:  # a busy machine needs a longer way, for the cut to begin in time
            seconds *= 2
            kind = f"under-way-{seconds}"
            await world.fault(Delay(dst=("b",), kinds=(kind, "behind"), seconds=seconds))
            sent = world.time()
            a.bus.send("b", kind, 1)
            await world.fault(Partition(src=("left",), dst=("right",), kinds=(kind,)))
            took = world.time() - sent
        await arrives(a, got, "behind")
        assert kind not in got.kinds()

    play(scenario)


def test_a_fault_with_a_duration_expires(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b, got = await pair(world)
        await arrives(a, got, "before")
        begin = world.time()
        await world.fault(Partition(src=("left",)), duration=0.4)
        await arrives(a, got, "after")
        assert world.time() - begin >= 0.4

    play(scenario)


def test_loss_duplicate_delay_and_corrupt(play: Play) -> None:
    async def scenario(world: World) -> None:
        a, b, got = await pair(world)
        await arrives(a, got, "before")
        for rule in (Loss(dst=("b",), kinds=("lost",)), Corrupt(dst=("b",), kinds=("bad",))):
            await world.fault(rule)
        await world.fault(Duplicate(dst=("b",), kinds=("twice",)))
        await world.fault(Delay(dst=("b",), kinds=("late",), seconds=0.3))
        begin = world.time()
        for kind in ("lost", "bad", "twice", "late", "plain"):
            a.bus.send("b", kind, 1)
        await eventually(lambda: "plain" in got.kinds(), within=PATIENCE)
        await eventually(lambda: "late" in got.kinds(), within=PATIENCE)
        assert world.time() - begin >= 0.3
        kinds = got.kinds()
        assert (kinds.count("lost"), kinds.count("bad"), kinds.count("twice")) == (0, 0, 2)

    play(scenario)


def test_links_report_partitions_between_machines(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "left", PROBE)
        rpc = Rpc(await world.join("client", "left"))
        assert await rpc.call("p", "do", ["connected", "right"], timeout=PATIENCE) == [True, 0]
        for rule in (Partition(src=("left",), dst=("right",)), Partition(src=("right",), dst=("left",), both=False)):
            id = await world.fault(rule)
            connected, changes = await rpc.call("p", "do", ["connected", "right"], timeout=PATIENCE)
            assert (connected, changes > 0) == (False, True)
            assert (await rpc.call("p", "do", ["connected", "left"], timeout=PATIENCE))[0]
            assert (await rpc.call("p", "do", ["connected", "elsewhere"], timeout=PATIENCE))[0]
            await world.heal(id)
        assert (await rpc.call("p", "do", ["connected", "right"], timeout=PATIENCE))[0]

    play(scenario)
