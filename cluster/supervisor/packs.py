"""The supervisor of a cluster whose workers are in packs (`cluster/proc/pack`): orders in place of signals."""

import asyncio
import signal
from collections import defaultdict, deque
from dataclasses import dataclass, field

from cluster.base.errors import UsageError
from cluster.proc.pack import REGISTERED
from cluster.supervisor.control_protocol import Message
from cluster.supervisor.os_process import is_stopped
from cluster.supervisor.registry import HostRecord, ProcessChannel, set_done
from cluster.supervisor.supervisor import Supervisor, SupervisorContext

TARGET = "cluster.proc.pack.component:run"
ORDERS: dict[int, str] = {signal.SIGKILL: "kill", signal.SIGSTOP: "pause", signal.SIGCONT: "resume"}
REGISTERING = 128
"""New kubelets that register at a time. The requests of a thousand would time out in the queue, and be sent again."""
STANDSTILL = 30.0
"""Seconds without a registration after which the others start all the same."""
NO_USAGE = {"cpu": 0.0, "maxrss": 0}
"""The kernel counts for the pack, and not for a guest."""


@dataclass(slots=True)
class _Orders:
    """Of one pack."""

    unsent: list[tuple[str, Message]] = field(default_factory=list)
    unanswered: deque[asyncio.Future[None]] = field(default_factory=deque)
    starting: asyncio.Task[None] | None = None


class PackSupervisor(Supervisor):
    def __init__(self, context: SupervisorContext) -> None:
        super().__init__(context)
        self._orders: defaultdict[str, _Orders] = defaultdict(_Orders)
        self._joining: list[HostRecord] = []
        """Guests whose addresses go to all processes in one message, before the next orders."""
        self._registering: set[str] = set()
        self._registered = asyncio.Event()
        self._queue = asyncio.Lock()
        self._paced = True

    async def boot(self, record: HostRecord) -> None:
        pack = record.pack
        if pack is None:
            await super().boot(record)
            return
        if not record.boot:
            self._joining.append(record)
            if record.name.startswith("kubelet-"):
                await self._wait_turn(record.name)
        await self._start_pack(pack)
        if record.lives:  # another request has booted it meanwhile
            return
        self._begin_boot(record)
        record.pid = pack.pid
        settings = {**self.host_settings(record), "target": record.target, "config": dict(record.config)}
        await self._order(record, {**settings, "op": "boot"})

    async def _wait_turn(self, name: str) -> None:
        async with self._queue:
            while self._paced and len(self._registering) >= REGISTERING:
                self._registered.clear()
                try:
                    async with asyncio.timeout(STANDSTILL):
                        await self._registered.wait()
                except TimeoutError:
                    self._paced = False
            self._registering.add(name)

    async def _start_pack(self, pack: HostRecord) -> None:
        orders = self._orders[pack.name]
        if orders.starting is None or (orders.starting.done() and not pack.lives):
            orders.starting = asyncio.create_task(self.daemon(pack.name, TARGET, {}))
        await orders.starting
        if not pack.lives:
            remedy = f"see {self.layout.log(pack.name)}"
            raise UsageError(pack.failure or "it has ended", place=pack.name, remedy=remedy, status=1)

    async def _signal(self, record: HostRecord, number: int) -> None:
        if record.pack is None:
            await super()._signal(record, number)
        elif is_stopped(record.pid):
            remedy = f"continue it with `kill -CONT {record.pid}`"
            raise UsageError(f"its process {record.pack.name} is stopped", place=record.name, remedy=remedy, status=1)
        else:
            await self._order(record, {"op": ORDERS[number]})

    async def _erase(self, record: HostRecord, prefix: str = "") -> None:
        await super()._erase(record, prefix)
        await self._order(record, {"op": "poweroff"})

    async def _order(self, record: HostRecord, order: Message) -> None:
        """Returns when it is carried out, or the pack has ended."""
        if record.pack is None or record.pack.state != "running":
            return
        loop, orders = asyncio.get_running_loop(), self._orders[record.pack.name]
        if not orders.unsent:
            loop.call_soon(self._send_orders, record.pack)
        orders.unsent.append((record.name, order))
        orders.unanswered.append(loop.create_future())
        await orders.unanswered[-1]

    def _send_orders(self, pack: HostRecord) -> None:
        if self._joining:
            entries = {r.name: r.entry() for guest in self._joining for r in (guest.pack, guest) if r is not None}
            self.broadcaster.send_nowait({"op": "peers", "set": entries, "gone": []})
            self._joining.clear()
        unsent = self._orders[pack.name].unsent
        if pack.channel is not None:
            head = {"op": "guests", "version": self.broadcaster.version, "lamport": self.event_log.lamport}
            pack.channel.protocol.send({**head, "orders": unsent})
        unsent.clear()

    def on_message(self, channel: ProcessChannel, message: Message) -> None:
        if message.get("op") != "guests":
            super().on_message(channel, message)
            return
        for name, report in message["reports"]:
            record = self.registry.records.get(name)
            if report["op"] == "exited" or report.get("step") == REGISTERED:
                self._registering.discard(name)
                self._registered.set()
            if report["op"] == "done":
                set_done(self._orders[channel.record.name].unanswered.popleft())
            elif record is not None and report["op"] == "exited":
                self._exited(record, {**report, **NO_USAGE})
            elif record is not None:
                super().on_message(ProcessChannel(record, channel.protocol), report)

    def _exited(self, record: HostRecord, event: Message) -> None:
        super()._exited(record, event)
        orders = self._orders.get(record.name)
        if orders is None:
            return
        guests = [guest for guest in self.registry.records.values() if guest.pack is record and guest.lives]
        for guest in guests:
            guest.reason = f"its process {record.name} ended, with {len(guests)} hosts and their containers"
            super()._exited(guest, {**event, **NO_USAGE})
        orders.unsent.clear()
        while orders.unanswered:
            set_done(orders.unanswered.popleft())
