"""Looks up paths in a stack of layers as the kernel's overlay would, without mounting it.

A character device 0/0 (a whiteout) hides its name in the layers below, and a folder with the attribute OPAQUE hides the
folders below it. Links are followed inside the stack: its root is their `/`, and `..` ends there.
"""

import errno
import os
import stat
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

OPAQUE = "user.overlay.opaque"
MAX_LINKS = 40


@dataclass(frozen=True, slots=True)
class Entry:
    """What a path is in the stack. `source` is the file of the highest layer that has it; for a folder, `folders` are
    all that are merged, the highest first."""

    source: str
    status: os.stat_result
    folders: tuple[str, ...] = ()


def is_whiteout(status: os.stat_result) -> bool:
    return stat.S_ISCHR(status.st_mode) and status.st_rdev == 0


def is_opaque(folder: str) -> bool:
    if sys.platform == "linux":
        with suppress(OSError):
            return os.getxattr(folder, OPAQUE, follow_symlinks=False) == b"y"
    return False


def make_opaque(folder: str) -> None:
    """Lets a folder hide those of the lower layers. Raises OSError, with ENOTSUP where that cannot be noted."""
    if sys.platform != "linux":
        raise OSError(errno.ENOTSUP, os.strerror(errno.ENOTSUP), folder)
    os.setxattr(folder, OPAQUE, b"y", follow_symlinks=False)


def child(folders: Sequence[str], name: str) -> Entry | None:
    """Finds a name in merged folders, the highest first."""
    top, merged = None, []
    for folder in folders:
        path = f"{folder}/{name}"
        try:
            status = os.lstat(path)
        except FileNotFoundError:
            continue
        if not stat.S_ISDIR(status.st_mode):
            if top is None and not is_whiteout(status):
                return Entry(path, status)
            break
        top = top or status
        merged.append(path)
        if is_opaque(path):
            break
    return None if top is None else Entry(merged[0], top, tuple(merged))


def children(folders: Sequence[str]) -> dict[str, Entry]:
    names = sorted({name for folder in folders for name in os.listdir(folder)})
    return {name: entry for name in names if (entry := child(folders, name)) is not None}


class Stack:
    """The root file system that layers make, the lowest first."""

    def __init__(self, layers: Iterable[Path]) -> None:
        self.roots = tuple(map(str, layers))[::-1]

    def walk(self, path: str, *, follow: bool = True) -> list[tuple[str, Entry | None]]:
        """Returns the names on the way to `path`, with links resolved, and what each is. Without `follow`, a link at
        the end stays a link. Raises OSError for a loop of links, and for a file in the middle of the path."""
        way: list[tuple[str, Entry | None]] = []
        left, links = _parts(path), 0
        while left:
            name = left.pop()
            if name == "..":
                del way[-1:]
                continue
            parent = way[-1][1] if way else None
            if parent is not None and not parent.folders:
                raise OSError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), path)
            entry = child(parent.folders if parent else () if way else self.roots, name)
            if entry is None or not stat.S_ISLNK(entry.status.st_mode) or not (left or follow):
                way.append((name, entry))
                continue
            if (links := links + 1) > MAX_LINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
            target = os.readlink(entry.source)
            left += _parts(target)
            if target.startswith("/"):
                way.clear()
        return way

    def find(self, path: str, *, follow: bool = True) -> Entry | None:
        way = self.walk(path, follow=follow)
        if not way and self.roots:
            return Entry(self.roots[0], os.stat(self.roots[0]), self.roots)
        return way[-1][1] if way else None


def _parts(path: str) -> list[str]:
    """Returns the names of a path, the last first."""
    return [name for name in reversed(path.split("/")) if name not in ("", ".")]
