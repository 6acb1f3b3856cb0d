"""This shell makes and compares the records itself, for a write-ahead log whose file is too large to be sent."""

from collections.abc import Callable

from capstan.course.labs.shells import Shell


class _Disk:
    """This file's appends take no longer as it grows, and it never loses power."""

    def __init__(self) -> None:
        self._data = bytearray()
        self.syncs = 0

    def read(self) -> bytes:
        return bytes(self._data)

    def append(self, data: bytes) -> None:
        self._data += data

    def truncate(self, size: int) -> None:
        del self._data[size:]

    def sync(self) -> None:
        self.syncs += 1


class LongWalShell(Shell):
    """This log has a large disk. `restart` and `append` return the exception that it has raised as a text, or ""."""

    def boot(self) -> None:
        self._disk = _Disk()
        self._written: list[bytes] = []
        self._found: list[bytes] = []
        self._most_syncs = 0

    def restart(self) -> str:
        def recover() -> None:
            self._log = self.load("wal").Log(self._disk)
            self._found = list(self._log.recover())

        return _raised_by(recover)

    def append(self, batches: int, records: int, size: int) -> str:
        def write() -> None:
            for _ in range(batches):
                first = len(self._written)
                batch = [bytes([number % 251]) * size for number in range(first, first + records)]
                self._written += batch
                self._disk.syncs = 0
                self._log.append(batch)
                self._most_syncs = max(self._most_syncs, self._disk.syncs)

        return _raised_by(write)

    def most_syncs(self) -> int:
        """Returns the largest number of syncs in one append."""
        return self._most_syncs

    def recovered(self) -> list[int]:
        """Returns the numbers of records that were written, that were recovered in their place, and in all."""
        same = sum(a == b for a, b in zip(self._written, self._found, strict=False))
        return [len(self._written), same, len(self._found)]


def _raised_by(action: Callable[[], None]) -> str:
    try:
        action()
    except MemoryError:
        raise
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return ""
