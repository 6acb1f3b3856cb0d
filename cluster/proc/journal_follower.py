"""Reads the journals of a running cluster from their beginning, and later only what has been added."""

import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from cluster.journal.records import Reader, Record
from cluster.proc.journal import CHUNK, JournalFile, journal_files


@dataclass(slots=True)
class _Position:
    offset: int = 0
    reader: Reader = field(default_factory=Reader)


class JournalFollower:
    """Follows the files in `folder` of the hosts that are `wanted`. It keeps no file open, and misses no record."""

    def __init__(self, folder: Path, wanted: Callable[[str], bool]) -> None:
        self._folder, self._wanted = folder, wanted
        self._positions: dict[tuple[str, int, int], _Position] = {}
        """The key is a host, its boot and an inode, since a full file is renamed."""

    def read(self) -> Iterator[Record]:
        """Yields the new records, in the order of each process."""
        for file in journal_files(self._folder):
            if self._wanted(file.host):
                with suppress(FileNotFoundError):
                    yield from self._read(file)

    def _read(self, file: JournalFile) -> Iterator[Record]:
        with open(file.path, "rb") as opened:
            status = os.fstat(opened.fileno())
            key = file.host, file.boot, status.st_ino
            position = self._positions.get(key)
            if position is None or status.st_size < position.offset:  # a new file may get the inode of a deleted one
                position = self._positions[key] = _Position()
            opened.seek(position.offset)
            while data := opened.read(CHUNK):
                position.offset += len(data)
                yield from position.reader.feed(data)
