"""The process of a pack: carries out the supervisor's orders, and passes messages and faults on to its guests.

    directive {op: guests, orders: [[name, {op: boot, ...settings} | {op: kill | pause | resume | poweroff}], ...]}
    report    {op: guests, reports: [[name, what a process says | {op: exited, code, signal} | {op: done}], ...]}

Each order is answered by `done`, in their order.
"""

import asyncio
from dataclasses import dataclass

from cluster.proc.child import failure_reason
from cluster.proc.pack.commons import Commons
from cluster.proc.pack.guest import Guest
from cluster.proc.text_log import logger
from cluster.supervisor.control_protocol import Message
from cluster.world.host import Address, Envelope, Host


@dataclass(frozen=True, slots=True)
class Config:
    """Everything comes with the orders."""


async def run(host: Host, config: Config) -> None:
    async with asyncio.TaskGroup() as group:
        await Pack(host, group).obey()


class Pack(Commons):
    """Starts and ends the guests, and hands each its messages."""

    def __init__(self, host: Host, group: asyncio.TaskGroup) -> None:
        super().__init__(host, group)
        self.guests: dict[Address, Guest] = {}
        self._peers = dict(self.network.peers)
        self._directives: asyncio.Queue[Message] = asyncio.Queue()
        """They may be read in the middle of a guest's turn."""
        self.bus.forward = self._forward
        self.network.lossless = True
        self.network.on_directive = self._directives.put_nowait
        self.network.on_peers(self._peer_changed)
        self.network.on_peer_ended(self._peer_ended)
        self.network.on_rules(self._rules_changed)

    async def obey(self) -> None:
        while True:
            directive = await self._directives.get()
            for name, order in directive.get("orders", ()):
                self._carry_out(name, order)
                self.report(name, {"op": "done"})
                await asyncio.sleep(0)
            if directive["op"] in ("skew", "drift"):
                self._set_clocks(directive)

    def _carry_out(self, name: Address, order: Message) -> None:
        match order["op"], self.guests.get(name):
            case "boot", None:
                try:
                    self.guests[name] = Guest(self, order)
                except Exception as error:  # an import may raise anything
                    logger.exception("cannot start %s", name)
                    self.report(name, {"op": "failed", "error": failure_reason(error)})
                    self.exited(name, 1, 0)
            case "poweroff", None:
                self.volatile.pop(name, None)
            case "kill", Guest() as guest:
                guest.kill()
            case "pause", Guest() as guest:
                guest.loop.paused = True
            case "resume", Guest() as guest:
                guest.loop.resume()

    def _set_clocks(self, directive: Message) -> None:
        for guest in self.guests.values():
            if guest.host.machine != directive["machine"]:
                continue
            if directive["op"] == "skew":
                guest.clock.skew = directive["skew"]
            else:
                guest.loop.set_rate(directive["rate"])

    def exited(self, name: Address, code: int, signal: int) -> None:
        self.guests.pop(name, None)
        super().exited(name, code, signal)

    def _forward(self, envelope: Envelope) -> None:
        guest = self.guests.get(envelope.dst)
        if guest is None:
            self.bus.lost(envelope.kind, envelope.src, envelope.id, "host is down")
        else:
            guest.bus.arrive(envelope)

    def _peer_changed(self, name: Address) -> None:
        """A peer that is new concerns no guest."""
        old, new = self._peers.pop(name, None), self.network.peers.get(name)
        if new is not None:
            self._peers[name] = new
        if old is not None and old != new:
            for guest in self.guests.values():
                guest.bus.peer_changed(name)

    def _peer_ended(self, name: Address) -> None:
        for guest in self.guests.values():
            guest.bus.peer_ended(name)

    def _rules_changed(self) -> None:
        for guest in self.guests.values():
            for callback in guest.links.callbacks:
                guest.loop.call_soon(callback)
