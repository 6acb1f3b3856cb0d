"""A simulated cluster that an earlier release still runs lacks the operations that have come since."""

import asyncio
from types import SimpleNamespace

import pytest

from cluster._base.errors import UsageError
from cluster._base.program import cluster_command
from cluster._library.simulation.client.world import SimulatedWorld
from cluster._library.simulation.files import NEEDS_PROCESSES
from cluster._world.proc.layout import Layout


def remedy_for(op, where):
    async def call(op, **fields):
        raise UsageError(f"a simulated cluster cannot carry out {op!r}", remedy=NEEDS_PROCESSES, status=1)

    world = SimpleNamespace(link=SimpleNamespace(call=call), layout=Layout.of(where))
    with pytest.raises(UsageError) as refusal:
        asyncio.run(SimulatedWorld.call(world, op))
    return refusal.value.remedy


@pytest.mark.parametrize("op", ["time-before", "choices", "choose"])
def test_the_remedy_is_to_start_it_again(op, tmp_path):
    where = tmp_path / ".capstan/dev"
    assert cluster_command(where, "down") in remedy_for(op, where)
    assert remedy_for("guest", where) == NEEDS_PROCESSES
