"""A simulated host's disk for a look from outside, which meets no fault and changes nothing."""

from cluster.sim.disk import DiskState, SimDisk
from cluster.world.unwritten_disk import IgnoresWrites


class ReadOnlySimDisk(IgnoresWrites):
    """Implements `cluster.world.host.Disk`."""

    def __init__(self, state: DiskState) -> None:
        self._disk = SimDisk(state)

    def read(self, name: str) -> bytes:
        return self._disk.read(name)

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        return self._disk.read_at(name, offset, size)

    def size(self, name: str) -> int:
        return self._disk.size(name)

    def names(self, prefix: str = "") -> list[str]:
        return self._disk.names(prefix)
