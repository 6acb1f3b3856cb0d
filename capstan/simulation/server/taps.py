"""Copies the chosen simulated messages to readers such as `logs --journal --follow`, as processes do."""

import asyncio

from cluster.apiserver.config import HTTP_INPUT, HTTP_OVER_BUS
from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.bus.wire import encode, unpack
from cluster.bus.zeromq.tap import MAX_TAPS, Tap
from cluster.journal.records import Record
from cluster.proc.layout import Layout
from cluster.sim.host import SimNetwork
from cluster.supervisor.control_protocol import Message


class Taps:
    def __init__(self, network: SimNetwork, layout: Layout) -> None:
        self._network = network
        self._layout = layout
        self._loop = asyncio.get_running_loop()
        self._taps: dict[int, Tap] = {}
        network.tap = None

    def add(self, reader: int, request: Message) -> None:
        if len(self._taps) >= MAX_TAPS:
            raise UsageError(f"{MAX_TAPS} readers capture messages already", remedy="end one of them", status=1)
        wanted = MessageFilter(*(list(map(str, request[field])) for field in MessageFilter._fields))
        self._taps[reader] = Tap(str(self._layout.tap(request["number"])), wanted)
        self._network.tap = self._copy

    def remove(self, reader: int) -> None:
        if tap := self._taps.pop(reader, None):
            tap.close()
            self._network.tap = self._copy if self._taps else None

    def close(self) -> None:
        for reader in list(self._taps):
            self.remove(reader)

    def _copy(self, record: Record, data: bytes) -> None:
        _, lamport, src, boot, _, kind, dst, id, corr, _ = record
        if kind.startswith((HTTP_OVER_BUS, HTTP_INPUT)):  # no reader could mask the Secrets in these bytes
            return
        for tap in self._taps.values():
            if tap.wants(src, dst, kind):
                tap.copy(encode(kind, src, dst, boot, id, corr, 0.0, lamport, unpack(data)), self._loop)
