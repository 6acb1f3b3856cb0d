"""Writes to a simulated disk that leave a run's digest as it is: they take no time and draw no random number."""

from cluster.sim.disk import SimDisk, SimFile
from cluster.world.host import Disk


def replace_instantly(disk: Disk, name: str, data: bytes | None) -> bool:
    """Replaces a file durably, or removes it if `data` is None. Returns False, and does nothing, on a real disk."""
    if not isinstance(disk, SimDisk):
        return False
    if data is None:
        disk.state.files.pop(name, None)
    else:
        disk.state.files[name] = SimFile(bytearray(data), len(data))
    return True
