"""Follows a record call by call, and knows after each what is durable and what a power cut could still lose.

Durable data lies in files of a scratch folder, so memory holds only the calls that are not synced yet.
"""

import os
import stat
from collections import Counter, deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import dropwhile, islice
from pathlib import Path
from typing import NamedTuple

from cluster.proc.volumes.record import CHUNK, Call, Record, shown_path
from cluster.proc.volumes.undo_log import PAGE

SYNCS = ("sync", "sync range", "sync all")
RECENT = 40
"""So many of the last calls are kept for the evidence."""
_FARTHEST = 2000
"""The most calls that `upcoming` looks ahead."""
_ZEROS = bytes(CHUNK)

Tree = dict[int, dict[bytes, int]]
"""Maps each folder to its names, and each of these to its file."""


class Change(NamedTuple):
    """The call with this `number`, as far as it is not durable. Of a write that is the part from `start` to `end`.

    A call that has removed or replaced a folder has that one as `emptied`."""

    number: int
    call: Call
    start: int = 0
    end: int = 0
    emptied: int = 0

    @property
    def size_after(self) -> int:
        return self.call.offset if self.call.kind == "resize" else max(self.call.size, self.end)

    @property
    def shrinks(self) -> bool:
        return self.call.kind == "resize" and self.call.offset < self.call.size

    @property
    def pages(self) -> range:
        return range(self.start // PAGE, -(-self.end // PAGE))


@dataclass(slots=True, eq=False)
class File:
    """A file, a folder or a link. `size` is its durable one, and `version` counts the changes of its durable data."""

    number: int
    volume: str
    mode: int
    text: bytes = b""
    size: int = 0
    version: int = 0
    changes: list[Change] = field(default_factory=list)
    dirty: Counter[int] = field(default_factory=Counter)
    """Counts the `changes` of each page."""
    has_shrunk: bool = False
    replaced_at: int = 0
    """The last call by which it has replaced another file."""
    references: int = 0
    """Counts its durable names and the unsynced calls that name it. Without any, no state can have it."""
    parent: int = 0

    @property
    def is_folder(self) -> bool:
        return stat.S_ISDIR(self.mode)


@dataclass(slots=True)
class Volume:
    """A volume of a record, whose outermost folder is the file `top`.

    `names` are the calls on its folders that are not durable, and `last_sync` is the number of a call."""

    top: int
    mount: str
    names: list[Change] = field(default_factory=list)
    last_sync: int = 0


class Disk:
    """The volumes of a record after its call number `point`. The calls count from 1. `scratch` must not exist."""

    def __init__(self, record: Record, scratch: Path) -> None:
        self.record, self.point = record, 0
        self.files: dict[int, File] = {}
        self.unsynced: dict[int, File] = {}
        """The files that have changes."""
        self.volumes: dict[str, Volume] = {}
        self.durable: Tree = {}
        self.recent: deque[Change] = deque(maxlen=RECENT)
        self._current: Tree = {}
        self._scratch = scratch
        self._ahead: deque[Call] = deque()
        scratch.mkdir(parents=True)
        self._calls = record.calls()
        while not self._peek().time:
            self._load(self._ahead.popleft())

    def advance(self, point: int) -> None:
        while self.point < point and self._peek().kind != "end":
            self.point += 1
            self._take(self._ahead.popleft())

    def upcoming(self) -> Iterator[Call]:
        """Yields some of the calls that follow, and at least one. The last of a record is its "end"."""
        self._ahead.extend(islice(self._calls, max(0, _FARTHEST - len(self._ahead))))
        return iter(self._ahead)

    def place_of(self, file: File) -> Path:
        """Returns the file that has its durable data. It does not exist if there has never been any."""
        return self._scratch / str(file.number)

    def shown_path(self, call: Call) -> str:
        return shown_path(call.volume, self.volumes[call.volume].mount, call.path)

    def _peek(self) -> Call:
        if not self._ahead:
            self._ahead.append(next(self._calls))
        return self._ahead[0]

    def _load(self, call: Call) -> None:
        if call.kind == "volume":
            self.volumes[call.volume] = Volume(call.file, call.path)
            self._add_file(call).references = 1
        else:
            self._take(call)
            self._sync_all(call.volume)
            self.recent.clear()

    def _take(self, call: Call) -> None:
        change = Change(self.point, call, call.offset, call.offset + call.length)
        self.recent.append(change)
        file = self.files.get(call.file)
        if call.kind in SYNCS:
            self.volumes[call.volume].last_sync = self.point
        if call.names:
            self._name(change)
        elif call.kind == "sync all":
            self._sync_all(call.volume)
        elif file is not None:
            self._on_file(file, change)

    def _on_file(self, file: File, change: Change) -> None:
        kind = change.call.kind
        if kind == "chmod":
            file.mode = change.call.mode
        elif kind == "sync" and file.is_folder:
            self._sync_folder(file)
        elif kind == "sync" or (kind == "sync range" and file.has_shrunk):
            self._sync_file(file)
        elif kind == "sync range":
            self._sync_pages(file, change.pages)
        else:
            self._add_change(file, change if kind == "write" else change._replace(start=0, end=0))

    def _add_file(self, call: Call) -> File:
        file = self.files[call.file] = File(call.file, call.volume, call.mode, call.text)
        if file.is_folder:
            self.durable[file.number], self._current[file.number] = {}, {}
        return file

    # ── data ─────────────────────────────────────────────────────────────────────────────────────────────────

    def _add_change(self, file: File, change: Change) -> None:
        file.changes.append(change)
        file.dirty.update(change.pages)
        file.has_shrunk |= change.shrinks
        self.unsynced[file.number] = file

    def _sync_file(self, file: File) -> None:
        self._make_durable(file, file.changes)
        file.changes, file.dirty, file.has_shrunk = [], Counter(), False
        self.unsynced.pop(file.number, None)

    def _sync_pages(self, file: File, pages: range) -> None:
        start, end = pages.start * PAGE, pages.stop * PAGE
        left = sum(file.dirty.pop(page, 0) for page in pages)
        inside: list[Change] = []
        outside: list[Change] = []
        while left:  # from the newest on, since that is usually the only one
            change = file.changes.pop()
            part = change._replace(start=max(change.start, start), end=min(change.end, end))
            if part.start >= part.end:
                outside.append(change)
                continue
            inside.append(part)
            left -= len(part.pages)
            rests = (change._replace(start=part.end), change._replace(end=part.start))
            outside += [each for each in rests if each.start < each.end]
        file.changes += reversed(outside)
        self._make_durable(file, inside[::-1])
        if not file.changes:
            self.unsynced.pop(file.number, None)

    def _make_durable(self, file: File, changes: list[Change]) -> None:
        if not changes:
            return
        fd = os.open(self.place_of(file), os.O_RDWR | os.O_CREAT, 0o600)
        try:
            apply(self.record, changes, fd)
            file.size = os.fstat(fd).st_size
        finally:
            os.close(fd)
        file.version = self.point

    def _sync_all(self, volume: str) -> None:
        files = [each for each in self.unsynced.values() if each.volume == volume]
        for file in files:
            self._sync_file(file)
        names, self.volumes[volume].names = self.volumes[volume].names, []
        self._commit(names)

    # ── names ────────────────────────────────────────────────────────────────────────────────────────────────

    def _name(self, change: Change) -> None:
        call = change.call
        if call.kind == "create":
            self._add_file(call)
        folder, name, _ = call.names[0]
        displaced = self._current[folder].get(name, 0)
        if displaced and call.kind == "rename":
            self.files[call.file].replaced_at = change.number
        if displaced in self._current:  # a folder was empty when it lost its name, so that rests on its own calls
            change = change._replace(emptied=displaced)
        for folder, _, number in call.names:
            if number:
                self.files[number].references += 1
                self.files[number].parent = folder
        assign(self._current, call)
        self.volumes[call.volume].names.append(change)

    def _sync_folder(self, folder: File) -> None:
        """Makes its calls durable, and with them its own name and the earlier calls of a rename's other folder."""
        volume = self.volumes[folder.volume]
        folders, placed = {folder.number}, set(self._upwards(folder.number))
        synced: list[Change] = []
        unsynced: list[Change] = []
        for change in reversed(volume.names):
            own = {each for each, _, _ in change.call.names} | ({change.emptied} - {0})
            if own.isdisjoint(folders) and placed.isdisjoint(number for _, _, number in change.call.names):
                unsynced.append(change)
                continue
            synced.append(change)
            placed.update(above for each in own - folders for above in self._upwards(each))
            folders |= own
        volume.names = unsynced[::-1]
        self._commit(reversed(synced))

    def _upwards(self, number: int) -> Iterator[int]:
        while number in self.files:
            yield number
            number = self.files[number].parent

    def _commit(self, changes: Iterable[Change]) -> None:
        for change in changes:
            # The reference of the call becomes that of the durable name.
            before = [self.durable[folder].get(name, 0) for folder, name, _ in change.call.names]
            assign(self.durable, change.call)
            for number in filter(None, before):
                self._release(self.files[number])

    def _release(self, file: File) -> None:
        file.references -= 1
        if not file.references and not file.is_folder:
            del self.files[file.number]
            self.unsynced.pop(file.number, None)
            self.place_of(file).unlink(missing_ok=True)


def assign(tree: Tree, call: Call) -> None:
    for folder, name, number in call.names:
        if number:
            tree[folder][name] = number
        else:
            tree[folder].pop(name, None)


def apply(record: Record, changes: Iterable[Change], fd: int) -> None:
    """Carries out writes and resizes on a file."""
    for change in changes:
        if change.call.kind == "resize" and (change.shrinks or change.size_after > os.fstat(fd).st_size):
            os.ftruncate(fd, change.size_after)
        for start in range(change.start, change.end, CHUNK):
            write_sparsely(fd, record.read(change.call, start, min(start + CHUNK, change.end)), start)


def write_sparsely(fd: int, data: bytes, offset: int) -> None:
    """Appends zeros as a hole. Databases fill their logs with zeros, which each state would have to copy."""
    if _ZEROS.startswith(data) and offset >= os.fstat(fd).st_size:
        os.ftruncate(fd, offset + len(data))
    else:
        write_all(fd, data, offset)


def write_all(fd: int, data: bytes, offset: int) -> None:
    while data:  # a disk that fills up takes a part, and reports its error only for the rest
        written = os.pwrite(fd, data, offset)
        data, offset = data[written:], offset + written


def numbered_calls(record: Record) -> Iterator[tuple[int, Call]]:
    """Yields the calls after the record's begin, with the numbers that a `Disk` gives them. The last is its "end"."""
    return enumerate(dropwhile(lambda call: not call.time, record.calls()), 1)
