"""Writes the latest status of a pod to an apiserver, however long it takes.

As in Kubernetes, a new status is written at once. A status that another client has changed, or whose write was refused,
waits for the kubelet's next periodic pass. So the pods of a returning node become Ready together, and not with it.
"""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Protocol

from cluster.api import meta, views
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.client.workload import deferral
from cluster.journal.decisions.values import Decision
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import RESTARTING_CONDITION, TERMINATION_BY_KUBELET, Object
from nodes.kubelet.pod_timers import next_tick
from nodes.kubelet.podstate import TERMINAL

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
_SUPPLIED_CONDITIONS = (*OWN_CONDITIONS, "PodScheduled")
"""A pod that names its node itself gets the last one from the kubelet."""


class WriteLog(Protocol):
    """Knows why a pod's status changes, and records that with the revision of the write."""

    def reason_of_write(self, old: Mapping[str, Any], new: Mapping[str, Any], revision: int) -> Decision | None: ...

    def note_write(self, decision: Decision, revision: int) -> None: ...


class StatusManager:
    """Writes only the newest status, and only if the apiserver has another one."""

    def __init__(
        self, context: KubeletContext, pod: Object, wanted: Callable[[], bool], log: WriteLog | None = None
    ) -> None:
        """`wanted`: whether the pod still exists."""
        self._context = context
        self._namespace, self._name, self._uid = meta.namespace_of(pod), meta.name_of(pod), meta.uid_of(pod)
        self._wanted = wanted
        self._log = log
        self._status: Object = {}
        self._written: Mapping[str, Any] = pod.get("status") or {}
        self._revision = meta.revision_of(pod)
        self._task: asyncio.Task[None] | None = None
        self._has_started = False
        self._starting: asyncio.Event | None = None
        self._refused: asyncio.Event | None = None
        self._next_pass: asyncio.TimerHandle | None = None

    def put(self, status: Object) -> None:
        is_new = _differs(status, self._status)
        self._status = status
        if status.get("phase") != "Pending":
            self._has_started = True
            if self._starting is not None:
                self._starting.set()
        if is_new:
            self._start_writing()

    def observe(self, pod: Object) -> None:
        """The apiserver has this pod now. Write again what others have changed (the node controller: Ready=False)."""
        if meta.revision_of(pod) <= self._revision:
            return
        self._take(pod)
        if meta.deleting(pod):
            self._start_writing()
        elif self._next_pass is None and self._is_unwritten():
            self._next_pass = asyncio.get_running_loop().call_later(self._until_pass(), self._start_writing)

    def _take(self, pod: Object) -> None:
        self._revision = meta.revision_of(pod)
        self._written = pod.get("status") or {}
        if self._written.get("phase") in TERMINAL and self._status.get("phase") in ("Pending", "Running"):
            # The write may begin before the worker has seen that another has ended the pod, and would revive it.
            self._status = {**self._status, "phase": self._written["phase"]}

    async def wait_flushed(self) -> None:
        """Until the status is written, or the pod does not exist any more."""
        if self._task is not None:
            await asyncio.wait({self._task})

    def _until_pass(self) -> float:
        now = self._context.host.clock.monotonic()
        return next_tick(self._context.started_at, self._context.config.timing.node_status_update, now) - now

    def _start_writing(self) -> None:
        if self._next_pass is not None:
            self._next_pass.cancel()
            self._next_pass = None
        if self._refused is not None:
            self._refused.set()
        if self._is_unwritten() and (self._task is None or self._task.done()):
            self._task = self._context.spawn(self._write())

    def _is_unwritten(self) -> bool:
        is_disabled = self._context.host.is_disabled
        if is_disabled("kubelet") or (is_disabled("readiness-reports") and views.pod_ready({"status": self._status})):
            return False
        return bool(self._status) and _differs(self._status, self._written)

    async def _write(self) -> None:
        delays = Backoff(FIRST_PAUSE, LONGEST_PAUSE).delays(self._context.host.rng)
        seconds = max(self._context.config.report_delay, deferral(self._context.client.servers.latency))
        if seconds and not self._has_started:
            # A busy apiserver is spared "ContainerCreating" if "Running" follows at once.
            self._starting = asyncio.Event()
            await _wait(self._starting, seconds)
            self._starting = None
        while self._is_unwritten() and self._wanted():
            try:
                await self._patch()
            except StatusError as error:
                if error.reason == "Timeout":  # Kubernetes' request has no time limit, and TCP would send it again
                    await asyncio.sleep(next(delays))
                else:
                    self._refused = asyncio.Event()
                    await _wait(self._refused, self._until_pass())
                    self._refused = None
        self._task = None

    async def _patch(self) -> None:
        """Writes the status, or else learns of a newer version of the pod."""
        client, revision = self._context.client, self._revision
        is_slow = client.servers.latency >= self._context.config.timing.store_health_timeout
        if is_slow or client.failures.is_failing:
            # Kubernetes reads the pod before each write. That shows only when a slow store takes writes, and no reads.
            await client.get("Pod", self._name, self._namespace)
        status = _merged(self._status, self._written)
        # Without the version, a kubelet that was cut off would erase the conditions that it has not seen yet.
        patch = {"metadata": {"uid": self._uid, "resourceVersion": str(revision)}, "status": status}
        log = self._log
        decision = log and log.reason_of_write(self._written, status, revision)
        try:
            answer = await client.patch("Pod", self._name, patch, namespace=self._namespace, subresource="status")
        except StatusError as error:
            if log and decision and not error.definite:
                log.note_write(decision, -1)
            if error.reason != "Conflict":
                raise
            if self._revision != revision:  # the watch has brought it meanwhile
                return
            pod = await client.get("Pod", self._name, self._namespace)
            if meta.uid_of(pod) != self._uid or meta.revision_of(pod) == revision:
                raise
            if self._revision == revision:
                self._take(pod)
            return
        if log and decision:
            log.note_write(decision, meta.revision_of(answer))
        if meta.revision_of(answer) >= self._revision:
            self._revision = meta.revision_of(answer)
            self._written = status


async def _wait(event: asyncio.Event, seconds: float) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()


def _merged(mine: Object, theirs: Mapping[str, Any]) -> Object:
    """Returns the merge patch that writes the kubelet's status, and keeps the conditions of others."""
    conditions = {entry["type"]: entry for entry in mine["conditions"] if entry["type"] in _SUPPLIED_CONDITIONS}
    for entry in theirs.get("conditions") or ():
        if entry["type"] not in OWN_CONDITIONS:
            conditions[entry["type"]] = entry
    conditions |= {each["type"]: each for each in mine["conditions"] if each.get("reason") == TERMINATION_BY_KUBELET}
    status = {**mine, "conditions": list(conditions.values())}
    if theirs.get("podIP") and "podIP" not in mine:
        status |= {"podIP": None, "podIPs": None}
    return mine if status == mine else status  # one copy is enough


def _differs(mine: Object, theirs: Mapping[str, Any]) -> bool:
    """Conditions of others do not count."""
    if any(mine.get(key) != theirs.get(key) for key in (*mine, "podIP") if key != "conditions"):
        return True
    return _own_conditions(mine) != _own_conditions(theirs)


def _own_conditions(status: Mapping[str, Any]) -> dict[str, Object]:
    return {entry["type"]: entry for entry in status.get("conditions") or () if entry["type"] in OWN_CONDITIONS}
