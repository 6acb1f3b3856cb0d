"""The sockets at which traffic enters the data path, one for each address that clients use.

A Service is served at its own port, so that any program of this machine reaches it. A pod has its port itself: the way
to it is a free port of its address, which only intercepted programs learn.
"""

import socket
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from cluster.proc.network.sockets import sent_from
from nodes.network.datapath.relay import Readers
from nodes.network.ports import local_port
from nodes.proxy.table import ServiceAddress

BACKLOG = 4096
MAX_PRIVATE = 2048
"""Listeners that are not a Service's. The least recently asked for is closed first."""


@dataclass(eq=False, slots=True)
class Listener:
    """`origins`: the pod's address by the port of each client socket that is not bound to it."""

    address: ServiceAddress
    sock: socket.socket
    port: int
    origins: dict[int, str] = field(default_factory=dict)


def open_socket(protocol: str) -> socket.socket:
    kind = socket.SOCK_STREAM if protocol == "TCP" else socket.SOCK_DGRAM
    sock = socket.socket(socket.AF_INET, kind | socket.SOCK_NONBLOCK)
    if protocol == "TCP":
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return sock


def listen(address: ServiceAddress, port: int, backlog: int = BACKLOG, ip: str = "") -> Listener:
    """It listens at `ip` if that is given, in place of the address for which it stands."""
    sock = open_socket(address.protocol)
    try:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, address.protocol == "TCP")
        sock.bind((ip or address.ip, port))
        if address.protocol == "TCP":
            sock.listen(backlog)
        else:
            sock.setsockopt(socket.IPPROTO_IP, socket.IP_RECVOPTS, 1)
    except OSError:
        sock.close()
        raise
    return Listener(address, sock, sock.getsockname()[1])


class Listeners:
    def __init__(self, readers: Readers, on_readable: Callable[[Listener], None]) -> None:
        self._readers = readers
        self._on_readable = on_readable
        self._public: dict[ServiceAddress, Listener] = {}
        self._private: dict[ServiceAddress, Listener] = {}

    def publish(self, address: ServiceAddress, ip: str = "") -> None:
        """Serves a Service's port at `ip`, or else at its own address. OSError if the port is taken."""
        if address not in self._public:
            self._public[address] = self._open(address, local_port(address.port), ip)

    def withdraw(self, address: ServiceAddress) -> None:
        if address in self._public:
            self._close(self._public.pop(address))

    def has(self, ip: str, port: int) -> bool:
        every = (*self._public.values(), *self._private.values())
        return any(each.port == port and each.address.ip == ip for each in every)

    def to(self, address: ServiceAddress) -> Listener:
        if address in self._public:
            return self._public[address]
        self._private[address] = self._private.pop(address) if address in self._private else self._open(address, 0)
        if len(self._private) > MAX_PRIVATE:
            self._close(self._private.pop(next(iter(self._private))))
        return self._private[address]

    def refuse(self, listener: Listener, client: tuple[str, int]) -> None:
        """Gives a connected UDP client ECONNREFUSED. Only the kernel can send the ICMP error for that, so the listener
        is closed for a moment, and a datagram is sent to it in the client's name. A Service's own port is not closed,
        since that would refuse its other clients too."""
        if self._private.get(listener.address) is not listener:
            return
        with open_socket("UDP") as stand_in:
            stand_in.bind((listener.address.ip, client[1]))  # fails for a client that is not bound to one address
            self._close(self._private.pop(listener.address))
            stand_in.sendmsg([], [sent_from(client[0])], 0, (listener.address.ip, listener.port))
        listener.sock = listen(listener.address, listener.port).sock
        self._readers.add(listener.sock, partial(self._on_readable, listener))
        self._private[listener.address] = listener

    def _open(self, address: ServiceAddress, port: int, ip: str = "") -> Listener:
        listener = listen(address, port, ip=ip)
        self._readers.add(listener.sock, partial(self._on_readable, listener))
        return listener

    def _close(self, listener: Listener) -> None:
        self._readers.remove(listener.sock)
        listener.sock.close()
