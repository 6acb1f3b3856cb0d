"""The cookie: a cluster's secret in the header of a packet, by which the kernel tells our packets from a stranger's.

On the machine's loopback every account can send to every port, and a socket's filter cannot see the account. But only
root can read others' packets. In IPv4 the cookie is a Router Alert option: no other option with free bytes needs no
privilege and is not echoed by the server. IPv6 has none of that kind, so the flow label, the traffic class and the hop
limit hold it there. A packet with a cookie never leaves the machine.
"""

import ctypes
import os
import socket
import struct
from collections.abc import Iterable, Iterator, Sequence

from cluster.proc.network.sockets import Control, SocketAddress, in_family

_ROUTER_ALERT = bytes((148, 12, 1, 1))
"""The option's type and length, and a value for which no router is alerted."""
_IPV6_FLOWINFO, _IPV6_FLOWINFO_SEND = 11, 33
_SO_ATTACH_FILTER, _SO_ATTACH_REUSEPORT_CBPF = 26, 51
_LOAD, _AND, _ADD, _MODULO, _EQUAL, _AT_LEAST, _RETURN, _RETURN_LOADED = 0x20, 0x54, 0x04, 0x94, 0x15, 0x35, 0x06, 0x16
_IP_HEADER, _RANDOM = 2**32 - 0x100000, 2**32 - 0x1000 + 56
"""Where classic BPF loads these from."""
_ALL = 0xFFFFFFFF
ROOM = socket.CMSG_SPACE(40)
"""For the options of a datagram, which IP_RECVOPTS asks for."""

type _Line = tuple[int, int, int, int]
"""An operation, the lines to skip if it holds and if not, and an operand."""
type _Pattern = Sequence[tuple[int, int, int]]
"""Words of a packet: each with its offset, a mask, and the value below that mask."""


def new_cookie() -> bytes:
    """Returns one as the IPv4 option that it is."""
    return _ROUTER_ALERT + os.urandom(8)


def controls(cookie: bytes, ip: str) -> list[Control]:
    """Returns the ancillary data that gives a datagram to `ip` the cookie, if there is one."""
    if not cookie:
        return []
    if ":" not in ip:
        return [(socket.IPPROTO_IP, socket.IP_RETOPTS, cookie)]
    flow, hops = _in_ipv6(cookie)
    return [
        (socket.IPPROTO_IPV6, _IPV6_FLOWINFO, (flow & 0xFFFFF).to_bytes(4)),
        (socket.IPPROTO_IPV6, socket.IPV6_TCLASS, struct.pack("i", flow >> 20)),
        (socket.IPPROTO_IPV6, socket.IPV6_HOPLIMIT, struct.pack("i", hops)),
    ]


def is_in(cookie: bytes, received: Iterable[Control]) -> bool:
    """Returns whether the ancillary data of a datagram show the cookie."""
    return any(data == cookie for _, _, data in received)


def connect(sock: socket.socket, to: SocketAddress, cookie: bytes) -> int:
    """Does `connect_ex`, so that what the socket sends has this cookie, or none."""
    if ":" not in to[0]:
        sock.setsockopt(socket.IPPROTO_IP, socket.IP_OPTIONS, cookie)
        return sock.connect_ex(in_family(sock, to))
    if cookie:
        flow, hops = _in_ipv6(cookie)
        options = {_IPV6_FLOWINFO_SEND: 1, socket.IPV6_TCLASS: flow >> 20, socket.IPV6_UNICAST_HOPS: hops}
        for option, value in options.items():
            sock.setsockopt(socket.IPPROTO_IPV6, option, value)
        return sock.connect_ex((*to, flow & 0xFFFFF))
    return sock.connect_ex(to)


def drop_strangers(sock: socket.socket, cookie: bytes, peers: Iterable[SocketAddress]) -> None:
    """Has the kernel drop what comes without the cookie, unless one of `peers` has sent it."""
    _attach(sock, _SO_ATTACH_FILTER, [*_if_ours(cookie, peers, [(_RETURN, 0, 0, _ALL)]), (_RETURN, 0, 0, 0)])


def divert_strangers(
    sock: socket.socket, cookie: bytes, peers: Iterable[SocketAddress], guard: int, servers: int
) -> None:
    """Of the sockets that share this port, the one with the number `guard` gets those packets, and any of the
    `servers` other ones gets the rest."""
    any_server = [(_LOAD, 0, 0, _RANDOM), (_MODULO, 0, 0, servers), (_AT_LEAST, 0, 1, guard), (_ADD, 0, 0, 1)]
    program = [*_if_ours(cookie, peers, [*any_server, (_RETURN_LOADED, 0, 0, 0)]), (_RETURN, 0, 0, guard)]
    _attach(sock, _SO_ATTACH_REUSEPORT_CBPF, program)


def _in_ipv6(cookie: bytes) -> tuple[int, int]:
    """Returns traffic class and flow label as one number, without the two bits that TCP sets, and the hop limit."""
    return int.from_bytes(cookie[4:8]) & 0x0FCFFFFF, cookie[8] or 1


def _with_cookie(cookie: bytes) -> list[_Pattern]:
    flow, hops = _in_ipv6(cookie)
    return [
        [(0, 0xFF000000, 0x48000000), *_words(20, cookie)],
        [(0, 0xFFCFFFFF, 0x60000000 | flow), (4, 0xFF, hops)],
    ]


def _sent_by(peer: SocketAddress) -> _Pattern:
    ip, port = peer
    if ":" in ip:
        source = _words(8, socket.inet_pton(socket.AF_INET6, ip))
        return [(0, 0xF0000000, 0x60000000), *source, (40, 0xFFFF0000, port << 16)]
    return [(0, 0xFF000000, 0x45000000), *_words(12, socket.inet_aton(ip)), (20, 0xFFFF0000, port << 16)]


def _words(offset: int, data: bytes) -> _Pattern:
    return [(offset + at, _ALL, int.from_bytes(data[at : at + 4])) for at in range(0, len(data), 4)]


def _if_ours(cookie: bytes, peers: Iterable[SocketAddress], then: list[_Line]) -> Iterator[_Line]:
    for pattern in (*_with_cookie(cookie), *map(_sent_by, peers)):
        lines = then
        for offset, mask, value in reversed(pattern):
            lines = [(_LOAD, 0, 0, _IP_HEADER + offset), (_AND, 0, 0, mask), (_EQUAL, 0, len(lines), value), *lines]
        yield from lines


def _attach(sock: socket.socket, option: int, program: list[_Line]) -> None:
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    sock.setsockopt(socket.SOL_SOCKET, option, struct.pack("HP", len(program), ctypes.addressof(code)))
