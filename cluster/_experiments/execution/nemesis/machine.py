"""Actions on machines: power off and on, add and remove workers, cordon and drain."""

from __future__ import annotations

import asyncio

from cluster._base.errors import StatusError
from cluster._experiments.execution import membership
from cluster._experiments.execution.nemesis.action import ActionContext, ActionResult, Undo, change, join_names
from cluster._experiments.execution.nemesis.process import restart_stopped
from cluster._kubernetes.api.meta import controller_of, name_of, namespace_of
from cluster._kubernetes.client.client import Client

EVICTION_TIMEOUT = 30.0
"""Seconds after which a drain gives up on pods that are still there."""
POLL_INTERVAL = 0.1


async def poweroff(act: ActionContext) -> ActionResult:
    machines, world, holds = await act.targets("machines"), act.context.world, act.context.holds
    machine_of = {h: s.machine for h, s in (await world.host_statuses()).items() if s.machine in machines}
    hosts = tuple(machine_of)
    hits = await act.hosts_in(hosts, ("running", "paused"), "ended")
    holds.forget(name for host, _, was_up, _ in hits if was_up for name in (host, machine_of[host]))
    hold = holds.take((*machines, *hosts))
    act.since = act.context.log.now()  # or a request that left while the targets were looked up would count as in it
    act.context.switch(machines, on=False)
    for machine in machines:
        await world.poweroff(machine)

    async def undo() -> None:
        holds.release(hold)
        existing = await act.machines()
        free = [machine for machine in machines if machine in existing and machine not in holds]
        for machine in free:
            here = [host for host in hosts if machine_of[host] == machine]
            if any(host in holds for host in here):
                await restart_stopped(act.context, here)
            else:
                await world.poweron(machine)
        act.context.switch(free, on=True)

    return ActionResult(
        f"power off {act.listed(machines)}",
        (*machines, *hosts),
        (),
        act.plain_args(),
        hits=hits,
        evidence="ends",
        undo=undo,
    )


async def poweron(act: ActionContext) -> ActionResult:
    machines, world = await act.targets("machines"), act.context.world
    down = tuple(h for h, s in (await world.host_statuses()).items() if s.machine in machines and s.state == "down")
    act.context.holds.forget((*machines, *down))
    for machine in machines:
        await world.poweron(machine)
    act.context.switch(machines, on=True)
    hits = [(host, "booted", 1, 0) for host in down] or [(machine, "was on already", 0, 0) for machine in machines]
    return ActionResult(
        f"power on {act.listed(machines)}", (*machines, *down), (), act.plain_args(), hits=hits, evidence="done"
    )


async def join(act: ActionContext) -> ActionResult:
    context = act.context
    first = 1 + max((int(name.removeprefix("worker-")) for name in context.workers_ever), default=-1)
    machines = tuple(f"worker-{first + i}" for i in range(act.arg("workers")))
    await membership.add_workers(context, machines)
    hits = [(machine, "joined", 1, 0) for machine in machines]
    return ActionResult(f"join {join_names(machines)}", machines, (), act.plain_args(), hits=hits, evidence="done")


async def leave(act: ActionContext) -> ActionResult:
    """End all hosts of the worker, then delete its Node."""
    context = act.context
    machines = await act.targets("machines")
    for machine in machines:
        if not machine.startswith("worker-"):
            raise act.usage_error(f"{machine} is not a worker", "targets such as worker-0")
    for machine in machines:
        await membership.remove_worker(context, machine)
    hits = [(machine, "left", 1, 0) for machine in machines]
    return ActionResult(f"leave {join_names(machines)}", machines, (), act.plain_args(), hits=hits, evidence="done")


async def cordon(act: ActionContext) -> ActionResult:
    machines, client = await act.targets("machines"), await act.context.client()
    specs = {machine: (await client.get("Node", machine)).get("spec") or {} for machine in machines}
    hits = [change(m, not specs[m].get("unschedulable"), "cordoned", "was cordoned already") for m in machines]
    await _cordon(act, machines)
    return ActionResult(
        f"cordon {join_names(machines)}",
        machines,
        (),
        act.plain_args(),
        hits=hits,
        evidence="done",
        undo=_uncordon(act, machines),
    )


async def _cordon(act: ActionContext, machines: tuple[str, ...]) -> None:
    client = await act.context.client()
    for count, machine in enumerate(machines, 1):
        act.if_it_fails(_uncordon(act, machines[:count]))  # a write without an answer may have gone through
        act.context.wrote("Node", await client.patch("Node", machine, {"spec": {"unschedulable": True}}))


def _uncordon(act: ActionContext, machines: tuple[str, ...]) -> Undo:
    async def undo() -> None:
        client = await act.context.client()
        for machine in machines:
            try:
                act.context.wrote("Node", await client.patch("Node", machine, {"spec": {"unschedulable": None}}))
            except StatusError as error:
                if error.reason != "NotFound":
                    raise

    return undo


async def drain(act: ActionContext) -> ActionResult:
    """Cordon the machine and evict its pods, except those of DaemonSets, which would be created there again."""
    machines, client = await act.targets("machines"), await act.context.client()
    await _cordon(act, machines)
    hits = []
    for machine in machines:
        gone, left, refusal = await _evict(act, client, machine)
        kept = f"kept its pods ({refusal})" if refusal else "kept its pods"
        effect = "lost a pod" if gone else kept if left else "had no pod to evict"
        hits.append((machine, effect, gone, left))
    name = f"drain {join_names(machines)}"
    return ActionResult(name, machines, (), act.plain_args(), hits=hits, evidence="done", undo=_uncordon(act, machines))


async def _evict(act: ActionContext, client: Client, machine: str) -> tuple[int, int, str]:
    """Evicts the pods of a machine. Returns how many have gone, how many are left after EVICTION_TIMEOUT, and the
    reason of the last refusal, which names the budget."""
    loop = asyncio.get_running_loop()
    end, seen, refusal = loop.time() + EVICTION_TIMEOUT, dict[str, None](), ""
    while True:
        pods = (await client.list("Pod", fields=f"spec.nodeName={machine}"))["items"]
        pods = [p for p in pods if (controller_of(p) or {}).get("kind") != "DaemonSet"]
        if not pods or loop.time() >= end:
            return len(seen.keys() - {str(pod["metadata"]["uid"]) for pod in pods}), len(pods), refusal
        for pod in pods:
            uid = str(pod["metadata"]["uid"])
            if uid not in seen:
                try:
                    await client.evict(namespace_of(pod), name_of(pod))
                    seen[uid] = None
                except StatusError as error:
                    if error.reason == "NotFound":
                        seen[uid] = None
                    else:
                        causes = error.details.get("causes")
                        refusal = causes[0].get("message", error.message) if causes else error.message
        await act.observer.wait_change(POLL_INTERVAL)
