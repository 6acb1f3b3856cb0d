"""The disk of a simulated host, for a look from another process."""

from collections.abc import Mapping
from functools import cached_property

from cluster.base.errors import UsageError
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking
from cluster.world.unwritten_disk import IgnoresWrites

_PART = 16 << 20


class RemoteDisk(IgnoresWrites):
    """Implements `cluster.world.host.Disk`, with the files that the disk had at the first look."""

    def __init__(self, layout: Layout, host: str) -> None:
        self._control = layout.control
        self._host = host

    @cached_property
    def _sizes(self) -> Mapping[str, int]:
        sizes: Mapping[str, int] = call_blocking(self._control, "files", name=self._host)
        return sizes

    def read(self, name: str) -> bytes:
        return self.read_at(name, 0, self.size(name))

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        end = min(offset + size, self.size(name))
        return b"".join(self._part(name, at, min(_PART, end - at)) for at in range(offset, end, _PART))

    def _part(self, name: str, offset: int, size: int) -> bytes:
        try:
            return bytes(call_blocking(self._control, "read", name=self._host, file=name, offset=offset, size=size))
        except UsageError as error:  # a member that runs may have removed it meanwhile
            raise FileNotFoundError(name) from error

    def size(self, name: str) -> int:
        if name not in self._sizes:
            raise FileNotFoundError(name)
        return self._sizes[name]

    def names(self, prefix: str = "") -> list[str]:
        return sorted(name for name in self._sizes if name.startswith(prefix))
