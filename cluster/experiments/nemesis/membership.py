"""Membership changes of the store: add, remove and replace members, and transfer leadership. The store's leader carries
them out (store/client/admin.py)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from cluster.errors import StatusError
from cluster.experiments.context import OBSERVER, RunContext
from cluster.experiments.nemesis.action import ActionContext, ActionResult, join_names
from cluster.topology import masters, store_machines, store_spec

if TYPE_CHECKING:
    from store.client.admin import AdminClient

CATCH_UP_TIMEOUT = 30.0
"""Seconds until a new member must have caught up with the leader."""


async def membership_admin(act: ActionContext) -> AdminClient:
    from store.client.admin import AdminClient  # a slow import that few commands need
    from store.client.client import StoreClient

    store = await act.context.store()
    if act.context.spec.engine != "raft" or not isinstance(store, StoreClient):
        text = f"{act.step.action} is not possible with engine {act.context.spec.engine}"
        raise act.usage_error(text, "cluster: {engine: raft}")
    return AdminClient(await act.context.connect(OBSERVER, OBSERVER), store.router)


async def _start_candidate(context: RunContext, machine: str = "") -> str:
    """Start the process of a new member, on `machine` or on a free one. Returns its name."""
    number = context.next_member()
    member, machine = f"store-{number}", machine or _free_machine(context) or f"master-{number}"
    context.add_member(member, machine)
    await context.world.start(member, machine, context.store_options(store_spec(context.spec)))
    return member


async def _discard_member(context: RunContext, member: str) -> None:
    """Remove a member's process, after the store has removed it or refused to add it."""
    context.remove_member(member)
    await context.world.remove(member)


async def grow(act: ActionContext) -> ActionResult:
    context, admin = act.context, await membership_admin(act)
    joined: list[str] = []
    for _ in range(act.arg("members")):
        member = await _start_candidate(context)
        try:
            await admin.join(member, within=CATCH_UP_TIMEOUT)
        except StatusError as error:
            if error.definite and not (await admin.members()).role(member):
                await _discard_member(context, member)
            raise
        joined.append(member)
    hits = [(member, "votes", 1, 0) for member in joined]
    return ActionResult(
        f"{join_names(joined)} joins the store", tuple(joined), (), act.plain_args(), hits=hits, evidence="done"
    )


def _free_machine(context: RunContext) -> str:
    taken = store_machines(context.spec).values()
    return next((machine for machine in masters(context.spec) if machine not in taken), "")


async def shrink(act: ActionContext) -> ActionResult:
    admin, members = await membership_admin(act), await act.targets("hosts")
    _check_members(act, members)
    for member in members:
        await admin.remove(member)
        await _discard_member(act.context, member)
    hits = [(member, "left", 1, 0) for member in members]
    return ActionResult(
        f"{join_names(members)} leaves the store", members, (), act.plain_args(), hits=hits, evidence="done"
    )


async def replace(act: ActionContext) -> ActionResult:
    admin, old = await membership_admin(act), await act.targets("hosts")
    _check_members(act, old)
    if len(old) != 1:
        raise act.usage_error(f"only one member can be replaced at a time, not {join_names(old)}", "name one member")
    context = act.context
    member = await _start_candidate(context, store_machines(context.spec)[old[0]])
    try:
        await admin.join(member, within=CATCH_UP_TIMEOUT, instead_of=old[0])
    except StatusError as error:
        if error.definite and not (await admin.members()).role(member):
            await _discard_member(context, member)
        raise
    await _discard_member(context, old[0])
    hits = [(member, f"in the place of {old[0]}", 1, 0)]
    return ActionResult(
        f"{member} takes the place of {old[0]}", (old[0], member), (), act.plain_args(), hits=hits, evidence="done"
    )


def _check_members(act: ActionContext, hosts: Sequence[str]) -> None:
    other = next((host for host in hosts if host not in act.context.members), "")
    if other:
        raise act.usage_error(f"{other} is not a member of the store", f"one of {join_names(act.context.members)}")


async def move_leader(act: ActionContext) -> ActionResult:
    admin = await membership_admin(act)
    given = act.arg("to")
    to = (await act.targets("hosts", "to"))[0] if given else ""
    before = next(iter(await act.resolver.leader("store")), "")
    now = await admin.move_leader(to)
    hits = [(now, f"leads after {before}" if now != before else "led already", int(now != before), int(now == before))]
    return ActionResult(
        f"{now} leads the store, after {before}", (now,), (), act.plain_args(), hits=hits, evidence="done"
    )
