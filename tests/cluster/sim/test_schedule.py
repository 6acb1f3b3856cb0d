"""Schedules by priority: deterministic, and they find what random latency does not."""

import asyncio

import pytest

from cluster.base.errors import UsageError
from cluster.sim import SimWorld
from cluster.sim.schedule import parse_schedule
from cluster.world.host import Component, Envelope, Host

RUNS = 300
CHAIN = ("b", "c", "d")
"""A sends to the last one directly, and through all of these."""


def found(seed: int, schedule: str) -> tuple[bool, str]:
    """Whether a message over four hops arrives before one over a single hop, which the buggy component rules out; and
    the run's digest."""
    arrived: list[str] = []

    def forward(to: str) -> Component:
        async def component(host: Host) -> None:
            host.bus.listen(lambda envelope: _send(host, to))
            await asyncio.Event().wait()

        return component

    async def first(host: Host) -> None:
        host.bus.send("e", "direct", None)
        host.bus.send(CHAIN[0], "hop", None)
        await asyncio.Event().wait()

    async def last(host: Host) -> None:
        def take(envelope: Envelope) -> None:
            arrived.append(envelope.kind)

        host.bus.listen(take)
        await asyncio.Event().wait()

    with SimWorld(seed, schedule=schedule) as world:

        async def scenario() -> None:
            world.add("e", "m-e", last)
            for name, to in zip(CHAIN, (*CHAIN[1:], "e"), strict=True):
                world.add(name, f"m-{name}", forward(to))
            await asyncio.sleep(0.01)
            world.add("a", "m-a", first)
            await asyncio.sleep(1.0)

        world.run(scenario())
        return arrived == ["hop", "direct"], world.digest()


def _send(host: Host, to: str) -> None:
    host.bus.send(to, "hop", None)


@pytest.mark.slow
def test_priorities_find_an_order_that_random_latency_does_not_in_as_many_runs() -> None:
    assert sum(found(seed, "")[0] for seed in range(RUNS)) == 0
    assert sum(found(seed, "pct:2:5")[0] for seed in range(RUNS)) >= 3


def test_a_schedule_is_decided_by_the_seed() -> None:
    assert found(5, "pct:3") == found(5, "pct:3")
    digests = {found(seed, schedule)[1] for seed in (5, 6) for schedule in ("", "pct:1", "pct:3")}
    assert len(digests) >= 5  # pct:1 and pct:3 of one seed may agree: five messages of 2,000


@pytest.mark.parametrize(
    "text", ["pct", "pct:", "pct:0", "pct:x", "pct:3:2", "pct:1:2:3", "random", "pct:101", "pct:-1"]
)
def test_an_unknown_schedule_is_refused(text: str) -> None:
    with pytest.raises(UsageError, match="there is no schedule"):
        parse_schedule(text, 0)


def test_without_a_schedule_latencies_are_random() -> None:
    assert parse_schedule("", 0) is None
