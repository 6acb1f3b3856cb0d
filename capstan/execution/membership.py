"""Adds and removes members of the store and workers, for scenarios, commands and the Python API alike.

The order lets an interrupted change be repeated. To add a member: the cluster's file, the process, then the store's
configuration. To remove one: the store's configuration first. So the file always lists every member that has a vote.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from capstan.execution.cluster_hosts import initial_placements
from capstan.execution.context import OBSERVER, RunContext
from capstan.execution.store_cuts import is_cut_off
from cluster.base.errors import StatusError, UsageError
from cluster.config.addresses import machine_ip
from cluster.faults.power import PowerCut
from cluster.faults.ruleset import RuleSet
from cluster.topology import masters, members, store_machines, store_spec, worker_hosts

if TYPE_CHECKING:
    from store.client.admin import AdminClient


IN_FLIGHT = 0.01
"""Seconds after which the last requests of a host that has ended have been carried out."""
_ATTEMPTS_AFTER_HEALING = 60
_WITH_ETCD = {
    "store quota": "etcd reads its quota when it starts, so use `down`, then `up --store-option quotaBytes=BYTES`",
    "store backup": "use `etcdctl snapshot save`, as docs/reference/upstream.md shows",
}


def needs_raft(engine: str, place: str) -> UsageError:
    """Returns the error for a command that only the engine raft has."""
    remedy = "it needs a cluster that was started with `up --store raft`"
    if engine == "etcd":
        remedy = _WITH_ETCD.get(place, "use etcdctl, as docs/reference/upstream.md shows")
    return UsageError(f"not possible with engine {engine}", place=place, remedy=remedy)


async def admin_of(context: RunContext, place: str) -> AdminClient:
    """Returns a client that changes the store's members. Raises UsageError for engines other than raft."""
    from store.client.admin import AdminClient  # a slow import that few commands need
    from store.client.client import StoreClient

    engine, store = context.spec.engine, await context.store()
    if engine != "raft" or not isinstance(store, StoreClient):
        raise needs_raft(engine, place)
    return AdminClient(await context.connect(OBSERVER, OBSERVER), store.router)


def free_machine(context: RunContext, member: str) -> str:
    """Returns a master without a member, else the new machine with the member's number, else ""."""
    taken = store_machines(context.spec).values()
    candidates = (*masters(context.spec), f"master-{member.rpartition('-')[2]}")
    return next((machine for machine in candidates if machine not in taken), "")


async def etcd_objection(context: RunContext, instead_of: str = "") -> str:
    """Says why etcd would refuse a new member now (its `strict-reconfig-check`), or returns ""."""
    statuses = await context.world.host_statuses()
    machines = {name: statuses[name].machine for name in context.members if name in statuses}
    rules = RuleSet(list(await context.world.rules_in_force()))
    staying = (name for name in machines if name != instead_of)
    away = [name for name in staying if statuses[name].state != "running" or is_cut_off(name, machines, rules)]
    return f"etcd would refuse a new member while it cannot reach {' and '.join(away)}" if away else ""


async def add_member(
    context: RunContext,
    admin: AdminClient,
    member: str,
    machine: str,
    *,
    within: float,
    instead_of: str = "",
    learner: bool = False,
) -> None:
    """Starts a member and lets it catch up, then gives it a vote, or that of `instead_of`. If the store refuses a new
    member, its process and data are removed again."""
    known = (await context.world.host_statuses()).get(member)
    if known is None:
        machine_ip(context.spec.subnet, machine)  # UsageError if there can be no such machine
        context.add_member(member, machine)
        await context.save()
        try:
            await context.world.start(member, machine, context.store_options(store_spec(context.spec)))
        except UsageError:
            await discard_member(context, member)
            raise
    else:
        if member not in context.members:
            context.add_member(member, known.machine)
            await context.save()
        if known.state != "running":
            await context.world.restart(member)
    context.joining.add(member)
    try:
        if not learner:
            await admin.join(member, within=within, instead_of=instead_of)
        elif not (await admin.members()).role(member):
            await admin.add(member)
    except StatusError as error:
        if known is None and error.definite and not (await admin.members()).role(member):
            await discard_member(context, member)
        raise
    finally:
        context.joining.discard(member)
    if instead_of:
        await discard_member(context, instead_of)


async def discard_member(context: RunContext, member: str) -> None:
    """Ends the process of a member that the store does not count, and deletes its data."""
    context.remove_member(member)
    await context.save()
    if member in await context.world.host_statuses():
        await context.world.remove(member)
    founders = members(replace(context.spec, stores={}))
    if set(founders).isdisjoint(context.members):  # else every client knows a member that is still there
        context.connected_store = None
        await _rescue_apiservers(context)


async def _rescue_apiservers(context: RunContext) -> None:
    """Boots apiservers anew that no longer reach the store.

    An apiserver learns of new members from those that it knows, about once a second while it has requests. So if
    all that it knew leave within a moment, or while it is idle, there is none left to ask."""
    hosts = await context.world.host_statuses()
    for placed in initial_placements(context):
        if placed.component == "apiserver" and placed.name in hosts and hosts[placed.name].state == "running":
            client = context.api_client(await context.connect(OBSERVER, OBSERVER), (placed.name,))
            try:
                await client.get("Namespace", "default")
            except StatusError as error:  # one that a fault keeps from a present member is left as it is
                asked = set(error.details.get("asked", ()))
                if error.reason == "Timeout" and asked.isdisjoint(context.members):
                    await context.boot_anew(context.for_this_run(placed))


async def add_workers(context: RunContext, machines: Sequence[str]) -> list[str]:
    """Starts the hosts of new workers, and returns their names. The nodes get Ready a moment later."""
    for machine in machines:
        context.spec.check_worker(machine)
    context.left_nodes.difference_update(machines)
    if context.environment.certify is not None:
        context.environment.certify(machines)
    hosts = [p for machine in machines for p in worker_hosts(context.spec, machine, context.environment.folders)]
    await asyncio.gather(*(context.world.start(p.name, p.machine, p.spec) for p in map(context.for_this_run, hosts)))
    for machine in machines:
        context.add_worker(machine)
    await context.save()
    return [host.name for host in hosts]


async def remove_worker(context: RunContext, machine: str) -> None:
    """Ends all hosts and containers of a worker for good, then deletes its Node."""
    hosts = [name for name, status in (await context.world.host_statuses()).items() if status.machine == machine]
    context.switch([machine], on=False)
    await context.world.poweroff(machine, PowerCut("kept"))
    for host in hosts:
        await context.world.remove(host)
    context.remove_worker(machine)
    await context.save()
    if context.environment.spec is not None:
        # On a stopped cluster, the kubelet may have booted in this very instant. Its registration would then arrive
        # after the deletion, and bring the Node back.
        await asyncio.sleep(IN_FLIGHT)
    context.left_nodes.add(machine)
    await _delete_node(context, machine)


async def _delete_node(context: RunContext, machine: str) -> None:
    try:
        context.wrote("Node", await (await context.client()).delete("Node", machine))
    except StatusError as error:
        if error.reason != "NotFound":
            raise
    context.left_nodes.discard(machine)


async def delete_left_nodes(context: RunContext) -> None:
    """Deletes the Nodes of workers that have left while a fault kept the API away. They would never be Ready again."""
    for _ in range(_ATTEMPTS_AFTER_HEALING):
        with suppress(StatusError):
            for machine in sorted(context.left_nodes):
                await _delete_node(context, machine)
            return
        await asyncio.sleep(1)
