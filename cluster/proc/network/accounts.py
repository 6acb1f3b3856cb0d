"""Finds the account behind a client on the machine's loopback. See sock_diag(7)."""

import os
import re
import socket
import struct

from cluster.proc.network.sockets import MAPPED, SocketAddress, own_address
from cluster.proc.platform import IS_LINUX

_NETLINK_SOCK_DIAG, _BY_FAMILY, _FLAG_REQUEST = 4, 20, 1
_REQUEST = struct.Struct("IHH8xBB2xi2s2s16s16s4xq")
_ANSWER = struct.Struct("4xH12xB61xII")
"""The type of an answer, and the socket's timer, uid and inode."""
_TIME_WAIT = 3
_KNOWS_CLOSED = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 17)
"""Whether the kernel remembers the account of a socket that its program has closed. Earlier ones show 0."""


class Accounts:
    def __init__(self) -> None:
        self._kernel: socket.socket | None = None

    def close(self) -> None:
        if self._kernel is not None:
            self._kernel.close()

    def is_ours(self, server: socket.socket, client: SocketAddress, *, if_gone: bool = False) -> bool:
        """Returns whether a client of `server` belongs to this account, or to root, which can read all anyway.

        `if_gone` is the answer for a client that has closed its socket, if the kernel has forgotten whose it was."""
        if not IS_LINUX:  # no pod has a socket there
            return True
        ip = client[0].removeprefix(MAPPED)
        if not ip.startswith("127.") and ip != "::1":  # the kernel would answer with a server of ours at that port
            return False
        if server.type == socket.SOCK_STREAM:
            uid = self._account(socket.IPPROTO_TCP, (ip, client[1]), own_address(server))
        else:  # for UDP the kernel takes the two ends in the other order
            uid = self._account(socket.IPPROTO_UDP, own_address(server), (ip, client[1]))
        return if_gone if uid is None else uid in (0, os.geteuid())

    def _account(self, protocol: int, first: SocketAddress, second: SocketAddress) -> int | None:
        if self._kernel is None:
            self._kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG)
        family = socket.AF_INET6 if ":" in first[0] else socket.AF_INET
        ports = first[1].to_bytes(2), second[1].to_bytes(2)
        ips = socket.inet_pton(family, first[0]), socket.inet_pton(family, second[0])
        self._kernel.send(
            _REQUEST.pack(_REQUEST.size, _BY_FAMILY, _FLAG_REQUEST, family, protocol, -1, *ports, *ips, -1)
        )
        kind, timer, uid, inode = _ANSWER.unpack_from(self._kernel.recv(4096))  # an error is as long
        is_known = kind == _BY_FAMILY and (inode or uid or (_KNOWS_CLOSED and timer != _TIME_WAIT))
        return uid if is_known else None
