"""This shell is around a write-ahead log. Its file tells the trial what was synced."""

from dataclasses import dataclass

from capstan.course.labs.shells import Shell


@dataclass(slots=True)
class File:
    data: bytes
    durable: bytes
    syncs: int = 0
    failing: int = 0
    """This is the errno with which the next sync fails, or 0."""

    def read(self) -> bytes:
        return self.data

    def append(self, data: bytes) -> None:
        self.data += data

    def truncate(self, size: int) -> None:
        self.data, self.durable = self.data[:size], self.durable[:size]

    def sync(self) -> None:
        self.syncs += 1
        if self.failing:
            number, self.data, self.failing = self.failing, self.durable, 0
            raise OSError(number, "The sync has failed")
        self.durable = self.data


class _WatchedFile(File):
    """This file keeps the least that was durable after any truncation."""

    least: bytes | None = None

    def truncate(self, size: int) -> None:
        super().truncate(size)
        if self.least is None or len(self.durable) < len(self.least):
            self.least = self.durable


class WalShell(Shell):
    def recover(self, data: bytes) -> list[bytes]:
        self._file = _WatchedFile(data, data)
        self._log = self.load("wal").Log(self._file)
        records: list[bytes] = self._log.recover()
        return records

    def append(self, records: list[bytes], failing: int) -> File | None:
        """Lets the sync fail with the errno `failing`, unless that is 0. Returns None if the error came through."""
        self._file.syncs, self._file.failing = 0, failing
        try:
            self._log.append(records)
        except OSError:
            if not failing:
                raise
            return None
        return File(self._file.data, self._file.durable, self._file.syncs)

    def durable(self) -> bytes:
        """Returns what the file has for certain. A new log may have synced a header in `recover`."""
        return self._file.durable

    def truncated(self) -> bytes | None:
        """Returns what a loss of power would have left after the shortest truncation, or None if there was none."""
        return self._file.least
