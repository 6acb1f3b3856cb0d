"""Knows how full one volume is.

A volume with a capacity is walked once, when it is first used. From then on each call notes the blocks of the files
that it has changed, so that no call takes longer in a volume with many files. What changes behind the mount is found by
a recount, which runs beside the calls.
"""

import errno
import os
import threading
from collections.abc import Callable
from contextlib import suppress


class VolumeFull(OSError):
    """The volume has no room, whatever the real disk has."""


class Space:
    """The volume at `path` holds `capacity` bytes, or with 0 what the real disk holds. While `on_refusal` is set, a
    fault has taken all free space, and wants to hear of each call that needs some."""

    def __init__(self, path: bytes) -> None:
        self.path = path
        self.capacity = 0
        self.on_refusal: Callable[[str], None] | None = None
        self.is_counted = False
        """While this is set, it knows its files, and each call has to note their changes."""
        self._blocks: dict[int, int] = {}
        """The keys are the numbers of the real files, so that hard links count once."""
        self._total = 0
        self._meanwhile: dict[int, int] | None = None
        """What was noted since a recount began, or None if none is under way that can be trusted."""

    def check(self, count: int, call: str = "write") -> None:
        """Raises VolumeFull if so many more bytes do not fit."""
        if self.on_refusal is not None:
            self.on_refusal(call)
            raise VolumeFull(errno.ENOSPC, "a fault has filled it")
        if self.capacity and count and self._used() + count > self.capacity:
            raise VolumeFull(errno.ENOSPC, "it is full")

    def usage(self, real: os.statvfs_result, reclaimable: int) -> tuple[int, int]:
        """Returns its size and its free bytes. The real disk gets the `reclaimable` bytes back when it needs them."""
        total = real.f_blocks * real.f_frsize
        free = min(total, real.f_bavail * real.f_frsize + reclaimable)
        if self.capacity:
            total, free = self.capacity, max(0, min(free, self.capacity - self._used()))
        return total, 0 if self.on_refusal else free

    def note(self, ino: int, blocks: int) -> None:
        """Notes how many blocks of 512 bytes a file takes now. One that has lost its last name takes none."""
        self._total += blocks - self._blocks.pop(ino, 0)
        if blocks:
            self._blocks[ino] = blocks
        if self._meanwhile is not None:
            self._meanwhile[ino] = blocks

    def note_moved_folder(self) -> None:
        self._meanwhile = None  # the recount may have passed its new place, and not have reached the old one

    def forget(self) -> None:
        """Lets the next use count anew, after changes that were not noted."""
        self.is_counted, self._meanwhile = False, None

    def recount(self, lock: threading.Lock) -> None:
        """Walks the volume, and holds the `lock` of the calls only before and after that."""
        with lock:
            if not self.is_counted:
                return
            self._meanwhile = {}
        blocks = _walk(self.path)
        with lock:
            if self._meanwhile is not None:
                self._adopt(blocks | self._meanwhile)

    def _used(self) -> int:
        if not self.is_counted:
            self._adopt(_walk(self.path))
        return 512 * self._total

    def _adopt(self, blocks: dict[int, int]) -> None:
        self._blocks, self._total = blocks, sum(blocks.values())
        self.is_counted, self._meanwhile = True, None


def _walk(top: bytes) -> dict[int, int]:
    blocks, folders = {}, [top]
    while folders:
        with suppress(OSError), os.scandir(folders.pop()) as entries:  # it may have been removed meanwhile
            for entry in entries:
                with suppress(OSError):
                    found = entry.stat(follow_symlinks=False)
                    blocks[found.st_ino] = found.st_blocks
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
    return blocks
