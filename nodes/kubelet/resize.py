"""Resizes a pod in place. Its resources are first desired (the spec), then allocated (the node has room for them), then
actual (the container runs with them).

Kubernetes: "Resize CPU and Memory Resources assigned to Containers". After a restart the kubelet takes the actual
resources from the status that it wrote, and decides again.
"""

import asyncio
from dataclasses import replace

from cluster.api import meta, quantity, views
from cluster.api.pod_limits import limits_of
from cluster.world.cpu.machine import cpu_of
from nodes.kubelet.admit import admit_resize
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.node.status import allocatable_of
from nodes.kubelet.observed_state import Object, PodFailure, key_of
from nodes.kubelet.status_manager import RESIZE_CONDITIONS
from nodes.kubelet.storage.pod_volumes import MountingPod
from nodes.runtime.interface import RuntimeFailure

PENDING, IN_PROGRESS = RESIZE_CONDITIONS


def needs_restart(container: views.Object, old: views.Object, new: views.Object) -> bool:
    """Whether a resource differs whose resizePolicy is RestartContainer."""
    return any(
        (old.get(which) or {}).get(policy["resourceName"]) != (new.get(which) or {}).get(policy["resourceName"])
        for policy in container.get("resizePolicy") or ()
        if policy["restartPolicy"] == "RestartContainer"
        for which in ("requests", "limits")
    )


class PodResizer:
    """Keeps the allocated resources in the spec of its worker's pod, and sets the fact `resized`."""

    def __init__(self, context: KubeletContext, worker: MountingPod) -> None:
        self._context = context
        self._worker = worker
        self._desired = views.desired_resources(worker.pod)
        self._allocated = self._desired | views.actual_resources(worker.pod)
        self._actual = dict(self._allocated)
        self._refusal: PodFailure | None = None
        self._in_progress = False
        self._updating: list[str] = []
        self._error = ""

    @property
    def deferred(self) -> bool:
        """It waits for room on the node."""
        return self._refusal is not None and self._refusal.reason == "Deferred"

    @property
    def settled(self) -> bool:
        return self._desired == self._allocated == self._actual and self._refusal is None

    def observe(self, pod: Object) -> Object:
        """The apiserver's pod, with the resources that are allocated."""
        self._desired = views.desired_resources(pod)
        if self._desired != self._allocated:
            return views.with_resources(pod, self._allocated)
        self._desired = self._allocated  # one copy is enough
        return pod

    def sync(self) -> None:
        """Call it before containers are started."""
        self._allocate()
        if self._in_progress:
            self._actuate()
            if self._actual == self._allocated and not self._updating:
                self._in_progress, self._error = False, ""
                self._context.emit(self._worker.pod, "Normal", "ResizeCompleted", "Pod resize completed")

    def _allocate(self) -> None:
        context, worker = self._context, self._worker
        before, self._refusal = self._refusal, None
        if self._desired == self._allocated or worker.uid not in context.admitted:
            return
        pod = views.with_resources(worker.pod, self._desired)
        others = [each for uid, each in context.admitted.items() if uid != worker.uid]
        self._refusal = admit_resize(pod, others, allocatable_of(context.config))
        if self._refusal is None:
            worker.pod, self._allocated, self._in_progress = pod, self._desired, True
            context.admit(pod, known=True)
            context.emit(pod, "Normal", "ResizeStarted", "Pod resize started")
        elif before is None or before.reason != self._refusal.reason:
            context.emit(pod, "Warning", f"Resize{self._refusal.reason}", self._refusal.message)

    def _actuate(self) -> None:
        worker = self._worker
        containers = {c["name"]: c for c in (*views.init_containers(worker.pod), *views.containers(worker.pod))}
        for name, resources in self._allocated.items():
            facts = worker.facts.of(name)
            if resources == self._actual[name] or facts.phase == "starting" or name in self._updating:
                continue
            if facts.phase != "running":
                self._actual[name] = resources
            elif needs_restart(containers[name], self._actual[name], resources):
                worker.facts = replace(worker.facts, resized={**worker.facts.resized, name: facts.attempt})
            else:
                self._updating.append(name)
                self._context.spawn(self._update(name, facts.attempt, resources))

    async def _update(self, name: str, attempt: int, resources: views.Object) -> None:
        context, worker = self._context, self._worker
        key = key_of(worker.pod, name, attempt)
        requests, limits = quantity.resources(resources.get("requests")), limits_of(worker.pod["spec"], resources)
        try:
            await context.runtime.update(key, limits)
            if cpu := cpu_of(context.host):
                cpu.resize(key.id, requests.get("cpu", 0) / 1000, limits.get("cpu", 0) / 1000)
            self._actual[name] = resources
        except RuntimeFailure as failure:
            self._error = failure.message
            worker.schedule_sync()
            await asyncio.sleep(context.config.timing.pod_sync)
        self._updating.remove(name)
        worker.schedule_sync()

    def add_to_status(self, status: Object, now: float) -> None:
        """Completes a status that was just rendered."""
        entries = {
            e["name"]: e for part in ("initContainerStatuses", "containerStatuses") for e in status.get(part, ())
        }
        if self._actual[views.WHOLE_POD]:
            entries[views.WHOLE_POD] = status
        for name, entry in entries.items():
            entry["resources"] = self._actual[name]
            if requests := self._allocated[name].get("requests"):
                entry["allocatedResources"] = requests
        holding = {}
        if self._refusal is not None:
            holding[PENDING] = (self._refusal.reason, self._refusal.message)
        if self._in_progress:
            holding[IN_PROGRESS] = ("Error" if self._error else "", self._error)
        conditions = [c for c in status["conditions"] if c["type"] in holding or c["type"] not in RESIZE_CONDITIONS]
        for type, (reason, message) in holding.items():
            conditions = meta.set_condition(conditions, type, "True", reason, message, meta.timestamp(now))
        status["conditions"] = conditions
