"""Knows how full one volume is."""

from __future__ import annotations

import errno
import math
import os
import time
from collections.abc import Callable
from contextlib import suppress

_FRESH = 1.0
"""Seconds for which a measurement stands, if nothing was written or freed through the mount."""


class Space:
    """The volume at `path` holds `capacity` bytes, or with 0 what the real disk holds. While `on_refusal` is set, a
    fault has taken all free space, and wants to hear of each call that needs some."""

    def __init__(self, path: bytes) -> None:
        self.path = path
        self.capacity = 0
        self.on_refusal: Callable[[str], None] | None = None
        self._used = 0
        """At least what its files take. It is measured only when it seems to leave no room."""
        self._measured_at = -math.inf
        self._is_exact = False

    def take(self, count: int, call: str = "write") -> None:
        """Raises ENOSPC if so many more bytes do not fit."""
        if self.on_refusal is not None:
            self.on_refusal(call)
            raise OSError(errno.ENOSPC, "a fault has filled it")
        if not self.capacity:
            return
        if (self._used + count > self.capacity or self._measured_at < 0) and self._measure() + count > self.capacity:
            raise OSError(errno.ENOSPC, "it is full")
        self._used += count
        self._is_exact = False

    def freed(self) -> None:
        self._is_exact = False

    def usage(self, real: os.statvfs_result) -> tuple[int, int]:
        """Returns its size and its free bytes."""
        total, free = real.f_blocks * real.f_frsize, real.f_bavail * real.f_frsize
        if self.capacity:
            total, free = self.capacity, max(0, min(free, self.capacity - self._measure()))
        return total, 0 if self.on_refusal else free

    def _measure(self) -> int:
        if not self._is_exact or time.monotonic() > self._measured_at + _FRESH:
            blocks = {}
            for folder, folders, files in os.walk(self.path):
                for name in (*folders, *files):
                    with suppress(OSError):
                        found = os.lstat(os.path.join(folder, name))
                        blocks[found.st_ino] = found.st_blocks
            self._used, self._measured_at, self._is_exact = 512 * sum(blocks.values()), time.monotonic(), True
        return self._used
