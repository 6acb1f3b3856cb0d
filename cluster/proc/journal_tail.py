"""Follows the journals of running processes, from now on."""

import os
from collections.abc import Iterable
from contextlib import suppress
from io import FileIO
from pathlib import Path

from cluster.journal.records import Reader, Record


class JournalTail:
    def __init__(self) -> None:
        self._files: dict[Path, tuple[FileIO, Reader]] = {}
        self._pending: list[Record] = []
        self._begun = False

    def follow(self, paths: Iterable[Path]) -> None:
        """Call it now and then: it also finds files that are new, or that were full and have begun again."""
        inodes = {}
        for path in paths:
            with suppress(FileNotFoundError):
                inodes[path] = path.stat().st_ino
        for path, (file, _) in list(self._files.items()):
            if inodes.get(path) != os.fstat(file.fileno()).st_ino:
                self._pending += self._read(path)
                self._files.pop(path)[0].close()
        for path in inodes.keys() - self._files:
            with suppress(FileNotFoundError):
                file = FileIO(path)
                file.seek(0, os.SEEK_SET if self._begun else os.SEEK_END)
                self._files[path] = file, Reader()
        self._begun = True

    def positions(self) -> dict[int, int]:
        """Returns where the next read of each file begins, by its inode."""
        return {os.fstat(file.fileno()).st_ino: file.tell() for file, _ in self._files.values()}

    def read(self) -> list[Record]:
        """What was written since the last call, in the order of each process."""
        records, self._pending = self._pending, []
        for path in self._files:
            records += self._read(path)
        return records

    def _read(self, path: Path) -> list[Record]:
        file, reader = self._files[path]
        data = file.readall()
        records = reader.feed(data) if data else []
        if data and not records:  # it began in the middle of a write; the next write begins with a record
            self._files[path] = file, Reader()
        return records

    def close(self) -> None:
        self.follow(())
