"""Writes the latest status of a pod to an apiserver, however long it takes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from cluster._base.backoff import Backoff
from cluster._base.errors import StatusError
from cluster._kubernetes.api import meta
from cluster._kubernetes.client.workload import deferral
from nodes._kubelet.context import KubeletContext
from nodes._kubelet.observed_state import RESTARTING_CONDITION, Object
from nodes._kubelet.podstate import TERMINAL

FIRST_PAUSE = 0.1
LONGEST_PAUSE = 2.0
RESIZE_CONDITIONS = ("PodResizePending", "PodResizeInProgress")
"""They are removed when they no longer hold."""
OWN_CONDITIONS = (
    "PodReadyToStartContainers",
    "Initialized",
    "Ready",
    "ContainersReady",
    RESTARTING_CONDITION,
    *RESIZE_CONDITIONS,
)


class StatusManager:
    """Writes only the newest status, and only if the apiserver has another one."""

    def __init__(self, context: KubeletContext, pod: Object, wanted: Callable[[], bool]) -> None:
        """`wanted`: whether the pod still exists."""
        self._context = context
        self._namespace, self._name, self._uid = meta.namespace_of(pod), meta.name_of(pod), meta.uid_of(pod)
        self._wanted = wanted
        self._status: Object = {}
        self._written: Mapping[str, Any] = pod.get("status") or {}
        self._revision = meta.revision_of(pod)
        self._task: asyncio.Task[None] | None = None
        self._has_started = False
        self._starting: asyncio.Event | None = None

    def put(self, status: Object) -> None:
        self._status = status
        if status.get("phase") != "Pending":
            self._has_started = True
            if self._starting is not None:
                self._starting.set()
        self._start_writing()

    def observe(self, pod: Object) -> None:
        """The apiserver has this pod now. Write again what others have changed (the node controller: Ready=False)."""
        if meta.revision_of(pod) <= self._revision:
            return
        self._revision = meta.revision_of(pod)
        self._written = pod.get("status") or {}
        if self._written.get("phase") in TERMINAL and self._status.get("phase") in ("Pending", "Running"):
            # The write may begin before the worker has seen that another has ended the pod, and would revive it.
            self._status = {**self._status, "phase": self._written["phase"]}
        self._start_writing()

    async def wait_flushed(self) -> None:
        """Until the status is written, or the pod does not exist any more."""
        if self._task is not None:
            await asyncio.wait({self._task})

    def _start_writing(self) -> None:
        if self._differs() and (self._task is None or self._task.done()):
            self._task = self._context.spawn(self._write())

    def _differs(self) -> bool:
        """Whether the apiserver has another status. Conditions of others do not count."""
        return any(
            not _same_conditions(value, self._written.get("conditions") or ())
            if key == "conditions"
            else value != self._written.get(key)
            for key, value in self._status.items()
        )

    async def _write(self) -> None:
        backoff, rng = Backoff(FIRST_PAUSE, LONGEST_PAUSE), self._context.host.rng
        delays = backoff.delays(rng)
        seconds = max(self._context.config.report_delay, deferral(self._context.client.servers.latency))
        if seconds and not self._has_started:
            # A busy apiserver is spared "ContainerCreating" if "Running" follows at once.
            self._starting = asyncio.Event()
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._starting.wait()
            self._starting = None
        while self._differs() and self._wanted():
            status = self._status
            patch = {"metadata": {"uid": self._uid}, "status": status}
            try:
                answer = await self._context.client.patch(
                    "Pod", self._name, patch, namespace=self._namespace, subresource="status"
                )
            except StatusError:  # no such pod (the watch will report it), or no apiserver answers
                await asyncio.sleep(next(delays))
            else:
                delays = backoff.delays(rng)
                if meta.revision_of(answer) >= self._revision:
                    self._revision = meta.revision_of(answer)
                    self._written = status
        self._task = None


def _same_conditions(mine: Sequence[Object], theirs: Sequence[Object]) -> bool:
    have = {entry["type"]: entry for entry in theirs}
    own = [entry for entry in mine if entry["type"] in OWN_CONDITIONS or entry["type"] not in have]
    outdated = (have.keys() & RESIZE_CONDITIONS) - {entry["type"] for entry in own}
    return not outdated and all(have.get(entry["type"]) == entry for entry in own)
