"""The record of the faults in force, as a simulated world keeps it. The supervisor keeps it with the same code."""

import asyncio
import itertools

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.faults.container_rules import ContainerClock, PauseContainer
from cluster.faults.held.owners import as_fault, as_run
from cluster.faults.rules import Partition
from cluster.sim import SimWorld

HOSTS = ("a", "b")
DETAILS = {"targets": ["a"], "parts": [], "wipes": False, "lasting": 0}


def play(body):
    with SimWorld(0) as world:
        for name in HOSTS:
            world.add(name, "m", lambda host: asyncio.Event().wait())
        world.run(body(world))


def fault(key, type="kill"):
    return as_fault({"key": key, "type": type})


async def states(world):
    return tuple(status.state for status in (await world.host_statuses()).values())


async def listed(world):
    status = await world.call("status")
    return [row["id"] for row in (*status["rules"], *status["held"])]


async def begin(world, key, type, hosts):
    with fault(key, type):
        if type == "poweroff":
            await world.poweroff("m")
        for host in () if type == "poweroff" else hosts:
            await (world.crash if type == "kill" else world.pause)(host)


FAULTS = st.one_of(
    st.tuples(st.sampled_from(["kill", "pause"]), st.sampled_from([("a",), ("b",), HOSTS])),
    st.just(("poweroff", HOSTS)),
)


@given(st.lists(FAULTS, min_size=1, max_size=4), st.randoms(use_true_random=False))
def test_a_host_is_down_while_any_fault_holds_it_down_and_else_paused_while_any_pauses_it(faults, rng):
    turns = [*range(len(faults))] * 2  # the first turn of a fault begins it, and the second ends it
    rng.shuffle(turns)

    def wanted(host, in_force):
        types = {faults[number][0] for number in in_force if host in faults[number][1]}
        return "down" if types - {"pause"} else "paused" if types else "running"

    async def body(world):
        in_force = set()
        for number in turns:
            await (
                world.call("end", key=str(number)) if number in in_force else begin(world, str(number), *faults[number])
            )
            in_force ^= {number}
            assert await states(world) == tuple(wanted(host, in_force) for host in HOSTS)
        assert await listed(world) == []

    play(body)


def test_a_request_without_a_name_overrules_all_holds_and_ends_the_faults_that_have_none_left():
    async def body(world):
        await begin(world, "pause", "pause", ["a"])
        with fault("pause"):
            rule = await world.fault(PauseContainer(src=("m",)))
            await world.call("keep", **DETAILS | {"parts": [rule]})
        await begin(world, "kill", "kill", HOSTS)
        await world.restart("a")
        assert (await states(world), await listed(world)) == (("running", "down"), ["h2"])

    play(body)


def test_a_disk_is_wiped_without_a_boot_while_another_fault_holds_its_host():
    async def body(world):
        await begin(world, "first", "kill", ["a"])
        await begin(world, "second", "kill", ["a"])
        world.disk_state("a").files["kept"] = None
        with fault("first"):
            await world.restart("a", wipe=True)
        status = (await world.host_statuses())["a"]
        assert (status.state, status.boot, world.disk_state("a").files) == ("down", 1, {})

    play(body)


@pytest.mark.parametrize("borrows", [True, False])
@pytest.mark.parametrize(("type", "state"), [("kill", "down"), ("poweroff", "down"), ("pause", "paused")])
def test_what_a_run_has_only_borrowed_is_in_force_again_at_its_end(type, state, borrows):
    async def body(world):
        await begin(world, "earlier", type, HOSTS)
        rule = await world.fault(Partition(src=("a",), dst=("b",)))
        with as_run("run"):
            await world.call("own", borrows=borrows)
            await world.heal(rule)
            for host in HOSTS:
                await world.restart(host)
            assert (await states(world), await world.rules_in_force()) == (("running",) * 2, [])
            await begin(world, "own", "pause", ["a"])
            assert await world.call("release") == []
        assert await states(world) == (state if borrows else "running",) * 2
        assert await listed(world) == ([rule, "h1"] if borrows else [])

    play(body)


def test_a_rule_that_expires_while_it_is_lent_does_not_come_back():
    async def body(world):
        rule = await world.fault(PauseContainer(src=("m",)), duration=1)
        with fault("borrower"):
            await world.heal(rule)
        await asyncio.sleep(2)
        await world.call("end", key="borrower")
        assert await listed(world) == []

    play(body)


def test_a_clock_that_shows_an_earlier_drift_again_has_gained_meanwhile():
    async def body(world):
        clock = (await world.join("reader", "m")).clock
        began = clock.now() - world.time()
        with fault("drift"):
            await world.skew("m", rate=2)
        with fault("right"):
            await world.skew("m", holds=True)
        await asyncio.sleep(10)
        assert clock.now() - world.time() - began == pytest.approx(0)
        await world.call("end", key="right")
        assert clock.now() - world.time() - began == pytest.approx(10)

    play(body)


JUMPS = {1: ("worker-0", "worker-1"), 20: ("worker-0", "worker-1"), 300: ("worker-0",)}


@pytest.mark.parametrize("order", list(itertools.permutations(JUMPS)))
def test_the_containers_of_a_machine_have_only_the_latest_clock_rule_that_is_left(order):
    async def body(world):
        left = {}
        for by, machines in JUMPS.items():
            with fault(str(by)):
                for rule in [rule for rule in await world.rules_in_force() if rule.src[0] in machines]:
                    await world.heal(rule.id)
                left[by] = await world.faults([ContainerClock(src=(machine,), offset=by) for machine in machines])
        for by in order:
            with fault(str(by)):
                for rule in left.pop(by):
                    await world.heal(rule)
            await world.call("end", key=str(by))
            latest = {machine: each for each in left for machine in JUMPS[each]}
            assert sorted((rule.src[0], rule.offset) for rule in await world.rules_in_force()) == sorted(latest.items())

    play(body)
