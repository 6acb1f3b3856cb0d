"""Disk faults: slow, full or failing disks, flipped bits, disks that report a sync that did not happen, and the loss of
unsynced data. Each is a rule that the host's disk applies (cluster/_world/disk_faults.py)."""

from __future__ import annotations

import asyncio

from cluster._experiments.execution.nemesis.action import ActionContext, ActionResult
from cluster._experiments.execution.nemesis.process import restart_stopped
from cluster._world.faults import DiskFault

LIE_DURATION = 1.0
"""Seconds that a disk reports false syncs before the power fails, unless the entry has `for`."""


async def disk(act: ActionContext) -> ActionResult:
    targets, way = await act.targets("hosts"), act.arg("way")
    files = tuple(act.arg("files"))
    if absolute := [pattern for pattern in files if pattern.startswith("/")]:
        raise act.usage_error(f"files: {absolute[0]} is on no host's disk", "begin at the disk, as in wal/*")
    files += tuple(f"{pattern.rstrip('/')}/*" for pattern in files if "*" not in pattern)  # it may name a folder
    rule = DiskFault(src=targets, kinds=files, way=way, probability=act.arg("probability"), seconds=act.arg("by"))
    running = [
        host for host, s in (await act.context.world.host_statuses()).items() if host in targets and s.state != "down"
    ]
    rules = await act.install_rules([rule])

    async def undo() -> None:
        """Hosts that ended because of the fault boot again with the data that their disks kept."""
        await act.undo_rules(rules)()
        await restart_stopped(act.context, running)

    return ActionResult(f"disk of {act.listed(targets)}: {way}", targets, (), act.plain_args(), rules, undo=undo)


async def lose_unsynced(act: ActionContext) -> ActionResult:
    """For a while the disk reports syncs that did not happen. Then the power fails, and the unsynced data is lost."""
    targets, restart_delay = await act.targets("hosts"), float(act.arg("restart"))
    rules = await act.install_rules([DiskFault(src=targets, way="lie")])
    lost = asyncio.Event()

    async def fail_power() -> None:
        for host in targets:
            await act.context.world.crash(host, lose_unsynced=True)
        await act.undo_rules(rules)()
        lost.set()

    async def lie_and_restart() -> None:
        if act.step.lasting <= 0:
            await asyncio.sleep(LIE_DURATION)
            await fail_power()
            await asyncio.sleep(restart_delay)
            await restart_stopped(act.context, targets)

    task = asyncio.get_running_loop().create_task(lie_and_restart())

    async def undo() -> None:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        if not lost.is_set():
            await fail_power()
            await asyncio.sleep(restart_delay)
        await restart_stopped(act.context, targets)

    return ActionResult(
        f"disks of {act.listed(targets)} lose unsynced data", targets, (), act.plain_args(), rules, undo=undo
    )
