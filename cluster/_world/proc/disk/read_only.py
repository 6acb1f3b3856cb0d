"""A host's disk for a look from outside: whatever its reader would repair or write leaves the files as they are."""

from __future__ import annotations

from pathlib import Path

from cluster._world.proc.disk.paths import DiskPaths


class ReadOnlyDisk:
    """`cluster._world.host.Disk`."""

    def __init__(self, folder: Path) -> None:
        self._paths = DiskPaths(folder, clean=False)

    def read(self, name: str) -> bytes:
        return self._paths.path_of(name).read_bytes()

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        with open(self._paths.path_of(name), "rb") as file:
            file.seek(offset)
            return file.read(size)

    def size(self, name: str) -> int:
        return self._paths.path_of(name).stat().st_size

    def names(self, prefix: str = "") -> list[str]:
        return self._paths.names(prefix)

    def try_sync(self, name: str) -> bool:
        return True

    def append(self, name: str, data: bytes) -> None: ...

    def reserve(self, name: str, size: int) -> None: ...

    async def sync(self, name: str) -> None: ...

    async def rename(self, old: str, new: str) -> None: ...

    async def replace(self, name: str, data: bytes) -> None: ...

    async def truncate(self, name: str, size: int) -> None: ...

    async def remove(self, name: str) -> None: ...
