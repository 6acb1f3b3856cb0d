"""Hands the faults of a run or a program to a cluster that outlasts it, whether of processes or simulated.

The cluster's world then lists each fault, and ends it on `heal`, when its time is over, or with its owner.
"""

import asyncio
import uuid
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.nemesis.named_faults import Act, Name, NamedFaults, undo
from capstan.scenario.model import Step
from capstan.simulation.noting import noted_step
from cluster.base.errors import StatusError, UsageError
from cluster.config.cluster_names import in_world
from cluster.faults.held.listing import faults_in
from cluster.faults.held.owners import as_run
from cluster.world.interface import World


class SharedCustody(NamedFaults):
    """The `Custody` of a cluster that is up. With `attends`, this program undoes a fault when another heals it."""

    def __init__(self, world: World, *, attends: bool = True) -> None:
        super().__init__(world)
        self._attends = attends
        self._attending: set[asyncio.Task[None]] = set()
        """The event loop keeps only weak references to tasks."""
        self._announced: dict[str, str] = {}
        """Maps the key of each fault that is listed before its action has returned to its ID."""

    async def carry_out(self, action: ActionContext, act: Act) -> ActionResult:
        return await noted_step(self._world, action, partial(super().carry_out, action, act))

    async def _carry_out_as(self, name: Name, action: ActionContext, act: Act) -> ActionResult:
        action.on_storing = lambda targets, holder: self._announce(name, action.step, targets, holder)
        try:
            result = await super()._carry_out_as(name, action, act)
        finally:
            self._announced.pop(name["key"], None)
        if result.id and self._attends:
            self._attend(name, result)
        if id := _joint_id(result):
            await self._unite(id, result)
        return result

    def _details(self, step: Step, result: ActionResult) -> dict[str, Any]:
        shared = {"lasting": step.lasting, "holder": result.holder, "stored": result.is_stored}
        return super()._details(step, result) | shared

    async def _announce(self, name: Name, step: Step, targets: Sequence[str], holder: str) -> None:
        """Lists a fault before it is in the store. A drain takes long, and this process may be killed meanwhile."""
        named = tuple(in_world(step.cluster, each) if step.cluster else each for each in targets)
        begun = ActionResult(step.action, named, holder=holder, is_stored=True)
        details = self._details(replace(step, lasting=0.0), begun)
        self._announced[name["key"]] = await self._world.call("keep", **details, unfinished=True)

    async def _clear_up(self, name: Name, action: ActionContext, result: ActionResult) -> None:
        id, left = self._announced.get(name["key"]), action.half_done
        has_failed = result.undo is None  # otherwise the action was done, and only its listing was interrupted
        if has_failed and id and left and left.undo:
            # The injector has tried in vain to undo it. It stays listed, for `heal` or the end of this process.
            left.id, left.undo = id, self._undo_once(name, left.undo)
            self._attend(name, left)
        else:
            await super()._clear_up(name, action, result)

    async def _unite(self, id: str, result: ActionResult) -> None:
        try:
            await self._world.call("unite", id=id, parts=result.rules)
        except BaseException:
            with suppress(StatusError, UsageError, OSError):
                await undo(result)
            raise
        result.joint_id = id

    def _attend(self, name: Name, result: ActionResult) -> None:
        task = asyncio.create_task(_undo_when_asked(self._world, name["key"], result))
        self._attending.add(task)
        task.add_done_callback(self._attending.discard)

    async def put_back(self) -> Sequence[str]:
        errors: Sequence[str] = await self._world.call("release")
        return errors


@asynccontextmanager
async def as_own_run(world: World, *, borrows: bool = False) -> AsyncIterator[SharedCustody]:
    """Makes a block an owner apart from its program. Its faults end with the block, or with this process.

    If it `borrows`, the faults of others that it has overruled are in force again at its end."""
    custody = SharedCustody(world)
    with as_run(uuid.uuid4().hex):
        await world.call("own", borrows=borrows)
        try:
            yield custody
        finally:
            with suppress(UsageError, OSError):  # the cluster may have been stopped
                await custody.put_back()


async def _undo_when_asked(world: World, key: str, result: ActionResult) -> None:
    """Undoes a fault when the world asks for that, or has ended it. Returns early if the connection ends."""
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
                if all(row["id"] != result.id for row in faults_in(await world.call("status"))):
                    return


def _joint_id(result: ActionResult) -> str:
    """Returns the ID for a lasting fault that is just several rules, such as f1-f5, or "" for any other."""
    is_several = len(result.rules) > 1 and result.undo is not None and not result.id
    return f"{result.rules[0]}-{result.rules[-1]}" if is_several else ""
