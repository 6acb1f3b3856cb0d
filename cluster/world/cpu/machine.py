"""Runs a machine's `CpuScheduler` in true time. Like a kernel, it goes on while the kubelet is paused or dead.

It has a timer only while jobs are under way, or a shortage has yet to end. Containers are named by their ids.
"""

import asyncio
import math
from collections.abc import Callable, Mapping
from contextvars import Context
from dataclasses import dataclass

from cluster.journal.decisions.values import Decision
from cluster.world.cpu.scheduler import Cgroup, CpuScheduler, Job
from cluster.world.cpu.shortage import Shortage
from cluster.world.host import Host

PROBE_COST = 0.001
"""The most seconds of CPU that the answer to a probe takes."""


@dataclass(frozen=True, slots=True)
class Server:
    """A container in which a request takes `cost` seconds of CPU."""

    cost: float
    shortage: Shortage


class MachineCpu:
    def __init__(self, true_time: Callable[[], float]) -> None:
        self._now = true_time
        self._scheduler = CpuScheduler(math.inf)
        self._record: Callable[[Decision], None] = lambda decision: None
        self._groups: dict[str, Cgroup] = {}
        self.servers: dict[str, Server] = {}
        self._hogs: dict[str, tuple[str, ...]] = {}
        self._answers: dict[Job, asyncio.Future[bool]] = {}
        self._timer: asyncio.TimerHandle | None = None

    def attach(self, cores: float, record: Callable[[Decision], None]) -> None:
        """A kubelet that starts states the node's size, and lends its journal."""
        self._scheduler.cores = max(cores, 0.001)
        self._record = record

    def add(self, id: str, group: Cgroup, server: Server | None) -> None:
        self._groups[id] = group
        if server is not None:
            self.servers[id] = server

    def resize(self, id: str, request: float, limit: float) -> None:
        if group := self._groups.get(id):
            self._advance()
            group.request, group.limit = request, limit
            self._plan()

    def set_faults(self, id: str, hogs: Mapping[str, float], *, is_paused: bool) -> None:
        """Replaces the faults on a container's CPU.

        `hogs` has cores by the ids of their rules."""
        if group := self._groups.get(id):
            self._advance()
            group.is_paused = is_paused
            self._hogs[id] = tuple(hogs)
            self._scheduler.set_hog(group, sum(hogs.values()))
            self._plan()

    def remove(self, id: str) -> None:
        group = self._groups.get(id)
        if group is not None and (group.queue or group.hog):
            self._advance()
            self._answer(group.queue, is_served=False)
            group.queue, group.hog = [], 0.0
            self._plan()
        self._groups.pop(id, None)
        self._hogs.pop(id, None)
        if (server := self.servers.pop(id, None)) and (decision := server.shortage.end()):
            self._record(decision)

    def keep_only(self, *ids: str) -> None:
        for id in [id for id in self._groups if id not in ids]:
            self.remove(id)

    def used(self) -> dict[str, float]:
        """Returns the seconds of CPU that each container's jobs and hogs have got."""
        self._update()
        return {id: group.used for id, group in self._groups.items()}

    async def serve(self, id: str, most: float = math.inf) -> bool:
        """Waits until a request has had its CPU. Returns False if the queue is full, or the container ends first.

        A caller that gives up leaves its job in the queue, since a server learns of that only when it answers."""
        if id not in self.servers:
            return True
        self._advance()
        job = self._scheduler.submit(self._groups[id], min(self.servers[id].cost, most))
        self._plan()
        if job is None:
            return False
        self._answers[job] = asyncio.get_running_loop().create_future()
        return await self._answers[job]

    async def serve_probe(self, id: str) -> bool:
        is_served = False
        try:
            is_served = await self.serve(id, PROBE_COST)
        finally:
            if not is_served and id in self.servers:
                self.servers[id].shortage.has_failed_probe = True
        return is_served

    def has_failed_probe(self, id: str) -> bool:
        """Returns whether the container's present shortage has cost it a probe."""
        server = self.servers.get(id)
        return server is not None and server.shortage.has_failed_probe and server.shortage.ends_at < math.inf

    def _update(self) -> None:
        self._advance()
        self._plan()

    def _advance(self) -> None:
        self._answer(self._scheduler.advance(self._now()), is_served=True)

    def _answer(self, jobs: list[Job], *, is_served: bool) -> None:
        for answer in map(self._answers.pop, jobs):
            if not answer.done():
                answer.set_result(is_served)

    def _plan(self) -> None:
        """Records what has changed, and sets the timer."""
        due = self._scheduler.next_event()
        on_node = list(dict.fromkeys(rule for rules in self._hogs.values() for rule in rules))
        for id, server in self.servers.items():
            if decision := server.shortage.observe(self._groups[id], self._now(), self._hogs.get(id, ()), on_node):
                self._record(decision)
            due = min(due, server.shortage.ends_at)
        if self._timer is not None:
            self._timer.cancel()
        if due < math.inf:
            # In an empty context the timer belongs to no host, so no fault of a host stops or skews it.
            self._timer = asyncio.get_running_loop().call_at(due, self._update, context=Context())


def cpu_of(host: Host) -> MachineCpu | None:
    """Returns None among real processes."""
    return host.cpu if isinstance(host.cpu, MachineCpu) else None
