"""Lets the faults of a worker reach the real containers on it, also those that start later.

A target that names one of its hosts, such as kubelet-0, means that host alone.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from cluster._base.cluster_names import split
from cluster._experiments.execution.nemesis import containers
from cluster._experiments.execution.nemesis.action import ActionContext, ActionFunction, ActionResult
from cluster._experiments.scenario.actions import DISK_FAULTS
from cluster._world.container_rules import ContainerClock, ContainerRule, PauseContainer, out_of_reach_effect
from cluster._world.power import PowerCut

_LASTING = ("pause", "clockJump", "clockStrobe", "clockDrift", "disk")


async def named_workers(act: ActionContext) -> tuple[str, ...]:
    """Returns the workers that the targets name as whole machines, if they can have real containers."""
    if not act.has_real_containers:
        return ()
    since, names = act.since, await act.targets("any")
    act.since = since or act.since
    return tuple(name for name in names if split(name)[1].startswith("worker-"))


async def with_containers(act: ActionContext, on_hosts: ActionFunction) -> ActionResult:
    """Carries out an action on hosts, and does the same to the containers of the workers that it names."""
    action = act.step.action
    if action == "disk" and act.arg("way") not in DISK_FAULTS:
        on_hosts = _spare_hosts
    if action not in (*_LASTING, "resume", "kill", "restart") or not (workers := await named_workers(act)):
        return await on_hosts(act)
    if action == "restart":
        return await _reboot(act, workers, on_hosts)
    result = act.half_done = await on_hosts(act)
    if action == "resume":
        await end_pauses(act, workers)
    elif action != "kill":
        await _add_rule(act, result, workers)
    elif act.arg("disk") != "keep":
        await _end_containers(act, result, workers)
    act.half_done = None
    return result


async def _spare_hosts(act: ActionContext) -> ActionResult:
    """Stands for the action `disk` in the ways that only the volumes of containers have."""
    workers, missed = await act.targets("machines"), out_of_reach_effect("it runs no real containers")
    hits = [] if act.has_real_containers else [(worker, missed, 0, 1) for worker in workers]
    name = f"volumes on {act.listed(workers)}: {act.arg('way')}"
    return ActionResult(name, workers, (), act.plain_args(), hits=hits, evidence="done")


async def end_pauses(act: ActionContext, machines: Sequence[str]) -> None:
    await _end_rules(act, PauseContainer, machines)


async def _end_rules(act: ActionContext, kind: type[ContainerRule], machines: Sequence[str]) -> None:
    for rule in await act.context.world.rules_in_force():
        if isinstance(rule, kind) and rule.src[0] in machines:
            await act.context.world.heal(rule.id)


def _rule(act: ActionContext) -> ContainerRule:
    if act.step.action == "pause":
        return PauseContainer()
    return containers.volume_rule(act) if act.step.action == "disk" else containers.clock_rule(act)


async def _add_rule(act: ActionContext, result: ActionResult, workers: Sequence[str]) -> None:
    rule, undo_hosts = _rule(act), result.undo
    if isinstance(rule, ContainerClock):  # a machine has one clock, and a new fault replaces its setting
        await _end_rules(act, ContainerClock, workers)
    rules = await act.install_rules([replace(rule, src=(worker,)) for worker in workers])

    async def undo() -> None:
        await act.undo_rules(rules)()
        if undo_hosts is not None:
            await undo_hosts()

    result.rules, result.container_rules, result.undo = (*result.rules, *rules), rules, undo


async def _end_containers(act: ActionContext, result: ActionResult, workers: Sequence[str]) -> None:
    """Ends the containers of workers, and treats their volumes as the field `disk` says."""
    cut = PowerCut("lost" if act.arg("disk") == "synced" else "kept")
    if act.arg("disk") == "torn":
        cut = PowerCut("any", seed=act.rng.getrandbits(32))
    losses = [loss for worker in workers for loss in await act.context.world.poweroff(worker, cut)]
    act.observer.note_power_cut(workers)
    result.losses = [each for each in losses if cut.unsynced != "kept" or each.bytes or each.names]
    await end_pauses(act, workers)
    if act.arg("disk") == "wipe":
        result.container_rules = await act.install_rules([replace(containers.WIPE, src=tuple(workers))])
        await act.undo_rules(result.container_rules)()


async def _reboot(act: ActionContext, workers: Sequence[str], on_hosts: ActionFunction) -> ActionResult:
    """A `restart` that ends a `kill` only boots the hosts, since their containers have been running all along."""
    up = {status.machine for status in (await act.context.world.host_statuses()).values() if status.state != "down"}
    ended = ActionResult("")
    if workers := [worker for worker in workers if worker in up or act.arg("disk") == "wipe"]:
        await _end_containers(act, ended, workers)
    return replace(await on_hosts(act), losses=ended.losses, container_rules=ended.container_rules)
