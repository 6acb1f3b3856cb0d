"""Ends a node's pods before its machine shuts down (pkg/kubelet/nodeshutdown).

The rule `NodeShutdown` stands for logind's announcement, and its count for the release of the kubelet's lock.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from cluster.api.shutdown_settings import ShutdownPeriod
from cluster.faults.node_rules import count_hit, node_rules
from cluster.faults.rules import NodeShutdown
from cluster.journal.decisions.values import Decision, Earlier, Struck, record
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import TERMINATED, Object, PodFailure
from nodes.kubelet.pods import PodManager
from nodes.kubelet.podstate import TERMINAL, grace_seconds

if TYPE_CHECKING:
    from nodes.kubelet.podworker import PodWorker
    from nodes.kubelet.static_pods.program import Program

_MESSAGE = "Pod was terminated in response to imminent node shutdown."
_LOOKS_IN_A_SYNC = 10


def period_of(pod: Object, periods: Sequence[ShutdownPeriod]) -> ShutdownPeriod:
    """A pod below the lowest priority belongs to the first period."""
    priority = pod["spec"].get("priority") or 0
    return next((period for period in reversed(periods) if period.priority <= priority), periods[0])


class ShutdownManager:
    """`report` has the node's status written at once. `programs` returns the static pods of a master."""

    def __init__(
        self,
        context: KubeletContext,
        pods: PodManager,
        report: Callable[[], None],
        programs: Callable[[], Sequence[Program]] = tuple,
    ) -> None:
        self._context, self._pods, self._report, self._programs = context, pods, report, programs
        self._subject = f"Node/{context.config.node}"
        # A kubelet that starts after the announcement has missed it, and holds no lock that would delay the shutdown.
        self._known = {rule.id for rule in node_rules(context.host, NodeShutdown)}

    def follow_rules(self) -> None:
        context, rules = self._context, node_rules(self._context.host, NodeShutdown)
        if context.is_shutting_down and not rules:
            context.is_shutting_down = False
            context.emit(context.node, "Normal", "Shutdown", "Shutdown manager detected shutdown cancellation")
        for rule in rules:
            if rule.id not in self._known:
                self._known.add(rule.id)
                context.spawn(self._shut_down(rule))

    async def _shut_down(self, rule: NodeShutdown) -> None:
        context, periods = self._context, self._context.settings.shutdown
        context.is_shutting_down = True
        context.host.mark("node-shutting-down")
        context.emit(context.node, "Normal", "Shutdown", "Shutdown manager detected shutdown event")
        record(context.host, Decision(self._subject, "node-shutdown", {}, (Struck(rule.id),)))
        self._report()
        active = [worker for worker in self._pods.workers() if worker.phase not in TERMINAL]
        for period in periods:
            workers = [worker for worker in active if period_of(worker.pod, periods) is period]
            programs = [program for program in self._programs() if period_of(program.pod, periods) is period]
            stops = [context.spawn(self._end_program(program, period)) for program in programs]
            await self._end_pods(workers, period)
            await asyncio.gather(*stops)
        # The last reports race with the end of the machine's services, which takes about as long.
        await asyncio.sleep(context.config.timing.pod_sync)
        count_hit(context.host, rule, "ended its pods")

    async def _end_program(self, program: Program, period: ShutdownPeriod) -> None:
        # A signal takes a moment through the runtime. In that time the master's own apiserver stores the node's status.
        await asyncio.sleep(self._context.config.timing.pod_sync / _LOOKS_IN_A_SYNC)
        await program.shut_down(period.seconds, Earlier("", self._subject, "node-shutdown"))

    async def _end_pods(self, workers: Sequence[PodWorker], period: ShutdownPeriod) -> None:
        for worker in workers:
            if worker.phase not in TERMINAL and not worker.facts.evicted:
                self._end_pod(worker, period)
        pause = self._context.config.timing.pod_sync / _LOOKS_IN_A_SYNC
        with suppress(TimeoutError):
            async with asyncio.timeout(period.seconds):
                while any(worker.phase not in TERMINAL for worker in workers):  # noqa: ASYNC110 - a few looks are enough
                    await asyncio.sleep(pause)

    def _end_pod(self, worker: PodWorker, period: ShutdownPeriod) -> None:
        grace = min(grace_seconds(worker.pod), period.seconds)
        facts = {"priority": worker.pod["spec"].get("priority") or 0, "grace": grace}
        because = Earlier("", self._subject, "node-shutdown")
        worker.log.note(Decision(worker.log.decide.subject, "pod-shut-down", facts, (because,)))
        worker.facts = replace(worker.facts, evicted=PodFailure(TERMINATED, _MESSAGE, grace, is_disruption=True))
        worker.schedule_sync()
