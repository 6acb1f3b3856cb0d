"""Faults on a running cluster follow one rule: each has an ID, is listed, and ends when its time is over or on `heal`.

Its world keeps the list (`cluster/faults/held`), and `custody.py` puts faults there.
"""

import asyncio
from collections.abc import Awaitable, Iterator, Sequence

from capstan.connection.cluster_folder import hides_faults
from capstan.connection.context import LiveContext
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.context import RunContext
from capstan.nemesis.cordons import lift
from capstan.nemesis.live.fault_list import Row, spec_of
from capstan.nemesis.named_faults import UNDO_TIMEOUT
from capstan.simulation.noting import note_boot
from cluster.base.chance import new_random
from cluster.base.errors import StatusError, UsageError
from cluster.base.units import format_duration
from cluster.config.cluster_names import split
from cluster.config.name_ranges import listed
from cluster.faults.held.listing import by_fault, faults_in
from cluster.world.choices import HEAL, TIME, Choice, Moment
from cluster.world.interface import World


def lasts_no_time(option: str) -> UsageError:
    return UsageError(
        "a fault must last longer than 0s", place=option, remedy="such as 5s; without it, it lasts until healed"
    )


def new_seed() -> int:
    """Draws the seed of one strike. With the same one, a second `flip` would repair the first."""
    return new_random().randrange(1_000_000)


def describe(row: Row) -> str:
    """Says what a fault that is no rule does, without its targets."""
    if "offset" not in row:
        return str(row["type"])
    if spec_of(row).holds == "skewed":
        return f"clock {'-' if row['offset'] < 0 else '+'}{format_duration(abs(row['offset']))}"
    return f"clock at {row['rate']:g} times true time"


def _world_of(cluster: RunningCluster) -> World:
    return cluster.world if cluster.has_folder else cluster.context.world


def refuse_in_gym(cluster: RunningCluster) -> None:
    if cluster.has_folder and hides_faults(cluster.folder):
        raise UsageError("faults are hidden during a round of the gym", remedy="`gym give-up` ends it", status=1)


async def heal_by_id(cluster: RunningCluster, ids: Sequence[str]) -> None:
    """Ends the faults with these IDs. Raises UsageError, and ends none, if one of them is not in force."""
    status = await _world_of(cluster).call("status")
    rows = {row["id"]: row for row in status["rules"]} | {id: {"id": id} for id in by_fault(status["rules"])}
    if any(id not in rows for id in ids):
        refuse_in_gym(cluster)
        rows |= {row["id"]: row for row in status.get("held", ())}
    if missing := [id for id in ids if id not in rows]:
        raise not_in_force(missing[0], list(by_fault(faults_in(status))))
    for id in ids:
        await heal_row(cluster, rows[id])


def not_in_force(id: str, ids: Sequence[str]) -> UsageError:
    remedy = "`heal --all` ends all" if id == "all" else f"one of {listed(ids)}" if ids else "there is none at all"
    return UsageError(f"no fault {id!r} is in force", remedy=remedy, status=1)


async def heal_row(cluster: RunningCluster, row: Row) -> None:
    """Ends a listed fault, also one that needs a client and whose own client has been killed."""
    spec = spec_of(row)
    is_orphan = spec.is_stored and not row["attended"]
    if is_orphan:
        assert cluster.has_folder  # a simulated cluster ends with its only client
        async with asyncio.timeout(UNDO_TIMEOUT):
            end = {"alarmed": _end_alarm, "cordoned": _end_cordon, "tainted": _end_taint}[spec.holds]
            await end(cluster, row)
    await _world_of(cluster).call("heal", id=row["id"], undone=is_orphan)


def _places(running: RunningCluster, row: Row) -> Iterator[tuple[RunContext, str]]:
    """Yields the context and the plain name of each target, except those in a cluster that has left the federation."""
    hub = LiveContext(running)
    for cluster, name in map(split, row["src"]):
        if not cluster or cluster in hub.member_names:
            yield hub.in_cluster(cluster), name


async def _end_alarm(running: RunningCluster, row: Row) -> None:
    from capstan.nemesis.actions.store import clear_alarm

    for context, _ in _places(running, row):
        await clear_alarm(context)


async def _end_cordon(running: RunningCluster, row: Row) -> None:
    from capstan.nemesis.actions.machine import uncordon

    for context, name in _places(running, row):
        if "holder" in row:
            await uncordon(context, [name], row["holder"])
        elif name in context.workers:  # an earlier release has begun the fault, and has not noted whose cordon it is
            await lift(await context.client(), name)


async def _end_taint(running: RunningCluster, row: Row) -> None:
    from capstan.nemesis.actions.taints import untaint

    for context, name in _places(running, row):
        await untaint(context, [name], row["holder"])


async def heal_everything(cluster: RunningCluster) -> Sequence[str]:
    """Ends all faults, and boots the hosts that have ended by themselves. Returns the faults' IDs and those hosts.

    A fault that cannot be ended does not keep the others in force. Its error is raised at the end."""
    refuse_in_gym(cluster)
    world, errors = _world_of(cluster), list[Exception]()
    chosen = await heal_choices(world)
    status, hosts = await world.call("status"), await world.host_statuses()

    async def attempt(work: Awaitable[object]) -> None:
        try:
            await work
        except (StatusError, UsageError, OSError) as error:
            errors.append(error)

    rows = faults_in(status)
    held = {name for row in rows for name in row.get("hosts", ())}
    ended = [name for name, host in hosts.items() if host.state == "down" and name not in held]
    for row in rows:
        if not spec_of(row).is_stored:
            await attempt(heal_row(cluster, row))
    for name in ended:
        await attempt(world.call("revive", name=name))
        note_boot(world, name)
    # These come last, because they need the API. A cordon cannot end before the alarm, which refuses its write.
    stored = [row for row in rows if spec_of(row).is_stored]
    for row in sorted(stored, key=lambda row: spec_of(row).holds != "alarmed"):
        await attempt(heal_row(cluster, row))
    if errors:
        raise errors[0]
    return [*chosen, *by_fault(rows), *ended]


async def heal_choices(world: World) -> list[str]:
    """Ends the choices that are in force in a simulated cluster, and returns their IDs."""
    ids = [each["id"] for each in (await world.call("status")).get("choices", ())]
    if ids:
        await world.call("choose", choice=Choice(HEAL, Moment(TIME)))
    return ids
