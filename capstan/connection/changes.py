"""Checks a change of members or workers that a user has asked for by name, and carries it out."""

import re
from typing import TYPE_CHECKING

from capstan.execution import membership
from capstan.execution.context import RunContext
from capstan.output.notices import notice
from capstan.simulation.noting import noted_change
from cluster.base.errors import UsageError
from cluster.topology import store_machines

if TYPE_CHECKING:
    from store.client.admin import AdminClient, Membership

CATCH_UP = 60.0
"""Timeout, in seconds, for a new member to catch up."""


async def admin_of(context: RunContext, verb: str) -> AdminClient:
    await context.shape()  # another command may have changed the members
    return await membership.admin_of(context, f"store member {verb}")


async def add_member(
    context: RunContext, member: str = "", machine: str = "", *, learner: bool = False, within: float = CATCH_UP
) -> str:
    """Adds a member, or goes on with one whose addition was interrupted. Returns its name."""
    admin = await admin_of(context, "add")
    member = member or f"store-{context.next_member()}"
    machine = await machine_for(context, await admin.members(), member, machine)
    await _warn_of_etcd(context)
    is_as_grow = not learner and machine == membership.free_machine(context, member)
    with noted_change(context.world, f"add {member}", {"grow": None} if is_as_grow else None, [member]):
        await membership.add_member(context, admin, member, machine, within=within, learner=learner)
    return member


async def _warn_of_etcd(context: RunContext, instead_of: str = "") -> None:
    if objection := await membership.etcd_objection(context, instead_of):
        notice(f"warning: {objection}; Capstan goes on")


async def remove_member(context: RunContext, member: str) -> None:
    admin = await admin_of(context, "remove")
    now = await admin.members()
    if not now.role(member) and member not in store_machines(context.spec):
        raise _unknown(member, now)
    with noted_change(context.world, f"remove {member}", {"shrink": member} if now.role(member) else None, [member]):
        if now.role(member):
            await admin.remove(member)
        await membership.discard_member(context, member)


async def replace_member(
    context: RunContext, old: str, new: str = "", machine: str = "", *, within: float = CATCH_UP
) -> str:
    """Gives a new member the vote of an old one, or finishes doing so. Returns the new one's name."""
    admin = await admin_of(context, "replace")
    now = await admin.members()
    if now.role(old) != "voter" and now.role(new) != "voter":
        raise _unknown(old, now)
    new = new or f"store-{context.next_member()}"
    if now.role(new) != "voter" or now.role(old):
        machine = await machine_for(context, now, new, machine)
        await _warn_of_etcd(context, old)
        entry = {"replaceMember": old} if machine == store_machines(context.spec).get(old) else None
        with noted_change(context.world, f"replace {old} by {new}", entry, [old, new]):
            await membership.add_member(context, admin, new, machine, within=within, instead_of=old)
    elif old in store_machines(context.spec):
        with noted_change(context.world, f"remove {old}", None, [old]):
            await membership.discard_member(context, old)
    return new


async def machine_for(context: RunContext, now: Membership, member: str, machine: str) -> str:
    """Returns the machine of a member that is to join. Raises UsageError if it cannot have this name or machine."""
    if now.role(member) == "voter":
        raise UsageError(f"{member} is a member already", place="store member add", remedy="another name", status=1)
    if not re.fullmatch(r"store-(0|[1-9][0-9]*)", member):
        raise UsageError(f"{member!r} is not a member's name", place="store member", remedy="store-N, such as store-3")
    if known := (await context.world.host_statuses()).get(member):
        if machine not in ("", known.machine):
            raise UsageError(f"{member} runs on {known.machine}", place="--machine", status=1)
        return known.machine
    if not (machine := machine or membership.free_machine(context, member)):
        text = f"{member.replace('store', 'master')} has a member already"
        raise UsageError(text, place="store member", remedy="choose another with --machine master-N")
    return machine


def _unknown(member: str, now: Membership) -> UsageError:
    known = f"one of {', '.join(seat.name for seat in now.members)}"
    return UsageError(f"{member} is no member", place="store member", remedy=known, status=1)


async def add_worker(context: RunContext, machine: str = "") -> tuple[str, list[str]]:
    """Starts a worker, by default with the lowest free number. Returns its name and those of its hosts."""
    if context.spec.federation is not None:
        raise UsageError("a hub has no workers", place="node add", remedy="add one to a member: --cluster MEMBER")
    if context.spec.store_alone:
        remedy = "start another cluster without --only"
        raise UsageError("a cluster of the store alone has no workers", place="node add", remedy=remedy)
    if context.spec.only:
        raise UsageError(
            "a cluster of added hosts alone has no workers", place="node add", remedy="raise their `count`"
        )
    have = set((await context.shape()).hosts)
    machine = machine or next(f"worker-{i}" for i in range(len(have) + 1) if f"worker-{i}" not in have)
    if machine in have:
        raise UsageError(f"there is a machine {machine!r} already", place="node add", status=1)
    if not re.fullmatch(r"worker-(0|[1-9][0-9]*)", machine):
        raise UsageError(f"{machine!r} is not a worker's name", place="node add", remedy="such as worker-3")
    context.spec.addresses.machine_ip(machine)  # UsageError for a number that has no address
    with noted_change(context.world, f"add {machine}", {"join": None}, [machine]):
        return machine, await membership.add_workers(context, [machine])


async def remove_worker(context: RunContext, machine: str) -> None:
    if machine not in (await context.shape()).hosts or not machine.startswith("worker-"):
        raise UsageError(f"there is no worker {machine!r}", place="node remove")
    with noted_change(context.world, f"remove {machine}", {"leave": machine}, [machine]):
        await membership.remove_worker(context, machine)
