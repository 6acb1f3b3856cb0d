"""Addresses and messages as system calls have them in memory, and facts about an intercepted socket."""

import errno
import os
import select
import socket
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import NamedTuple

from cluster.proc.network.seccomp import SystemCall

SocketAddress = tuple[str, int]
Control = tuple[int, int, bytes]
ANY = ("0.0.0.0", "::")
MAPPED = "::ffff:"
MAX_DATAGRAM = 65_535
MAX_VECTORS = 1024
"""The kernel's limit for the buffers of one message, and for the messages of one `sendmmsg`."""
HEADER = struct.Struct("QI4xQQQQ8x")
"""The layout of struct msghdr."""
BATCHED = HEADER.size + 8
"""The size of struct mmsghdr, which has the number of bytes sent after the header."""
_CONTROL = struct.Struct("Qii")
_IP_PKTINFO = 8
_TCP_CLOSE = 7
_SEGMENTS_SENT = slice(136, 140)
"""Where struct tcp_info has the number of segments sent."""


class Header(NamedTuple):
    """The pointers and lengths of one message."""

    name: int
    name_size: int
    vectors: int
    vector_count: int
    control: int
    control_size: int


def read_address(call: SystemCall, pointer: int, size: int) -> SocketAddress | None:
    """Returns None if there is no address of IPv4 or IPv6. An IPv4 address that is mapped into IPv6 is given plain."""
    raw = call.read(pointer, min(size & 0xFFFFFFFF, 28)) if pointer else b""
    family, port = int.from_bytes(raw[:2], "little"), int.from_bytes(raw[2:4], "big")
    if family == socket.AF_INET and len(raw) >= 16:
        return socket.inet_ntoa(raw[4:8]), port
    if family == socket.AF_INET6 and len(raw) >= 24:
        return socket.inet_ntop(socket.AF_INET6, raw[8:24]).removeprefix(MAPPED), port
    return None


def write_address(call: SystemCall, sock: socket.socket, pointer: int, address: SocketAddress) -> None:
    """Overwrites an address of the socket's family that `read_address` has found."""
    ip, port = in_family(sock, address)
    flow = bytes(4) if sock.family == socket.AF_INET6 else b""
    call.write(pointer + 2, port.to_bytes(2, "big") + flow + socket.inet_pton(sock.family, ip))


def read_headers(call: SystemCall) -> list[Header]:
    """Returns the messages of a `sendmsg` or a `sendmmsg`."""
    if call.name == "sendmsg":
        return [Header._make(HEADER.unpack(_read_all(call, call.arguments[1], HEADER.size)))]
    raw = _read_all(call, call.arguments[1], BATCHED * min(call.arguments[2] & 0xFFFFFFFF, MAX_VECTORS))
    return [Header._make(HEADER.unpack_from(raw, at)) for at in range(0, len(raw), BATCHED)]


def read_buffers(call: SystemCall, vectors: list[tuple[int, int]]) -> bytes:
    if sum(size for _, size in vectors) > MAX_DATAGRAM:
        raise OSError(errno.EMSGSIZE, "")
    return b"".join(_read_all(call, pointer, size) for pointer, size in vectors)


def read_message(call: SystemCall, header: Header) -> tuple[bytes, list[Control]]:
    """Returns a datagram and its ancillary data, except that of the socket level. Some of that needs privileges,
    which the caller lacks and this process, which sends for it, may have."""
    if header.vector_count > MAX_VECTORS or header.control_size > MAX_DATAGRAM:
        raise OSError(errno.EMSGSIZE, "")
    vectors = list(struct.iter_unpack("QQ", _read_all(call, header.vectors, 16 * header.vector_count)))
    raw, controls = _read_all(call, header.control, header.control_size), []
    while len(raw) >= _CONTROL.size:
        size, level, kind = _CONTROL.unpack_from(raw)
        if not _CONTROL.size <= size <= len(raw):
            raise OSError(errno.EINVAL, "")
        if level != socket.SOL_SOCKET:
            controls.append((level, kind, raw[_CONTROL.size : size]))
        raw = raw[size + -size % 8 :]
    return read_buffers(call, vectors), controls


def _read_all(call: SystemCall, pointer: int, size: int) -> bytes:
    data = call.read(pointer, size) if size else b""
    if len(data) < size:
        raise OSError(errno.EFAULT, "")
    return data


def sent_from(ip: str) -> Control:
    """Returns the ancillary data that gives a datagram this IPv4 source address."""
    return socket.IPPROTO_IP, _IP_PKTINFO, struct.pack("i4s4x", 0, socket.inet_aton(ip))


def own_address(sock: socket.socket) -> SocketAddress:
    ip, port = sock.getsockname()[:2]
    return ip.removeprefix(MAPPED), port


def in_family(sock: socket.socket, address: SocketAddress) -> SocketAddress:
    ip, port = address
    return (MAPPED + ip if sock.family == socket.AF_INET6 and ":" not in ip else ip), port


def only_ipv6(sock: socket.socket) -> bool:
    return sock.family == socket.AF_INET6 and bool(sock.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY))


def allow_ipv4(sock: socket.socket) -> bool:
    """Lets a socket use IPv4 addresses. Returns False for one that is bound for IPv6 only, which cannot be changed."""
    with suppress(OSError):
        if only_ipv6(sock):
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        return True
    return False


@contextmanager
def without_blocking(sock: socket.socket) -> Iterator[bool]:
    """Yields whether its program has made the socket a blocking one."""
    blocking = os.get_blocking(sock.fileno())
    os.set_blocking(sock.fileno(), False)
    try:
        yield blocking
    finally:
        os.set_blocking(sock.fileno(), blocking)


def is_closed(sock: socket.socket) -> bool:
    """Returns whether a TCP socket is neither connected nor connecting."""
    return sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == _TCP_CLOSE


def reset(sock: socket.socket) -> None:
    """Close it so that its peer gets a RST."""
    if sock.fileno() >= 0:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        sock.close()


def has_peer(sock: socket.socket) -> bool:
    with suppress(OSError):
        sock.getpeername()
        return True
    return False


def never_connected(sock: socket.socket) -> bool:
    """Returns whether no `connect` on this socket has reached the kernel, and it has not been put to another use."""
    poll = select.poll()
    poll.register(sock, select.POLLERR)
    if has_peer(sock) or sock.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
        return False
    if sock.family not in (socket.AF_INET, socket.AF_INET6):
        return sock.family == socket.AF_UNIX and not sock.getsockname()
    if sock.type != socket.SOCK_STREAM:
        return not own_address(sock)[1]
    info = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _SEGMENTS_SENT.stop)
    failed = any(events & select.POLLERR for _, events in poll.poll(0))
    return info[0] == _TCP_CLOSE and not any(info[_SEGMENTS_SENT]) and not failed
