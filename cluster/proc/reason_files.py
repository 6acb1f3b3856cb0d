"""The folder `reasons/` of a cluster that lives long, whose journals soon forget what `capstan why` needs.

Each host appends its `REASONS` to the file NAME through all of its boots, in the journal's format. A full file becomes
NAME.old and replaces the one before. Each program that injects a fault appends to the file `faults`.
"""

import fcntl
import os
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import Any, NamedTuple

from cluster.base.files.listing import matching
from cluster.base.framing import HEAD
from cluster.bus.wire import WireError, unpack
from cluster.journal.records import Record, frame

FILE_BYTES = 1_000_000
FAULTS, OLD = "faults", ".old"
CONTINUED = "continued"
"""The first record of each file but a host's very first. If no record precedes it, earlier ones have been dropped."""


class ReasonFile:
    """The file is open only during a write, since a pack has thousands of hosts."""

    def __init__(self, path: Path | str, cap: int = FILE_BYTES) -> None:
        self._path = os.fspath(path)
        self._cap = cap
        self._size: int | None = None

    def append(self, data: bytes, now: float) -> None:
        """`data` consists of whole frames. Raises OSError."""
        size, self._size = self._size, None  # after an error it is unknown
        if size is None:
            size = self._cut_to_whole_frames()
        if size and size + len(data) > self._cap:
            os.replace(self._path, self._path + OLD)
            size, data = 0, frame((now, 0, "", 0, CONTINUED, {})) + data
        fd = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
        try:
            if os.write(fd, data) == len(data):
                self._size = size + len(data)
        finally:
            os.close(fd)

    def _cut_to_whole_frames(self) -> int:
        """Half a record, which a kill or a full disk has left, would hide all later ones. Returns the new size."""
        data = _content(self._path)
        size = _boundaries(data)[-1]
        if size < len(data):
            os.truncate(self._path, size)
        return size


def note_fault(folder: Path, now: float, event: str, data: Mapping[str, Any]) -> None:
    """Does nothing in a cluster without the folder, or on a full disk, where faults must still be healed."""
    with suppress(OSError):
        lock = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            ReasonFile(folder / FAULTS).append(frame((now, 0, "", 0, event, data)), now)
        finally:
            os.close(lock)


def hosts_in(folder: Path) -> list[str]:
    return sorted({path.name.removesuffix(OLD) for path in matching(folder, "*")} - {FAULTS})


def forget(folder: Path, host: str) -> None:
    for name in (host, host + OLD):
        (folder / name).unlink(missing_ok=True)


def last_mention(folder: Path, host: str, words: Sequence[str]) -> float:
    """Returns the time of the host's last record that contains one of the words, or -inf. It decodes no other."""
    for name in (host, host + OLD):
        data = _content(f"{folder}/{name}")
        place = max(data.rfind(word.encode()) for word in words)
        if place < 0:
            continue
        bounds = _boundaries(data)
        end = bisect_right(bounds, place)
        record = _record(data[bounds[end - 1] + HEAD.size : bounds[end]]) if end < len(bounds) else None
        return record[0] if record else inf  # it is being written, or damaged, so it may be recent
    return -inf


class Latest(NamedTuple):
    """Records from before the time `since` may be missing."""

    records: list[Record]
    since: float


def read_latest(folder: Path, hosts: Sequence[str], budget: int) -> Latest:
    """Returns the latest records of these hosts, of `budget` bytes in all. What one does not need goes to others."""
    paths = sorted((f"{folder}/{host}" for host in hosts), key=lambda path: _size(path) + _size(path + OLD))
    records: list[Record] = []
    since = -inf
    for done, path in enumerate(paths):
        own, used = _read_end(path, budget // (len(paths) - done))
        records += own.records
        budget, since = budget - used, max(since, own.since)
    return Latest(records, since)


def _read_end(path: str, share: int) -> tuple[Latest, int]:
    """Returns the last records of one host, and their bytes. The last record is read even if it exceeds the share."""
    records: list[Record] = []
    used, is_cut, newer = 0, False, b""
    for file in (path, path + OLD):
        data = _content(file)
        if newer and data.startswith(newer):  # it was renamed between the two reads
            break
        newer, bounds = data, _boundaries(data)
        end = bounds.pop()
        while bounds and used < share:
            start = bounds.pop()
            if record := _record(data[start + HEAD.size : end]):
                records.append(record)
            used, end = used + end - start, start
        if is_cut := bool(bounds):
            break
    records.reverse()
    since = records[0][0] if records and (is_cut or records[0][4] == CONTINUED) else -inf
    return Latest([record for record in records if record[4] != CONTINUED], since), used


def _record(payload: bytes) -> Record | None:
    """Returns None for a damaged one."""
    try:
        fields = unpack(payload)
    except WireError:
        return None
    return tuple(fields) if type(fields) is list and len(fields) == 6 else None


def _boundaries(data: bytes) -> list[int]:
    """Returns where each whole frame begins, and where the last one ends."""
    length_at, size = HEAD.unpack_from, len(data)
    found, at = [0], 0
    while at + 4 <= size and (at := at + 4 + length_at(data, at)[0]) <= size:
        found.append(at)
    return found


def _content(path: str) -> bytes:
    try:
        with open(path, "rb", buffering=0) as file:
            return file.readall()
    except FileNotFoundError:
        return b""


def _size(path: str) -> int:
    try:
        return os.stat(path).st_size
    except FileNotFoundError:
        return 0
