"""The `play` fixture: runs a scenario in a new simulated world, or on the module's cluster of real processes."""

import asyncio
import os
from collections.abc import Awaitable, Callable, Iterator

import pytest

from cluster.proc.launch import down, launch
from cluster.proc.world import ProcWorld
from cluster.sim.world import SimWorld
from cluster.world.interface import World
from tests.subnets import SUBNET

Scenario = Callable[[World], Awaitable[None]]
Play = Callable[[Scenario], None]


@pytest.fixture(scope="module", params=["sim", pytest.param("proc", marks=pytest.mark.proc)])
def world_kind(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
def play(world_kind: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Play]:
    """`play(scenario)` runs it, and removes all hosts and faults after it."""
    if world_kind == "sim":
        yield _play_sim
        return
    directory = tmp_path_factory.mktemp("tree")
    launch(directory, {"subnet": SUBNET, "seed": "conformance"})

    def play_proc(scenario: Scenario) -> None:
        asyncio.run(_on_tree(directory, scenario))

    yield play_proc
    down(directory, wipe=True)


def _play_sim(scenario: Scenario) -> None:
    async def body(world: SimWorld) -> None:
        await scenario(world)

    with SimWorld(seed=1) as world:
        world.run(body(world))


async def _on_tree(directory: os.PathLike[str], scenario: Scenario) -> None:
    world = ProcWorld(os.fspath(directory))
    try:
        await scenario(world)
    finally:
        await world.heal()
        for name in world.hosts():
            await world.remove(name)
        await world.close()
