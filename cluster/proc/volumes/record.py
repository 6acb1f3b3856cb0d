"""A record has the files of a pod's volumes as they were at one moment, and every call that has changed them since.

Its folder has a folder for each disk, with three files: `calls` is a stream of msgpack, `data` has the bytes that were
written, and `begin` has the time at which the disk was copied. The files from before the record stand first, as the
calls that would have made them, at the time 0.
"""

import errno
import heapq
import os
import time
from collections.abc import Callable, Iterator
from operator import attrgetter
from pathlib import Path
from typing import Literal, NamedTuple

import msgpack

from cluster.base.files.listing import entries

CALLS, DATA, BEGIN, UNSYNCED = "calls", "data", "begin", "unsynced"
MOST_CALLS, MOST_BYTES = 200_000, 2 << 30
"""The limits of one disk's record. The bytes include the files from before it."""
INTERRUPTED = "a power cut or the end of a file server has interrupted the record"
ZEROS = -1
CHUNK = 1 << 20

Kind = Literal[
    "volume", "create", "link", "remove", "rename", "write", "resize", "chmod", "sync", "sync range", "sync all", "end"
]
Name = tuple[int, bytes, int]
"""A folder, a name in it, and the file that this leads to from now on, or 0."""


class Call(NamedTuple):
    """One call. `time` is the machine's monotonic clock. Files and folders have numbers, and `path` is for people.

    A write has `length` bytes at `position` in the file `data`, or ZEROS. `size` is the file's size before the call,
    and a resize has the new one as its `offset`. `text` is the target of a link, or the old path of a rename. The
    `path` of a volume is the one at which its container sees it."""

    time: float
    kind: Kind
    volume: str = ""
    path: str = ""
    file: int = 0
    offset: int = 0
    length: int = 0
    size: int = 0
    position: int = ZEROS
    mode: int = 0
    names: tuple[Name, ...] = ()
    text: bytes = b""


class Record:
    """Reads a record, as often as is needed and without keeping it in memory."""

    def __init__(self, folder: Path) -> None:
        self._disks = entries(folder)
        self._data: dict[str, Path] = {}
        self._begin = max((float((disk / BEGIN).read_text()) for disk in self._disks), default=0.0)

    def calls(self) -> Iterator[Call]:
        """Yields the calls of all disks in the order of their times, up to the first "end".

        Each disk was copied at its own moment. Until the last of these, no state of all disks is known, so the calls
        before it get the time 0 too."""
        for call in heapq.merge(*map(self._calls_of, self._disks), key=attrgetter("time")):
            yield call._replace(time=0.0) if 0 < call.time < self._begin else call
            if call.kind == "end":
                return

    def _calls_of(self, disk: Path) -> Iterator[Call]:
        with (disk / CALLS).open("rb") as file:
            for row in msgpack.Unpacker(file, use_list=False):
                call = Call(*row)
                if call.kind == "volume":
                    self._data[call.volume] = disk / DATA
                yield call

    def taken_as_durable(self, *, with_names: bool) -> list[str]:
        """Returns the paths of what was changed before the record, and was still not synced at its end."""
        rows = [row for disk in self._disks for row in msgpack.unpackb((disk / UNSYNCED).read_bytes())]
        return sorted({path for path, is_name in rows if with_names or not is_name})

    def read(self, call: Call, start: int, end: int) -> bytes:
        """Returns what a write has put between these offsets of its file."""
        if call.position == ZEROS:
            return bytes(end - start)
        with self._data[call.volume].open("rb", buffering=0) as file:
            return os.pread(file.fileno(), end - start, call.position + start - call.offset)


def shown_path(volume: str, mount: str, inside: str) -> str:
    """Returns the path of a file as its container sees it. A volume that is mounted only in parts has no `mount`."""
    top = mount or f"volume {volume}:"
    return f"{top.rstrip('/')}/{inside}".rstrip("/")


def chunks_of(fd: int, offset: int = 0) -> Iterator[tuple[int, bytes]]:
    """Yields the contents of a file in parts, each after its offset. It leaves out the holes of a sparse file."""
    while True:
        try:
            offset = os.lseek(fd, offset, os.SEEK_DATA)
        except OSError as error:
            if error.errno == errno.ENXIO:
                return
            raise
        data = os.pread(fd, min(CHUNK, os.lseek(fd, offset, os.SEEK_HOLE) - offset), offset)
        if not data:
            return
        yield offset, data
        offset += len(data)


def offset_of(now: Callable[[], float]) -> float:
    """Returns what to add to the time of a call to get that of a clock which runs as fast.

    A pause between the two readings makes the difference too small, so the largest is the truest."""
    return max(now() - time.monotonic() for _ in range(9))
