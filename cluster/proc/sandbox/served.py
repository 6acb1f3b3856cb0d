"""A starting container gets a volume from its server as a mount that is passed over a socket.

A server that has no mount for it may answer with the reason."""

import errno
import os
import socket
from collections.abc import Callable

from cluster.bus.wire import pack
from cluster.proc.sandbox.spec import Served


def listen_in(folder: str) -> socket.socket:
    sock = _at(folder, socket.socket.bind)
    sock.listen(256)
    return sock


def fetch_tree(served: Served) -> int:
    """Returns the descriptor of a mount that is not attached yet."""
    with _at(served.folder, socket.socket.connect) as sock:
        about = (served.tmpfs.volume, served.tmpfs.size) if served.tmpfs else (served.pod, served.container)
        sock.send(pack([served.source, *about]))
        reason, trees, _, _ = socket.recv_fds(sock, 4096, 1)
    if not trees:
        raise OSError(errno.EIO, reason.decode(errors="replace") or "the volume's file server gave no mount")
    return trees[0]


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
