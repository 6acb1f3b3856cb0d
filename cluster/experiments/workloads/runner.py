"""Runs the clients of a scenario's workloads from the steady state to the end of the run."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Any

from cluster.errors import StatusError, UsageError
from cluster.experiments.context import CLIENTS, RunContext
from cluster.experiments.observer import Observer
from cluster.experiments.targets import TargetResolver
from cluster.experiments.workloads.client import WorkloadClient, plain_name
from cluster.experiments.workloads.registry import find_workload
from cluster.scenario.model import Workload
from cluster.world.host import Address


class WorkloadRunner:
    """`machines`: the machine of each client."""

    def __init__(self, context: RunContext) -> None:
        self.context = context
        self.machines: dict[Address, str] = {}
        self._types = [find_workload(w, context.scenario, context.environment.name) for w in context.scenario.workloads]
        self.asks_pods = any(type.asks_pods for type in self._types)
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        """Start all clients. UsageError if `at` of a workload names a machine that does not exist."""
        resolver = TargetResolver(Observer(self.context))
        for index, (workload, type) in enumerate(zip(self.context.scenario.workloads, self._types, strict=True)):
            sites = await self._sites(workload, resolver)
            shared: dict[str, Any] = {}
            for number in range(workload.clients):
                label = workload.name or (workload.type if index == 0 else f"{workload.type}-{index}")
                name, site = f"{plain_name(label)}-client-{number}", sites[number % len(sites)] if sites else ""
                rpc = await self.context.connect(name, site or CLIENTS)
                self.machines[name] = site or CLIENTS
                rng = self.context.rng(f"workload/{name}")
                serial = len(self._tasks)
                client = WorkloadClient(self.context, workload, number, name, site, serial, rpc, rng, shared)
                task = asyncio.get_running_loop().create_task(type.run_client(client), name=name)
                task.add_done_callback(self._on_done)
                self._tasks.append(task)

    async def _sites(self, workload: Workload, resolver: TargetResolver) -> tuple[str, ...]:
        if not workload.at:
            return ()
        try:
            return await resolver.resolve(workload.at, self.context.rng("sites"), "machines")
        except UsageError as error:
            raise UsageError(error.args[0], place=workload.place, remedy=error.remedy) from None

    def _on_done(self, task: asyncio.Task[None]) -> None:
        """A client ends only when it is cancelled. Any other end is a bug, which is reported as the run's problem."""
        if not task.cancelled() and (error := task.exception()) is not None:
            log = self.context.log
            log.problem = log.problem or f"client {task.get_name()}: {type(error).__name__}: {error}"

    async def stop(self) -> None:
        """Cancel all clients. Operations that have no answer yet stay unknown."""
        tasks, self._tasks = self._tasks, []
        for task in tasks:
            task.cancel()
        for task in tasks:
            with suppress(asyncio.CancelledError, StatusError, UsageError):
                await task
