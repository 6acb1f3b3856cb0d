"""The data path's sockets in the fabric, where any address can be its own.

The data path itself stays on the machine's network. It gets these sockets from the process that holds the namespaces.
"""

import ctypes
import errno
import os
import socket
import struct
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from cluster.bus.wire import pack
from cluster.proc.netns import client as netns
from cluster.proc.netns.plumbing import ADMITTED
from cluster.proc.network.ports import bind_source
from cluster.proc.network.sockets import SocketAddress, sent_from
from nodes.network.datapath.listeners import BACKLOG
from nodes.network.datapath.private import packets
from nodes.network.datapath.private.packets import Packet
from nodes.network.datapath.relay import CHUNK, Readers
from nodes.network.datapath.wire import begin_connecting

_Filter = Sequence[tuple[int, int, int, int]]
_SO_ATTACH_FILTER, _MARK = 26, 2**32 - 0x1000 + 20
_LOAD_WORD, _LOAD_BYTE, _LOAD_HEADER_SIZE, _LOAD_BYTE_AFTER = 0x20, 0x30, 0xB1, 0x50
_AND, _EQUAL, _ANY_BIT, _KEEP, _DROP = 0x54, 0x15, 0x45, (0x06, 0, 0, 2**32 - 1), (0x06, 0, 0, 0)
_FLAGS, _SYN, _SYN_ACK_OR_RESET = 13, 0x02, 0x16
_NEW_SYNS: _Filter = (
    *((_LOAD_HEADER_SIZE, 0, 0, 0), (_LOAD_BYTE_AFTER, 0, 0, _FLAGS), (_AND, 0, 0, _SYN_ACK_OR_RESET)),
    *((_EQUAL, 0, 3, _SYN), (_LOAD_WORD, 0, 0, _MARK), (_EQUAL, 1, 0, ADMITTED), _KEEP, _DROP),
)
_ONLY_ADMITTED_SYNS: _Filter = (
    *((_LOAD_BYTE, 0, 0, _FLAGS), (_ANY_BIT, 0, 2, _SYN)),
    *((_LOAD_WORD, 0, 0, _MARK), (_EQUAL, 0, 1, ADMITTED), _KEEP, _DROP),
)
"""Both are programs of classic BPF. A mark does not cross a veth, so no pod can set it."""
_BUFFER = 8 << 20
_AT_ONCE = 32
"""Packets that are read before other sockets have their turn."""


class Fabric:
    """Raises OSError if the cluster's network is down. `subnet` is the cluster's on loopback."""

    def __init__(self, server: Path, readers: Readers) -> None:
        self._server = server
        self._readers = readers
        self.subnet: int = netns.ask(server, "subnet")[0]["subnet"]
        self._raw = {name: self._raw_socket(number) for number, name in packets.PROTOCOLS.items()}
        _attach(self._raw["TCP"], _NEW_SYNS)
        self._outwards, self._inwards = (self._raw_socket(socket.IPPROTO_RAW) for _ in range(2))
        self._inwards.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, ADMITTED)
        self._supply = netns.open_connection(server)
        self._spare: list[int] = []
        self._machines: set[str] = set()
        self._order()

    def watch(self, on_packet: Callable[[Packet], None]) -> None:
        for sock in self._raw.values():
            with suppress(BlockingIOError):  # what came before the filter was there
                while sock is self._raw["TCP"] and sock.recv(1):
                    pass
            self._readers.add(sock, partial(_read, sock, on_packet))

    def ensure_machine(self, ip: str) -> None:
        """Has the namespace of a machine made. One on which nothing has run yet has none, and would not answer."""
        if ip not in self._machines:
            for fd in netns.ask(self._server, "node", ip=ip)[1]:
                os.close(fd)
            self._machines.add(ip)

    def listen(self, address: SocketAddress) -> socket.socket:
        """Returns a listener that sees only the SYNs of `admit`."""
        sock = self._stream_socket()
        try:
            _attach(sock, _ONLY_ADMITTED_SYNS)
            sock.bind(address)
            sock.listen(BACKLOG)
        except OSError:
            sock.close()
            raise
        return sock

    def dial(self, source: SocketAddress, server: SocketAddress) -> socket.socket:
        """Begins a connection in the name of `source`, from another port if its own is taken. Raises OSError."""
        sock = self._stream_socket()
        try:
            if source[1]:
                sock.bind(source)
            else:
                bind_source(sock, source[0])
            begin_connecting(sock, server)
        except OSError as error:
            sock.close()
            if source[1] and error.errno in (errno.EADDRINUSE, errno.EADDRNOTAVAIL):
                return self.dial((source[0], 0), server)
            raise
        return sock

    def admit(self, syn: Packet) -> None:
        self._inwards.sendto(packets.again(syn), (syn.target[0], 0))

    def refuse(self, syn: Packet, number: int) -> None:
        """Makes the client's `connect` fail: as refused if this errno says so, or else with "No route to host"."""
        source, target = syn.source[0], syn.target[0]
        with suppress(OSError):
            if number in (errno.ECONNREFUSED, errno.ECONNRESET):
                self._outwards.sendto(packets.refusal(syn), (source, 0))
            else:
                error = packets.unreachable(packets.NO_HOST, socket.IPPROTO_TCP, source, target, syn.segment)
                self.send("ICMP", (target, 0), syn.source, error)

    def send(self, protocol: str, source: SocketAddress, target: SocketAddress, data: bytes) -> None:
        """Sends a datagram or an ICMP message in the name of `source`. Raises OSError."""
        segment = packets.datagram(source, target, data) if protocol == "UDP" else data
        self._raw[protocol].sendmsg([segment], [sent_from(source[0])], 0, (target[0], 0))

    def _raw_socket(self, protocol: int) -> socket.socket:
        request = netns.socket_request("", socket.SOCK_RAW, protocol=protocol)
        sock = netns.as_socket(netns.ask(self._server, **request)[1])
        sock.setsockopt(socket.IPPROTO_IP, socket.IP_TRANSPARENT, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, _BUFFER)
        return sock

    def _order(self) -> None:
        """Asks for the next sockets early, since the server may be busy with a new pod when they are needed."""
        self._supply.send(pack({**netns.socket_request("", socket.SOCK_STREAM), "count": netns.MOST_SOCKETS}))

    def _stream_socket(self) -> socket.socket:
        if not self._spare:
            try:
                self._spare = netns.read_answer(self._supply)[1]
            finally:
                self._order()
        sock = netns.as_socket(self._spare)
        sock.setsockopt(socket.IPPROTO_IP, socket.IP_TRANSPARENT, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return sock


def _read(sock: socket.socket, on_packet: Callable[[Packet], None]) -> None:
    for _ in range(_AT_ONCE):
        try:
            raw = sock.recv(CHUNK)
        except OSError:
            return
        if (packet := packets.parse(raw)) is not None:
            on_packet(packet)


def _attach(sock: socket.socket, program: _Filter) -> None:
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    sock.setsockopt(socket.SOL_SOCKET, _SO_ATTACH_FILTER, struct.pack("HP", len(program), ctypes.addressof(code)))
