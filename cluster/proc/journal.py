"""The journals of a cluster's processes: writing one, batched and with a limit of its size, and reading them all."""

import asyncio
import os
import re
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.journal.reasons import REASONS
from cluster.journal.records import Reader, Record, frame, merge
from cluster.journal.shown_states import STATE
from cluster.proc.layout import Layout
from cluster.proc.os_errors import explain
from cluster.proc.reason_files import ReasonFile
from cluster.proc.text_log import EventHook
from cluster.supervisor.os_process import many_files

LEVELS = ("off", "events", "messages")
GATHER = 0.002
"""Seconds for which records are collected before they are written: what a SIGKILL may lose."""
_IDLE_PAUSE, _BURST = 0.005, 20
"""A process counts as idle while its writes are on average this many seconds apart, with so many in a row."""
MAX_BYTES = 64 * 1024 * 1024
"""Of one file. Then it is renamed to NAME.BOOT.old, which replaces the one before, and a new one begins."""
RETRY = 1.0
"""Seconds after a failed write in which records are dropped."""
_NAME = re.compile(r"(.+)\.(\d+)(\.old(\d*))?")


class JournalFile(NamedTuple):
    """Sorts by host, then oldest first. `last`: it is the file of its boot that is, or was, written last."""

    host: str
    boot: int
    last: bool
    part: int
    path: Path


def journal_files(folder: Path) -> list[JournalFile]:
    matches = filter(None, (_NAME.fullmatch(path.name) for path in matching(folder, "*")))
    return sorted(JournalFile(m[1], int(m[2]), not m[3], int(m[4] or 0), folder / m[0]) for m in matches)


class Journal:
    """`messages`: whether to record sends, deliveries and drops; callers check it before they build a record.

    `numbered`: full files become NAME.BOOT.old1, .old2 and so on, for `retention.py` to remove. A journal that cannot
    be written does not end its process: records are dropped, and `on_error` gets cause and remedy.

    The records that explain something also go to `reasons`."""

    def __init__(
        self,
        path: Path,
        level: str = "messages",
        cap: int = MAX_BYTES,
        log_event: EventHook | None = None,
        *,
        numbered: bool = False,
        on_error: Callable[[str], None] = lambda error: None,
        reasons: ReasonFile | None = None,
    ) -> None:
        if level not in LEVELS:
            raise UsageError(f"unknown journal level {level!r}", remedy=f"one of {', '.join(LEVELS)}")
        self.messages = level == "messages"
        self.events = level != "off"
        self._path = path
        self._cap = cap
        self._log_event = log_event
        self._numbered = numbered
        self._on_error = on_error
        self._reasons = reasons
        self._reason_places: list[int] = []
        self._parts = 0
        self._retry_at = 0.0
        self._busy_until = 0.0
        self._size = 0
        self._fd = -1
        self._records: list[Record] = []
        self.gather = GATHER
        self._loop: asyncio.AbstractEventLoop | None = None

    def attach(self, loop: asyncio.AbstractEventLoop) -> None:
        """From now on records are written within GATHER seconds; until then they wait for `flush`."""
        self._loop = loop
        if self._records:
            self.flush()

    def add(self, record: Record) -> None:
        records = self._records
        records.append(record)
        if len(records) == 1 and self._loop is not None:
            self._flush_later(self._loop)

    def _flush_later(self, loop: asyncio.AbstractEventLoop) -> None:
        """An idle process writes before it sleeps, since waking up again costs more than a further write."""
        now = loop.time()
        if self._busy_until > now + _BURST * _IDLE_PAUSE or self.gather > GATHER:
            loop.call_later(self.gather, self.flush)
        else:
            self._busy_until = max(now, self._busy_until) + _IDLE_PAUSE
            loop.call_soon(self.flush)

    def note(self, head: tuple[float, int, str, int], event: str, data: Mapping[str, Any]) -> None:
        """`head`: time, Lamport time, host, boot."""
        if self.events:
            if event in REASONS:
                self._reason_places.append(len(self._records))
            self.add((*head, event, dict(data)))
            if event == STATE:  # a kill or a pause must not hide a state that a peer already knows
                self.flush()
        if self._log_event is not None:
            self._log_event(head[2], event, data)

    def flush(self) -> None:
        if not self._records:
            return
        frames, now = list(map(frame, self._records)), self._records[0][0]
        places, self._reason_places = self._reason_places, []
        self._records.clear()
        if self._retry_at and time.monotonic() < self._retry_at:
            return
        try:
            self._write(b"".join(frames))
        except OSError as error:
            with suppress(OSError):
                os.ftruncate(self._fd, self._size)  # half a record would hide all later ones
            self._retry_at = time.monotonic() + RETRY
            self._on_error(str(explain(error, str(self._path)) or error))
        if places and self._reasons is not None:
            with suppress(OSError):  # no check rests on them, and the journal reports a full disk
                self._reasons.append(b"".join([frames[place] for place in places]), now)

    def _write(self, data: bytes) -> None:
        if self._fd < 0 or self._size > self._cap:
            self._open()
        written = os.write(self._fd, data)
        while written < len(data):
            written += os.write(self._fd, data[written:])
        self._size += written

    def _open(self) -> None:
        if self._fd >= 0:
            self._parts += 1
            with suppress(FileNotFoundError):
                self._path.rename(f"{self._path}.old{self._parts if self._numbered else ''}")
            os.close(self._fd)
            self._fd = -1
        self._fd = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
        self._size = os.fstat(self._fd).st_size

    def close(self) -> None:
        self.flush()
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1


CHUNK = 1 << 20


def read_all(layout: Layout) -> Iterator[Record]:
    """The records of every boot of every host, causes before effects. Files are read piece by piece."""
    boots: dict[tuple[str, int], list[Path]] = {}
    for file in journal_files(layout.root / "journal"):
        boots.setdefault((file.host, file.boot), []).append(file.path)
    many_files()  # all are open at once
    return merge([_read(paths) for paths in boots.values()])


def read_one(path: Path) -> Iterator[Record]:
    """The records of one boot of one host."""
    return _read([file.path for file in journal_files(path.parent) if f"{file.host}.{file.boot}" == path.name])


def _read(paths: list[Path]) -> Iterator[Record]:
    for path in paths:
        reader = Reader()
        with suppress(FileNotFoundError), open(path, "rb") as file:
            while data := file.read(CHUNK):
                yield from reader.feed(data)
