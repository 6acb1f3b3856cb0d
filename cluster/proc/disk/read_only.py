"""A host's disk for a look from outside: whatever its reader would repair or write leaves the files as they are."""

from pathlib import Path

from cluster.proc.disk.paths import DiskPaths
from cluster.world.unwritten_disk import IgnoresWrites


class ReadOnlyDisk(IgnoresWrites):
    """`cluster.world.host.Disk`."""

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
