"""The chosen records in the journals of a cluster's hosts: those written so far, and those that follow."""

import asyncio
import heapq
import os
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from operator import itemgetter
from pathlib import Path

from capstan.messages.capture import Capture
from cluster.bus.message_filter import MessageFilter
from cluster.journal.raft_summary import Summaries
from cluster.journal.records import DELIVER, DROP, SEND, Reader, Record
from cluster.proc.journal import JournalFile, journal_files
from cluster.proc.journal_tail import JournalTail
from cluster.proc.layout import Layout
from cluster.supervisor.os_process import many_files

POLL = 0.2
"""The view looks for new records at this interval, in seconds."""
_CHUNK = 1 << 14
"""This many bytes are decoded at once, for each of possibly thousands of hosts."""
_TIME = itemgetter(0)


class JournalView:
    def __init__(self, layout: Layout, wanted: MessageFilter) -> None:
        many_files()
        self._folder = layout.world.root / "journal"
        self._wanted = wanted
        self._tail = JournalTail()
        self._summaries = Summaries()
        self._files = self._follow()
        self.skipped: list[str] = []
        """The hosts that had filled a whole file between the last two looks, which is therefore left out."""

    def _follow(self) -> list[JournalFile]:
        files = [file for file in journal_files(self._folder) if self._wanted.has_host(file.host)]
        self._tail.follow(file.path for file in files if file.last)
        return files

    def _chosen(self, records: Iterable[Record]) -> Iterator[Record]:
        return filter(self._wanted.has_record, self._summaries.join(records))

    def earlier(self) -> Iterator[Record]:
        """Yields the records from before this view was opened, by time. Call it before `later`."""
        paths: dict[str, list[Path]] = defaultdict(list)
        for file in self._files:
            paths[file.host].append(file.path)
        ends = self._tail.positions()
        journals = [self._chosen(_read(of_host, ends)) for of_host in paths.values()]
        return heapq.merge(*journals, key=_TIME)

    async def later(self, capture: Capture | None) -> list[Record]:
        """Returns the next records by time, after a short wait in which large bodies reach the capture."""
        before, self._files = self._files, self._follow()
        filled = Counter(file.host for file in set(self._files).difference(before) if not file.last)
        self.skipped = [host for host, count in filled.items() if count > 1]
        records = sorted(self._chosen(self._tail.read()), key=_TIME)
        await asyncio.sleep(POLL)
        if capture is None:
            return records
        await capture.cluster_secrets.wait_for_first_lists()
        capture.drain()
        # The reader's own watches would repeat each change of a pod once more for every apiserver.
        return [record for record in records if capture.cluster_secrets.hosts.isdisjoint(_ends(record))]

    def close(self) -> None:
        self._tail.close()


def _ends(record: Record) -> tuple[str, ...]:
    return (record[2], record[6]) if record[4] in (SEND, DELIVER, DROP) else (record[2],)


def _read(paths: list[Path], ends: Mapping[int, int]) -> Iterator[Record]:
    for path in paths:
        reader = Reader()
        with suppress(FileNotFoundError), open(path, "rb") as file:
            status = os.fstat(file.fileno())
            end = ends.get(status.st_ino, status.st_size)
            while data := file.read(min(_CHUNK, end - file.tell())):
                yield from reader.feed(data)
