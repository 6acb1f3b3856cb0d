"""Clock faults: jumps, drift and strobes. Undoing one leaves the machine's clock to the faults that remain."""

import asyncio
from collections.abc import Sequence
from functools import partial

from capstan.execution.context import OBSERVER, RunContext
from capstan.nemesis.actions.action import ActionContext, ActionResult, change
from cluster.config.cluster_names import split
from cluster.topology import upstream_programs

MIN_SKEW = 0.02
"""Seconds. A smaller skew cannot be distinguished from the time that it takes to read two clocks."""


async def _measure_skew(context: RunContext, machine: str) -> float:
    """Seconds by which the machine's clock is ahead of the observer's."""
    reference = (await context.host(OBSERVER, OBSERVER)).clock
    cluster, plain = split(machine)
    clock = (await context.host(f"{cluster}{'.' * bool(cluster)}clock-of-{plain}", machine)).clock
    return clock.now() - reference.now()


async def _skewed_targets(act: ActionContext) -> tuple[str, ...]:
    """The machines whose clocks the action changes. They are set right at the end of the run in any case."""
    machines = await act.targets("machines")
    if upstream_programs(act.context.spec):
        reach = await act.reach()
        for names in (await act.targets("any"), machines):  # a host's clock is that of its whole machine
            act.out_of_reach.update(dict.fromkeys(reach.missed(names, "reads the true clock")))
    act.context.skewed_machines.update(dict.fromkeys(machines))
    return machines


async def _reset_clocks(context: RunContext, machines: Sequence[str]) -> None:
    for machine in machines:
        await context.world.skew(machine)


async def jump(act: ActionContext) -> ActionResult:
    context, by = act.context, float(act.arg("by"))
    machines = await _skewed_targets(act)
    hits = []
    for machine in machines:
        before = await _measure_skew(context, machine)
        await context.world.skew(machine, offset=by, holds=True)
        moved = await _measure_skew(context, machine) - before
        hit = abs(moved - (by - before)) < max(MIN_SKEW, abs(by) / 2)
        if not by and abs(before) < MIN_SKEW:
            hits.append((machine, "had the right time already", 0, 0))
        else:
            hits.append((machine, f"{'' if hit else 'not '}off by {by:+g} s", int(hit), int(not hit)))
    name = f"clock of {act.listed(machines)} off by {by:+g} s"
    return ActionResult(
        name, machines, (), act.plain_args(), hits=hits, evidence="done", undo=partial(_reset_clocks, context, machines)
    )


async def drift(act: ActionContext) -> ActionResult:
    """Change the rate of the machine's monotonic clock, with all timers, and of its wall clock."""
    context, rate = act.context, float(act.arg("rate"))
    if not 0.01 <= rate <= 100:
        raise act.usage_error(f"a rate of {rate:g} is not possible", "0.01 to 100, where 1.0 is true time")
    skewed = tuple(context.skewed_machines)
    machines = await _skewed_targets(act)
    statuses = await context.world.host_statuses()
    hits = []
    for machine in machines:
        # The drift comes first, since a world that cannot do it must keep its wall clocks too.
        await context.world.drift(machine, rate, holds=True)
        await context.world.skew(machine, rate=rate, holds=True)
        running = [name for name, s in statuses.items() if s.machine == machine and s.state == "running"]
        changed = rate != 1 or machine in skewed
        hits += [change(host, changed, f"runs at {rate:g}", "keeps true time") for host in running]
        hits += [] if running else [(machine, "runs no host", 0, 0)]

    async def undo() -> None:
        await _reset_clocks(context, machines)
        for machine in machines:
            await context.world.drift(machine, 1.0)

    name = f"clocks of {act.listed(machines)} at {rate:g} times true time"
    return ActionResult(name, machines, (), act.plain_args(), hits=hits, evidence="done", undo=undo)


async def strobe(act: ActionContext) -> ActionResult:
    context, by, period = act.context, float(act.arg("by")), float(act.arg("period"))
    if period < 0.01:
        raise act.usage_error(f"a period of {period:g} s is not possible", "at least 10ms")
    machines = await _skewed_targets(act)
    result = ActionResult(
        f"clocks of {act.listed(machines)} strobe by {by:+g} s", machines, (), act.plain_args(), evidence="done"
    )
    jumps = {machine: 0 for machine in machines}

    async def jump_all() -> None:
        for machine in machines:
            await context.world.skew(machine, offset=by, holds=True)
            jumps[machine] += 1

    async def strobe_all() -> None:
        while True:
            await asyncio.sleep(period / 2)
            for machine in machines:
                await context.world.skew(machine, holds=True)
            await asyncio.sleep(period / 2)
            await jump_all()

    await jump_all()
    jumped = [m for m in machines if by and abs(await _measure_skew(context, m)) > abs(by) / 2]
    result.hits = [change(m, m in jumped, "jumped", "did not jump") for m in machines]
    task = asyncio.get_running_loop().create_task(strobe_all())

    async def undo() -> None:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        await _reset_clocks(context, machines)
        result.hits = [(m, effect, hit and jumps[m], passed) for m, effect, hit, passed in result.hits]

    result.undo, result.is_loop = undo, True
    return result
