"""What becomes of a fault in the store whose program is interrupted."""

import asyncio
from types import SimpleNamespace

import pytest

from capstan.nemesis.actions.action import ActionResult
from capstan.nemesis.live.custody import SharedCustody
from capstan.scenario import reader
from capstan.scenario.model import ClusterShape


def test_a_cordon_is_undone_at_once_if_the_interruption_comes_while_it_is_listed():
    step, done = reader.entry('{"cordon": "worker-0"}', ClusterShape(workers=1)).timeline[0], []
    action = SimpleNamespace(step=step, half_done=None)

    async def call(operation, **fields):
        if operation == "keep" and not fields.get("unfinished"):
            raise asyncio.CancelledError
        done.append(operation)
        return {} if operation == "ping" else "h1"

    async def uncordon():
        done.append("uncordon")

    async def cordon():
        await action.on_storing(("worker-0",), "holder")
        action.half_done = ActionResult("cordon", undo=uncordon)
        return ActionResult("cordon worker-0", ("worker-0",), undo=uncordon)

    custody = SharedCustody(SimpleNamespace(call=call, time=lambda: 0.0))
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(custody.carry_out(action, cordon))
    assert done == ["ping", "keep", "uncordon", "end"]
