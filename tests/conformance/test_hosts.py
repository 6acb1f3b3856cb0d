"""Hosts and machines: boots, crashes, pauses, power, clocks; and errors that name the remedy."""

import asyncio
from typing import Any

import pytest

from cluster.base.errors import StatusError, UsageError
from cluster.bus.rpc import Rpc
from cluster.world.host import VOLATILE
from cluster.world.interface import Spec, World, eventually
from tests.conformance.conftest import Play
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.fast

PROBE = Spec("tests.conformance.probe:run")


def test_crash_and_restart(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "m", PROBE)
        rpc = Rpc(await world.join("client", "other"))
        assert (world.hosts(), world.running("p")) == (["p"], True)
        name, machine, first, rng = await rpc.call("p", "do", ["boot"], timeout=PATIENCE)
        assert (name, machine) == ("p", "m")
        await world.crash("p")
        await world.crash("p")  # a second time is no harm
        assert (world.hosts(), world.running("p")) == (["p"], False)
        for _ in range(2):
            await world.restart("p")
            assert await rpc.call("p", "do", 1, timeout=PATIENCE) == 1
        _, _, boot, others = await rpc.call("p", "do", ["boot"], timeout=PATIENCE)
        assert boot == first + 2
        assert others != rng
        await world.remove("p")
        assert world.hosts() == []
        await world.start("p", "elsewhere", PROBE)
        assert (await rpc.call("p", "do", ["boot"], timeout=PATIENCE))[1] == "elsewhere"

    play(scenario)


def test_a_disabled_mechanism_stays_so_after_healing_and_a_restart(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "m", PROBE)
        rpc = Rpc(await world.join("client", "other"))
        assert not await rpc.call("p", "do", ["is_disabled", "one"], timeout=PATIENCE)
        await world.disable(["one"])
        assert await rpc.call("p", "do", ["is_disabled", "one"], timeout=PATIENCE)
        await world.heal()
        await world.restart("p")
        assert await rpc.call("p", "do", ["is_disabled", "one"], timeout=PATIENCE)
        assert not await rpc.call("p", "do", ["is_disabled", "another"], timeout=PATIENCE)

    play(scenario)


def test_pause_and_resume(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "m", PROBE)
        rpc = Rpc(await world.join("client", "other"))
        before = await rpc.call("p", "do", ["boot"], timeout=PATIENCE)
        await world.pause("p")
        assert world.running("p")
        with pytest.raises(StatusError, match="no answer"):
            await rpc.call("p", "do", ["boot"], timeout=0.3)
        await world.resume("p")
        assert (await rpc.call("p", "do", ["boot"], timeout=PATIENCE))[2] == before[2]
        await world.pause("p")
        await world.crash("p")
        assert not world.running("p")

    play(scenario)


def test_a_component_that_returns_ends_its_host(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "m", Spec(PROBE.target, {"ends_after": 0.1, "ends_once": True}))
        await eventually(lambda: not world.running("p"), within=PATIENCE)
        await world.restart("p")
        assert world.running("p")

    play(scenario)


def test_poweroff_and_poweron_affect_all_hosts_of_a_machine(play: Play) -> None:
    async def scenario(world: World) -> None:
        rpc = Rpc(await world.join("client", "m"))
        for name, machine in (("p", "m"), ("q", "m"), ("r", "other")):
            await world.start(name, machine, PROBE)
            assert await rpc.call(name, "do", name, timeout=PATIENCE) == name
        await world.poweroff("m")
        assert [world.running(name) for name in "pqr"] == [False, False, True]
        await world.poweron("m")
        assert [world.running(name) for name in "pqr"] == [True, True, True]
        with pytest.raises(UsageError, match="no machine 'nowhere'"):
            await world.poweroff("nowhere")

    play(scenario)


def test_what_stands_for_processes_ends_with_the_power_and_not_with_its_host(play: Play) -> None:
    async def scenario(world: World) -> None:
        rpc = Rpc(await world.join("client", "other"))

        async def names() -> Any:
            return await rpc.call("p", "do", ["names", ""], timeout=PATIENCE)

        await world.start("p", "m", PROBE)
        for name in (f"{VOLATILE}1", "wal/1"):
            await rpc.call("p", "do", ["replace", name, b"x"], timeout=PATIENCE)
        await world.restart("p")
        assert await names() == [f"{VOLATILE}1", "wal/1"]
        await world.poweroff("m")
        await world.poweron("m")
        assert await names() == ["wal/1"]

    play(scenario)


def test_skew_changes_the_wall_clock_and_not_the_loops_time(play: Play) -> None:
    async def scenario(world: World) -> None:
        for name, machine in (("p", "m"), ("q", "other")):
            await world.start(name, machine, PROBE)
        rpc = Rpc(await world.join("client", "other"))

        async def both() -> tuple[float, float, float, float, float]:
            """Returns the clocks of both hosts, and the seconds that may lie between the two readings."""
            asked = world.time()
            now_p, mono_p = await rpc.call("p", "do", ["clock"], timeout=PATIENCE)
            now_q, mono_q = await rpc.call("q", "do", ["clock"], timeout=PATIENCE)
            return now_p, mono_p, now_q, mono_q, world.time() - asked

        now_p, _, now_q, _, gap = await both()
        assert abs(now_p - now_q) < 1 + gap
        skewed = world.time()
        await world.skew("m", offset=3600.0, rate=100.0)
        begin = await both()
        assert 3599 - begin[4] < begin[0] - begin[2] < 3602 + 100 * (world.time() - skewed)
        await asyncio.sleep(0.1)
        await world.restart("p")  # the clock is the machine's
        end = await both()
        assert end[0] - begin[0] >= 90 * (end[1] - begin[1])
        assert abs((end[1] - begin[1]) - (end[3] - begin[3])) < 1 + begin[4] + end[4]
        await world.skew("m")
        now_p, _, now_q, _, gap = await both()
        assert abs(now_p - now_q) < 1 + gap

    play(scenario)


def test_unknown_names_are_refused(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "m", PROBE)
        with pytest.raises(UsageError, match="there is a host 'p' already"):
            await world.start("p", "m", PROBE)
        with pytest.raises(UsageError, match="no host 'x'.*p"):
            await world.crash("x")
        with pytest.raises(UsageError, match="no host 'x'"):
            world.running("x")
        with pytest.raises(UsageError, match="unknown key 'no_such'"):
            await world.start("q", "m", Spec(PROBE.target, {"no_such": 1}))
        assert world.hosts() == ["p"]

    play(scenario)


def test_a_scenario_can_leave_and_join_again(play: Play) -> None:
    async def scenario(world: World) -> None:
        await world.start("p", "m", PROBE)
        first = await world.join("client", "other")
        assert await Rpc(first).call("p", "do", 1, timeout=PATIENCE) == 1
        with pytest.raises(UsageError, match="unknown"):
            await world.leave("unknown")
        await world.leave("client")
        again = await world.join("client", "other")
        assert await Rpc(again).call("p", "do", 2, timeout=PATIENCE) == 2

    play(scenario)
