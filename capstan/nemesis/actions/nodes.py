"""The faults that a node's kubelet takes part in: an orderly shutdown, and a container runtime that fails."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.scenario.actions import GRACEFUL
from cluster.api.shutdown_settings import WHOLE, shutdown_periods
from cluster.config.cluster_names import split
from cluster.config.node_hosts import kubelet_of
from cluster.faults.rules import NodeShutdown, RuntimeFault

_POLL_INTERVAL = 0.1
_RUNTIME_WORDS = {"down": "is down", "hang": "hangs"}


def is_node(act: ActionContext, machine: str) -> bool:
    if machine.startswith("master-"):
        return act.context.spec.master_nodes and int(machine.removeprefix("master-")) < act.context.spec.masters
    return split(machine)[1].startswith("worker-")


async def runtime(act: ActionContext) -> ActionResult:
    machines, way = await act.targets("machines"), act.arg("way")
    if other := next((machine for machine in machines if not is_node(act, machine)), ""):
        raise act.usage_error(f"{other} is no node, and so has no container runtime", "targets such as worker-0")
    rules = await act.install_rules([RuntimeFault(src=machines, way=way)])
    name = f"the container runtime of {act.listed(machines)} {_RUNTIME_WORDS[way]}"
    return ActionResult(name, machines, (), act.plain_args(), rules, undo=act.undo_rules(rules))


def is_graceful(act: ActionContext) -> bool:
    return act.step.args.get("way") == GRACEFUL


def shutdown_name(act: ActionContext, verb: str, machines: Sequence[str]) -> str:
    """Says so if the kubelets have Kubernetes' default, with which they end no pod before a shutdown.

    It also says so if a master has no kubelet to end its programs."""
    if any(machine.startswith("master-") and not is_node(act, machine) for machine in machines):
        return f"{verb} {act.listed(machines)}, where no kubelet ends the programs first"
    is_unprepared = any(is_node(act, machine) for machine in machines) and not _longest_delay(act)
    return f"{verb} {act.listed(machines)}" + (f" without a {WHOLE}" if is_unprepared else "")


def _longest_delay(act: ActionContext) -> float:
    return float(sum(period.seconds for period in shutdown_periods(act.context.spec.kubelet)))


async def shut_down(act: ActionContext, machines: Sequence[str], end: Callable[[str], Awaitable[None]]) -> None:
    """Announces a shutdown, and has each machine ended as soon as its kubelet allows that, as logind does."""
    began, nodes = act.context.log.now(), [machine for machine in machines if is_node(act, machine)]
    limit = _longest_delay(act)
    if not limit:
        nodes = []
    limit += act.context.spec.timing.pod_sync
    act.context.hub.deadline += limit  # a run has planned no time for this
    ids = await act.install_rules([NodeShutdown(src=(node,)) for node in nodes], longer=limit) if nodes else ()
    rules = dict(zip(nodes, ids, strict=True))

    async def end_when_allowed(machine: str) -> None:
        while machine in rules and act.context.log.now() < began + limit:
            if not await _holds_lock(act, machine, rules[machine]):
                break
            await asyncio.sleep(_POLL_INTERVAL)
        await end(machine)

    try:
        await asyncio.gather(*map(end_when_allowed, machines))
    finally:
        await act.undo_rules(ids)()
    act.since = began


async def _holds_lock(act: ActionContext, machine: str, rule: str) -> bool:
    """A kubelet's lock ends with its process, and one that is paused keeps it."""
    world, (cluster, node) = act.context.world, split(machine)
    name = f"{cluster}.{kubelet_of(node)}" if cluster else kubelet_of(node)
    kubelet = (await world.host_statuses()).get(name)
    if kubelet is None or kubelet.state == "down":
        return False
    return not (await world.fault_counts()).get(rule)
