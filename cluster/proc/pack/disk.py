"""The disk of a guest. Files that stand for containers (`VOLATILE`) are in the pack's memory, and written whole."""

import asyncio
from pathlib import Path

from cluster.faults.disk_faults import DiskFaultInjector
from cluster.proc.disk.disk import ProcDisk
from cluster.proc.disk.paths import DiskPaths
from cluster.world.host import VOLATILE


class _NoPaths(DiskPaths):
    def path_of(self, name: str) -> Path:
        raise OSError(f"{name}: this boot has ended")


class GuestDisk(ProcDisk):
    """`volatile`: outlasts this boot."""

    def __init__(self, folder: Path, volatile: dict[str, bytes], rules: DiskFaultInjector) -> None:
        super().__init__(folder, rules=rules)
        self._volatile = volatile
        self._faults = rules

    def read(self, name: str) -> bytes:
        return self._volatile[name] if name in self._volatile else super().read(name)

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        if name in self._volatile:
            return self._volatile[name][offset : offset + size]
        return super().read_at(name, offset, size)

    def size(self, name: str) -> int:
        return len(self._volatile[name]) if name in self._volatile else super().size(name)

    def names(self, prefix: str = "") -> list[str]:
        stored = (name for name in super().names(prefix) if not name.startswith(VOLATILE))
        return sorted([*stored, *(name for name in self._volatile if name.startswith(prefix))])

    async def replace(self, name: str, data: bytes) -> None:
        if not name.startswith(VOLATILE):
            await super().replace(name, data)
            return
        effect = self._faults.effect_on_sync(name)
        if effect.seconds:
            await asyncio.sleep(effect.seconds)
        effect.check()
        self._volatile[name] = effect.apply_to(bytes(data), self._rng)

    async def remove(self, name: str) -> None:
        if self._volatile.pop(name, None) is None:
            await super().remove(name)

    def close(self) -> None:
        """What the tasks of a killed guest still write reaches nothing."""
        super().close()
        self._volatile, self._folder = {}, _NoPaths(Path(), clean=False)
