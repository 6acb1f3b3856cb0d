"""Knows what is unsynced on one disk, and carries out a power cut. Every change has a number, its step."""

import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from random import Random
from typing import NamedTuple

from cluster.faults.power import DiskLoss, FileLoss, PowerCut
from cluster.proc.volumes.inodes import Inode
from cluster.proc.volumes.mounted import as_text
from cluster.proc.volumes.names import OF_OUTSIDE_CHANGES, NameChange, NameJournal
from cluster.proc.volumes.undo_log import Target, UndoLog, covered

WRITEBACK = 300.0
"""Seconds after which a change is durable without a sync. Linux takes about 35, but promises nothing."""
_MOST_FILES, _MOST_BUFFERED = 20_000, 16 << 20


class _GivenUp(NamedTuple):
    error: str
    since: float


class Unsynced(NamedTuple):
    path: bytes
    is_name: bool


class Durability:
    """Keeps the unsynced changes of a disk. `scratch` is an empty folder outside of it, on the same file system."""

    def __init__(self, scratch: bytes) -> None:
        self.names = NameJournal(scratch)
        self._scratch = scratch
        self._logs: dict[Inode, UndoLog] = {}
        """The oldest first."""
        self._replacing: dict[Inode, int] = {}
        """The step at which a file with a log has replaced another by a rename."""
        self._given_up: dict[Inode, _GivenUp] = {}
        """The files and folders with unsynced changes that cannot be undone, because the real disk has failed."""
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
        except OSError as error:
            self.give_up(error)

    def give_up(self, error: OSError) -> None:
        """Frees the space of all that would undo changes, since the real disk has failed. Those changes then stay, and
        a power cut says so."""
        given_up = self._given_up | dict.fromkeys(self._unsynced(), _GivenUp(f"{error.strerror}", time.monotonic()))
        self.sync_all()
        self._given_up = given_up

    def renamed(self, change: NameChange) -> None:
        """Notes a change of a folder that has been made."""
        change.step, change.since = self.next_step(), time.monotonic()
        self.names.add(change)
        if change.inode in self._logs and change.inode and change.displaced:
            self._replacing[change.inode] = change.step

    def sync(self, inode: Inode) -> None:
        self._last_sync = self._step
        self._given_up.pop(inode, None)
        if inode.is_folder:
            self.names.commit_folder(inode, self._step)
        else:
            self.forget(inode)

    def sync_range(self, inode: Inode, start: int, end: int) -> None:
        log = self._logs.get(inode)
        self._last_sync = self._step
        if log is not None and not log.sync_range(self._step, start, end):
            self.forget(inode)

    def sync_all(self) -> None:
        self.names.commit_until(self._step)
        self._given_up.clear()
        for inode in list(self._logs):
            self.forget(inode)

    def unsynced_paths(self) -> list[bytes]:
        """Returns the paths of the files and folders that have unsynced changes."""
        return [path for inode in self._unsynced() if (path := _name(inode))]

    def unsynced_since(self, moment: float) -> list[Unsynced]:
        """Returns the files and the names with a change from before that moment which is still not synced."""
        found = [Unsynced(_name(inode), False) for inode, log in self._logs.items() if log.since < moment]
        named = (each.inode for each in self.names.pending.values() if each.since < moment)
        found += (Unsynced(_name(inode), True) for inode in named if inode)
        return [each for each in found if each.path]

    def sync_except(self, is_left_out: Callable[[bytes], bool]) -> None:
        """Syncs each file and folder, except those whose paths are left out."""
        for inode in self._unsynced():
            if not is_left_out(_name(inode)):
                self.sync(inode)

    def _unsynced(self) -> list[Inode]:
        return [*self._logs, *dict.fromkeys(each for change in self.names.pending.values() for each in change.folders)]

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
        self._given_up = {inode: each for inode, each in self._given_up.items() if each.since >= now - WRITEBACK}

    def cut(self, cut: PowerCut) -> DiskLoss:
        """Takes the folder back to what a disk could have kept.

        Names go first, so that the cut may end after any step. Otherwise a new file that has replaced a synced one
        would be emptied while it still has that name. It also frees space before old data needs some."""
        rng, is_ext4 = Random(cut.seed), cut.order == "ext4"
        way = rng.choice(("lost", "prefix", "pages")) if cut.unsynced == "any" else cut.unsynced
        if way == "kept":
            return DiskLoss()
        moment = self._moment(way, rng)
        self.names.commit_until(max(moment, self._last_sync * is_ext4))
        touched = [*self._logs, *(inode for each in self.names.pending.values() for inode in each.inodes)]
        before = {inode: _name(inode) for inode in touched}
        spared = {inode for inode in before if inode.was_changed_outside()}  # first, since undoing changes the times
        failures = {inode: each.error for inode, each in self._given_up.items()}
        sizes = self._sizes(spared, failures)
        kept_until = self._kept_by_renames() if is_ext4 else {}
        undone: list[tuple[NameChange, bytes]] = []
        try:
            undone.extend(self.names.undo_all(spared))
        except OSError as error:  # the names that stay keep their data too
            failures |= dict.fromkeys(self._unsynced(), f"{error.strerror}")
            sizes.clear()
        lost: dict[Inode, int] = {}
        for inode, size in sizes.items():
            log, kept = self._logs[inode], kept_until.get(inode, 0)
            with _noting(failures, inode), _opened(inode, size) as file:
                if way == "pages":
                    lost[inode] = covered(log.lose_pages(file, kept, rng, in_order=is_ext4))
                else:
                    lost[inode] = covered(log.undo_after(file, max(kept, moment), rng))
        # A file that came and went without a sync was there neither for the program nor for the disk.
        paths = {inode: path for inode in touched if (path := before[inode] or _name(inode))}
        unfinished = {as_text(path): error for inode, error in failures.items() if (path := _name(inode))}
        return DiskLoss(_by_file(paths, lost, undone), unfinished)

    def _moment(self, way: str, rng: Random) -> int:
        """Chooses the step up to which changes have reached the disk without a sync."""
        if way == "lost":
            return 0
        steps = [0, *self.names.pending]
        if way == "prefix":
            steps += (step for log in self._logs.values() for step in log.steps())
        return rng.choice(steps)

    def _kept_by_renames(self) -> dict[Inode, int]:
        """Returns the step of each durable rename over another file. ext4 writes the new file's data before it."""
        return {inode: step for inode, step in self._replacing.items() if step not in self.names.pending}

    def _sizes(self, spared: set[Inode], failures: dict[Inode, str]) -> dict[Inode, int]:
        """Returns the size of each file whose writes are to be undone. Files that have gone are left out."""
        sizes = {}
        for inode in self._logs:
            if inode not in spared:
                with _noting(failures, inode):
                    sizes[inode] = inode.stat().st_size
        return sizes


def _by_file(
    paths: dict[Inode, bytes], lost: dict[Inode, int], undone: list[tuple[NameChange, bytes]]
) -> tuple[FileLoss, ...]:
    found: dict[bytes, list[int]] = {}
    for inode, count in lost.items():
        if count and inode in paths:
            found.setdefault(paths[inode], [0, 0])[0] += count
    for change, path in undone:
        if any(inode in paths for inode in change.inodes):
            found.setdefault(path, [0, 0])[1] += 1
    return tuple(FileLoss(as_text(path), *counts) for path, counts in sorted(found.items()))


def _name(inode: Inode) -> bytes:
    with suppress(OSError):
        return inode.links[0].path if inode.links else b""
    return b""


@contextmanager
def _noting(failures: dict[Inode, str], inode: Inode) -> Iterator[None]:
    """Ends the work on one file at an error, and notes those of the real disk."""
    try:
        yield
    except OSError as error:
        if error.errno not in OF_OUTSIDE_CHANGES:
            failures[inode] = f"{error.strerror}"


@contextmanager
def _opened(inode: Inode, size: int) -> Iterator[Target]:
    if inode.fd >= 0:
        yield Target(inode.fd if inode.stat().st_nlink else None, size)
    elif not (inode.links or inode.hidden):
        yield Target(None, size)
    else:
        inode.stat()  # raises if another file has taken its place
        fd = os.open(inode.path, os.O_RDWR | os.O_NOFOLLOW)
        try:
            yield Target(fd, size)
        finally:
            os.close(fd)
