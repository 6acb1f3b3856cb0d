"""This shell holds a server that hands over its state, and is restored from it."""

from capstan.course.labs.process.plain import pack
from capstan.course.labs.process.values import decode
from capstan.course.labs.shells.service import ServerShell, Turn


class SnapshotServerShell(ServerShell):
    def snapshot(self) -> bytes:
        return pack(self._program.snapshot())

    def restore(self, data: bytes, now: float) -> Turn:
        return self._call("restore", now, decode(data))
