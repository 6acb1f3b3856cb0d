"""Says what each packet in the fabric is: a new connection, a server's answer, or a client's datagram."""

import socket
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from cluster.config.address_plan import USERS_MACHINE
from cluster.faults.rules import OUTSIDE
from cluster.proc.network.sockets import SocketAddress
from nodes.network.datapath.datagrams import Datagrams
from nodes.network.datapath.first_queries import FirstQueries
from nodes.network.datapath.private import packets
from nodes.network.datapath.private.fabric import Fabric
from nodes.network.datapath.private.handshakes import Handshakes
from nodes.network.datapath.private.packets import Packet
from nodes.network.datapath.private.wire import PrivateWire
from nodes.network.datapath.routing import End, Router
from nodes.proxy.table import ServiceAddress

MOST_STRANGERS = 256
MOST_EXPECTED = 4096


@dataclass(frozen=True, slots=True)
class _Entry:
    """An address to which clients send datagrams. It implements `datagrams.Entry`."""

    address: ServiceAddress
    fabric: Fabric

    def answer(self, data: bytes, client: SocketAddress) -> None:
        self.fabric.send(self.address.protocol, (self.address.ip, self.address.port), client, data)

    def refuse(self, client: SocketAddress) -> None:
        server = self.address.ip, self.address.port
        sent = packets.datagram(client, server, b"")
        error = packets.unreachable(packets.NO_PORT, socket.IPPROTO_UDP, client[0], server[0], sent)
        self.fabric.send("ICMP", server, client, error)


class Arrivals:
    def __init__(
        self,
        fabric: Fabric,
        wire: PrivateWire,
        router: Router,
        handshakes: Handshakes,
        datagrams: Datagrams,
        first_queries: FirstQueries,
    ) -> None:
        self._fabric = fabric
        self._channels = wire.channels
        self._router = router
        self._handshakes = handshakes
        self._datagrams = datagrams
        self._first_queries = first_queries
        self._strangers: list[Packet] = []
        """Packets from addresses that no known pod or machine has. A pod's first packet may overtake its news."""
        self._expected: dict[tuple[SocketAddress, SocketAddress], End] = {}
        fabric.watch(self._receive)

    def expect(self, source: End, port: int, target: SocketAddress) -> None:
        """Takes note of the host behind a coming SYN, whose address shows only the machine."""
        self._expected[(source.ip, port), target] = source
        if len(self._expected) > MOST_EXPECTED:
            del self._expected[next(iter(self._expected))]

    def pods_changed(self) -> None:
        waiting, self._strangers = self._strangers, []
        for packet in waiting:
            self._receive(packet)

    def expire(self) -> None:
        self.pods_changed()
        self._strangers.clear()
        self._handshakes.expire()

    def _receive(self, packet: Packet) -> None:
        if packet.protocol != "TCP" and self._is_answer(packet):
            return
        source = self._router.end(packet.source[0])
        if source.machine == OUTSIDE and source.ip != USERS_MACHINE:
            self._strangers += [packet] * (len(self._strangers) < MOST_STRANGERS)
        elif packet.protocol == "TCP":
            self._handshakes.receive(packet, self._expected.pop((packet.source, packet.target), source))
        elif packet.protocol == "UDP" or not self._router.is_off(packet.target[0]):  # its namespace would answer
            entry = _Entry(ServiceAddress(*packet.target, packet.protocol), self._fabric)
            go_on = partial(self._datagrams.receive, entry, packet.source, source.ip, packet.payload)
            if not self._first_queries.holds(source, entry.address, go_on):
                go_on()

    def _is_answer(self, packet: Packet) -> bool:
        """Passes on a server's datagram, or the error for a closed port. Returns False for a client's packet."""
        kind = packet.segment[0] if packet.protocol == "ICMP" else None
        key, data = (packet.protocol, packet.source, packet.target), packet.payload
        if kind == packets.UNREACHABLE and packet.segment[1] == packets.NO_PORT:
            if (sent := packets.parse(packet.segment[8:], quoted=True)) and sent.target[0] == packet.source[0]:
                self._pass_on((sent.protocol, sent.target, sent.source), None)
        elif kind in (None, packets.ECHO_REPLY) and self._pass_on(key, data):
            return True
        return kind not in (None, packets.ECHO)

    def _pass_on(self, key: tuple[str, SocketAddress, SocketAddress], data: bytes | None) -> bool:
        channel = self._channels.get(key)
        if channel is None or not self._router.has_same_ends(channel.route):
            return False
        with suppress(OSError):
            channel.on_reply(data)
        return True
