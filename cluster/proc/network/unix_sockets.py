"""Keeps the unix sockets of a pod without a network namespace apart from the machine's.

An abstract name has no owner and no mode, so every account could connect to it. Each stands for a file in the pod's
own folder instead, and the pod reaches none of the machine's abstract names.
"""

import errno
import hashlib
import os
import socket
from collections.abc import Callable
from dataclasses import dataclass

from cluster.proc.network import sockets
from cluster.proc.network.seccomp import SystemCall

_ADDRESS_BYTES = 110


@dataclass(frozen=True, slots=True)
class UnixSockets:
    """`folder` is the pod's. `may_reach` says whether a thread may use the socket at a path."""

    folder: str
    may_reach: Callable[[int, bytes], bool]

    def lead(self, call: SystemCall, pointer: int, size: int) -> int | None:
        """Returns the value of a call with this address, or None to leave it to the kernel. Raises OSError."""
        address = call.read(pointer, min(size & 0xFFFFFFFF, _ADDRESS_BYTES)) if pointer else b""
        if len(address) < 3 or int.from_bytes(address[:2], "little") != socket.AF_UNIX:
            return None
        if address[2]:
            is_open = self.may_reach(call.thread, address[2:].partition(b"\0")[0])
            return None if is_open or call.name == "bind" else -errno.ENOENT
        folder = os.open(self.folder, os.O_PATH)  # its own path may be too long for a socket
        try:
            with call.socket() as sock:
                name = hashlib.sha256(bytes([sock.type]) + address).hexdigest()[:32]
                return _at_file(call, sock, f"/proc/self/fd/{folder}/.socket-{name}")
        except FileNotFoundError:
            return -errno.ECONNREFUSED
        finally:
            os.close(folder)


def _at_file(call: SystemCall, sock: socket.socket, path: str) -> int:
    if call.name == "bind":
        if _is_left_over(path):
            os.unlink(path)
        sock.bind(path)
        return 0
    if call.name == "connect":
        with sockets.without_blocking(sock):
            return -(errno.ECONNREFUSED if (error := sock.connect_ex(path)) == errno.ENOENT else error)
    if call.name == "sendto":
        data = sockets.read_buffers(call, [(call.arguments[1], call.arguments[2])])
        return sock.sendto(data, socket.MSG_DONTWAIT, path)
    if call.name == "sendmsg":
        return sock.sendto(sockets.read_message(call, sockets.read_headers(call)[0])[0], socket.MSG_DONTWAIT, path)
    return -errno.ECONNREFUSED


def _is_left_over(path: str) -> bool:
    """Returns whether the socket of this file has been closed. A live one notices nothing of a datagram's connect."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as probe:
        return probe.connect_ex(path) == errno.ECONNREFUSED
