"""The bus of a guest: its own name, ids, journal and faults, on the sockets of its pack."""

from collections.abc import Callable

from cluster.bus.zeromq.bus import BusOptions, ZmqBus
from cluster.bus.zeromq.peer_socket import QUEUE
from cluster.proc.journal import Journal
from cluster.proc.pack.loop import GuestLoop
from cluster.world.host import Envelope


class GuestBus(ZmqBus):
    """`on_kill`: a fault kills this host."""

    def __init__(
        self, carrier: ZmqBus, options: BusOptions, journal: Journal, loop: GuestLoop, on_kill: Callable[[], None]
    ) -> None:
        super().__init__(carrier.auth, options, carrier.network, journal, carrier)
        self.loop = self._guest_loop = loop
        self._on_kill = on_kill
        self._arrived: list[Envelope] = []

    def arrive(self, envelope: Envelope) -> None:
        """Called on the pack's loop."""
        if self._guest_loop.paused and len(self._arrived) >= QUEUE:
            self.lost(envelope.kind, envelope.src, envelope.id, "queue is full")
            return
        if not self._arrived:
            self.loop.call_soon(self._drain)
        self._arrived.append(envelope)

    def _drain(self) -> None:
        arrived, self._arrived = self._arrived, []
        for envelope in arrived:
            if not self._closed:
                self._deliver(envelope)

    def _resynchronise(self) -> None:
        """It reads no socket."""

    def _kill_self(self, rule: str) -> None:
        self.note("crash", {"rule": rule})
        self.network.report_counts()
        self.flush()
        self._on_kill()

    def close(self) -> None:
        self._closed = True
        self._posted.clear()
