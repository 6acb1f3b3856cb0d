"""Finds out whether two states have equal files, without writing them.

Most states equal an earlier one. A digest is the exclusive or of those of the files, and of their pages. So a state
costs only the pages in which it differs from the durable data.
"""

import hashlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from capstan.crash_states.disk import Disk, File, apply, write_all
from capstan.crash_states.entries import Entry, entries_of
from capstan.crash_states.state import LostNames, Remains, State, remains_of
from cluster.proc.volumes.record import Record, chunks_of
from cluster.proc.volumes.undo_log import PAGE

_EMPTY_PAGE = bytes(PAGE)


class _Tree(NamedTuple):
    """The names of a state, with one digest for all synced files, and with the path of each other file."""

    digest: int
    unsynced: list[tuple[bytes, Entry]]


class Digests:
    """Computes digests, with nameless files in the folder `scratch`."""

    def __init__(self, scratch: Path) -> None:
        self._scratch = scratch
        self._record: Record | None = None
        self._durable: dict[int, tuple[int, int]] = {}
        """Maps the number of a file to a version of its durable data, and the digest of that."""
        self._moment: tuple[Disk, int] | None = None
        self._trees: dict[State, _Tree] = {}
        """The trees of that moment, by the names that they have lost."""

    def of(self, disk: Disk, state: State) -> int:
        """Returns a digest of the state's names, modes and contents. Raises OSError."""
        if disk.record is not self._record:  # each record has its own numbers of files and calls
            self._record, self._durable = disk.record, {}
        if self._moment != (disk, disk.point):
            self._moment, self._trees = (disk, disk.point), {}
        names = tuple(loss for loss in state if isinstance(loss, LostNames))
        if names not in self._trees:
            self._trees[names] = self._tree(disk, names)
        digest, unsynced = self._trees[names]
        for path, entry in unsynced:
            digest ^= self._of_entry(disk, path, entry._replace(remains=remains_of(entry.file, state)))
        return digest

    def _tree(self, disk: Disk, names: State) -> _Tree:
        digest, unsynced = 0, []
        for path, entry in entries_of(disk, names):
            if entry.file.changes:
                unsynced.append((path, entry))
            else:
                digest ^= self._of_entry(disk, path, entry)
        return _Tree(digest, unsynced)

    def _of_entry(self, disk: Disk, path: bytes, entry: Entry) -> int:
        file, remains, first = entry
        pages = self._of_durable(disk, file) ^ self._of_difference(disk, file, remains)
        return _hash(b"%s\0%s\0%s\0%o %d %x" % (path, first, file.text, file.mode, remains.size, pages))

    def _of_durable(self, disk: Disk, file: File) -> int:
        if not file.size:
            return 0
        known = self._durable.get(file.number)
        if known is None or known[0] != file.version:
            with disk.place_of(file).open("rb") as durable:
                known = self._durable[file.number] = file.version, _of_pages(durable.fileno())
        return known[1]

    def _of_difference(self, disk: Disk, file: File, remains: Remains) -> int:
        if not remains.arrived and remains.size == file.size:
            return 0
        with tempfile.TemporaryFile(dir=self._scratch) as copy:
            fd = copy.fileno()
            if file.size:
                with disk.place_of(file).open("rb") as durable:
                    for offset, data in _changed_parts(durable.fileno(), remains):
                        write_all(fd, data, offset)
                os.ftruncate(fd, file.size)
            before = _of_pages(fd)
            apply(disk.record, remains.arrived, fd)
            os.ftruncate(fd, remains.size)
            return before ^ _of_pages(fd)


def _changed_parts(durable: int, remains: Remains) -> Iterator[tuple[int, bytes]]:
    """Yields the durable pages that a state cuts off or writes, each after its offset."""
    truncations = [change.size_after for change in remains.arrived if change.shrinks]
    first_cut = min([remains.size, *truncations]) // PAGE
    yield from chunks_of(durable, first_cut * PAGE)
    end = min(first_cut, os.fstat(durable).st_size // PAGE + 1)
    written = {page for change in remains.arrived for page in range(change.pages.start, min(change.pages.stop, end))}
    yield from ((page * PAGE, os.pread(durable, PAGE, page * PAGE)) for page in written)


def _of_pages(fd: int) -> int:
    """Returns the digest of a file's pages. Zeros count as a hole, since a program cannot tell them apart."""
    digest = 0
    for offset, data in chunks_of(fd):
        for at in range(0, len(data), PAGE):
            page = data[at : at + PAGE].ljust(PAGE, b"\0")
            if page != _EMPTY_PAGE:
                digest ^= _hash(b"%d\0%s" % (offset + at, page))
    return digest


def _hash(data: bytes) -> int:
    return int.from_bytes(hashlib.sha1(data, usedforsecurity=False).digest())
