"""Actions on the power of machines: off, on, and off at a counted call on a volume."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from capstan.nemesis.actions import containers
from capstan.nemesis.actions.action import ActionContext, ActionResult, EvidenceKind, join_names
from capstan.nemesis.actions.nodes import is_graceful, shutdown_name
from capstan.nemesis.actions.process import follow_boots
from capstan.nemesis.actions.workers import end_machines, shut_down_machines, with_power
from capstan.nemesis.ended_containers import is_ready
from capstan.scenario import crash_states
from capstan.scenario.actions import CRASH_CALLS, CRASH_POINT_TIMEOUT
from cluster.faults.container_rules import CrashPoint, why_out_of_reach
from cluster.faults.power import CrashProgress, PowerCut
from cluster.faults.rules import POD

_POLL_INTERVAL = 0.02


async def machines_meant(act: ActionContext) -> tuple[str, ...]:
    """Returns the machines of the targets. A pod stands for its node."""
    return tuple(dict.fromkeys(map(act.resolver.machine, await act.targets("ends"))))


def _power_cut(act: ActionContext) -> PowerCut:
    return PowerCut(act.arg("unsynced"), act.arg("order"), act.rng.getrandbits(32))


async def poweroff(act: ActionContext) -> ActionResult:
    machines = await machines_meant(act)
    if not is_graceful(act):
        return await cut_power(act, machines, _power_cut(act))
    result = await cut_power(act, machines, PowerCut("kept"))
    return replace(result, name=shutdown_name(act, "shut down", machines), lasts_from=act.context.log.now())


async def cut_power(act: ActionContext, machines: Sequence[str], cut: PowerCut) -> ActionResult:
    """Powers machines off. Undoing the result powers them on."""
    world = act.context.world
    hosts = tuple(host for host, status in (await world.host_statuses()).items() if status.machine in machines)
    hits = await act.hosts_in(hosts, ("running", "paused"), "ended")
    evidence: EvidenceKind = "ends"
    # A machine whose hosts were all killed still runs its containers.
    if not any(was_up for _, _, was_up, _ in hits) and (powered := await with_power(act, machines)):
        hits, evidence = [(machine, "lost power", 1, 0) for machine in powered], "done"
    act.since = act.context.log.now()  # or a request that left while the targets were looked up would count as in it
    losses = await (shut_down_machines if is_graceful(act) else end_machines)(act, machines, cut)

    async def undo() -> None:
        existing = await act.machines()
        for machine in machines:
            if machine in existing:
                await world.poweron(machine)
        await follow_boots(act.context)

    if cut.unsynced == "kept":  # no volume was meant to lose anything, so that needs no excuse
        losses = [loss for loss in losses if not loss.spared]
    reported = losses if act.has_real_containers else None
    name, targets = f"power off {act.listed(machines)}", (*machines, *hosts)
    return ActionResult(name, targets, (), act.plain_args(), hits=hits, evidence=evidence, undo=undo, losses=reported)


async def poweron(act: ActionContext) -> ActionResult:
    machines, world = await machines_meant(act), act.context.world
    down = tuple(h for h, s in (await world.host_statuses()).items() if s.machine in machines and s.state == "down")
    for machine in machines:
        await world.poweron(machine)
    act.context.switch(machines, on=True)
    hits = [(host, "booted", 1, 0) for host in down] or [(machine, "was on already", 0, 0) for machine in machines]
    return ActionResult(
        f"power on {act.listed(machines)}", (*machines, *down), (), act.plain_args(), hits=hits, evidence="done"
    )


async def crash_point(act: ActionContext) -> ActionResult:
    """Cuts the power after the n-th call, powers on again, and returns when the pod that made the call is back."""
    if crash_states.tries_states(act.step):
        from capstan.crash_states.recording import record  # a slow import that few runs need

        return await record(act)
    n, calls = act.arg("n"), tuple(act.arg("calls")) or CRASH_CALLS
    pods, rule = await containers.on_volumes(act, CrashPoint(calls=calls, n=n))
    spare = act.arg("spare")
    if spare and spare >= len(pods):
        raise act.usage_error(f"`spare` leaves none of {join_names(pods)}", "lower it, or name more pods")
    # A pod waits at the call until its rule ends, so only a pod with a rule of its own can be spared.
    groups = [(pod,) for pod in pods] if spare else [pods]
    rules = list(await act.install_rules([replace(rule, src=group) for group in groups]))
    end = asyncio.get_running_loop().time() + act.time_limit(CRASH_POINT_TIMEOUT)
    try:
        first, progress = await _count(act, rules, end)
        while spare and progress.is_reached:
            await act.undo_rules([first])()
            rules.remove(first)
            spare -= 1
            first, progress = await _count(act, rules, end)
        if not progress.is_reached:
            hits = await _out_of_reach(act, rules)
            hits = hits or [(join_names(pods), f"made only {progress.count} of {n} calls", 0, 0)]
            name = f"crash point {n} of {join_names(pods)}"
            return ActionResult(name, pods, (), act.plain_args(), hits=hits, evidence="done", names_its_moment=True)
        pod = next((each for each in pods if each == POD + progress.pod), pods[0])
        await act.observer.load("Pod")
        off = act.half_done = await cut_power(act, (progress.machine,), _power_cut(act))
    finally:
        await act.undo_rules(rules)()
    await asyncio.sleep(act.arg("restart"))
    assert off.undo is not None
    await off.undo()
    act.half_done = None
    if act.arg("untilReady"):
        await _wait_until_back(act, pod)
    name = f"{off.name} at crash point {n}, after {progress.call} of {progress.path} by {pod}"
    return replace(off, name=name, undo=None, names_its_moment=True)


async def _count(act: ActionContext, rules: Sequence[str], end: float) -> tuple[str, CrashProgress]:
    """Waits until a crash point is reached, proves to be out of reach, or the time is over.

    Returns the rule that has come furthest, with its progress."""
    world, loop = act.context.world, asyncio.get_running_loop()
    is_out_of_reach = bool(await _out_of_reach(act, rules))
    while True:
        known = await world.crash_points()
        candidates = [(rule, known.get(rule, CrashProgress())) for rule in rules]
        first, progress = max(candidates, key=lambda each: each[1].count)
        if progress.is_reached or is_out_of_reach or loop.time() >= end:
            return first, progress
        await asyncio.sleep(_POLL_INTERVAL)


async def _out_of_reach(act: ActionContext, rules: Sequence[str]) -> list[tuple[str, str, int, int]]:
    counts = await act.context.world.fault_counts()
    rows = [row for rule in rules for row in counts.get(rule, ())]
    return [(src, dst, hit, passed) for src, dst, hit, passed in rows if why_out_of_reach(dst)]


def _pod(act: ActionContext, name: str) -> Mapping[str, Any]:
    return act.observer.object("Pod", name.removeprefix(POD)) or {}


async def _wait_until_back(act: ActionContext, name: str) -> None:
    """The pod's status still says Ready when the power returns, so only new containers count."""
    loop = asyncio.get_running_loop()
    end = loop.time() + act.time_limit(CRASH_POINT_TIMEOUT)
    while loop.time() < end and (pod := _pod(act, name)):
        has_ended = pod.get("status", {}).get("phase") in ("Succeeded", "Failed")
        if has_ended or (is_ready(pod) and not act.observer.ended.is_stale(pod)):
            return
        await act.observer.wait_change(0.1)
        await act.observer.load("Pod")
