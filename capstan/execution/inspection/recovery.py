"""Demands of a healed store that it takes writes, ends its leases and lets all members and watchers catch up."""

import asyncio
from collections.abc import Callable
from itertools import islice

from capstan.checkers.inspection import ANSWERS, LEASES, RECOVERY, SAFETY, WATCHES
from capstan.execution import membership
from capstan.execution.context import RunContext
from capstan.execution.inspection import answers
from capstan.execution.inspection.inspector import Inspector
from capstan.execution.inspection.member import InspectedMember
from capstan.nemesis.actions.process import restart_stopped
from cluster.base.errors import StatusError

WRITABLE_WITHIN, WRITABLE_TIMEOUTS = 6.0, 7.5
"""A healed store takes a write within so many seconds, or within so many election timeouts if that is longer."""
CAUGHT_UP_WITHIN = 20.0
"""Seconds within which leases have to end, and members and watchers to catch up."""
BUSY_FOR = 2.0
"""The clients stop this many seconds into the recovery, since they would only make a failing run costly."""
POLL_INTERVAL = 0.05
KEY = b"/inspected/healed"


async def recover(context: RunContext, inspector: Inspector) -> None:
    """Waits for the first write after healing. Then it ends the members that the store no longer counts, which an
    interrupted change of the members has left behind."""
    if not await _write(context, inspector):
        return

    def unsettled() -> str:
        if not inspector.take_in():
            return f"{inspector.lost} is no voter again with its new disk"
        leader = inspector.leader()
        return "" if leader is not None and leader.is_settled else "the last change of the members is not committed"

    if await _until(context, inspector, unsettled, RECOVERY, "all catch up"):
        counted = [member.host.name for member in _members(inspector)]
        for name in context.members:
            if name not in counted:
                await membership.discard_member(context, name)


async def finish(context: RunContext, inspector: Inspector) -> None:
    """Lets the clients end their requests, and checks all that can be judged only then."""
    inspector.ending = True
    final = await _write(context, inspector)

    def living_leases() -> str:
        alive = [lease.id for lease in inspector.leases if inspector.at(lease.key, inspector.revision) is not None]
        return f"the leases {alive} are no longer kept alive, and their keys are still there" if alive else ""

    def members_behind() -> str:
        behind = ", ".join(f"{name} has applied {applied}" for name, applied in _behind(inspector).items())
        return (behind and f"{behind} of {inspector.last} entries") if _members(inspector) else "there is no leader"

    def watchers_behind() -> str:
        behind = ", ".join(f"{name} waits for {next}" for name, next in inspector.watchers.items() if next <= final)
        return behind and f"{behind}, and the store is at revision {final}"

    if final:
        await _until(context, inspector, living_leases, LEASES, "lease ends")
        if await _until(context, inspector, members_behind, RECOVERY, "all catch up"):
            _compare_leases(inspector)
        await _until(context, inspector, watchers_behind, WATCHES, "watch completeness")
    for check, found in ((ANSWERS, answers.wrong_answers(inspector)), (LEASES, answers.early_ends(inspector))):
        for broken in islice(found, 1):
            inspector.broken(check, *broken)
    inspector.report["finished"] = bool(final) and not context.log.problem


def _members(inspector: Inspector) -> list[InspectedMember]:
    """Returns the members that the leader counts."""
    leader = inspector.leader()
    names = leader.configuration.members if leader is not None else ()
    return [inspector.members[name] for name in names if name in inspector.members]


def _behind(inspector: Inspector) -> dict[str, int]:
    """Returns the last applied index of each member that has not caught up."""
    return {member.host.name: member.applied for member in _members(inspector) if member.applied != inspector.last}


def _compare_leases(inspector: Inspector) -> None:
    """The check `converged` compares the keys, but no request reveals a follower's leases."""
    leases = {member.host.name: tuple(member.machine.leases.rows()) for member in _members(inspector)}
    if len(set(leases.values())) > 1:
        inspector.broken(SAFETY, "equal states", f"members at the same index hold different leases: {leases}", *leases)


async def _write(context: RunContext, inspector: Inspector) -> int:
    """Returns the revision of a new write, or 0 if the store took none in time."""
    election = max((member.config.election_scale for member in inspector.members.values()), default=0.0)
    store, within = await context.store(), max(WRITABLE_WITHIN, WRITABLE_TIMEOUTS * election)
    end, last = context.log.now() + within, ""
    while context.log.now() < end:
        if context.log.problem:
            return 0
        await restart_stopped(context, context.members)  # a sync that began under a fault may fail after it
        try:
            if (leader := inspector.leader()) is not None:  # all members that the client knew may have been replaced
                await store.status(leader.host.name, timeout=0.5)
            return (await store.put(KEY, b"", timeout=0.5)).revision
        except StatusError as error:
            if error.reason == "NoSpace" and "quota_bytes" in context.scenario.shape.options:
                return inspector.revision
            last = str(error)
        await asyncio.sleep(POLL_INTERVAL)
    inspector.broken(RECOVERY, "writable", f"the healed store took no write within {within:g} s: {last}")
    return 0


async def _until(context: RunContext, inspector: Inspector, missing: Callable[[], str], check: str, rule: str) -> bool:
    """Waits until `missing` returns no sentence, and returns whether that happened in time."""
    end = context.log.now() + CAUGHT_UP_WITHIN
    while text := missing():
        if context.log.now() >= end:
            members = _behind(inspector) if check == RECOVERY else ()
            inspector.broken(check, rule, f"after {CAUGHT_UP_WITHIN:g} s without faults, {text}", *members)
        if context.log.now() >= end or context.log.problem:
            return False
        inspector.ending |= context.log.now() >= end - CAUGHT_UP_WITHIN + BUSY_FOR
        await asyncio.sleep(POLL_INTERVAL)
        await restart_stopped(context, context.members)
    return True
