"""Faults that only our store has: its alarm, a disk that is lost and replaced, a restore, and ambushes."""

import asyncio
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, cast

from capstan.execution.context import RunContext
from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from capstan.nemesis.actions.membership import check_members, membership_admin
from capstan.nemesis.actions.process import restart_stopped
from cluster.base.errors import StatusError
from cluster.faults.rules import DiskFault

if TYPE_CHECKING:
    from capstan.execution.inspection.inspector import Inspector
    from store.client.client import StoreClient

RETRY_INTERVAL = 0.1
TAKE_IN_WITHIN = 5.0
"""A member with a new disk is taken in only after healing if other faults keep it out for this many seconds."""
FLIPPED_SYNCS = 0.3
"""The share of syncs in which a failing disk flips a bit."""


def _inspector_of(act: ActionContext) -> Inspector:
    if act.context.inspector is None:
        raise act.usage_error(f"{act.step.action} is for simulated runs only", "put it into a scenario's timeline")
    return act.context.inspector


async def ambush(act: ActionContext) -> ActionResult:
    from capstan.nemesis.actions.ambush import action  # it imports the whole store

    return await action.ambush(act, _inspector_of(act))


async def backup(act: ActionContext) -> ActionResult:
    from capstan.nemesis.actions import restore as action  # it imports the whole store

    return await action.backup(act)


async def restore(act: ActionContext) -> ActionResult:
    from capstan.nemesis.actions import restore as action  # it imports the whole store

    return await action.restore(act)


async def alarm(act: ActionContext) -> ActionResult:
    await membership_admin(act)  # UsageError for other engines
    store, undo = cast("StoreClient", await act.context.store()), partial(clear_alarm, act.context)
    raised_before = await store.alarm()
    hits = [("the alarm", "was raised already", 0, 0) if raised_before else ("the alarm", "was raised", 1, 0)]
    result = ActionResult("alarm NOSPACE", (), (), act.plain_args(), hits=hits, evidence="done")
    if raised_before and act.context.hub.is_shared:  # it is another's alarm, which the end of this one must not clear
        return replace(result, undo=partial(asyncio.sleep, 0))
    await act.before_storing()
    act.if_it_fails(undo)  # a request without an answer may have raised it
    await store.alarm("raise")
    return replace(result, undo=undo, is_stored=True)


async def clear_alarm(context: RunContext) -> None:
    """Tries until the store answers. Raises StatusError if its quota is really used up."""
    store = cast("StoreClient", await context.store())
    while True:
        try:
            await store.alarm("clear")
            return
        except StatusError as error:
            if error.reason == "NoSpace":
                raise
        await asyncio.sleep(RETRY_INTERVAL)


async def lose_disk(act: ActionContext) -> ActionResult:
    """Replaces a member's disk. It takes one at a time, and of three or more voters, so a majority keeps its data."""
    inspector, targets, flips = _inspector_of(act), await act.targets("hosts"), act.arg("way") == "flip"
    check_members(act, targets)
    if len(targets) != 1:
        raise act.usage_error(f"only one disk can be lost at a time, not those of {join_names(targets)}", "name one")
    (name,), leader = targets, inspector.leader()
    if inspector.lost or inspector.changes or leader is None or not leader.is_settled:
        raise act.usage_error("the store has no leader now, or is changing its members", "a later time")
    if len(leader.configuration.voters) < 3 or leader.configuration.founding:
        raise act.usage_error("the store would lose its majority with this disk", "three or more members")
    inspector.lost = name
    rules = await act.install_rules([DiskFault(src=targets, way="flip", probability=FLIPPED_SYNCS)]) if flips else ()

    async def reboot(*, wipe: bool) -> None:
        await inspector.world.crash(name, keep_unsynced=True)
        await inspector.world.restart(name, wipe=wipe)

    wiped = not flips
    if wiped:
        await reboot(wipe=True)

    async def undo() -> None:
        nonlocal wiped
        if not wiped:
            await act.undo_rules(rules)()
            await reboot(wipe=False)  # only a boot reads the damage
            await asyncio.sleep(act.rng.uniform(0.02, 0.5))
            await reboot(wipe=True)
            wiped = True
        end = inspector.world.time() + TAKE_IN_WITHIN
        while not inspector.take_in() and inspector.world.time() < end and not act.context.log.problem:
            await asyncio.sleep(RETRY_INTERVAL)
            await restart_stopped(act.context, targets)

    hits = [] if flips else [(name, "booted with an empty disk", 1, 0)]
    text = f"disk of {name} {'flips bits' if flips else 'is lost'}, and is replaced"
    return ActionResult(text, targets, (), act.plain_args(), rules, hits, "rules" if flips else "done", undo)
