"""Actions on machines: add and remove workers, cordon and drain."""

import asyncio
from collections.abc import Sequence
from functools import partial

from capstan.execution import membership
from capstan.execution.context import RunContext
from capstan.history.fault_record import Eviction
from capstan.nemesis.actions.action import ActionContext, ActionResult, change, join_names
from capstan.nemesis.actions.evictions import Evictor, current, watches_budgets
from cluster.api.meta import Object, controller_of, name_of, uid_of
from cluster.api.views import is_mirror_pod, pod_terminal
from cluster.base.errors import StatusError

EVICTION_TIMEOUT = 30.0
"""Seconds after which a drain gives up on pods that are still there, unless its entry has `within`."""
POLL_INTERVAL = 0.1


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
    holder = await _cordon(act, machines)
    return ActionResult(
        f"cordon {join_names(machines)}",
        machines,
        (),
        act.plain_args(),
        hits=hits,
        evidence="done",
        undo=partial(uncordon, act.context, machines, holder),
        holder=holder,
        is_stored=True,
    )


def new_holder(act: ActionContext) -> str:
    """The time tells apart two programs with one seed, and the number two entries that begin at once."""
    return f"{act.context.world.time():.6f}-{act.rng.getrandbits(32):08x}"


async def _cordon(act: ActionContext, machines: tuple[str, ...]) -> str:
    """Cordons the nodes, and returns the holder that `uncordon` needs."""
    context, client = act.context, await act.context.client()
    holder = new_holder(act)
    await act.before_storing(machines, holder)
    for count, machine in enumerate(machines, 1):
        # A write without an answer may have gone through.
        act.if_it_fails(partial(uncordon, context, machines[:count], holder))
        seen = act.observer.object("Node", machine, "")
        if node := await context.cordons.cordon(client, machine, holder, seen):
            context.wrote("Node", node)
    return holder


async def uncordon(context: RunContext, machines: Sequence[str], holder: str) -> None:
    """Ends one fault's cordon. A node stays cordoned if the user had cordoned it before, or another fault holds it."""
    client = await context.client()
    for machine in machines:
        try:
            if node := await context.cordons.uncordon(client, machine, holder):
                context.wrote("Node", node)
        except StatusError as error:
            if error.reason != "NotFound":
                raise


async def drain(act: ActionContext) -> ActionResult:
    """Cordon the machine and evict its pods, except mirror pods and those of DaemonSets, which would come again."""
    machines, client = await act.targets("machines"), await act.context.client()
    holder = await _cordon(act, machines)
    hits, evictions = [], list[Eviction]()
    for machine in machines:
        evictor = Evictor(client)
        left = await _empty(act, evictor, machine)
        gone = len(evictor.accepted - left)
        kept = f"kept its pods ({evictor.refusal})" if evictor.refusal else "kept its pods"
        hits.append((machine, "lost a pod" if gone else kept if left else "had no pod to evict", gone, len(left)))
        evictions += await evictor.outcomes()
    return ActionResult(
        f"drain {join_names(machines)}",
        machines,
        (),
        act.plain_args(),
        hits=hits,
        evidence="done",
        undo=partial(uncordon, act.context, machines, holder),
        evictions=tuple(evictions),
        holder=holder,
        is_stored=True,
    )


async def _empty(act: ActionContext, evictor: Evictor, machine: str) -> set[str]:
    """Evicts the pods of a machine, and returns the uids of those that are still there at the time limit."""
    loop, client = asyncio.get_running_loop(), await act.context.client()
    end = loop.time() + act.time_limit(EVICTION_TIMEOUT)
    while True:
        pods = (await client.list("Pod", fields=f"spec.nodeName={machine}"))["items"]
        pods = [p for p in pods if (controller_of(p) or {}).get("kind") != "DaemonSet" and not is_mirror_pod(p)]
        if act.arg("keepFinished"):
            pods = [pod for pod in pods if not pod_terminal(pod)]
        evictor.keep_only(pods)
        if not pods or loop.time() >= end:
            return set(map(uid_of, pods))
        if watches_budgets(act):
            await evictor.ask_on_changes(act.observer, pods, end)
            await _until_gone(act, pods, end)
            await asyncio.sleep(POLL_INTERVAL)
        else:
            for pod in pods:
                await evictor.ask(pod)
            await act.observer.wait_change(POLL_INTERVAL)


async def _until_gone(act: ActionContext, pods: Sequence[Object], end: float) -> None:
    loop = asyncio.get_running_loop()
    for pod in pods:
        while current(act.observer, pod) and loop.time() < end:
            await act.observer.wait_change(end - loop.time(), [("Pod", name_of(pod))])
