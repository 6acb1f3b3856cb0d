"""A starting container gets a volume from a file server as a mount that is passed over a socket."""

from __future__ import annotations

import errno
import os
import socket
from collections.abc import Callable

from cluster._world.proc.sandbox.spec import Served
from cluster._world.wire import pack


def listen_in(folder: str) -> socket.socket:
    sock = _at(folder, socket.socket.bind)
    sock.listen(256)
    return sock


def fetch_tree(served: Served) -> int:
    """Returns the descriptor of a mount that is not attached yet."""
    with _at(served.folder, socket.socket.connect) as sock:
        sock.send(pack([served.source, served.pod, served.container]))
        for tree in socket.recv_fds(sock, 1, 1)[1]:
            return tree
    raise OSError(errno.EIO, "the volume's file server gave no mount")


def _at(folder: str, use: Callable[[socket.socket, str], None]) -> socket.socket:
    """The folder's own path may be too long for a socket."""
    sock, fd = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET), os.open(folder, os.O_PATH)
    try:
        use(sock, f"/proc/self/fd/{fd}/socket")
    except OSError:
        sock.close()
        raise
    finally:
        os.close(fd)
    return sock
