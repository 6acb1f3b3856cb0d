"""Notes in the journal of where a member's log stands, from which the report of a run is drawn."""

import asyncio
from bisect import bisect_left
from typing import Protocol

from cluster.world.host import Host
from store.raft.node import Status
from store.snapshot.files import SnapshotFiles

_MOST_TERMS = 8


class _Log(Protocol):
    """What the notes need of a node. `store.raft.node.Node` documents the methods."""

    def status(self) -> Status: ...

    def term_at(self, index: int) -> int: ...


def term_starts(node: _Log) -> list[tuple[int, int]]:
    """Returns (index, term) of the first entry that the log has of each of its latest terms, in the log's order."""
    status = node.status()
    first, last = max(1, status.first - 1), status.last
    starts: list[tuple[int, int]] = []
    while last >= first and len(starts) < _MOST_TERMS:
        term = node.term_at(last)
        start = first + bisect_left(range(first, last), term, key=node.term_at)
        starts.insert(0, (start, term))
        last = start - 1
    return starts


class LogPositionTrace:
    """Every `interval` seconds, if anything has changed: log {term, last, commit, applied, snapshot, terms}."""

    def __init__(self, host: Host, interval: float, node: _Log, snapshots: SnapshotFiles) -> None:
        self._host = host
        self._interval = interval
        self._node = node
        self._snapshots = snapshots
        self._noted: dict[str, int] = {}
        self._last_term = 0
        self._terms: list[tuple[int, int]] = []

    def start(self) -> None:
        """The first note is made now."""
        self.note()
        asyncio.get_running_loop().call_later(self._interval, self.start)

    def note(self) -> None:
        status, snapshot = self._node.status(), self._snapshots.newest
        position = {
            "term": status.term,
            "last": status.last,
            "commit": status.commit,
            "applied": status.applied,
            "snapshot": snapshot.index if snapshot is not None else 0,
        }
        last_term = self._node.term_at(status.last)
        if last_term != self._last_term:  # by Log Matching, the earlier terms cannot change without it
            self._last_term, self._terms, self._noted = last_term, term_starts(self._node), {}
        if position != self._noted:
            self._noted = position
            self._host.note("log", {**position, "terms": list(map(list, self._terms))})
