"""The options of sockets that Linux and macOS spell differently, or set differently."""

import socket
import struct
import sys
from contextlib import suppress

from cluster.proc.platform import IS_LINUX

if sys.platform == "darwin":
    TCP_KEEPIDLE = socket.TCP_KEEPALIVE
else:
    TCP_KEEPIDLE = socket.TCP_KEEPIDLE
_SOL_LOCAL, _LOCAL_PEERPID = 0, 2
"""The constants of <sys/un.h> on macOS, for which Python has no names."""
_BUFFER_BYTES = 256 << 10


def peer_pid(sock: socket.socket) -> int:
    """Returns the process at the other end of a unix socket, or 0 if the system does not tell."""
    with suppress(OSError):
        if sys.platform == "linux":
            return int(struct.unpack("3i", sock.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0])
        if sys.platform == "darwin":
            return sock.getsockopt(_SOL_LOCAL, _LOCAL_PEERPID)
    return 0


def widened(sock: socket.socket) -> socket.socket:
    """Gives a unix socket about the buffers that it has on Linux, and returns it.

    Those of macOS hold 8 KB. With them a sender would wait much sooner for a process that is busy or paused."""
    if not IS_LINUX:
        for option in (socket.SO_SNDBUF, socket.SO_RCVBUF):
            with suppress(OSError):  # beyond kern.ipc.maxsockbuf
                sock.setsockopt(socket.SOL_SOCKET, option, _BUFFER_BYTES)
    return sock


def socket_pair() -> tuple[socket.socket, socket.socket]:
    first, second = socket.socketpair()
    return widened(first), widened(second)


def nonblocking_unix_socket() -> socket.socket:
    sock = widened(socket.socket(socket.AF_UNIX))
    sock.setblocking(False)
    return sock
