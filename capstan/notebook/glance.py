"""Reads the hosts and faults of a cluster for a notebook, which asks from any thread and cannot await an answer.

It sends no message to the cluster's components. They may be down, a message could count as a hit of a fault, and in a
simulated cluster it would change what the seed repeats.
"""

import asyncio
from collections.abc import Coroutine, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from capstan.connection.cluster_folder import hides_faults
from capstan.connection.context import LiveContext
from capstan.connection.loops import ThreadLoop
from capstan.connection.running_cluster import RunningCluster, connect_world
from capstan.runs.results import FaultInForce
from cluster.base.errors import StatusError, UsageError
from cluster.world.interface import HostStatus, World

PATIENCE = 3.0
"""Seconds for which a cell waits for the supervisor of a cluster of processes."""


@dataclass(frozen=True, slots=True)
class Glance:
    """What could be seen of a cluster. `problem` says why that is nothing, and `time` is that of a simulated one."""

    hosts: Mapping[str, HostStatus] = field(default_factory=dict)
    faults: Sequence[FaultInForce] = ()
    problem: str = ""
    time: float | None = None
    hides_faults: bool = False


def glance_at(cluster: RunningCluster) -> Glance:
    if not cluster.is_usable():
        return Glance()
    if not isinstance(cluster.context, LiveContext):
        return _at_once(_read_simulated(cluster.context.world))
    try:
        # The cluster's own connection belongs to a loop that may be the very one which this call holds up.
        with closing(ThreadLoop()) as loop:
            return loop.run(_ask_in_time(cluster.folder))
    except TimeoutError:
        return Glance(problem=f"its supervisor has not answered for {PATIENCE:g} s")
    except (UsageError, StatusError, OSError) as error:
        return Glance(problem=str(error))


async def _ask_in_time(where: Path) -> Glance:
    async with asyncio.timeout(PATIENCE):
        return await _ask_supervisor(where)


async def _ask_supervisor(where: Path) -> Glance:
    world = await connect_world(where)
    try:
        hosts = await world.host_statuses()
        if hides_faults(where):
            return Glance(hosts, hides_faults=True)
        return Glance(hosts, FaultInForce.all_in(await world.status()))
    finally:
        await world.close()


async def _read_simulated(world: World) -> Glance:
    return Glance(await world.host_statuses(), FaultInForce.all_in(await world.call("status")), time=world.time())


def _at_once(reading: Coroutine[Any, Any, Glance]) -> Glance:
    """Runs a coroutine that never waits, without the simulator's loop, whose turn would let the components act."""
    with closing(reading):
        try:
            reading.send(None)
        except StopIteration as done:
            found: Glance = done.value
            return found
        except RuntimeError:  # a table has changed its size under this thread
            pass
    return Glance(problem="another thread is using it")
