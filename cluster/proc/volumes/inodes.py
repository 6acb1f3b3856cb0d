"""Keeps the files of a disk that the kernel or an unsynced change knows. Paths begin at the working directory, the
disk."""

import errno
import itertools
import os
import stat
from typing import NamedTuple
from weakref import WeakValueDictionary

from cluster.proc.volumes.protocol import ROOT


class Entry(NamedTuple):
    """An entry is a name in a folder."""

    folder: Inode
    name: bytes

    @property
    def path(self) -> bytes:
        names, inode = [self.name], self.folder
        while inode.node != ROOT:
            if not inode.links:
                raise OSError(errno.ENOENT, "its folder was removed")
            inode, name = inode.links[0]
            names.append(name)
        return b"./" + b"/".join(reversed(names))

    def holds(self, inode: Inode) -> bool:
        found = self.look()
        return found is not None and found.st_ino == inode.ino

    def look(self) -> os.stat_result | None:
        try:
            return os.lstat(self.path)
        except OSError:
            return None


class Inode:
    """An inode is one file or folder. `node` is the kernel's number for it, and `ino` that of the real file.

    `links` are its names that are known. `hidden` has the paths outside of the disk that keep it after it has lost a
    name, until that is durable. `fd` is open while `handles` are. `stamp` is its size and time when the last was
    closed, and differs once the kubelet or the user has changed the real file."""

    __slots__ = ("__weakref__", "fd", "handles", "hidden", "ino", "kind", "links", "lookups", "node", "stamp")

    def __init__(self, node: int, found: os.stat_result) -> None:
        self.node, self.ino, self.kind = node, found.st_ino, stat.S_IFMT(found.st_mode)
        self.links: list[Entry] = []
        self.hidden: list[bytes] = []
        self.lookups = self.handles = 0
        self.fd = -1
        self.stamp = stamp_of(found)

    @property
    def is_folder(self) -> bool:
        return self.kind == stat.S_IFDIR

    @property
    def path(self) -> bytes:
        """Returns a path that leads to it. Raises OSError if none is left."""
        if self.links:
            return self.links[0].path
        if self.node == ROOT:
            return b"."
        if self.hidden:
            return self.hidden[0]
        raise OSError(errno.ESTALE, "it was removed")

    def stat(self) -> os.stat_result:
        """Raises ESTALE if another file has taken its place, upon which the kernel looks the name up again."""
        found = os.fstat(self.fd) if self.fd >= 0 else os.lstat(self.path)
        if found.st_ino != self.ino or stat.S_IFMT(found.st_mode) != self.kind:
            raise OSError(errno.ESTALE, "it was replaced")
        return found

    def was_changed_outside(self) -> bool:
        """Returns whether the real file was written to since the last program has closed it."""
        try:
            return self.kind == stat.S_IFREG and self.fd < 0 and stamp_of(self.stat()) != self.stamp
        except OSError:
            return False

    def move(self, source: Entry | None, target: Entry | None) -> None:
        if source in self.links:
            self.links.remove(source)
        if target is not None and target not in self.links:
            self.links.insert(0, target)


def stamp_of(found: os.stat_result) -> tuple[int, int]:
    return found.st_size, found.st_mtime_ns


class Inodes:
    def __init__(self) -> None:
        self.root = Inode(ROOT, os.stat("."))
        self.by_node = {ROOT: self.root}
        self._by_ino: WeakValueDictionary[int, Inode] = WeakValueDictionary()
        self._numbers = itertools.count(ROOT + 1)

    def at(self, entry: Entry, found: os.stat_result) -> Inode:
        """Returns the inode that `entry` has been found to hold."""
        known = self._by_ino.get(found.st_ino)
        if known is None or known.kind != stat.S_IFMT(found.st_mode):
            return self.new(entry, found)
        if entry not in known.links:
            known.links = [each for each in known.links if each.holds(known)]
            if not (known.links or known.hidden or known.fd >= 0):  # a new file has got the number of a removed one
                return self.new(entry, found)
            known.move(None, entry)
        return known

    def new(self, entry: Entry, found: os.stat_result) -> Inode:
        inode = self._by_ino[found.st_ino] = Inode(next(self._numbers), found)
        inode.links.append(entry)
        return inode

    def known(self, ino: int) -> Inode | None:
        return self._by_ino.get(ino)

    def hand_out(self, inode: Inode) -> int:
        """Returns the number by which the kernel will name it, until it has forgotten it as often."""
        inode.lookups += 1
        self.by_node[inode.node] = inode
        return inode.node

    def forget(self, node: int, count: int) -> None:
        if node != ROOT and (inode := self.by_node.get(node)) is not None:
            inode.lookups -= count
            if inode.lookups <= 0:
                del self.by_node[node]
