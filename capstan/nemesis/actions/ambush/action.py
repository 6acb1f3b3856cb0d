"""Carries out one way of an ambush, and gives its evidence."""

import asyncio
from collections.abc import Mapping
from contextlib import nullcontext

from capstan.execution.inspection.inspector import Inspector
from capstan.history.run import InjectedFault
from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.nemesis.actions.ambush import elections, logs, members
from capstan.nemesis.actions.ambush.scene import MissedError, Scene, Way
from capstan.nemesis.actions.membership import changing
from capstan.nemesis.evidence import describe_changes, link_of, proof_of

OF_MEMBERS: Mapping[str, Way] = {
    "joint": members.joint,
    "old-majority": members.old_majority,
    "two-changes": members.two_changes,
}
WAYS: Mapping[str, Way] = {
    "vote": elections.vote,
    "leader": elections.leader,
    "rivals": elections.rivals,
    "read": elections.read,
    "lease": elections.lease,
    "transfer": elections.transfer,
    "append": logs.append,
    "commit": logs.commit,
    "overwrite": logs.overwrite,
    "late-append": logs.late_append,
    "older-term": logs.older_term,
    "copies": logs.copies,
    **OF_MEMBERS,
}


async def ambush(act: ActionContext, inspector: Inspector) -> ActionResult:
    way, scene = act.arg("way"), Scene(act, inspector)
    name, missed = f"ambush: {way}", ""
    act.mark_resolved(way)
    try:
        with changing(act) if way in OF_MEMBERS else nullcontext():
            await WAYS[way](scene)
    except MissedError as error:
        missed = str(error)
    except asyncio.CancelledError:
        _log_interrupted(act, name, scene)
        raise
    finally:
        await scene.clear()
    hits = scene.hits or [("the store", missed, 0, 0)]
    return ActionResult(name, _targets(scene), (), act.plain_args(), hits=hits, evidence="done")


def _targets(scene: Scene) -> tuple[str, ...]:
    return tuple(dict.fromkeys(member for member, *_ in scene.hits))


def _log_interrupted(act: ActionContext, name: str, scene: Scene) -> None:
    """The timeline logs a fault when its action returns. But an ambush that causes a violation ends the run before."""
    log, links = act.context.log, tuple(map(link_of, scene.hits))
    if links:
        when = (act.step.place, act.since, log.now())
        fault = InjectedFault(
            "",
            act.step.action,
            act.step.name or name,
            *when,
            _targets(scene),
            args=act.plain_args(),
            links=links,
            proof=proof_of(links),
            effect=describe_changes(links),
        )
        log.add_fault(fault)
