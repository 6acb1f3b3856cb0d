"""Measures the node's pods at each interval, keeps the node's conditions, and evicts."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from cluster.api import meta, quantity
from cluster.api.kubelet_settings import MEMORY, STORAGE, Threshold
from cluster.api.shutdown_settings import SHUTDOWN_FIELDS
from cluster.journal.decisions.values import Decision, Earlier, Trigger, record
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.eviction.pressure import CONDITIONS, next_pressure
from nodes.kubelet.eviction.victims import PodUsage, empty_dirs, first_victim, for_pressure, for_storage_limit
from nodes.kubelet.observed_state import PodFailure
from nodes.kubelet.pod_timers import sleep_until_tick
from nodes.kubelet.pods import PodManager
from nodes.kubelet.podstate import TERMINAL
from nodes.runtime.interface import Container, ContainerKey, RuntimeFailure, Volume

if TYPE_CHECKING:
    from nodes.kubelet.podworker import PodWorker

_TRANSITION, _CLEANUP_POLL = 30, 0.1
"""Kubernetes' 5 minutes and 1 second, counted in intervals of 10 seconds so that they follow the profile."""
_CLEANUP_TIMEOUT = 30.0

Measured = Mapping["PodWorker", PodUsage]


class EvictionManager:
    def __init__(self, context: KubeletContext, pods: PodManager) -> None:
        self._context = context
        self._pods = pods
        self._settings = context.settings
        self._interval = context.config.timing.volume_measure
        self._subject = f"Node/{context.config.node}"

    async def run(self) -> None:
        context = self._context
        origin = context.started_at
        while True:
            if not context.pressure.conditions and not context.config.settings.keys() - SHUTDOWN_FIELDS:
                await context.runtime.wait_for_use()
            await sleep_until_tick(context.host.clock, origin, self._interval)
            await context.runtime_health.wait_usable()
            with suppress(RuntimeFailure):  # the next interval measures again
                while evicted := self._synchronize(await self._measure()):
                    await self._wait_for_cleanup(evicted)
                    origin = context.host.clock.monotonic()

    def report_node_oom(self, victim: Container) -> None:
        """Says that the kernel has killed a container because the node's memory was full."""
        context, largest = self._context, ContainerKey.parse(victim.node_oom)
        for worker in self._pods.workers():
            if worker.uid == largest.pod:
                facts = {"largest": meta.name_of(worker.pod)}
                record(context.host, Decision(self._subject, "node-oom", facts, self._causes(worker, MEMORY)))
        # With a reserve it is the pods' cgroup that fills, and Kubernetes reports only the whole machine.
        if self._settings.room[MEMORY] == quantity.bytes_of(context.config.capacity[MEMORY]):
            message = f"System OOM encountered, victim process: {victim.key.name}"
            context.emit(context.node, "Warning", "SystemOOM", message)

    async def _measure(self) -> Measured:
        runtime, store = self._context.runtime, self._context.volume_store
        workers = [each for each in self._pods.workers() if each.phase not in TERMINAL]
        if not workers:
            return {}
        stats = await runtime.eviction_stats()
        containers: dict[str, dict[str, dict[str, int]]] = {}
        for key, used in stats.memory.items():
            containers.setdefault(key.pod, {})[key.name] = {MEMORY: used, STORAGE: stats.written.get(key, 0)}
        measured = {}
        for worker in workers:
            uid, names = worker.uid, empty_dirs(worker.pod)
            volumes = {name: await store.used(uid, Volume(name)) + stats.volumes.get((uid, name), 0) for name in names}
            measured[worker] = PodUsage(worker.pod, containers.get(uid, {}), volumes, bool(worker.facts.ip))
        return measured

    def _synchronize(self, measured: Measured) -> list[PodWorker]:
        """Returns the pods that it has evicted."""
        room = self._settings.room
        left = {name: room[name] - sum(u.total(name) for u in measured.values()) for name in CONDITIONS}
        self._update_pressure(measured, left)
        candidates = {worker: usage for worker, usage in measured.items() if _can_be_evicted(worker)}
        evicted = self._enforce_storage_limits(candidates)
        if evicted or not self._context.pressure.due:
            return evicted
        threshold = self._context.pressure.due[0]
        return self._reclaim(candidates, threshold, threshold.available(left))

    def _update_pressure(self, measured: Measured, left: Mapping[str, int]) -> None:
        context, settings, before = self._context, self._settings, self._context.pressure
        period = _TRANSITION * self._interval if settings.transition_period is None else settings.transition_period
        context.pressure = next_pressure(before, settings.thresholds, left, period, context.instant().mono)
        for threshold in context.pressure.met_since:
            if threshold not in before.met_since:
                self._record_met(measured, threshold, threshold.available(left))

    def _record_met(self, measured: Measured, threshold: Threshold, available: int) -> None:
        resource = threshold.resource
        largest = max(measured, key=lambda each: measured[each].total(resource) - measured[each].request(resource))
        facts = {
            "condition": CONDITIONS[resource],
            "resource": resource,
            "available": available,
            "least": threshold.least,
            "largest": meta.name_of(largest.pod),
        }
        record(self._context.host, Decision(self._subject, "threshold-met", facts, self._causes(largest, resource)))

    def _causes(self, largest: PodWorker, resource: str) -> tuple[Trigger, ...]:
        """A stress in any pod has helped to fill the node, even if another pod uses more."""
        others = (each for each in self._pods.workers() if each is not largest and each.phase not in TERMINAL)
        stresses = (trigger for each in others for trigger in each.log.decide.stresses(resource))
        return (*stresses, *largest.log.decide.use_of(resource))

    def _enforce_storage_limits(self, candidates: Measured) -> list[PodWorker]:
        evicted = []
        for worker, usage in candidates.items():
            if failure := for_storage_limit(usage):
                decide = worker.log.decide
                worker.log.note(Decision(decide.subject, "pod-over-storage-limit", {}, decide.use_of(STORAGE)))
                self._evict(worker, failure)
                evicted.append(worker)
        return evicted

    def _reclaim(self, candidates: Measured, threshold: Threshold, available: int) -> list[PodWorker]:
        context, resource = self._context, threshold.resource
        context.emit(context.node, "Warning", "EvictionThresholdMet", f"Attempting to reclaim {resource}")
        victim = first_victim(candidates.values(), resource)
        if victim is None:
            return []
        worker = next(worker for worker, usage in candidates.items() if usage is victim)
        facts = {"resource": resource, "used": victim.total(resource), "request": victim.request(resource)}
        because = Earlier("", self._subject, "threshold-met", {"resource": resource})
        worker.log.note(Decision(worker.log.decide.subject, "pod-evicted-for-pressure", facts, (because,)))
        self._evict(worker, for_pressure(victim, threshold, available, self._settings.max_pod_grace))
        return [worker]

    def _evict(self, worker: PodWorker, failure: PodFailure) -> None:
        self._context.emit(worker.pod, "Warning", failure.reason, failure.message)
        worker.facts = replace(worker.facts, evicted=failure)
        worker.schedule_sync()

    async def _wait_for_cleanup(self, evicted: Sequence[PodWorker]) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(self._settings.max_pod_grace + _CLEANUP_TIMEOUT):
                while any(worker.phase not in TERMINAL for worker in evicted):  # noqa: ASYNC110 - Kubernetes polls too
                    await asyncio.sleep(_CLEANUP_POLL * self._interval)


def _can_be_evicted(worker: PodWorker) -> bool:
    return worker.phase not in TERMINAL and not worker.facts.evicted and not worker.facts.rejected
