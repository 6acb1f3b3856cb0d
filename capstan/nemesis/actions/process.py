"""Process faults: kill, pause, resume, restart, crash loop, and a kill right after a message. Undoing one starts or
resumes its targets."""

import asyncio
from collections.abc import Sequence
from functools import partial

from capstan.execution.context import RunContext
from capstan.nemesis.actions.action import ActionContext, ActionResult, change, join_names
from capstan.scenario.cluster_options.upstream import wipe_refusal
from cluster.faults.rules import KillAfter
from cluster.topology import upstream_programs

_LOSSES = {
    "keep": "",
    "synced": " (unsynced writes are lost)",
    "torn": " (unsynced writes are torn)",
    "wipe": " (its disk is lost)",
}


async def _targets_and_wipe(act: ActionContext) -> tuple[tuple[str, ...], bool]:
    """Returns the hosts, and whether their disks are to be wiped. Raises UsageError if one of those is etcd's."""
    targets, wipe = await act.targets("hosts"), act.arg("disk") == "wipe"
    for host in targets if wipe else ():
        if upstream_programs(act.context.spec).get(host) == "etcd":
            raise wipe_refusal(host, act.step.place)
    return targets, wipe


async def kill(act: ActionContext) -> ActionResult:
    targets, wipe = await _targets_and_wipe(act)
    hits = await act.hosts_in(targets, ("running", "paused"), "ended")
    disk = act.arg("disk")
    for host in targets:
        await act.context.world.crash(host, lose_unsynced=disk == "synced", keep_unsynced=disk == "keep")
    undo = partial(restart_stopped, act.context, targets, wipe=wipe)
    name = f"kill {act.listed(targets)}{_LOSSES[disk]}"
    return ActionResult(name, targets, (), act.plain_args(), hits=hits, evidence="ends", undo=undo, wipes=wipe)


async def restart_stopped(context: RunContext, hosts: Sequence[str], *, wipe: bool = False) -> None:
    """Boots those of the hosts that are down, and leaves out those that were removed meanwhile. For a named fault,
    the world keeps the hosts down that another fault holds."""
    statuses = await context.world.host_statuses()
    for host in hosts:
        if host in statuses and statuses[host].state == "down":
            await context.world.restart(host, wipe=wipe)
    await follow_boots(context)


async def follow_boots(context: RunContext) -> None:
    """Tells the run's clients of each machine that has got its power back, which is when one of its hosts boots."""
    if not context.switched_off:
        return
    statuses = (await context.world.host_statuses()).values()
    if back := context.switched_off.intersection(status.machine for status in statuses if status.state != "down"):
        context.switch(sorted(back), on=True)


async def pause(act: ActionContext) -> ActionResult:
    targets = await act.targets("hosts")
    hits = await act.hosts_in(targets, ("running",), "paused")
    for host in targets:
        await act.context.world.pause(host)

    async def undo() -> None:
        statuses = await act.context.world.host_statuses()
        for host in targets:
            if host in statuses:
                await act.context.world.resume(host)

    return ActionResult(
        f"pause {act.listed(targets)}", targets, (), act.plain_args(), hits=hits, evidence="stops", undo=undo
    )


async def resume(act: ActionContext) -> ActionResult:
    targets = await act.targets("hosts")
    statuses = await act.context.world.host_statuses()
    hits = [change(host, statuses[host].state == "paused", "resumed", "was not paused") for host in targets]
    for host in targets:
        await act.context.world.resume(host)
    return ActionResult(f"resume {act.listed(targets)}", targets, (), act.plain_args(), hits=hits, evidence="done")


async def restart(act: ActionContext) -> ActionResult:
    targets, wipe = await _targets_and_wipe(act)
    for host in targets:
        await act.context.world.restart(host, wipe=wipe)
    await follow_boots(act.context)
    wiped = " with an empty disk" if wipe else ""
    name, hits = f"restart {act.listed(targets)}{wiped}", [(host, "booted", 1, 0) for host in targets]
    return ActionResult(name, targets, (), act.plain_args(), hits=hits, evidence="boots")


async def crash_loop(act: ActionContext) -> ActionResult:
    targets, up, world = await act.targets("hosts"), act.arg("up"), act.context.world

    async def loop(host: str) -> None:
        while True:
            await world.crash(host, keep_unsynced=True)
            await world.restart(host)
            await asyncio.sleep(up)

    hits = await act.hosts_in(targets, ("running", "paused"), "ended")
    for host in targets:
        await world.crash(host, keep_unsynced=True)
    tasks = [asyncio.get_running_loop().create_task(loop(host)) for host in targets]

    async def undo() -> None:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await restart_stopped(act.context, targets)

    name = f"crash loop of {act.listed(targets)}"
    return ActionResult(name, targets, (), act.plain_args(), hits=hits, evidence="ends", undo=undo, is_loop=True)


async def kill_after(act: ActionContext) -> ActionResult:
    """Kill each target once: the rule is removed when the target has ended, so that it can boot again."""
    targets, kinds, n = await act.targets("hosts"), tuple(act.arg("kinds")), act.arg("n")
    world, restart_delay = act.context.world, act.arg("restart")
    if programs := upstream_programs(act.context.spec):
        act.out_of_reach.update(dict.fromkeys((await act.reach()).narrow(KillAfter(src=targets))[1]))
        targets = tuple(host for host in targets if host not in programs)
    rules = [(await act.install_rules([KillAfter(src=(host,), kinds=kinds, n=n)]))[0] for host in targets]

    async def wait_and_restart(host: str, rule: str) -> None:
        await world.wait_ended(host)
        await world.heal(rule)
        if restart_delay > 0:
            await asyncio.sleep(restart_delay)
            await restart_stopped(act.context, (host,))

    tasks = [
        asyncio.get_running_loop().create_task(wait_and_restart(host, rule))
        for host, rule in zip(targets, rules, strict=True)
    ]

    async def undo() -> None:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        for rule in rules:
            await world.heal(rule)
        await restart_stopped(act.context, targets)

    name = (
        f"kill {act.listed(targets)} after message {n} of {'any kind' if list(kinds) == ['*'] else join_names(kinds)}"
    )
    return ActionResult(name, targets, (), act.plain_args(), tuple(rules), undo=undo, spends_rules=True)
