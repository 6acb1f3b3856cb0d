"""Membership changes of the store: add, remove and replace members, and transfer leadership. The store's leader carries
them out (store/client/admin.py)."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from capstan.execution import membership
from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from cluster.topology import store_machines

if TYPE_CHECKING:
    from store.client.admin import AdminClient

CATCH_UP_TIMEOUT = 30.0
"""Seconds until a new member must have caught up with the leader."""


async def membership_admin(act: ActionContext) -> AdminClient:
    return await membership.admin_of(act.context, act.step.place)


@contextmanager
def changing(act: ActionContext) -> Iterator[None]:
    """Keeps changes of the members and `loseDisk` apart. Together they could leave the store without a majority."""
    inspector = act.context.inspector
    if inspector is None:
        yield
        return
    if inspector.lost:
        raise act.usage_error(f"the disk of {inspector.lost} is still being replaced", "a later time")
    inspector.changes += 1
    try:
        yield
    finally:
        inspector.changes -= 1


async def grow(act: ActionContext) -> ActionResult:
    context, admin = act.context, await membership_admin(act)
    joined: list[str] = []
    objection = await membership.etcd_objection(context)
    for _ in range(act.arg("members")):
        member = f"store-{context.next_member()}"
        machine = membership.free_machine(context, member) or member.replace("store", "master")
        with changing(act):
            await membership.add_member(context, admin, member, machine, within=CATCH_UP_TIMEOUT)
        joined.append(member)
    hits = [(member, "votes", 1, 0) for member in joined]
    name = f"{join_names(joined)} joins the store" + (f", although {objection}" if objection else "")
    return ActionResult(name, tuple(joined), (), act.plain_args(), hits=hits, evidence="done")


async def shrink(act: ActionContext) -> ActionResult:
    admin, members = await membership_admin(act), await act.targets("hosts")
    check_members(act, members)
    for member in members:
        with changing(act):
            await admin.remove(member)
        await membership.discard_member(act.context, member)
    hits = [(member, "left", 1, 0) for member in members]
    return ActionResult(
        f"{join_names(members)} leaves the store", members, (), act.plain_args(), hits=hits, evidence="done"
    )


async def replace(act: ActionContext) -> ActionResult:
    admin, old = await membership_admin(act), await act.targets("hosts")
    check_members(act, old)
    if len(old) != 1:
        raise act.usage_error(f"only one member can be replaced at a time, not {join_names(old)}", "name one member")
    context = act.context
    member, machine = f"store-{context.next_member()}", store_machines(context.spec)[old[0]]
    with changing(act):
        await membership.add_member(context, admin, member, machine, within=CATCH_UP_TIMEOUT, instead_of=old[0])
    hits = [(member, f"in the place of {old[0]}", 1, 0)]
    return ActionResult(
        f"{member} takes the place of {old[0]}", (old[0], member), (), act.plain_args(), hits=hits, evidence="done"
    )


def check_members(act: ActionContext, hosts: Sequence[str]) -> None:
    other = next((host for host in hosts if host not in act.context.members), "")
    if other:
        raise act.usage_error(f"{other} is not a member of the store", f"one of {join_names(act.context.members)}")
    # If it were removed now, `grow` might take that for a lost request, and add it again without its process.
    if joining := next((host for host in hosts if host in act.context.joining), ""):
        raise act.usage_error(f"{joining} is still joining the store", "a later time, or another member")


async def move_leader(act: ActionContext) -> ActionResult:
    admin = await membership_admin(act)
    given = act.arg("to")
    to = (await act.targets("hosts", "to"))[0] if given else ""
    before = next(iter(await act.resolver.leader("store")), "")
    now = await admin.move_leader(to)
    hits = [(now, f"leads after {before}" if now != before else "led already", int(now != before), int(now == before))]
    return ActionResult(
        f"move the leader from {before} to {now}", (now,), (), act.plain_args(), hits=hits, evidence="done"
    )
