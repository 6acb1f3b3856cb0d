"""Keeps what undoes the unsynced changes of one file's data.

A record holds the bytes that a change has replaced, followed by its header, so that the log is read from its end. An
append replaces nothing, and costs only the header. A log that has grown long goes on in coarse form: all further
changes count as one, and each block is saved only once. So a log is never much larger than its file.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from random import Random
from struct import Struct
from typing import NamedTuple

SECTOR, PAGE = 512, 4096
_BLOCK = 16 * PAGE
_MOST_RECORDS, _MOST_BYTES = 10_000, 16 << 20
"""The length at which a log becomes coarse."""
_LARGEST_RECORD = 2 << 20
_HEADER = Struct("<QQQQI?")

Range = tuple[int, int]


class Record(NamedTuple):
    """Change number `step` has replaced `length` bytes at `offset` in a file of `size` bytes. `saved` is how many of
    them the log has; the others were zeros, or beyond the end."""

    step: int
    offset: int
    length: int
    size: int
    saved: int
    shrinks: bool


class Target:
    """Changes are undone in this file. Without an `fd` the file has gone, and its loss is only counted."""

    def __init__(self, fd: int | None, size: int) -> None:
        self._fd, self.size = fd, size

    def restore(self, record: Record, old: bytes, start: int, end: int) -> None:
        if self._fd is None:
            return
        data = old[start - record.offset : end - record.offset].ljust(end - start, b"\0")
        while start < end:  # a disk that fills up takes a part, and reports its error only for the rest
            start += os.pwrite(self._fd, data[start - end :], start)

    def resize(self, size: int) -> None:
        if self._fd is not None:
            os.ftruncate(self._fd, size)
        self.size = size


class UndoLog:
    """Undoes the changes of one file. `spill` is the file into which it moves its records when memory is short. `since`
    is the time of its first."""

    __slots__ = ("_blocks", "_coarse", "_count", "_spill", "_spilled", "buffer", "since")

    def __init__(self, spill: bytes, since: float) -> None:
        self.since = since
        self.buffer = bytearray()
        self._spill, self._spilled, self._count = spill, 0, 0
        self._coarse: Record | None = None
        """The record that begins the coarse part."""
        self._blocks = bytearray()
        """A bit for each block, which is set once the coarse part has saved it."""

    def save(self, fd: int, step: int, offset: int, length: int, size: int, shrinks: bool = False) -> int:
        """Notes a change that is about to be made. Returns the bytes by which the buffer has grown."""
        before, replaced = len(self.buffer), max(0, min(length, size - offset))
        if self._coarse is None:
            if self._count < _MOST_RECORDS and before + self._spilled < _MOST_BYTES and replaced <= _LARGEST_RECORD:
                if replaced:
                    self.buffer += os.pread(fd, replaced, offset).ljust(replaced, b"\0")
                self.buffer += _HEADER.pack(step, offset, length, size, replaced, shrinks)
                self._count += 1
                return replaced + _HEADER.size
            self._coarse = Record(step, 0, 0, size, 0, False)
            self._blocks = bytearray(size // (8 * _BLOCK) + 1)
            self.buffer += _HEADER.pack(*self._coarse)
        self._save_blocks(fd, self._coarse, offset, min(offset + length, self._coarse.size))
        return len(self.buffer) - before

    def _save_blocks(self, fd: int, coarse: Record, start: int, end: int) -> None:
        at = start - start % _BLOCK
        while at < end and start < end:
            if end - start > _LARGEST_RECORD:  # no write is that long, and what is cut off or punched stays a hole
                at = max(at, _next_data(fd, at, end) // _BLOCK * _BLOCK)
            byte, bit = divmod(at // _BLOCK, 8)
            if at < end and not self._blocks[byte] >> bit & 1:
                self._blocks[byte] |= 1 << bit
                length = min(_BLOCK, coarse.size - at)
                old = os.pread(fd, length, at)
                self.buffer += old + _HEADER.pack(coarse.step, at, length, coarse.size, len(old), False)
                if len(self.buffer) > _LARGEST_RECORD:
                    self.spill()
            at += _BLOCK

    def spill(self) -> None:
        if self.buffer:
            with open(self._spill, "r+b" if self._spilled else "wb") as file:
                file.seek(self._spilled)
                file.write(self.buffer)
            self._spilled += len(self.buffer)
            self.buffer = bytearray()

    def discard(self) -> None:
        if self._spilled:
            with suppress(OSError):
                os.unlink(self._spill)

    def steps(self) -> list[int]:
        return sorted({record.step for record, _ in self._backwards()})

    def undo_after(self, file: Target, kept: int, rng: Random | None = None) -> list[Range]:
        """Undoes the changes after step `kept`, and with `rng` tears that one. Returns the ranges that were lost."""
        lost: list[Range] = []
        for record, old in self._backwards():
            start, final = record.offset, record.size
            if record.step <= kept:
                is_write = record.step == kept and not record.shrinks and not self._is_coarse(record)
                if rng is None or not is_write or not (start := _tear(record, rng)):
                    break
                final = max(final, start)
            lost += [(start, record.offset + record.length), (min(final, file.size), max(final, file.size))]
            if final < file.size:  # first, or an undo that ends here would leave a sector half old and half new
                file.resize(final)
            file.restore(record, old, start, min(record.offset + record.length, final))
            if final > file.size:
                file.resize(final)
        return lost

    def lose_pages(self, file: Target, kept: int, rng: Random, *, in_order: bool) -> list[Range]:
        """Gives a seeded half of the pages that were changed after step `kept` their old bytes, and tears the last
        write. The file may keep its new size, with zeros in the gaps unless its data is written `in_order`."""
        if self._coarse is not None and (self._coarse.step <= kept or rng.random() < 0.5):
            return []
        lost = [] if self._coarse is None else self.undo_after(file, self._coarse.step - 1)
        size = old_size = file.size
        is_lost: dict[int, bool] = {}
        torn = None
        for record, old in (each for each in self._backwards() if not self._is_coarse(each[0])):
            if record.step <= kept or record.shrinks:  # the blocks that a file has given up never come back in part
                break
            end, old_size = record.offset + record.length, record.size
            torn = (_tear(record, rng) or end) if torn is None else end
            for page in range(record.offset // PAGE, -(-end // PAGE)):
                start = page * PAGE if is_lost.setdefault(page, rng.random() < 0.5) else max(page * PAGE, torn)
                if (start := max(start, record.offset)) < (stop := min(end, (page + 1) * PAGE)):
                    file.restore(record, old, start, stop)
                    lost.append((start, stop))
        gaps = (max(start, old_size) for start, stop in lost if stop > old_size and in_order)
        final = min([rng.choice((size, size, old_size)), *gaps])
        if final != size:
            file.resize(final)
        return [*lost, (final, size)]

    def drop_pages(self, fd: int) -> list[Range]:
        """Undoes the writes, and leaves the file its size, as when the disk has refused them."""
        size = os.fstat(fd).st_size
        kept = next((record.step for record, _ in self._backwards() if record.shrinks), -1)
        lost = self.undo_after(Target(fd, size), kept)
        os.ftruncate(fd, size)
        return lost

    def _is_coarse(self, record: Record) -> bool:
        return self._coarse is not None and record.step == self._coarse.step

    def _backwards(self) -> Iterator[tuple[Record, bytes]]:
        yield from _read_backwards(lambda at, count: bytes(self.buffer[at : at + count]), len(self.buffer))
        if self._spilled:
            with open(self._spill, "rb") as file:
                yield from _read_backwards(lambda at, count: os.pread(file.fileno(), count, at), self._spilled)


def _read_backwards(read: Callable[[int, int], bytes], end: int) -> Iterator[tuple[Record, bytes]]:
    while end:
        record = Record(*_HEADER.unpack(read(end - _HEADER.size, _HEADER.size)))
        end -= _HEADER.size + record.saved
        yield record, read(end, record.saved)


def _tear(record: Record, rng: Random) -> int:
    """Returns a boundary of sectors inside of a write, or 0 if it has none. A disk writes a sector whole or not."""
    boundaries = range(record.offset // SECTOR * SECTOR + SECTOR, record.offset + record.length, SECTOR)
    return rng.choice(boundaries) if boundaries else 0


def _next_data(fd: int, at: int, otherwise: int) -> int:
    try:
        return os.lseek(fd, at, os.SEEK_DATA)
    except OSError as error:
        return otherwise + _BLOCK if error.errno == errno.ENXIO else at


def covered(ranges: list[Range]) -> int:
    """Returns the number of bytes that lie in any of the ranges."""
    total = reached = 0
    for start, end in sorted(ranges):
        total += max(0, end - max(start, reached))
        reached = max(reached, end)
    return total
