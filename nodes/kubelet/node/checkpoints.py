"""What a kubelet leaves on its machine for the next one: the boot's ID, and the last address that a pod has got."""

import asyncio
import uuid
from contextlib import suppress

from cluster.sim.instant_disk import replace_instantly
from cluster.world.host import Disk, Host
from nodes.runtime.interface import BOOT_FILE

_ADDRESS_FILE = "last-address"


async def boot_id(host: Host, runtime_epoch: str) -> str:
    """Returns an ID that changes with each power-off, and with each `runtime_epoch`."""
    boot = _read(host.disk, BOOT_FILE)
    if not boot:
        boot = f"{host.name} {host.boot} {host.clock.now()}"
        await _write(host.disk, BOOT_FILE, boot)
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{boot} {runtime_epoch}"))


class LastAddress:
    """Keeps the place in the node's range at which the search for a free address goes on."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._writing = asyncio.Lock()
        self.saved = self._newest = _read(disk, _ADDRESS_FILE)

    async def save(self, ip: str) -> None:
        self._newest = ip
        async with self._writing:
            if self.saved != self._newest:  # pods that start together share one write
                self.saved = self._newest
                await _write(self._disk, _ADDRESS_FILE, self.saved)


def _read(disk: Disk, name: str) -> str:
    try:
        return disk.read(name).decode(errors="replace")
    except OSError:
        return ""


async def _write(disk: Disk, name: str, text: str) -> None:
    if not replace_instantly(disk, name, text.encode()):
        with suppress(OSError):  # the kubelet has to go on with a full disk too
            await disk.replace(name, text.encode())
