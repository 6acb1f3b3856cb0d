"""Keeps the bodies of a simulated run's messages while it goes on, if no replay could give them later."""

from collections.abc import Iterator
from contextlib import contextmanager

from capstan.execution.context import RunContext
from capstan.history.bodies import KeptBodies
from capstan.scenario.workloads.own_programs import rules_of
from cluster.journal.records import Record
from cluster.sim import SimWorld
from cluster.world.interface import World


def keeper_for(context: RunContext) -> KeptBodies | None:
    """Returns None if a replay gives the bodies, or if the messages do not pass through this process."""
    if not isinstance(context.world, SimWorld):
        return None
    spec, has_generator = context.spec, any(workload.generator for workload in context.scenario.workloads)
    is_in_running_cluster = context.environment.spec is not None
    if spec.added or spec.replace or has_generator or rules_of(context.scenario) or is_in_running_cluster:
        return KeptBodies(frozenset(spec.added))
    return None


@contextmanager
def tapping(world: World, keeper: KeptBodies | None) -> Iterator[None]:
    """Gives the keeper each message that is sent meanwhile. A tap that the world has already goes on."""
    if keeper is None or not isinstance(world, SimWorld):
        yield
        return
    earlier = world.network.tap

    def both(sent: Record, packed: bytes) -> None:
        assert earlier is not None
        earlier(sent, packed)
        keeper.add(sent, packed)

    world.network.tap = keeper.add if earlier is None else both
    try:
        yield
    finally:
        world.network.tap = earlier
