"""Switches off the mechanisms that a scenario names under `disabled`."""

from capstan.execution.context import RunContext
from cluster.faults.container_rules import EVERY_MACHINE, VolumeFault


async def disable_mechanisms(context: RunContext) -> None:
    world, mechanisms = context.world, context.scenario.disabled
    await world.disable(mechanisms)
    if "volume-syncs" in mechanisms and context.spec.runtime != "simulated":
        await world.sync_volumes()  # a program that has lost its set-up may never answer, and then nothing is judged
        # File servers are no hosts, and only rules reach them.
        await world.faults([VolumeFault(src=(EVERY_MACHINE,), calls=("sync",), error=0, way="lie")])
