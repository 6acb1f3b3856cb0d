"""Reaches servers on the pod network `private`, and says where the machine's programs may come in.

No private address is ever dialled on the machine's own network. A socket of that network is used only for the address
that `_on_machine` returns.
"""

import errno
import socket
from dataclasses import dataclass
from itertools import chain

from cluster.config.address_plan import (
    ROUTER,
    USERS_MACHINE,
    AddressPlan,
    is_private,
    is_users_machine,
    to_loopback,
    to_private,
)
from cluster.config.addresses import API_PORT, on_users_machine
from cluster.config.cluster_names import split
from cluster.proc.netns.plumbing import MUTED
from cluster.proc.network.sockets import SocketAddress
from nodes.network.datapath.listeners import Listener
from nodes.network.datapath.private.fabric import Fabric
from nodes.network.datapath.relay import Readers
from nodes.network.datapath.routing import Route, Router
from nodes.network.datapath.wire import Channel, OnReply, Wire, dial_on_machine
from nodes.proxy.table import ServiceAddress

_SPARE_PORTS = range(61_000, 65_536)
"""A client gets one of these if the server knows its own port already. No kernel gives them out by default."""
ReplyKey = tuple[str, SocketAddress, SocketAddress]
"""The protocol, the server and the client as the server sees it."""


@dataclass(eq=False, slots=True)
class RawChannel:
    fabric: Fabric
    channels: dict[ReplyKey, RawChannel]
    key: ReplyKey
    route: Route
    on_reply: OnReply

    def send(self, data: bytes) -> None:
        protocol, server, client = self.key
        self.fabric.send(protocol, client, server, data)

    def close(self) -> None:
        if self.channels.get(self.key) is self:
            del self.channels[self.key]


class PrivateWire(Wire):
    def __init__(self, readers: Readers, fabric: Fabric, router: Router) -> None:
        super().__init__(readers)
        self.channels: dict[ReplyKey, RawChannel] = {}
        self._fabric = fabric
        self._router = router

    def dial(self, route: Route, client_port: int = 0) -> socket.socket:
        if server := self._on_machine(route):
            return dial_on_machine(self._source_on_machine(route), server)
        return self._fabric.dial((self._source(route), client_port), self._server(route))

    def channel(self, route: Route, client_port: int, on_reply: OnReply) -> Channel:
        if server := self._on_machine(route):
            if route.protocol != "UDP":
                raise OSError(errno.EPROTONOSUPPORT, "a ping does not leave the cluster")
            return self._channel_on_machine(self._source_on_machine(route), server, on_reply)
        server, source = self._server(route), self._source(route)
        keys = ((route.protocol, server, (source, port)) for port in chain((client_port,), _SPARE_PORTS))
        key = next(key for key in keys if key not in self.channels)
        self.channels[key] = RawChannel(self._fabric, self.channels, key, route, on_reply)
        return self.channels[key]

    def mute(self, sock: socket.socket, is_mute: bool) -> None:
        if sock.getsockopt(socket.IPPROTO_IP, socket.IP_TRANSPARENT):  # as only those in the fabric are
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MUTED if is_mute else 0)

    def exposed_at(self, address: ServiceAddress, service: str) -> str:
        if not is_private(address.ip):
            return super().exposed_at(address, service)
        plan = AddressPlan.around(address.ip)
        return (plan if plan.member else AddressPlan(self._fabric.subnet, True)).exposed_at(address.ip, service)

    def visitor(self, listener: Listener, ip: str) -> str:
        asked = listener.address.ip
        is_of_host = not is_private(asked) and (self._is_machine(asked) or asked in self._router.hosts)
        if is_of_host and not self._router.is_service(listener.address):
            return ip  # the hosts of masters talk to each other on loopback
        return USERS_MACHINE

    def _on_machine(self, route: Route) -> SocketAddress | None:
        """Returns the server's address on the machine's own network, or None if the server is in a namespace."""
        end = route.hops[-1]
        if not is_private(end.ip):
            return on_users_machine(end.ip), route.port
        is_api = route.port == API_PORT and self._is_machine(end.ip) and not split(end.machine)[1].startswith("worker-")
        return (to_loopback(end.ip, self._fabric.subnet), route.port) if is_api or is_users_machine(end.ip) else None

    def _source_on_machine(self, route: Route) -> str:
        """An apiserver and the balancer tell their clients apart by their addresses."""
        ip, server = route.seen_as.ip, route.hops[-1].ip
        if not self._is_machine(server) and server not in self._router.hosts:
            return ""
        return to_loopback(ip, self._fabric.subnet) if is_private(ip) else ip

    def _source(self, route: Route) -> str:
        """A server that a Service has led back to itself would answer its own address without the network."""
        ip = route.seen_as.ip
        ip = ip if is_private(ip) else to_private(ip, self._fabric.subnet)
        return ROUTER if ip == route.hops[-1].ip else ip

    def _server(self, route: Route) -> SocketAddress:
        if self._is_machine(ip := route.hops[-1].ip):
            self._fabric.ensure_machine(ip)
        return ip, route.port

    def _is_machine(self, ip: str) -> bool:
        return ip in self._router.machines
