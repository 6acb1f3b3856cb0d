"""What commands that were killed have left in an image store.

A command holds a lock for as long as it works in a folder, and the kernel frees the lock when the command ends. So a
folder is a leftover exactly if its lock is free.
"""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster.base.files.listing import matching


@contextmanager
def working_in(folder: Path) -> Iterator[None]:
    """Marks a folder in `staging` as being in use."""
    fd = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX)
        yield
    finally:
        os.close(fd)


def abandoned_stagings(root: Path) -> list[Path]:
    """Returns the folders in which loads, pulls and builds were unpacking when they were killed."""
    return [folder for folder in matching(root, "staging/*") if not is_locked(folder)]


def leftovers(root: Path) -> list[Path]:
    """Returns all that no running command needs, including the downloads that a later pull could resume."""
    found = abandoned_stagings(root)
    if not is_locked(root / "lock"):
        found += root.glob("work")
    return found + [
        file
        for file in matching(root, "downloads/*")
        if file.suffix != ".lock" and not is_locked(file.with_name(f"{file.name}.lock"))
    ]


def is_locked(path: Path) -> bool:
    try:
        fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except FileNotFoundError, PermissionError:
        return False
    try:
        fcntl.flock(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    finally:
        os.close(fd)
    return False
