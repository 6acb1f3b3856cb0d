"""Appends to a log past the page cache: one durable write to the device, instead of a write and a flush.

Only for files whose room is reserved, with zeros. Whole blocks are written: the last one is padded with the zeros that
are there anyway, and the bytes before the new ones are written again unchanged, so a torn write damages nothing
durable.

A log that is written rarely uses sectors instead, since a heartbeat fills only a small part of a block. A busy one does
not, because a device with larger sectors of its own has to read before it can write a part of one.
"""

import errno
import mmap
import os
import time
from pathlib import Path

BLOCK = 4096
SECTOR = 512
RARE = 30
"""So many writes in each second may be of sectors."""
MOST = 64 * 1024
"""Bytes of the longest append that is written so: longer ones are faster through the page cache."""
_FLAGS = getattr(os, "O_DIRECT", 0) | getattr(os, "O_DSYNC", 0)


class DirectFile:
    """A second descriptor of one file, for direct writes. Made by `DirectFile.open`."""

    def __init__(self, fd: int) -> None:
        self.fd = fd
        self.room = 0
        """The file is reserved up to here."""
        self._buffer = mmap.mmap(-1, MOST + 2 * BLOCK)
        self._view = memoryview(self._buffer)
        self._end = -1
        """Where the last write ended. The buffer begins with the bytes of that block."""
        self._takes_sectors = True
        self._second = self._writes_in_second = 0

    @classmethod
    def open(cls, path: Path) -> DirectFile | None:
        """None if the file system does not support it."""
        if not hasattr(os, "O_DIRECT") or not hasattr(os, "O_DSYNC"):
            return None
        try:
            return cls(os.open(path, os.O_RDWR | os.O_CLOEXEC | _FLAGS))
        except OSError:
            return None

    def takes(self, offset: int, size: int) -> bool:
        return size <= MOST and offset + size + BLOCK <= self.room

    def write(self, offset: int, data: bytes, before: int) -> None:
        """Durable on return. `before`: a descriptor from which to read the beginning of the block, if it is not in the
        buffer. OSError EINVAL, with nothing written, if the device wants another alignment."""
        start = offset - offset % BLOCK
        head = offset - start
        view, size = self._view, len(data)
        if self._end != offset and head:
            view[:head] = os.pread(before, head, start)
        end = head + size
        padded = -(-end // BLOCK) * BLOCK
        view[head:end] = data
        view[end:padded] = bytes(padded - end)
        self._end = -1
        if not (self._is_rare() and self._try_sectors(start, head, end)):
            self._write_part(start, 0, padded)
        full = end - end % BLOCK
        if full:
            self._buffer[: end - full] = self._buffer[full:end]
        self._end = offset + size

    def _is_rare(self) -> bool:
        second = int(time.monotonic())
        if second != self._second:
            self._second, self._writes_in_second = second, 0
        self._writes_in_second += 1
        return self._writes_in_second <= RARE

    def _try_sectors(self, start: int, head: int, end: int) -> bool:
        """Writes the sectors of the buffer between `head` and `end`. Returns False if the device has larger ones."""
        try:
            if self._takes_sectors:
                self._write_part(start, head - head % SECTOR, -(-end // SECTOR) * SECTOR)
        except OSError as error:
            if error.errno != errno.EINVAL:
                raise
            self._takes_sectors = False
        return self._takes_sectors

    def _write_part(self, start: int, first: int, end: int) -> None:
        while first < end:
            first += os.pwritev(self.fd, (self._view[first:end],), start + first)

    def close(self) -> None:
        os.close(self.fd)
