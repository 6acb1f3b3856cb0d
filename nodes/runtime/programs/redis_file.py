"""Keeps the keys of the built-in redis in a file, when and as often as Redis would. The format is not Redis's.

The file is a msgpack map with its version, and then a series of lists of entries. A snapshot is one list. With
`appendonly` each command or transaction adds a list, so a torn end loses whole transactions only.
"""

import os
import time
from collections.abc import Iterator
from typing import BinaryIO

import msgpack

from cluster.base.files.formats import FIELD
from cluster.base.files.state_folder import make_subfolder
from nodes.runtime.programs.look_alike import StartError, lacks, require_format
from nodes.runtime.programs.redis_options import Options

Entry = tuple[bytes, bytes | None, float | None]
"""A key, its value (None: deleted) and when it expires."""

NAME = "capstan-redis.data"
FORMAT = 1
REAL_FILES = ("dump.rdb", "appendonly.aof", "appendonlydir")


class KeyFile:
    """The file in `options.folder`. Its methods raise OSError."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self._path = options.folder / NAME
        self._log: BinaryIO | None = None
        self._saved_at = time.monotonic()
        self._changes = 0
        self._unsynced = False

    def read(self) -> Iterator[Entry]:
        """Yields the stored entries, the oldest first. Raises StartError for data that it cannot read."""
        for name in REAL_FILES:
            if (self._options.folder / name).exists():
                raise StartError(lacks("redis", f"the data of a real Redis ({name})"))
        if self._path.exists():
            with self._path.open("rb") as file:
                try:
                    for part in msgpack.Unpacker(file, max_buffer_size=0):
                        if isinstance(part, dict):
                            require_format("redis", part[FIELD], FORMAT, self._path)
                        else:
                            yield from ((key, value, expires) for key, value, expires in part)
                except ValueError, TypeError, KeyError:
                    raise StartError(f"{self._path} is damaged; remove it to start without its keys") from None

    def save(self, entries: list[Entry]) -> None:
        """Replaces the file by a snapshot."""
        self._saved_at = time.monotonic()
        make_subfolder(self._options.folder)
        fresh = self._path.with_suffix(".new")
        with fresh.open("wb") as file:
            file.write(msgpack.packb({FIELD: FORMAT}))
            file.write(msgpack.packb(entries))
            file.flush()
            os.fsync(file.fileno())
        fresh.replace(self._path)
        self._changes = 0
        if self._log is not None:
            self._log.close()
        self._log = self._path.open("ab") if self._options.append_only else None

    def changed(self, entries: list[Entry]) -> None:
        """Counts changes and, with `appendonly`, logs them. It has to be called before the client is answered."""
        self._changes += len(entries)
        if entries and self._log is not None:
            self._log.write(msgpack.packb(entries))
            self._log.flush()
            self._unsynced = self._options.append_fsync != "no"
            if self._options.append_fsync == "always":
                self.sync()

    def sync(self) -> None:
        if self._unsynced and self._log is not None:
            os.fsync(self._log.fileno())
            self._unsynced = False

    def snapshot_is_due(self) -> bool:
        age = time.monotonic() - self._saved_at
        return any(age >= seconds and self._changes >= changes for seconds, changes in self._options.save)

    def has_unsaved_changes(self) -> bool:
        return bool(self._changes and self._options.save)
