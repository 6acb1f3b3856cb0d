"""The pods of this node: a worker for each, which gets the events of the watch and of the runtime."""

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from cluster.api import meta
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import Object
from nodes.kubelet.podstate import LEAST_GRACE
from nodes.runtime.interface import Container, RuntimeFailure

if TYPE_CHECKING:
    from nodes.kubelet.podworker import PodWorker

_ORPHAN_RETRY = 1.0
"""Seconds between attempts to remove the containers of a pod that is gone."""


class PodManager:
    """Pods are known by their uid, because a new pod may have the name of a deleted one."""

    def __init__(self, context: KubeletContext) -> None:
        self._context = context
        self._workers: dict[str, PodWorker] = {}
        self._found: dict[str, list[Container]] = {}
        self._orphan_exited = asyncio.Event()
        self._unseen_exits: list[Container] = []
        context.runtime_health.on_change.append(self._follow_runtime)

    def adopt(self, containers: Sequence[Container]) -> None:
        """The containers that the runtime had at boot. Call it before the first `observe`."""
        if self._context.host.is_disabled("container-adoption"):
            return
        self._found.update((uid, []) for uid in self._context.runtime.pods_with_files())
        for container in containers:
            self._found.setdefault(container.key.pod, []).append(container)
            if container.state == "running" and container.ip:
                self._context.pool.restore(container.key.pod, container.ip)

    def observe_first_list(self, pods: Iterable[Object]) -> None:
        """Admits the oldest pods first, so that a newcomer does not take the room of one that runs."""

        def seniority(pod: Object) -> tuple[str, bool]:
            return pod["metadata"].get("creationTimestamp", ""), not (pod.get("status") or {}).get("startTime")

        for pod in sorted(pods, key=seniority):
            self.observe(None, pod)

    def observe(self, old: Object | None, new: Object | None) -> None:
        """An event of the watch."""
        if old is not None and (new is None or meta.uid_of(new) != meta.uid_of(old)):
            worker = self._workers.get(meta.uid_of(old))
            if worker is not None:
                worker.observe(None)
        if new is None:
            return
        worker = self._workers.get(meta.uid_of(new))
        if worker is None:
            from nodes.kubelet.podworker import PodWorker  # a node becomes Ready without the code for pods

            found = self._found.pop(meta.uid_of(new), [])
            worker = self._workers[meta.uid_of(new)] = PodWorker(self._context, new, found, self._forget)
            worker.schedule_sync()
        else:
            worker.observe(new)

    def _follow_runtime(self) -> None:
        exits, self._unseen_exits = self._unseen_exits, []
        for container in exits:
            self.on_container_exit(container)
        for worker in self._workers.values():
            worker.schedule_sync()

    def on_container_exit(self, container: Container) -> None:
        if self._context.runtime_health.fault is not None:
            self._unseen_exits.append(container)
            return
        worker = self._workers.get(container.key.pod)
        if worker is not None:
            worker.on_container_exit(container)
            return
        found = self._found.get(container.key.pod)
        if found is not None:  # it ended between our boot and the first list
            self._found[container.key.pod] = [c for c in found if c.key != container.key] + [container]
            self._orphan_exited.set()

    def follow_rules(self) -> None:
        """The faults in force have changed."""
        for worker in self._workers.values():
            worker.log.follow_rules()
            worker.idling.follow_rules()

    async def remove_orphans(self) -> None:
        """Stop and remove the containers of pods that the first list does not have."""
        if any(map(self._context.host.is_disabled, ("kubelet", "pod-termination"))):
            return
        await self._stop_orphans()
        orphans = sorted(self._found)
        self._found.clear()
        while orphans:
            uid = orphans.pop(0)
            try:
                await self._context.runtime.remove_pod(uid)
            except RuntimeFailure as failure:
                self._context.host.note("orphan-stays", {"pod": uid, "error": failure.message})
                orphans.append(uid)  # it may use a disk, which must not be reported as free
                await asyncio.sleep(_ORPHAN_RETRY)
            else:
                self._context.release(uid)
                self._context.host.note("orphan-removed", {"pod": uid})
                self._context.host.mark("orphan-removed")

    async def _stop_orphans(self) -> None:
        """Their grace periods have gone with their pods, so they get the shortest."""
        for container in self._running_orphans():
            with suppress(RuntimeFailure):  # it is killed next
                await self._context.runtime.signal(container.key, "TERM")
        with suppress(TimeoutError):
            async with asyncio.timeout(LEAST_GRACE):
                while self._running_orphans():
                    self._orphan_exited.clear()
                    await self._orphan_exited.wait()

    def _running_orphans(self) -> list[Container]:
        return [container for found in self._found.values() for container in found if container.state == "running"]

    def find(self, namespace: str, name: str) -> PodWorker | None:
        """The newest pod of that name."""
        for worker in reversed(self._workers.values()):
            if meta.name_of(worker.pod) == name and meta.namespace_of(worker.pod) == namespace:
                return worker
        return None

    def workers(self) -> list[PodWorker]:
        return sorted(self._workers.values(), key=lambda worker: (meta.key_of(worker.pod), worker.uid))

    def _forget(self, uid: str) -> None:
        worker = self._workers.pop(uid, None)
        if worker is not None:
            worker.close()
