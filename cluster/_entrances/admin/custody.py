"""Hands the faults of a run or a program to the supervisor, which lists them and undoes them if that program is killed.

Every entrance to a cluster of processes carries out its actions through this (`supervisor/held_faults.py`).
"""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Any

from cluster._base.cluster_names import in_world
from cluster._base.errors import StatusError, UsageError
from cluster._entrances.admin.faults import joint_id, keeps_list
from cluster._experiments.execution.injector import undo
from cluster._experiments.execution.nemesis.action import ActionContext, ActionResult, Undo
from cluster._experiments.scenario.actions import ACTIONS
from cluster._experiments.scenario.model import Step
from cluster._world.proc.world import ProcWorld, as_fault, as_run, faults_in

_Act = Callable[[], Awaitable[ActionResult]]
_attending: set[asyncio.Task[None]] = set()
"""The event loop keeps only weak references to tasks."""


async def knows_owners(world: ProcWorld) -> bool:
    """The supervisor of a cluster that an earlier release has started does not know whose a fault is."""
    return bool((await world.call("ping")).get("owners"))


class SupervisorCustody:
    """The `Custody` of a cluster of processes.

    With `attends`, this process undoes a fault as soon as another one heals it."""

    def __init__(self, world: ProcWorld, *, attends: bool = True) -> None:
        self._world = world
        self._attends = attends

    async def carry_out(self, action: ActionContext, act: _Act) -> ActionResult:
        world, spec = self._world, ACTIONS[action.step.action]
        if not (spec.reversible or spec.holds) or not await keeps_list(world):
            return await act()
        result = await self._hold(action, act)
        if id := joint_id(result):
            try:
                await world.call("unite", id=id, parts=result.rules)
            except BaseException:
                with suppress(StatusError, UsageError, OSError):
                    await undo(result)
                raise
            result.joint_id = id
        return result

    async def _hold(self, action: ActionContext, act: _Act) -> ActionResult:
        world, step = self._world, action.step
        named, result = {"key": uuid.uuid4().hex, "type": step.action}, ActionResult("")
        begun = ActionResult(step.action, is_stored=True)
        action.on_storing = partial(self._announce, step, begun)
        try:
            with as_fault(named):
                result = await act()
                if result.undo is None:  # it is over already, as a crash point is
                    await world.call("end", key=named["key"])
                    return result
                result.id = await world.call("keep", **_details(step, result))
        except BaseException:
            if begun.id and (left := action.half_done) and left.undo:
                # The injector has tried in vain to undo it. It stays listed, for `heal` or the end of this process.
                left.id, left.undo = begun.id, _undo_once(world, named, left.undo)
                self._attend(named["key"], left)
            else:
                with suppress(StatusError, UsageError, OSError):
                    await _undo_once(world, named, result.undo)()
            raise
        result.undo = _undo_once(world, named, result.undo)
        if result.id and self._attends:
            self._attend(named["key"], result)
        return result

    async def _announce(self, step: Step, begun: ActionResult, targets: Sequence[str], holder: str) -> None:
        """Lists a fault before it is in the store. A drain takes long, and this process may be killed meanwhile."""
        begun.targets = tuple(in_world(step.cluster, name) if step.cluster else name for name in targets)
        begun.holder = holder
        begun.id = await self._world.call("keep", **_details(step, begun) | {"lasting": 0.0, "unfinished": True})

    def _attend(self, key: str, result: ActionResult) -> None:
        task = asyncio.create_task(_undo_when_asked(self._world, key, result))
        _attending.add(task)
        task.add_done_callback(_attending.discard)

    async def put_back(self) -> Sequence[str]:
        errors: Sequence[str] = await self._world.call("release")
        return errors


@asynccontextmanager
async def as_own_run(world: ProcWorld) -> AsyncIterator[SupervisorCustody]:
    """Makes a block an owner apart from its connection. Its faults end with the block, or with this process."""
    if not await knows_owners(world):
        yield SupervisorCustody(world)
        return
    custody = SupervisorCustody(world)
    with as_run(uuid.uuid4().hex):
        await world.call("own")
        try:
            yield custody
        finally:
            with suppress(UsageError, OSError):  # the cluster may have been stopped
                await custody.put_back()


def _details(step: Step, result: ActionResult) -> dict[str, Any]:
    return {
        "targets": result.targets or (in_world(step.cluster, "store") if step.cluster else "store",),
        "parts": result.rules if result.is_loop else result.container_rules,
        "wipes": result.wipes,
        "lasting": step.lasting,
        "holder": result.holder,
        "loop": result.is_loop,
        "stored": result.is_stored,
    }


def _undo_once(world: ProcWorld, named: Mapping[str, str], own: Undo | None) -> Undo:
    lock = asyncio.Lock()

    async def undo_and_end() -> None:
        nonlocal own
        async with lock:  # its own entrance and a `heal` from outside may ask at the same time
            if own is not None:
                with as_fault(named):
                    await own()
                own = None
            await world.call("end", key=named["key"])

    return undo_and_end


async def _undo_when_asked(world: ProcWorld, key: str, result: ActionResult) -> None:
    """Undoes a fault when the supervisor asks for that, or has ended it. Returns early if the connection ends."""
    error = ""
    with suppress(UsageError, OSError):
        while result.undo is not None and world.is_connected():
            await world.call("attend", key=key, error=error)
            try:
                await undo(result)
            except (StatusError, UsageError, OSError) as problem:
                error = f"{result.name} could not be undone: {str(problem) or 'the cluster does not answer'}"
                if not world.is_connected():  # a further call would open a connection that nothing closes
                    return
                if all(row["id"] != result.id for row in faults_in(await world.status())):
                    return
