"""Keeps the node's own objects: registers the Node, renews its Lease and writes its status.

As in Kubernetes, the kubelet compares the status at each interval with the Node that its watch has last reported. So
after a cut the node is Ready again only at the first interval after that watch has caught up, however fresh its Lease.
"""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress

from cluster.api import meta, views
from cluster.base.errors import StatusError
from cluster.journal.decisions.values import Decision, Earlier, Silence, Started, record, saw
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.node.lease import ATTEMPTS, NodeLease, heartbeat_backoff, sleep_between_heartbeats
from nodes.kubelet.node.runtime_health import trouble_after
from nodes.kubelet.node.status import (
    Machine,
    NodeEvent,
    adoption,
    differs,
    new_node,
    node_status,
    start_events,
    status_event,
    transition_events,
)
from nodes.kubelet.observed_state import Object

HEARTBEAT = 30
"""After so many intervals an unchanged status is written all the same."""


class NodeAgent:
    def __init__(self, context: KubeletContext, boot_id: str) -> None:
        self._context = context
        self._boot_id = boot_id
        self._name = context.config.node
        timing = context.config.timing
        # Kubernetes waits a whole interval for an answer, while TCP sends a lost request again. The bus does not.
        # A master's kubelet loses none, since its apiserver is on its own machine.
        patience = timing.node_status_update if context.config.has_static_pods else 0.0
        timeout = min(timing.request_timeout, max(timing.node_monitor_grace / 4, 0.25))
        self._client = context.client.with_timeout(max(timeout, patience))
        self._report_due = 0.0
        self._up_to_date: tuple[Object, Machine] | None = None
        """The last Node whose status said all about this machine. Until one of them changes, there is nothing new."""
        self._is_cordoned = False
        self._announced: list[NodeEvent] = []
        """The Events about a status that is not written yet. A further attempt does not repeat them."""
        self._registered = asyncio.Event()
        self._unanswered: Decision | None = None
        self._reporting = asyncio.Lock()
        self._stood_still = 0.0
        """The seconds by which the report under way is late, as after a pause of this process."""

    async def run(self) -> None:
        """Register, then report for ever."""
        async with asyncio.TaskGroup() as group:
            group.create_task(NodeLease(self._context, self._client, self.wait_registered).run())
            await self._register()
            while True:
                await self._report_periodically()

    async def _report_periodically(self) -> None:
        """After a pause, Kubernetes' report races with the check of the runtime. It mostly wins, and so finds the
        runtime's last answer too old."""
        timing, host = self._context.config.timing, self._context.host
        due = host.clock.monotonic() + timing.node_status_update
        await sleep_between_heartbeats(timing.node_status_update, host.rng, timing.is_aligned)
        self._stood_still = host.clock.monotonic() - due
        await self._report()
        self._stood_still = 0.0

    def report_now(self) -> None:
        self._context.spawn(self._report())

    async def _report(self) -> None:
        async with self._reporting:
            await self._context.runtime_health.ask_version()
            with suppress(StatusError):  # the next interval tries again
                await self._sync_status()

    async def wait_registered(self) -> None:
        await self._registered.wait()

    def observe(self, node: Object | None) -> None:
        """The watch has reported the Node."""
        if node is not None:
            self._context.node = node

    # ── registration ─────────────────────────────────────────────────────────────────────────────────────────

    async def _register(self) -> None:
        delays = heartbeat_backoff(self._context.config.timing).delays()
        while True:
            try:
                node = await self._own_node()
                patch = adoption(self._context.config, node)
                if patch is not None:
                    node = await self._client.patch("Node", self._name, patch)
                self._take_answer(node)
                self._announce(start_events(self._name))
                await self._sync_status()
                break
            except StatusError as error:
                self._context.host.note("register-failed", {"node": self._name, "error": str(error)})
                await asyncio.sleep(next(delays))
        self._registered.set()
        self._context.host.note("registered", {"node": self._name})

    async def _own_node(self) -> Object:
        """Create first: most boots are first boots, and need one request less so."""
        bare = new_node(self._context.config)
        decision = Decision(f"Node/{self._name}", "node-registered", {}, (Started(),))
        # Without its capacity, the scheduler would find the new node full.
        status = node_status(self._context.config, bare, self._machine(), self._context.host.clock.now())
        try:
            node = await self._carry_out(decision, self._client.create({**bare, "status": status}))
        except StatusError as error:
            if error.reason != "AlreadyExists":
                raise
            record(self._context.host, decision)
            return await self._client.get("Node", self._name)
        self._take_answer(node)
        self._announce([*start_events(self._name), status_event(self._name, "NodeReady")])
        return node

    # ── status ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _sync_status(self) -> None:
        for attempt in range(ATTEMPTS):
            try:
                if attempt:
                    self._context.node = await self._client.get("Node", self._name)
                await self._update_status()
                return
            except StatusError as error:
                # A deleted Node comes back only when its kubelet restarts.
                if error.reason == "NotFound" or attempt == ATTEMPTS - 1:
                    raise

    async def _update_status(self) -> None:
        context, host, node = self._context, self._context.host, self._context.node
        machine, is_due = self._machine(), host.clock.monotonic() >= self._report_due
        if (node, machine) == self._up_to_date and not is_due:
            return
        wanted = node_status(context.config, node, machine, host.clock.now())
        has_changed = differs(wanted, node.get("status") or {})
        self._up_to_date = None if has_changed else (node, machine)
        if has_changed:
            self._announce(transition_events(node, wanted))
        self._announce_cordon(node)
        if has_changed or is_due:
            # The patch replaces all conditions, and must not drop one that another client has added meanwhile.
            patch = {"metadata": {"resourceVersion": node["metadata"]["resourceVersion"]}, "status": wanted}
            write = self._client.patch("Node", self._name, patch, subresource="status")
            decision = self._decide(node, wanted, machine.trouble)
            self._take_answer(await (self._carry_out(decision, write) if decision else write))
            # Nodes that have changed together shall not report together ever after.
            intervals = HEARTBEAT * host.rng.uniform(0.5, 1.5) if has_changed or not self._report_due else HEARTBEAT
            self._report_due = host.clock.monotonic() + intervals * context.config.timing.node_status_update
        self._announced.clear()

    def _decide(self, node: Object, wanted: Object, trouble: str) -> Decision | None:
        if not trouble:
            return _pressure_changed(node, wanted) if views.node_ready(node) else _ready_again(node)
        if (meta.condition(node, "Ready") or {}).get("status") == "False":
            return _pressure_changed(node, wanted)
        subject, because = f"Node/{self._name}", self._context.runtime_health.causes
        if self._context.is_shutting_down:
            because = (Earlier("", subject, "node-shutdown"),)
        elif not because:
            because = (Silence(self._context.host.name, "*", round(self._stood_still, 3)),)
        return Decision(subject, "node-not-ready", {"message": trouble}, because)

    async def _carry_out(self, decision: Decision, write: Awaitable[Object]) -> Object:
        """Records the decision with the write's revision. Of the attempts without an answer only the first counts."""
        try:
            node = await write
        except StatusError as error:
            if not error.definite and decision != self._unanswered:
                self._unanswered = decision
                record(self._context.host, decision._replace(revision=-1))
            raise
        record(self._context.host, decision._replace(revision=meta.revision_of(node)))
        return node

    def _machine(self) -> Machine:
        context, health = self._context, self._context.runtime_health
        trouble = health.trouble() or trouble_after(self._stood_still, context.config.timing)
        if context.is_shutting_down:
            trouble = "node is shutting down"
        images, pressure = [*context.runtime.images()], [*context.pressure.conditions]
        return Machine(self._boot_id, images, trouble, pressure, has_runtime=health.fault is None)

    def _take_answer(self, node: Object) -> None:
        if meta.revision_of(node) >= meta.revision_of(self._context.node):
            self._context.node = node

    def _announce(self, events: list[NodeEvent]) -> None:
        for event in events:
            if event not in self._announced:
                self._announced.append(event)
                self._emit(event)

    def _announce_cordon(self, node: Object) -> None:
        is_cordoned = bool((node.get("spec") or {}).get("unschedulable"))
        if is_cordoned != self._is_cordoned:
            self._is_cordoned = is_cordoned
            self._emit(status_event(self._name, "NodeNotSchedulable" if is_cordoned else "NodeSchedulable"))

    def _emit(self, event: NodeEvent) -> None:
        self._context.client.event(self._context.node, event.type, event.reason, event.message)


def _pressure_changed(node: Object, wanted: Object) -> Decision | None:
    subject, before, after = (
        f"Node/{meta.name_of(node)}",
        views.node_pressure(node),
        views.node_pressure({"status": wanted}),
    )
    if before == after:
        return None
    changed = sorted({*before} ^ {*after})
    because = tuple(Earlier("", subject, "threshold-met", {"condition": name}) for name in changed)
    return Decision(subject, "node-pressure", {"conditions": after}, because)


def _ready_again(node: Object) -> Decision:
    marked = saw("Node", node, "created", "ready")
    return Decision(marked.subject, "node-ready", {}, (marked,))
