"""Names each fault to its world, whose record then knows what the fault holds (`cluster/faults/held`)."""

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

from capstan.nemesis.actions.action import ActionContext, ActionResult, Undo
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Step
from cluster.base.errors import StatusError, UsageError
from cluster.config.cluster_names import in_world
from cluster.faults.held.owners import as_fault
from cluster.world.interface import World

Act = Callable[[], Awaitable[ActionResult]]
Name = Mapping[str, str]
"""The `key` and the `type` of a fault."""
UNDO_TIMEOUT = 30.0
"""Seconds that undoing one fault may take."""
_numbers = itertools.count(1)


async def undo(result: ActionResult) -> None:
    """Undoes a fault, unless that has been done. If it fails, it can be tried again."""
    if result.undo is not None:
        async with asyncio.timeout(UNDO_TIMEOUT):
            await result.undo()
        result.undo = None
        if result.on_undone is not None:
            result.on_undone()


def _gets_name(step: Step) -> bool:
    """An action that brings hosts back or removes them has no name, so it overrules the faults that hold them."""
    spec = ACTIONS[step.action]
    return spec.is_fault and not spec.ends and not spec.reshapes


class NamedFaults:
    """Carries out the actions of a run in a cluster of its own, where no other program ends a fault."""

    def __init__(self, world: World) -> None:
        self._world = world

    async def carry_out(self, action: ActionContext, act: Act) -> ActionResult:
        if not _gets_name(action.step):
            return await act()
        answer = await self._world.call("ping")
        key = f"{self._world.time():.6f}-{next(_numbers)}"  # the time tells the faults of two programs apart
        if "begun" in answer:  # but a simulated cluster's time may stand still
            key += f"-{answer['begun']}"
        return await self._carry_out_as({"key": key, "type": action.step.action}, action, act)

    async def _carry_out_as(self, name: Name, action: ActionContext, act: Act) -> ActionResult:
        result = ActionResult("")
        try:
            with as_fault(name):
                result = await act()
                if result.undo is None:  # it is over already, as a crash point is
                    await self._world.call("end", key=name["key"])
                    return result
                result.id = await self._world.call("keep", **self._details(action.step, result))
        except GeneratorExit:  # a simulated world is being closed
            raise
        except BaseException:
            await self._clear_up(name, action, result)
            raise
        result.undo = self._undo_once(name, result.undo)
        return result

    def _details(self, step: Step, result: ActionResult) -> dict[str, Any]:
        """Returns the fields of `keep`. The run itself ends a fault whose time is over."""
        return {
            "targets": result.targets or (in_world(step.cluster, "store") if step.cluster else "store",),
            "parts": result.rules if result.is_loop else result.container_rules,
            "wipes": result.wipes,
            "loop": result.is_loop,
            "lasting": 0.0,
        }

    async def _clear_up(self, name: Name, action: ActionContext, result: ActionResult) -> None:
        """Ends what is left of an action that has failed or was interrupted."""
        with suppress(StatusError, UsageError, OSError):
            await self._undo_once(name, result.undo)()

    def _undo_once(self, name: Name, own: Undo | None) -> Undo:
        lock = asyncio.Lock()

        async def undo_and_end() -> None:
            nonlocal own
            async with lock:  # the caller that began it and a `heal` from outside may ask at the same time
                if own is not None:
                    with as_fault(name):
                        await own()
                    own = None
                await self._world.call("end", key=name["key"])

        return undo_and_end
