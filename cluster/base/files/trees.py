"""Walks and syncs whole trees of files, such as the layers of an image."""

import os
import stat
import sys
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from pathlib import Path

from cluster.base.files.durable import sync_folder

FEW = 16
"""Up to this many entries are synced one by one, which does not wait for what other programs have written. More are
synced with their whole file system, which is about twenty times faster for thousands of files."""


def walk(top: Path) -> Iterator[tuple[str, os.stat_result]]:
    """Yields `top` and all below it, always in the same order. Links are not followed. Raises OSError."""
    left = [str(top)]
    while left:
        path = left.pop()
        status = os.lstat(path)
        yield path, status
        if stat.S_ISDIR(status.st_mode):
            left += (f"{path}/{name}" for name in sorted(os.listdir(path)))


def sync_trees(tops: Sequence[Path]) -> None:
    """Makes files and folders of one file system durable, with all that they hold. Raises OSError."""
    entries = chain.from_iterable(map(walk, tops))
    first = list(islice(entries, FEW + 1))
    if len(first) > FEW and sys.platform == "linux":
        _sync_file_system(tops[0])
        return
    for path, status in chain(first, entries):
        if stat.S_ISREG(status.st_mode) or stat.S_ISDIR(status.st_mode):  # other kinds are durable with their folder
            sync_folder(Path(path))


def _sync_file_system(path: Path) -> None:
    import ctypes

    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        if ctypes.CDLL(None, use_errno=True).syncfs(fd):
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), str(path))
    finally:
        os.close(fd)
