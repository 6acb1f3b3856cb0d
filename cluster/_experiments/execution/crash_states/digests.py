"""Finds out whether two states have equal files, without writing them.

Most states equal an earlier one. The digest of a file is the exclusive or of those of its pages, so a state costs only
the pages in which it differs from the durable data.
"""

from __future__ import annotations

import hashlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster._experiments.execution.crash_states.disk import Disk, File, apply, write_all
from cluster._experiments.execution.crash_states.entries import entries_of
from cluster._experiments.execution.crash_states.state import Remains, State
from cluster._world.proc.volumes.record import Record, chunks_of
from cluster._world.proc.volumes.undo_log import PAGE

_EMPTY_PAGE = bytes(PAGE)


class Digests:
    """Computes digests, with nameless files in the folder `scratch`."""

    def __init__(self, scratch: Path) -> None:
        self._scratch = scratch
        self._record: Record | None = None
        self._durable: dict[int, tuple[int, int]] = {}
        """Maps the number of a file to a version of its durable data, and the digest of that."""

    def of(self, disk: Disk, state: State) -> bytes:
        """Returns a digest of the state's names, modes and contents. Raises OSError."""
        if disk.record is not self._record:  # each record has its own numbers of files and calls
            self._record, self._durable = disk.record, {}
        whole = hashlib.sha1(usedforsecurity=False)
        for path, (file, remains, first) in entries_of(disk, state):
            pages = self._of_durable(disk, file) ^ self._of_difference(disk, file, remains)
            whole.update(b"%s\0%s\0%s\0%o %d %x\0" % (path, first, file.text, file.mode, remains.size, pages))
        return whole.digest()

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
                digest ^= int.from_bytes(hashlib.sha1(b"%d\0%s" % (offset + at, page), usedforsecurity=False).digest())
    return digest
