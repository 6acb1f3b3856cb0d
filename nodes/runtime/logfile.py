"""Reads and follows a container's log file.

Lines have no times of their own; a file beside the log has them (`logtimes.py`).
"""

import asyncio
import os
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import closing, suppress
from io import BufferedReader
from pathlib import Path

from cluster.supervisor.containers.logs import rotated
from nodes.runtime.interface import LogQuery, RuntimeFailure
from nodes.runtime.logtimes import LogTimes, add_timestamp

POLL_INTERVAL = 0.1
"""Seconds between two looks at a log that is followed."""
BLOCK = 64 * 1024
TIMES = ".times"
"""The suffix of the file with the times."""


async def read_log(
    path: Path, query: LogQuery, live: Callable[[], bool], poll: float = POLL_INTERVAL, offset: int = 0
) -> AsyncGenerator[bytes]:
    """Chunks of the current file, oldest first; with `follow` also of later ones, until `live()` is false and
    everything is read. Nothing before `offset` of the current file is read."""
    try:
        file: BufferedReader | None = path.open("rb")
    except FileNotFoundError:
        raise RuntimeFailure("NotFound", "there is no log of this container") from None
    while file is not None:
        with file, closing(_Reader(file, Path(file.name), query, offset)) as reader:
            while True:
                ending = not query.follow or not live() or not _is_at(file, path)
                while chunk := reader.read(last=ending):
                    yield chunk
                if ending:
                    break
                await asyncio.sleep(poll)
            file = _successor(file, path) if query.follow else None
        query, offset = LogQuery(follow=True, timestamps=query.timestamps), 0


def _is_at(file: BufferedReader, path: Path) -> bool:
    try:
        return os.path.samestat(os.fstat(file.fileno()), path.stat())
    except FileNotFoundError:
        return False


def _successor(file: BufferedReader, log: Path) -> BufferedReader | None:
    """The file that was begun when `file` was full, or the oldest that is left. None if `file` is the current one."""
    while log.exists() and not _is_at(file, log):
        earlier = rotated(log)
        after = next((i + 1 for i, path in enumerate(earlier) if _is_at(file, path)), 0)
        with suppress(FileNotFoundError):
            found = [*earlier, log][after].open("rb")
            if rotated(log) == earlier:
                return found
            found.close()
    return None


class _Reader:
    """Reads a log once, from where the query begins."""

    def __init__(self, file: BufferedReader, path: Path, query: LogQuery, offset: int = 0) -> None:
        self._file = file
        self._line_times = _Times(path.with_name(path.name + TIMES))
        self._stamps = query.timestamps
        self._part = b""
        """The beginning of a line whose end or time is not known yet."""
        size = os.fstat(file.fileno()).st_size
        start = max(size - query.limit, offset if offset <= size else 0)
        if query.tail is not None:
            start = max(start, tail_start(path, query.tail))
        if query.since is not None:
            self._line_times.poll()
            older = self._line_times.times.since(int(query.since * 1e9))
            start = max(start, line_start(path, older) if older < size else size)
        file.seek(start)

    def close(self) -> None:
        self._line_times.close()

    def read(self, *, last: bool) -> bytes:
        """The next chunk; b"" if there is none for now. `last`: nothing more will be written."""
        while chunk := self._file.read(BLOCK):
            if lines := self._format_lines(chunk) if self._stamps else chunk:
                return lines
        return self._format_lines(b"", everything=True) if last and self._part else b""

    def _format_lines(self, chunk: bytes, *, everything: bool = False) -> bytes:
        """The lines of `chunk`, with their times. Those without a time or an end wait for more."""
        begin = self._file.tell() - len(chunk) - len(self._part)
        self._line_times.poll()
        *ended, rest = (self._part + chunk).split(b"\n")
        lines = [line + b"\n" for line in ended] + ([rest] if rest else [])
        formatted = []
        while lines:
            end = begin + len(lines[0])
            whole = lines[0].endswith(b"\n") and (end <= self._line_times.times.known or not self._line_times.exist)
            if not whole and not everything:
                break
            formatted.append(add_timestamp(lines.pop(0), self._line_times.times.of(end, time.time_ns())))
            begin = end
        self._part = b"".join(lines)
        return b"".join(formatted)


class _Times:
    def __init__(self, path: Path) -> None:
        self.times = LogTimes()
        try:
            self._file: BufferedReader | None = path.open("rb")
        except FileNotFoundError:
            self._file = None

    @property
    def exist(self) -> bool:
        """Whether there are times for this log."""
        return self._file is not None

    def close(self) -> None:
        if self._file is not None:
            self._file.close()

    def poll(self) -> None:
        if self._file is not None:
            self.times.feed(self._file.read())


def tail_start(path: Path, lines: int) -> int:
    """Where the last `lines` lines begin. A last line without an end counts."""
    with path.open("rb") as file:
        size = os.fstat(file.fileno()).st_size
        if lines <= 0 or size == 0:
            return size if lines <= 0 else 0
        end, wanted = size, lines
        file.seek(size - 1)
        if file.read(1) == b"\n":
            end -= 1
        while end > 0:
            begin = max(end - BLOCK, 0)
            file.seek(begin)
            block = file.read(end - begin)
            at = len(block)
            while (at := block.rfind(b"\n", 0, at)) >= 0:
                wanted -= 1
                if wanted == 0:
                    return begin + at + 1
            end = begin
    return 0


def line_start(path: Path, at: int) -> int:
    """Where the line with the byte `at` begins."""
    with path.open("rb") as file:
        while at > 0:
            begin = max(at - BLOCK, 0)
            file.seek(begin)
            found = file.read(at - begin).rfind(b"\n")
            if found >= 0:
                return begin + found + 1
            at = begin
    return 0
