"""Lets the faults of a worker reach the containers on it, also those that start later.

A target that names one of its hosts, such as kubelet-0, means that host alone.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from capstan.nemesis.actions import containers
from capstan.nemesis.actions.action import ActionContext, ActionFunction, ActionResult
from capstan.nemesis.actions.nodes import is_graceful, is_node, shut_down, shutdown_name
from capstan.nemesis.ended_containers import node_of
from capstan.scenario.actions import DISK_FAULTS
from cluster.api.meta import key_of
from cluster.base.errors import StatusError
from cluster.config.cluster_names import in_world
from cluster.faults.container_rules import (
    ContainerClock,
    ContainerRule,
    PauseContainer,
    container_label,
    out_of_reach_effect,
)
from cluster.faults.power import PowerCut, VolumeLoss

_ON_PROCESSES = ("pause", "resume", "kill", "restart")
_ON_PROGRAMS = ("clockJump", "clockStrobe", "clockDrift", "disk")
"""Only a real container has a program that could notice these. `checkers/validity/unmodelled.py` judges what
others lack."""


async def named_workers(act: ActionContext) -> tuple[str, ...]:
    """Returns the nodes that the targets name as whole machines."""
    since, names = act.since, await act.targets("any")
    act.since = since or act.since
    return tuple(name for name in names if is_node(act, name))


async def with_containers(act: ActionContext, on_hosts: ActionFunction) -> ActionResult:
    """Carries out an action on hosts, and does the same to the containers of the workers that it names."""
    action = act.step.action
    if action == "disk" and act.arg("way") not in DISK_FAULTS:
        on_hosts = _spare_hosts
    reaches_containers = action in _ON_PROCESSES or (action in _ON_PROGRAMS and act.has_real_containers)
    if action == "restart" and is_graceful(act):
        return await _reboot_gracefully(act, on_hosts)
    if not reaches_containers or not (workers := await named_workers(act)):
        return await on_hosts(act)
    if action == "restart":
        return await _reboot(act, workers, on_hosts)
    result = act.half_done = await on_hosts(act)
    if action == "resume":
        await _end_rules(act, PauseContainer, workers)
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


async def end_machines(act: ActionContext, machines: Sequence[str], cut: PowerCut) -> list[VolumeLoss]:
    """Ends all that runs on machines: hosts, containers and the run's clients. Returns what their volumes have lost."""
    world = act.context.world
    act.context.switch(machines, on=False)
    if act.has_real_containers:  # all at once, or the last machine would have time to sync
        losses = await asyncio.gather(*(world.poweroff(machine, cut) for machine in machines))
    else:
        losses = [await world.poweroff(machine, cut) for machine in machines]
    await _end_rules(act, PauseContainer, machines)
    act.observer.note_power_cut(machines)
    return [loss for of_machine in losses for loss in of_machine]


async def shut_down_machines(act: ActionContext, machines: Sequence[str], cut: PowerCut) -> list[VolumeLoss]:
    """Does the same for each machine once its kubelet has ended its pods."""

    async def end(machine: str) -> None:
        await end_machines(act, [machine], cut)

    await shut_down(act, machines, end)
    return []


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
    if not act.has_real_containers:
        result.container_hits = await _paused_without_kubelet(act, workers)


async def _paused_without_kubelet(act: ActionContext, workers: Sequence[str]) -> list[tuple[str, str, int, int]]:
    """Returns a hit for each simulated container of these workers whose kubelet is dead, and so cannot count it."""
    statuses = (await act.context.world.host_statuses()).items()
    dead = [host.machine for name, host in statuses if name.startswith("kubelet-") and host.state == "down"]
    nodes = await with_power(act, [machine for machine in dead if machine in workers])
    if not nodes:
        return []
    with suppress(StatusError):  # without the API, the fault is in force all the same
        await act.observer.load("Pod")
    hits = []
    on_nodes = [pod for pod in act.observer.objects("Pod") if node_of(pod) in nodes]
    for pod in on_nodes:
        name = in_world(act.context.cluster, key_of(pod))
        running = [each for each in pod["status"].get("containerStatuses") or () if "running" in each["state"]]
        hits += [(container_label(name, each["name"]), "paused", 1, 0) for each in running]
    return hits


async def with_power(act: ActionContext, machines: Sequence[str]) -> list[str]:
    """Returns those of the machines that have power."""
    off = (await act.context.world.call("status"))["off"] if machines else ()
    return [machine for machine in machines if machine not in off]


async def _end_containers(act: ActionContext, result: ActionResult, workers: Sequence[str]) -> None:
    """Ends the containers of workers, and treats their volumes as the field `disk` says."""
    cut = PowerCut("lost" if act.arg("disk") == "synced" else "kept")
    if act.arg("disk") == "torn":
        cut = PowerCut("any", seed=act.rng.getrandbits(32))
    losses = await end_machines(act, workers, cut)
    result.losses = [each for each in losses if cut.unsynced != "kept" or each.bytes or each.names]
    if act.arg("disk") == "wipe" and act.has_real_containers:
        result.container_rules = await act.install_rules([replace(containers.WIPE, src=tuple(workers))])
        await act.undo_rules(result.container_rules)()


async def _reboot_gracefully(act: ActionContext, on_hosts: ActionFunction) -> ActionResult:
    machines = await act.targets("machines")
    await shut_down_machines(act, machines, PowerCut("kept"))
    since = act.since
    booted = await _reboot(act, [machine for machine in machines if is_node(act, machine)], on_hosts)
    act.since = since
    return replace(booted, name=shutdown_name(act, "reboot", machines), losses=booted.losses or [])


async def _reboot(act: ActionContext, workers: Sequence[str], on_hosts: ActionFunction) -> ActionResult:
    """A `restart` that ends a `kill` only boots the hosts, since their containers have been running all along."""
    up = {status.machine for status in (await act.context.world.host_statuses()).values() if status.state != "down"}
    ended = ActionResult("")
    if workers := [worker for worker in workers if worker in up or act.arg("disk") == "wipe"]:
        await _end_containers(act, ended, workers)
    since, booted = act.since, await on_hosts(act)
    act.since = since  # the fault began with the end of the hosts, and not when their names were resolved again
    return replace(booted, losses=ended.losses, container_rules=ended.container_rules)
