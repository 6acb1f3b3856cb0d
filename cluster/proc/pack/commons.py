"""What the guests of a pack share: its sockets, its event loop and its line to the supervisor."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from cluster.bus.zeromq.bus import ZmqBus
from cluster.proc.host import ProcLinks
from cluster.supervisor.control_protocol import Message
from cluster.world.host import Address, Host


class Commons:
    """The part of a pack that its guests may use. `host` is the pack's own. A guest sees no other guest through it."""

    def __init__(self, host: Host, group: asyncio.TaskGroup) -> None:
        assert isinstance(host.bus, ZmqBus)
        assert isinstance(host.links, ProcLinks)
        self.host = host
        self.bus = host.bus
        self.network = host.links.network
        self.loop = asyncio.get_running_loop()
        self.volatile: dict[Address, dict[str, bytes]] = {}
        self.shared: dict[str, Any] = {}
        """What the components of its guests keep once for all of them."""
        self._group = group
        self._reports: list[tuple[Address, Message]] = []

    def spawn(self, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Work for all guests, which outlasts each. If it fails, the pack ends."""
        self.loop.call_soon(lambda: self._group.create_task(work()))

    def exited(self, name: Address, code: int, signal: int) -> None:
        """Reports that a guest has ended."""
        self.report(name, {"op": "exited", "code": code, "signal": signal})

    def report(self, name: Address, message: Message) -> None:
        if not self._reports:
            self.loop.call_soon(self._send_reports)
        self._reports.append((name, message))

    def _send_reports(self) -> None:
        reports, self._reports = self._reports, []
        self.network.send({"op": "guests", "reports": reports})
