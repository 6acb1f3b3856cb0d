"""When the lines of a log were written, from records of its size.

A record means that the log had `size` bytes at a time. So what it added to the record before was written between the
two. Records have 16 bytes: size and nanoseconds since 1970, little-endian
(cluster/supervisor/containers/log_timestamps.py).
"""

import struct
from bisect import bisect_left
from datetime import UTC, datetime

NOTE = struct.Struct("<QQ")


class LogTimes:
    def __init__(self) -> None:
        self._sizes: list[int] = []
        self._stamps: list[int] = []
        self._rest = b""

    def feed(self, data: bytes) -> None:
        """More records, in the bytes of the file."""
        data = self._rest + data
        whole = len(data) - len(data) % NOTE.size
        self._rest = data[whole:]
        for size, at in NOTE.iter_unpack(data[:whole]):
            if not self._sizes or size > self._sizes[-1]:
                self._sizes.append(size)
                self._stamps.append(max(at, self._stamps[-1]) if self._stamps else at)

    @property
    def known(self) -> int:
        """For how many bytes of the log there is a time."""
        return self._sizes[-1] if self._sizes else 0

    def of(self, end: int, default: int) -> int:
        """When a line that ends before byte `end` was written, in nanoseconds since 1970. `default` if unknown."""
        at = bisect_left(self._sizes, end)
        return self._stamps[at] if at < len(self._stamps) else default

    def since(self, stamp: int) -> int:
        """The first byte that was written at `stamp` or later."""
        at = bisect_left(self._stamps, stamp)
        return self._sizes[at - 1] if at else 0


def add_timestamp(line: bytes, nanoseconds: int) -> bytes:
    """Kubernetes: RFC 3339 with all nine digits, a space, the line."""
    seconds, rest = divmod(nanoseconds, 1_000_000_000)
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%S}.{rest:09d}Z ".encode() + line
