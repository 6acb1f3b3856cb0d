"""Keeps the node's own objects: registers the Node, renews its Lease and writes its status.

Kubernetes: the Lease in kube-node-lease is renewed at every interval; the Node's status is written when it changes, and
else rarely.
"""

from __future__ import annotations

import asyncio

from cluster._base.backoff import Backoff
from cluster._base.errors import StatusError
from cluster._kubernetes.api import meta
from nodes._kubelet.context import KubeletContext
from nodes._kubelet.nodestatus import LEASE_NAMESPACE, Machine, adoption, differs, lease, new_node, node_status
from nodes._kubelet.observed_state import Object

HEARTBEAT = 30
"""After so many intervals an unchanged status is written all the same."""
RETRY = 0.2
"""Seconds before the first retry, doubled each time, to a renewal interval at most."""


class NodeAgent:
    def __init__(self, context: KubeletContext, boot_id: str) -> None:
        self._context = context
        self._boot_id = boot_id
        self._name = context.config.node
        timing = context.config.timing
        self._client = context.client.with_timeout(
            min(timing.request_timeout, max(timing.node_monitor_grace / 4, 0.25))
        )
        self._changed = asyncio.Event()
        self._lease: Object | None = None
        self._registered = asyncio.Event()

    async def run(self) -> None:
        """Register, then report for ever."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._renew_forever())
            await self._register()
            await self._report_forever()

    async def wait_registered(self) -> None:
        await self._registered.wait()

    def observe(self, node: Object | None) -> None:
        """The watch has reported the Node. If others have changed our conditions (Ready=Unknown), write them again."""
        if node is None:
            return
        self._context.node = node
        if self._registered.is_set() and differs(self._wanted(), node.get("status") or {}):
            self._changed.set()

    # ── registration ─────────────────────────────────────────────────────────────────────────────────────────

    async def _register(self) -> None:
        delays = Backoff(RETRY, 5.0).delays(self._context.host.rng)
        while True:
            try:
                node = await self._own_node()
                patch = adoption(self._context.config, node)
                if patch is not None:
                    node = await self._client.patch("Node", self._name, patch)
                self._context.node = node
                await self._write_status()
                break
            except StatusError as error:
                self._context.host.note("register-failed", {"node": self._name, "error": str(error)})
                await asyncio.sleep(next(delays))
        self._registered.set()
        self._context.host.note("registered", {"node": self._name})
        self._context.client.event(self._context.node, "Normal", "Starting", "Starting kubelet.")

    async def _own_node(self) -> Object:
        """Create first: most boots are first boots, and need one request less so."""
        try:
            return await self._client.create(new_node(self._context.config))
        except StatusError as error:
            if error.reason != "AlreadyExists":
                raise
        return await self._client.get("Node", self._name)

    # ── status ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _report_forever(self) -> None:
        wait = self._context.config.timing.node_status_update
        backoff, rng = Backoff(RETRY, wait), self._context.host.rng
        unchanged, delays = 0, backoff.delays(rng)
        while True:
            try:
                async with asyncio.timeout(wait):
                    await self._changed.wait()
            except TimeoutError:
                unchanged += 1
            self._changed.clear()
            if unchanged < HEARTBEAT and not differs(self._wanted(), self._context.node.get("status") or {}):
                continue
            try:
                await self._write_status()
                unchanged, delays = 0, backoff.delays(rng)
            except StatusError as error:
                if error.reason == "NotFound":  # Kubernetes: a deleted node comes back when its kubelet restarts
                    continue
                self._changed.set()
                await asyncio.sleep(next(delays))

    def _wanted(self) -> Object:
        machine = Machine(self._boot_id, self._context.runtime.images())
        return node_status(self._context.config, self._context.node, machine, self._context.host.clock.now())

    async def _write_status(self) -> None:
        answer = await self._client.patch("Node", self._name, {"status": self._wanted()}, subresource="status")
        if meta.revision_of(answer) >= meta.revision_of(self._context.node):
            self._context.node = answer

    # ── lease ────────────────────────────────────────────────────────────────────────────────────────────────

    async def _renew_forever(self) -> None:
        every = self._context.config.timing.node_lease_renew
        clock = self._context.host.clock
        backoff, rng = Backoff(RETRY, every), self._context.host.rng
        due, delays, lost = clock.monotonic(), backoff.delays(rng), False
        while True:
            try:
                await self._renew()
                if lost:
                    self._context.host.mark("node-lease-regained")
                    await self._refresh_node()
                    lost = False
                delays = backoff.delays(rng)
                due += every
                if due < clock.monotonic():  # it was paused or cut off: do not catch up
                    due = clock.monotonic() + every
            except StatusError as error:
                self._context.host.note("renew-failed", {"node": self._name, "error": str(error)})
                lost = True
                if error.reason in ("Conflict", "NotFound", "AlreadyExists"):
                    self._lease = None
                due = clock.monotonic() + next(delays)
            await asyncio.sleep(max(due - clock.monotonic(), 0.0))

    async def _refresh_node(self) -> None:
        """After an interruption the node controller may have changed the Node's conditions, and the watch may not have
        noticed yet that it was cut off (Kubernetes: tryUpdateNodeStatus reads the Node each time)."""
        if self._registered.is_set():
            self.observe(await self._client.get("Node", self._name))

    async def _renew(self) -> None:
        owner = self._context.node if meta.uid_of(self._context.node) else None
        fresh = lease(self._context.config, owner, self._context.host.clock.now())
        if self._lease is None:
            try:
                self._lease = await self._client.get("Lease", self._name, LEASE_NAMESPACE)
            except StatusError as error:
                if error.reason != "NotFound":
                    raise
                self._lease = await self._client.create(fresh)
                return
        old = self._lease.get("metadata") or {}
        fresh["metadata"]["resourceVersion"] = old.get("resourceVersion", "")
        if old.get("ownerReferences") and owner is None:
            fresh["metadata"]["ownerReferences"] = old["ownerReferences"]
        if "uid" in old:
            fresh["metadata"]["uid"] = old["uid"]
        self._lease = await self._client.update(fresh)
