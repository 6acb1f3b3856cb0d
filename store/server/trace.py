"""Notes in the journal of where a member's log stands, from which the report of a run is drawn."""

from __future__ import annotations

import asyncio

from cluster._world.host import Host
from store.raft.node import Node
from store.snapshot.files import SnapshotFiles


class LogPositionTrace:
    """Every `interval` seconds, if anything has changed: log {term, last, commit, applied, snapshot}."""

    def __init__(self, host: Host, interval: float, node: Node, snapshots: SnapshotFiles) -> None:
        self._host = host
        self._interval = interval
        self._node = node
        self._snapshots = snapshots
        self._noted: dict[str, int] = {}

    def start(self) -> None:
        """The first note is made now."""
        status, snapshot = self._node.status(), self._snapshots.newest
        position = {
            "term": status.term,
            "last": status.last,
            "commit": status.commit,
            "applied": status.applied,
            "snapshot": snapshot.index if snapshot is not None else 0,
        }
        if position != self._noted:
            self._noted = position
            self._host.note("log", position)
        asyncio.get_running_loop().call_later(self._interval, self.start)
