"""This process holds the tmpfs of each volume in memory, which so outlives containers and kubelets.

An ordinary user can mount only in a namespace. In its own, this process mounts each tmpfs on its volume's folder, and
gives containers mounts of it (`sandbox/served.py`). It keeps no list: when the kubelet removes the folder, the kernel
takes the mount away, and frees the memory.
"""

import errno
import os
import selectors
import socket
import stat
from contextlib import suppress
from pathlib import Path

from cluster.base.files.state_folder import make_subfolder
from cluster.bus.wire import WireError, unpack
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.spec import Tmpfs
from cluster.proc.volumes.memory import TMPFS_LINK
from cluster.proc.volumes.server import enter_namespaces


def serve(folder: str, link: socket.socket, listener: socket.socket) -> None:
    """Hands out mounts until the fork server closes the `link`, and then removes its own `folder`."""
    enter_namespaces()
    selector = selectors.DefaultSelector()
    for each in (link, listener):
        selector.register(each, selectors.EVENT_READ, each)
    while (ready := selector.select()[0][0].data) is not link:
        if ready is listener:
            peer, _ = listener.accept()
            selector.register(peer, selectors.EVENT_READ, peer)
            continue
        selector.unregister(ready)
        with ready, suppress(OSError, WireError):  # the container was killed as it started
            _answer(ready)
    remove_tree(Path(folder))


def _answer(peer: socket.socket) -> None:
    source, volume, size = unpack(peer.recv(1 << 16))
    try:
        tree = _tree(Tmpfs(volume, size), os.fsdecode(source))
    except OSError as error:
        peer.send(str(error.strerror).encode())
        return
    try:
        socket.send_fds(peer, [b"."], [tree])
    finally:
        os.close(tree)


def _tree(tmpfs: Tmpfs, source: str) -> int:
    if not os.path.ismount(tmpfs.volume):
        _mount(tmpfs)
    path = Path(os.path.realpath(os.path.join(tmpfs.volume, source)))
    if not path.is_relative_to(tmpfs.volume):
        raise OSError(errno.EXDEV, "a link leads the subPath out of the volume")
    if not path.exists():
        make_subfolder(path)
    return kernel.clone_tree(str(path))


def _mount(tmpfs: Tmpfs) -> None:
    link = Path(tmpfs.volume + TMPFS_LINK)
    link.unlink(missing_ok=True)
    link.symlink_to(f"/proc/{os.getpid()}/root{tmpfs.volume}")
    most = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2  # a node may claim more than the machine has
    mode = stat.S_IMODE(os.stat(tmpfs.volume).st_mode)
    kernel.mount("tmpfs", tmpfs.volume, f"size={min(tmpfs.size or most, most)},mode={mode:o}")
