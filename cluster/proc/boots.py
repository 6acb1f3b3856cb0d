"""Counts the boots of each host over `down`, `up` and removal, so that an answer to an earlier boot never matches."""

import os
from collections.abc import Sequence
from pathlib import Path

from cluster.proc.layout import Layout

FORGOTTEN = ".forgotten"
"""In the place of a name: the highest boot of any client whose own count was removed."""


class BootCounter:
    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._unwritten = 0
        """The highest boot of a client that could not be written."""

    def next(self, name: str, *, client: bool = False) -> int:
        """OSError, but not for a client: commands must work on a full disk."""
        file = self._of_client(name) if client else self._layout.boots(name)
        boot = self._read(file)
        if client:
            boot = max(boot or self._read(self._of_client(FORGOTTEN)), self._unwritten)
        boot += 1
        try:
            self._write(file, boot)
        except OSError:
            if not client:
                raise
            self._unwritten = boot
        return boot

    def forget(self, clients: Sequence[str]) -> None:
        forgotten, *files = map(self._of_client, (FORGOTTEN, *clients))
        if files:
            self._write(forgotten, max(map(self._read, (forgotten, *files))))
        for file in files:
            file.unlink(missing_ok=True)

    def _of_client(self, name: str) -> Path:
        """Returns a client's file. That of a member's client is in the hub's folder too, where old ones are removed."""
        return self._layout.root / "boots" / name

    def _read(self, file: Path) -> int:
        try:
            return int(file.read_bytes())
        except FileNotFoundError, ValueError:
            return 0

    def _write(self, path: Path, boot: int) -> None:
        """Over the old number, which needs no free space and never leaves the file empty."""
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o644), "wb") as file:
            file.write(b"%d" % boot)
            file.truncate()
