"""The records of what happened on the bus and to the hosts: their format, digest and order.

A record is an array [time, lamport, host, boot, event, data...]:

    send     [t, lamport, host, boot, "send", kind, peer, id, corr, size]
    deliver  [t, lamport, host, boot, "deliver", kind, peer, peer's boot, id]
    drop     [t, lamport, host, boot, "drop", kind, peer, id, rule]        `rule`: by which it was dropped, or why
    others   [t, lamport, host, boot, event, {...}]     boot, crash, exit, role, ... (`Host.note`)
"""

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from heapq import merge as heap_merge
from operator import itemgetter
from typing import Any

from cluster.base.files.spool import AllBut, IndexedTuple, Spool, Spooling
from cluster.base.framing import FrameBuffer, encode_frame
from cluster.bus.wire import WireError, pack, unpack

Record = tuple[Any, ...]

SEND, DELIVER, DROP = "send", "deliver", "drop"
RAFT = "raft"
"""This note has the numbers of the Raft message that its host sends next (raft_summary.py)."""

JOURNAL_SPOOLING: Spooling[Record] = Spooling(itemgetter(4), in_memory=131_072, block=8192)
"""A long journal is kept in a temporary file, by event. A record takes about 220 bytes in memory, and 20 there."""


def notes(records: Sequence[Record]) -> Sequence[Record]:
    """Returns the records that are not about messages."""
    found = JOURNAL_SPOOLING.select(records, AllBut((SEND, DELIVER, DROP, RAFT)))
    return found if isinstance(found, Spool) else IndexedTuple(found)


class Digest:
    """A running BLAKE2b over records: two runs with the same digest did exactly the same."""

    def __init__(self) -> None:
        self._hash = hashlib.blake2b(digest_size=16)

    def add(self, record: Record) -> None:
        self._hash.update(pack(record))

    def hexdigest(self) -> str:
        return self._hash.hexdigest()


def frame(record: Record) -> bytes:
    """One record as bytes in a journal file: a frame of msgpack (cluster/base/framing.py)."""
    return encode_frame(pack(record))


def read(data: bytes) -> Iterator[Record]:
    """The records of a journal file. A last record that was cut off by a kill is left out."""
    return iter(Reader().feed(data))


class Reader:
    """Records of a journal that comes in pieces, in their order. A damaged record ends it."""

    def __init__(self) -> None:
        self._frames = FrameBuffer()
        self._damaged = False

    def feed(self, data: bytes) -> list[Record]:
        found: list[Record] = []
        if self._damaged:
            return found
        for payload in self._frames.feed(data):
            try:
                found.append(tuple(unpack(payload)))
            except WireError, TypeError:
                self._damaged = True
                break
        return found


def latest_peer(records: Iterable[Record], pattern: str) -> str:
    """The host matching `pattern` (fnmatch) to which the latest request went, "" if there is none. `records`: of one
    boot, in order. Pings of streams count only if there are no requests."""
    requested = pinged = ""
    for record in records:
        if record[4] == SEND and fnmatchcase(record[6], pattern):
            if record[5].endswith(".ping"):
                pinged = record[6]
            else:
                requested = record[6]
    return requested or pinged


def merge(journals: Iterable[Iterable[Record]]) -> Iterator[Record]:
    """All records, causes before effects: by Lamport time, then host, then in the host's own order."""
    return heap_merge(*journals, key=lambda record: (record[1], record[2]))
