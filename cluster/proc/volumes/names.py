"""Keeps the changes of folders that are not durable yet, and undoes them.

A sync of a folder makes its changes durable, and with them all that they rest on: the earlier changes of the other
folder of a rename, and the folder's own name, as on every file system of Linux. What is left can therefore be undone
from the last to the first.
"""

import errno
import os
import stat
from collections import deque
from collections.abc import Container, Iterator
from contextlib import suppress
from dataclasses import dataclass

from cluster.proc.syscalls import rename
from cluster.proc.volumes.inodes import Entry, Inode
from cluster.proc.volumes.put_back import EXCHANGE, put_back_file, put_back_folder

OF_OUTSIDE_CHANGES = frozenset((errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ESTALE, errno.ENOTEMPTY, errno.EEXIST))
"""These errors mean that the kubelet or the user has changed the real folder, and not that the real disk has failed."""
_MOST_CHANGES, _MOST_HIDDEN_BYTES = 20_000, 4 << 30


@dataclass(slots=True, eq=False)
class Displaced:
    """Describes a file that has lost a name and is kept at `path`. `size` is the space that only
    keeping it takes. A folder was empty, and is made anew."""

    inode: Inode
    mode: int
    size: int
    path: bytes = b""


@dataclass(slots=True, eq=False)
class NameChange:
    """`inode` has got the name `target`, and has given up `source` for it. Without an `inode`, the name was removed.
    `displaced` had that name before. With `exchanged`, that inode has got the name `source` in return."""

    target: Entry
    inode: Inode | None = None
    source: Entry | None = None
    displaced: Displaced | None = None
    exchanged: Inode | None = None
    step: int = 0
    since: float = 0.0

    @property
    def folders(self) -> set[Inode]:
        found = {self.target.folder, (self.source or self.target).folder}
        return found | {self.displaced.inode} if self.displaced and self.displaced.inode.is_folder else found

    @property
    def inodes(self) -> list[Inode]:
        return [each for each in (self.inode, self.displaced and self.displaced.inode, self.exchanged) if each]


class NameJournal:
    def __init__(self, scratch: bytes) -> None:
        self.pending: dict[int, NameChange] = {}
        """By step, the oldest first."""
        self._scratch = scratch
        self._by_folder: dict[Inode, deque[NameChange]] = {}
        self._placing: dict[Inode, NameChange] = {}
        """For each folder, the pending change that gave it its name."""
        self.hidden_bytes = 0
        """The space of the files that are kept only to be brought back."""

    def keep(self, entry: Entry, inode: Inode, found: os.stat_result, step: int) -> Displaced:
        """Keeps a file that is about to lose this name."""
        kept = Displaced(inode, stat.S_IMODE(found.st_mode), 0)
        if not inode.is_folder:
            if found.st_nlink - len(inode.hidden) == 1:
                kept.size = 512 * found.st_blocks
            kept.path = b"%s/name-%d" % (self._scratch, step)
            os.link(entry.path, kept.path, follow_symlinks=False)
            inode.hidden.append(kept.path)
        self.hidden_bytes += kept.size
        return kept

    def release(self, kept: Displaced | None) -> None:
        if kept is not None:
            self.hidden_bytes -= kept.size
        if kept is not None and kept.path:
            kept.inode.hidden.remove(kept.path)
            with suppress(OSError):
                os.unlink(kept.path)

    def add(self, change: NameChange) -> None:
        """Notes a change that has been made."""
        if change.displaced:
            change.displaced.inode.move(change.target, None)
        if change.exchanged:
            change.exchanged.move(change.target, change.source)
        if change.inode:
            change.inode.move(change.source, change.target)
        self.pending[change.step] = change
        for folder in change.folders:
            self._by_folder.setdefault(folder, deque()).append(change)
        self._placing.update((each, change) for each in (change.inode, change.exchanged) if each and each.is_folder)
        while len(self.pending) > _MOST_CHANGES or (self.hidden_bytes > _MOST_HIDDEN_BYTES and len(self.pending) > 1):
            self.commit_until(next(iter(self.pending)))

    def commit_folder(self, folder: Inode, step: int) -> None:
        work = [(folder, step)]
        while work:
            folder, step = work.pop()
            if placing := next(filter(None, map(self._placing.get, _upwards(folder))), None):
                work += [(folder, step), *self._commit(placing)]
                continue
            own = self._by_folder.get(folder, deque())
            while own and own[0].step <= step:
                work += self._commit(own.popleft())
            if not own:
                self._by_folder.pop(folder, None)

    def commit_below(self, path: bytes) -> None:
        """Makes the changes of all folders at and below this path durable."""
        for folder in list(self._by_folder):
            with suppress(OSError):  # one that was removed is made durable by its parent
                if (folder.path + b"/").startswith(path + b"/"):
                    self.commit_folder(folder, next(reversed(self.pending), 0))

    def commit_until(self, step: int) -> None:
        while self.pending and (oldest := next(iter(self.pending.values()))).step <= step:
            for folder, _ in self._commit(oldest):
                own = self._by_folder[folder]
                own.popleft()
                if not own:
                    del self._by_folder[folder]

    def _commit(self, change: NameChange) -> list[tuple[Inode, int]]:
        """Returns the folders whose earlier changes have to become durable with it."""
        if self.pending.pop(change.step, None) is None:
            return []
        for inode in change.inodes:
            if self._placing.get(inode) is change:
                del self._placing[inode]
        self.release(change.displaced)
        return [(folder, change.step) for folder in change.folders]

    def undo_all(self, spared: Container[Inode | None]) -> Iterator[tuple[NameChange, bytes]]:
        """Undoes what is pending, and yields each change with the path of its target. One that meets a change from
        outside of the mount is left as it is, and so is one that has given a `spared` file a name.

        Raises OSError if the real disk fails, and leaves that change and the earlier ones pending. Going on could lose
        a file: after `link a b` and `unlink a`, it would remove b although a has not come back."""
        for change in reversed(list(self.pending.values())):
            try:
                path = change.target.path
                if change.inode not in spared and _is_as_left(change):
                    _undo(change, self._scratch)
                    yield change, path
            except OSError as error:
                if error.errno not in OF_OUTSIDE_CHANGES:
                    raise
            del self.pending[change.step]


def _upwards(folder: Inode) -> Iterator[Inode]:
    yield folder
    while folder.links:
        yield (folder := folder.links[0].folder)


def _is_as_left(change: NameChange) -> bool:
    if change.source and not _has(change.source, change.exchanged):
        return False
    return _has(change.target, change.inode)


def _has(entry: Entry, inode: Inode | None) -> bool:
    """Returns whether the name leads to this inode, or with None to nothing. Raises OSError if it cannot tell."""
    try:
        found = os.lstat(entry.path)
    except FileNotFoundError:
        return inode is None
    return inode is not None and found.st_ino == inode.ino


def _undo(change: NameChange, scratch: bytes) -> None:
    inode, source, target, kept = change.inode, change.source, change.target, change.displaced
    if source and kept and kept.path:
        put_back_file(source.path, target.path, kept.path, scratch)
    elif source and kept:
        put_back_folder(source.path, target.path, kept.mode, scratch)
    elif source:
        rename(target.path, source.path, EXCHANGE if change.exchanged else 0)
    elif kept and kept.path:
        os.rename(kept.path, target.path)
    elif kept:
        os.mkdir(target.path, kept.mode)
    elif inode:
        (os.rmdir if inode.is_folder else os.unlink)(target.path)
    if inode:
        inode.move(target, source)
    if change.exchanged:
        change.exchanged.move(source, target)
    if kept:
        kept.inode.move(None, target)
        if kept.path:
            kept.inode.hidden.remove(kept.path)
        else:
            kept.inode.ino = os.lstat(target.path).st_ino
