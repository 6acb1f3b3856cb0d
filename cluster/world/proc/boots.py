"""Counts the boots of each host over `down`, `up` and removal, so that an answer to an earlier boot never matches."""

from __future__ import annotations

import os
from collections.abc import Sequence

from cluster.world.proc.layout import Layout

FORGOTTEN = ".forgotten"
"""In the place of a name: the highest boot of any client whose own count was removed."""


class BootCounter:
    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._unwritten = 0
        """The highest boot of a client that could not be written."""

    def next(self, name: str, *, client: bool = False) -> int:
        """OSError, but not for a client: commands must work on a full disk."""
        boot = self._read(name)
        if client:
            boot = max(boot or self._read(FORGOTTEN), self._unwritten)
        boot += 1
        try:
            self._write(name, boot)
        except OSError:
            if not client:
                raise
            self._unwritten = boot
        return boot

    def forget(self, clients: Sequence[str]) -> None:
        if clients:
            self._write(FORGOTTEN, max(map(self._read, (FORGOTTEN, *clients))))
        for name in clients:
            self._layout.boots(name).unlink(missing_ok=True)

    def _read(self, name: str) -> int:
        try:
            return int(self._layout.boots(name).read_bytes())
        except (FileNotFoundError, ValueError):
            return 0

    def _write(self, name: str, boot: int) -> None:
        """Over the old number, which needs no free space and never leaves the file empty."""
        with open(os.open(self._layout.boots(name), os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o644), "wb") as file:
            file.write(b"%d" % boot)
            file.truncate()
