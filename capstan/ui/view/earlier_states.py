"""Reads the states that hosts have shown before a page's connection, since a note has only what has changed."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from operator import itemgetter
from pathlib import Path

from cluster.base.framing import HEAD
from cluster.bus.wire import WireError, pack, unpack
from cluster.journal.records import Record
from cluster.journal.shown_states import EVENTS
from cluster.proc.journal import journal_files

_PACKED_EVENTS = tuple(pack(event) for event in sorted(EVENTS))
_HEAD_BYTES = 128
"""A record's event is among its first bytes, after the time, two numbers and the host's name."""


def earlier_states(folder: Path, boots: Mapping[str, int], positions: Mapping[int, int]) -> list[Record]:
    """Returns the records that change the states of some hosts, up to these `boots`, in the order of time.

    `positions` says by inode where a `JournalTail` goes on, so that no record is taken twice."""
    records: list[Record] = []
    for file in journal_files(folder):
        if file.boot <= boots.get(file.host, -1):
            with suppress(FileNotFoundError), file.path.open("rb") as opened:
                records += _state_records(opened.read(positions.get(os.fstat(opened.fileno()).st_ino, -1)))
    return sorted(records, key=itemgetter(0))


def _state_records(data: bytes) -> Iterator[Record]:
    """Nearly all records are messages, which are skipped without being decoded."""
    places = sorted(place for event in _PACKED_EVENTS for place in _places(data, event))
    start = end = 0
    for place in places:
        if place < end:
            continue
        while end <= place and end + HEAD.size <= len(data):
            start = end + HEAD.size
            end = start + HEAD.unpack_from(data, end)[0]
        if end <= len(data) and 0 <= place - start < _HEAD_BYTES:
            with suppress(WireError):
                record = unpack(data[start:end])
                if len(record) == 6 and record[4] in EVENTS:
                    yield tuple(record)


def _places(data: bytes, word: bytes) -> Iterator[int]:
    place = -1
    while (place := data.find(word, place + 1)) >= 0:
        yield place
