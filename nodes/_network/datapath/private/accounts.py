"""Finds the account behind a client on the machine's loopback. See sock_diag(7)."""

import socket
import struct

from cluster._world.proc.network.sockets import SocketAddress

_NETLINK_SOCK_DIAG, _BY_FAMILY, _REQUEST = 4, 20, 1
_OWNER = struct.Struct("80xII")
"""The uid and the inode in an answer."""


def account_of(listener: socket.socket, client: SocketAddress) -> int | None:
    """Returns the uid of the client's socket, or None if that has been closed and may have been anyone's."""
    # For UDP the kernel takes the two ends in the other order.
    tcp, own = listener.type == socket.SOCK_STREAM, listener.getsockname()
    first, second = (client, own) if tcp else (own, client)
    request = struct.pack("BB2xI", socket.AF_INET, socket.IPPROTO_TCP if tcp else socket.IPPROTO_UDP, 2**32 - 1)
    request += struct.pack("!HH16s16s4x", first[1], second[1], socket.inet_aton(first[0]), socket.inet_aton(second[0]))
    request += b"\xff" * 8  # any cookie
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as sock:
        sock.send(struct.pack("IHHII", 16 + len(request), _BY_FAMILY, _REQUEST, 0, 0) + request)
        answer = sock.recv(4096)
    if struct.unpack_from("4xH", answer)[0] != _BY_FAMILY:
        return None
    uid, inode = _OWNER.unpack_from(answer)
    return uid if inode or uid else None  # a closed socket shows 0 where the kernel has forgotten its account
