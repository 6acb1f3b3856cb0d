"""Announces the readers of messages to all processes (`bus/zeromq/tap.py`). A tap ends with its reader's connection."""

from contextlib import suppress
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.bus.zeromq.tap import MAX_TAPS
from cluster.supervisor.broadcast import Broadcaster


class Taps:
    def __init__(self, broadcaster: Broadcaster) -> None:
        self._broadcaster = broadcaster
        self._by_reader: dict[object, tuple[Path, MessageFilter]] = {}

    def data(self) -> dict[str, MessageFilter]:
        return {str(path): wanted for path, wanted in self._by_reader.values()}

    def add(self, reader: object, path: Path, wanted: MessageFilter) -> None:
        if len(self._by_reader) >= MAX_TAPS:
            raise UsageError(f"{MAX_TAPS} readers capture messages already", remedy="end one of them", status=1)
        self._by_reader[reader] = path, wanted
        self._announce()

    def remove(self, reader: object) -> None:
        if reader not in self._by_reader:
            return
        path, _ = self._by_reader.pop(reader)
        with suppress(OSError):
            path.unlink()  # a reader that was killed has left it
        self._announce()

    def _announce(self) -> None:
        self._broadcaster.send_nowait({"op": "taps", "taps": self.data()})
