"""The sockets by which the data path reaches servers, and by which programs of the machine reach Services.

This is how it is on the pod network `loopback`. `private/wire.py` has the other kind.
"""

import errno
import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Protocol

from cluster.proc.network import cookies
from cluster.proc.network.accounts import Accounts
from cluster.proc.network.ports import bind_source, local_port
from cluster.proc.network.sockets import SocketAddress
from nodes.network.datapath.listeners import Listener, open_socket
from nodes.network.datapath.relay import CHUNK, Readers
from nodes.network.datapath.routing import Route
from nodes.proxy.table import ServiceAddress

OnReply = Callable[[bytes | None], None]
"""Takes a server's datagram, or None if its port is closed."""


class Channel(Protocol):
    """Carries the datagrams of one client to its server."""

    def send(self, data: bytes) -> None: ...

    def close(self) -> None: ...


class Wire:
    def __init__(self, readers: Readers) -> None:
        self.reply_addresses: set[SocketAddress] = set()
        """What servers see as their clients. A datagram to one of these is on the data path already."""
        self.accounts = Accounts()
        self.cookie = b""
        """The interceptor's, by which pods' sockets know our packets. A private network has none."""
        self._readers = readers

    def dial(self, route: Route, client_port: int = 0) -> socket.socket:
        """Begins a TCP connection to the route's server. Raises OSError if it has failed already."""
        return dial_on_machine(route.seen_as.ip, (route.hops[-1].ip, local_port(route.port)), self.cookie)

    def channel(self, route: Route, client_port: int, on_reply: OnReply) -> Channel:
        """Raises OSError."""
        return self._channel_on_machine(route.seen_as.ip, (route.hops[-1].ip, local_port(route.port)), on_reply)

    def mute(self, sock: socket.socket, is_mute: bool) -> None:
        """Has all that a TCP socket sends get lost. On the machine's own network an ordinary account cannot do that."""

    def exposed_at(self, address: ServiceAddress, service: str) -> str:
        """Returns the address at which the programs of the machine reach this port of a Service, or "" for none."""
        return address.ip if address.ip.startswith("127.") else ""

    def visitor(self, listener: Listener, ip: str) -> str:
        """Returns the address that a client from `ip` has in the cluster."""
        return ip

    def _channel_on_machine(self, source: str, server: SocketAddress, on_reply: OnReply) -> Channel:
        sock = open_socket("UDP")
        try:
            sock.bind((source, 0))
            if error := cookies.connect(sock, server, self.cookie):
                raise OSError(error, "")
        except OSError:
            sock.close()
            raise
        return _SocketChannel(sock, self._readers, self.reply_addresses, on_reply)


class _SocketChannel:
    def __init__(self, sock: socket.socket, readers: Readers, addresses: set[SocketAddress], on_reply: OnReply) -> None:
        self._sock, self._readers, self._addresses, self._on_reply = sock, readers, addresses, on_reply
        addresses.add(sock.getsockname())
        readers.add(sock, self._read)

    def send(self, data: bytes) -> None:
        self._sock.send(data)

    def close(self) -> None:
        self._addresses.discard(self._sock.getsockname())
        self._readers.remove(self._sock)
        self._sock.close()

    def _read(self) -> None:
        with suppress(OSError):
            try:
                self._on_reply(self._sock.recv(CHUNK))
            except ConnectionRefusedError:
                self._on_reply(None)


def dial_on_machine(source: str, server: SocketAddress, cookie: bytes = b"") -> socket.socket:
    """With the `source` "" the kernel chooses one."""
    sock = open_socket("TCP")
    try:
        if source:
            bind_source(sock, source)
        begin_connecting(sock, server, cookie)
    except OSError:
        sock.close()
        raise
    return sock


def begin_connecting(sock: socket.socket, server: SocketAddress, cookie: bytes = b"") -> None:
    """Raises OSError if it has failed already. Within one machine a refusal is usually there at once."""
    error = cookies.connect(sock, server, cookie) if cookie else sock.connect_ex(server)
    if error == errno.EINPROGRESS:
        error = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    if error:
        raise OSError(error, "")
