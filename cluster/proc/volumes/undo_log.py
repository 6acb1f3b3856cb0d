"""Keeps what undoes the unsynced changes of one file's data.

A record holds the bytes that a change has replaced, followed by its header, so that the log is read from its end. An
append replaces nothing, and costs only the header. A log that has grown long goes on in coarse form: all further
changes count as one, and each block is saved only once. So a log is never much larger than its file.
"""

import errno
import os
import sys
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
_TEARING, _FURTHER = 0.25, 0.8
"""The chances that a cut divides a file's pages into sectors, and that a page which has lost a write loses another."""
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


class _Floor(NamedTuple):
    """Syncs of ranges, the last at this `step`, have made the file at least so long on the disk."""

    step: int = 0
    size: int = 0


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

    __slots__ = (
        *("_blocks", "_coarse", "_count", "_floor", "_has_resized", "_has_shrunk", "_span", "_spill", "_spilled"),
        *("_synced", "buffer", "since"),
    )

    def __init__(self, spill: bytes, since: float) -> None:
        self.since = since
        self.buffer = bytearray()
        self._spill, self._spilled, self._count = spill, 0, 0
        self._coarse: Record | None = None
        """The record that begins the coarse part."""
        self._blocks = bytearray()
        """A bit for each block, which is set once the coarse part has saved it."""
        self._span: Range = (sys.maxsize, 0)
        """All writes lie in this range."""
        self._has_resized = self._has_shrunk = False
        self._synced: dict[int, int] = {}
        """Maps each page to the step up to which syncs of ranges have made it durable."""
        self._floor = _Floor()

    def save(self, fd: int, step: int, offset: int, length: int, size: int, shrinks: bool = False) -> int:
        """Notes a change that is about to be made. Returns the bytes by which the buffer has grown."""
        before, replaced = len(self.buffer), max(0, min(length, size - offset))
        self._span = min(self._span[0], offset), max(self._span[1], offset + length)
        self._has_resized |= not length
        self._has_shrunk |= shrinks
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

    def sync_range(self, step: int, start: int, end: int) -> bool:
        """Lets the pages of a range count as durable up to this step. Returns False if the log cannot keep them apart
        from the others, or if they are all that it has."""
        is_everything = start <= self._span[0] and self._span[1] <= end and not self._has_resized
        if is_everything or self._coarse is not None or self._has_shrunk:
            return False
        self._synced.update(dict.fromkeys(_units(start, end, PAGE), step))
        self._floor = _Floor(step, max(self._floor.size, end))
        return True

    def undo_after(self, file: Target, kept: int, rng: Random | None = None) -> list[Range]:
        """Undoes the changes after step `kept`, and with `rng` tears that one. Returns the ranges that were lost."""
        lost: list[Range] = []
        for record, old in self._backwards():
            start, final = record.offset, self._size_before(record)
            if record.step <= kept:
                is_write = record.step == kept and not record.shrinks and not self._is_coarse(record)
                if rng is None or not is_write or not (start := _tear(record, rng)):
                    break
                final = max(final, start)
            lost.append((min(final, file.size), max(final, file.size)))
            if final < file.size:  # first, or an undo that ends here would leave a sector half old and half new
                file.resize(final)
            for part in self._unsynced_parts(record, start):
                file.restore(record, old, part[0], min(part[1], final))
                lost.append(part)
            if final > file.size:
                file.resize(final)
        return lost

    def lose_pages(self, file: Target, kept: int, rng: Random, *, in_order: bool) -> list[Range]:
        """Takes each page that was changed after step `kept` back by a seeded number of its writes, or at times each
        sector. The file may keep its new size, with zeros in the gaps unless its data is written `in_order`."""
        if self._coarse is not None and (self._coarse.step <= kept or rng.random() < 0.5):
            return []
        lost = [] if self._coarse is None else self.undo_after(file, self._coarse.step - 1)
        unit = SECTOR if rng.random() < _TEARING else PAGE
        sizes = [file.size]
        is_going_back: dict[int, bool] = {}
        for record, old in self._backwards():
            if self._is_coarse(record):
                continue
            if record.step <= kept or record.shrinks:  # the blocks that a file has given up never come back in part
                break
            sizes.append(self._size_before(record))
            for start, end in self._unsynced_parts(record, record.offset):
                for number in _units(start, end, unit):
                    is_going_back[number] = _goes_back(is_going_back.get(number), rng)
                    if is_going_back[number]:
                        lost.append((max(start, number * unit), min(end, (number + 1) * unit)))
                        file.restore(record, old, *lost[-1])
        final = _size_left(sizes, unit, rng)
        if in_order:
            gaps = [start // PAGE * PAGE for start, end in lost if end > sizes[-1]]
            final = max(min([final, *gaps]), sizes[-1])
        if final != sizes[0]:
            file.resize(final)
        return [*lost, (final, sizes[0])]

    def _size_before(self, record: Record) -> int:
        return max(record.size, self._floor.size) if record.step <= self._floor.step else record.size

    def _unsynced_parts(self, record: Record, start: int) -> list[Range]:
        """Returns the parts of a change, from `start` on, that no sync of a range has made durable."""
        end = record.offset + record.length
        if record.step > self._floor.step:
            return [(start, end)]
        pages = [page for page in _units(start, end, PAGE) if self._synced.get(page, 0) < record.step]
        return [(max(start, page * PAGE), min(end, (page + 1) * PAGE)) for page in pages]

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


def _units(start: int, end: int, unit: int) -> range:
    """Returns the numbers of the pages or sectors that a range touches."""
    return range(start // unit, -(-end // unit)) if start < end else range(0)


def _goes_back(so_far: bool | None, rng: Random) -> bool:
    """Decides whether a page loses one more write. `so_far` is None at its newest, and False once it has kept one."""
    if so_far is None:
        return rng.random() < 0.5
    return so_far and rng.random() < _FURTHER


def _size_left(sizes: list[int], unit: int, rng: Random) -> int:
    """Chooses among the sizes that a file has had, the newest first, and the boundaries between them."""
    boundary = rng.randint(sizes[-1], sizes[0]) // unit * unit
    return rng.choice((sizes[0], sizes[0], sizes[0], sizes[-1], rng.choice(sizes), max(boundary, sizes[-1])))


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
