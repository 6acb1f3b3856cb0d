"""Gives the user's hosts the part of a component's disk that a program needs."""

import re

from cluster.base.errors import UsageError
from cluster.own_hosts.limits import DISK, Piles
from cluster.world import host as world

_NAME = re.compile(r"\w[\w.-]{0,99}", re.ASCII)
FOLDER = "own/"
"""Keeps the user's names apart from those of a component whose host this was before."""
_BLOCK = 4096
"""Each file counts as at least so many bytes."""


class Disk:
    """The files of one host, which outlast its crash. A fault of the disk raises OSError."""

    def __init__(self, disk: world.Disk, piles: Piles) -> None:
        self._disk, self._piles = disk, piles
        self._sizes = {path: disk.size(path) for path in disk.names(FOLDER)}
        self._total = sum(max(size, _BLOCK) for size in self._sizes.values())

    def read(self, name: str) -> bytes:
        """Returns the whole file, which is empty if it does not exist."""
        try:
            return self._disk.read(_path(name))
        except FileNotFoundError:
            return b""

    def append(self, name: str, data: bytes) -> None:
        """Adds to the file's end. A crash before `sync` has returned may lose all of it, or any part."""
        path, data = _path(name), _bytes(data)
        self._resize(path, self._sizes.get(path, 0) + len(data))
        self._disk.append(path, data)

    async def sync(self, name: str) -> None:
        """Returns when all that was appended to the file is durable."""
        await self._disk.sync(_path(name))

    async def replace(self, name: str, data: bytes) -> None:
        """Replaces the whole file durably. After a crash it has either the old content or the new."""
        path, data = _path(name), _bytes(data)
        self._resize(path, len(data))
        await self._disk.replace(path, data)

    def _resize(self, path: str, size: int) -> None:
        """Raises UsageError if the files would grow beyond their limit."""
        before = max(self._sizes[path], _BLOCK) if path in self._sizes else 0
        total = self._total - before + max(size, _BLOCK)
        if total > self._total:
            self._piles.set_disk(total)
        else:
            self._piles.update(DISK, total)
        self._sizes[path], self._total = size, total


def _path(name: str) -> str:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise UsageError(f"{name!r} is no name for a file", remedy="use up to 100 letters, digits, `_`, `-` and `.`")
    return FOLDER + name


def _bytes(data: bytes) -> bytes:
    if not isinstance(data, bytes | bytearray):
        raise UsageError(f"a disk stores bytes, and not {type(data).__name__}", remedy="use json.dumps(value).encode()")
    return bytes(data)
