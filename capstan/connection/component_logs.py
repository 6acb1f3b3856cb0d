"""Reads the log or the journal of one component, and follows it as it grows."""

import os
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.config.cluster_names import in_world, seen_from
from cluster.config.name_ranges import listed
from cluster.journal.records import Reader
from cluster.journal.text import format_record
from cluster.proc.journal import journal_files
from cluster.proc.layout import Layout

CHUNK = 1 << 20
HEAD = 24
"""Bytes that hold the time of the first line: a new file may get the inode of one that was removed."""
Line = tuple[float, str]
"""When it was written, in seconds since 1970, and its text."""


class _TextLines:
    """The lines of a text log. One without a time, as in a traceback, belongs to the line before it."""

    def __init__(self) -> None:
        self._rest = b""
        self._time = 0.0

    def feed(self, data: bytes) -> list[Line]:
        *lines, self._rest = (self._rest + data).split(b"\n")
        return [self._line(line.decode(errors="replace")) for line in lines]

    def _line(self, text: str) -> Line:
        try:
            self._time = datetime.fromisoformat(text.partition(" ")[0]).timestamp()
        except ValueError:
            pass
        return self._time, text


class _JournalLines:
    """The records of a journal, each as a line."""

    def __init__(self) -> None:
        self._reader = Reader()

    def feed(self, data: bytes) -> list[Line]:
        return [(record[0], format_record(record)) for record in self._reader.feed(data)]


class ComponentLog:
    """The files of one component, read on from where the last look ended."""

    def __init__(self, layout: Layout, component: str, *, journal: bool) -> None:
        """UsageError that says where it looked if there are none."""
        if "/" in component:
            raise UsageError(f"{component!r} is not a component's name", remedy="such as store-0", status=1)
        name = in_world(layout.member, component) if layout.member else component
        file = layout.world.journal(name, 0) if journal else layout.world.log(name)
        self._folder, self._component = file.parent, file.stem
        self._journal = journal
        self._read: dict[tuple[int, bytes], tuple[int, _TextLines | _JournalLines]] = {}
        """By inode and first bytes, because a full file is renamed: how far it was read, and by what."""
        if not self.paths():
            what = "journal" if journal else "log"
            names = {seen_from(layout.member, name) if layout.member and journal else name for name, _ in self._files()}
            known = listed(sorted(names))
            remedy = (
                f"one of: {known}" if known else "no component has logged anything; `status` shows whether any runs"
            )
            raise UsageError(f"there is no {what} of {component!r}", place=str(self._folder), remedy=remedy, status=1)

    def paths(self) -> list[Path]:
        """Oldest first: a journal has files for each boot, and what became too long goes on in a new file."""
        return [path for component, path in self._files() if component == self._component]

    def _files(self) -> list[tuple[str, Path]]:
        if self._journal:
            return [(file.host, file.path) for file in journal_files(self._folder)]
        return [(path.name.rpartition(".log")[0], path) for path in reversed(matching(self._folder, "*.log*"))]

    def new_lines(self) -> Iterator[Line]:
        for path in self.paths():
            with suppress(FileNotFoundError), open(path, "rb") as file:
                identity = os.fstat(file.fileno()).st_ino, file.read(HEAD)
                start, lines = self._read.get(identity) or (0, _JournalLines() if self._journal else _TextLines())
                file.seek(start)
                while data := file.read(CHUNK):
                    yield from lines.feed(data)
                self._read[identity] = file.tell(), lines
