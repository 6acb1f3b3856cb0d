"""Knows what is unsynced on one disk, and carries out a power cut. Every change has a number, its step."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from random import Random

from cluster._world.power import FileLoss, PowerCut
from cluster._world.proc.volumes.inodes import Inode
from cluster._world.proc.volumes.mounted import as_text
from cluster._world.proc.volumes.names import NameChange, NameJournal
from cluster._world.proc.volumes.undo_log import UndoLog, covered

WRITEBACK = 300.0
"""Seconds after which a change is durable without a sync. Linux takes about 35, but promises nothing."""
_MOST_FILES, _MOST_BUFFERED = 20_000, 16 << 20


class Durability:
    """Keeps the unsynced changes of a disk. `scratch` is an empty folder outside of it, on the same file system."""

    def __init__(self, scratch: bytes) -> None:
        self.names = NameJournal(scratch)
        self._scratch = scratch
        self._logs: dict[Inode, UndoLog] = {}
        """The oldest first."""
        self._replacing: dict[Inode, int] = {}
        """The step at which a file with a log has replaced another by a rename."""
        self._step = self._last_sync = self._buffered = 0

    def next_step(self) -> int:
        self._step += 1
        return self._step

    def before_change(self, inode: Inode, offset: int, length: int, size: int, shrinks: bool = False) -> None:
        """Notes that `length` bytes of an open file of this `size` are about to be replaced, added or cut off."""
        self._step += 1
        log = self._logs.get(inode)
        if log is None:
            if not (inode.links or inode.hidden):
                return
            if len(self._logs) >= _MOST_FILES:
                self.forget(next(iter(self._logs)))
            log = self._logs[inode] = UndoLog(b"%s/data-%d" % (self._scratch, self._step), time.monotonic())
        try:
            self._buffered += log.save(inode.fd, self._step, offset, length, size, shrinks)
            if self._buffered > _MOST_BUFFERED:
                for each in self._logs.values():
                    each.spill()
                self._buffered = 0
        except OSError:  # the real disk is full; a change that cannot be undone has to stay
            self._forget_all()

    def renamed(self, change: NameChange) -> None:
        """Notes a change of a folder that has been made."""
        change.step, change.since = self.next_step(), time.monotonic()
        self.names.add(change)
        if change.inode in self._logs and change.inode and change.displaced:
            self._replacing[change.inode] = change.step

    def sync(self, inode: Inode) -> None:
        self._last_sync = self._step
        if inode.is_folder:
            self.names.commit_folder(inode, self._step)
        else:
            self.forget(inode)

    def sync_all(self) -> None:
        self.names.commit_until(self._step)
        self._forget_all()

    def unsynced_paths(self) -> list[bytes]:
        """Returns the paths of the files and folders that have unsynced changes."""
        return [path for inode in self._unsynced() if (path := _name(inode))]

    def sync_except(self, is_left_out: Callable[[bytes], bool]) -> None:
        """Syncs each file and folder, except those whose paths are left out."""
        for inode in self._unsynced():
            if not is_left_out(_name(inode)):
                self.sync(inode)

    def _unsynced(self) -> list[Inode]:
        return [*self._logs, *dict.fromkeys(each for change in self.names.pending.values() for each in change.folders)]

    def _forget_all(self) -> None:
        for inode in list(self._logs):
            self.forget(inode)

    def forget(self, inode: Inode) -> None:
        """Lets the data of a file count as durable."""
        if (log := self._logs.pop(inode, None)) is not None:
            self._buffered -= len(log.buffer)
            self._replacing.pop(inode, None)
            log.discard()

    def is_dirty(self, inode: Inode) -> bool:
        return inode in self._logs

    def drop(self, inode: Inode) -> None:
        """Loses the unsynced writes of an open file now."""
        self._logs[inode].drop_pages(inode.fd)
        self.forget(inode)

    def write_back(self, now: float) -> None:
        """Lets what is older than WRITEBACK count as durable, and forgets the files that are gone for good."""
        old = [step for step, each in self.names.pending.items() if each.since < now - WRITEBACK]
        self.names.commit_until(max(old, default=0))
        for inode, log in list(self._logs.items()):
            if log.since < now - WRITEBACK or not (inode.links or inode.hidden):
                self.forget(inode)

    def cut(self, cut: PowerCut) -> list[FileLoss]:
        """Takes the folder back to what a disk could have kept. Returns the losses, with paths that begin at "./"."""
        rng, is_ext4 = Random(cut.seed), cut.order == "ext4"
        way = rng.choice(("lost", "prefix", "pages")) if cut.unsynced == "any" else cut.unsynced
        if way == "kept":
            return []
        steps = [*self.names.pending, *(s for log in self._logs.values() if way == "prefix" for s in log.steps())]
        moment = 0 if way == "lost" else rng.choice([0, *steps])
        self.names.commit_until(max(moment, self._last_sync * is_ext4))
        touched = [*self._logs, *(inode for each in self.names.pending.values() for inode in each.inodes)]
        before = {inode: _name(inode) for inode in touched}
        spared = {inode for inode in before if inode.was_changed_outside()}  # first, since undoing changes the times
        lost = self._undo_writes(way, moment, rng, is_ext4=is_ext4)
        undone = list(self.names.undo_all(spared))
        # A file that came and went without a sync was there neither for the program nor for the disk.
        paths = {inode: path for inode in touched if (path := before[inode] or _name(inode))}
        return _by_file(paths, lost, undone)

    def _undo_writes(self, way: str, moment: int, rng: Random, *, is_ext4: bool) -> dict[Inode, int]:
        """Returns the bytes that each file has lost."""
        lost = {}
        for inode, log in self._logs.items():
            replaced = self._replacing.get(inode, 0)
            kept = replaced if is_ext4 and replaced not in self.names.pending else 0
            with suppress(OSError), _opened(inode) as fd:
                if way == "pages":
                    lost[inode] = covered(log.lose_pages(fd, kept, rng, in_order=is_ext4))
                else:
                    lost[inode] = covered(log.undo_after(fd, max(kept, moment), rng))
        return lost


def _by_file(
    paths: dict[Inode, bytes], lost: dict[Inode, int], undone: list[tuple[NameChange, bytes]]
) -> list[FileLoss]:
    found: dict[bytes, list[int]] = {}
    for inode, count in lost.items():
        if count and inode in paths:
            found.setdefault(paths[inode], [0, 0])[0] += count
    for change, path in undone:
        if any(inode in paths for inode in change.inodes):
            found.setdefault(path, [0, 0])[1] += 1
    return [FileLoss(as_text(path), *counts) for path, counts in sorted(found.items())]


def _name(inode: Inode) -> bytes:
    with suppress(OSError):
        return inode.links[0].path if inode.links else b""
    return b""


@contextmanager
def _opened(inode: Inode) -> Iterator[int]:
    """Raises OSError for a file that was changed from outside of the mount, which must stay as it is."""
    inode.stat()  # raises if another file has taken its place
    if inode.fd >= 0:
        yield inode.fd
        return
    if inode.was_changed_outside():
        raise OSError("it was changed from outside")
    fd = os.open(inode.path, os.O_RDWR | os.O_NOFOLLOW)
    try:
        yield fd
    finally:
        os.close(fd)
