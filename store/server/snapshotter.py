"""Snapshots of a member's own state: saved while the member goes on, so that its log can be shortened, and offered to
followers that need entries from before the log."""

import asyncio
from collections.abc import Callable, Iterator
from typing import Protocol

from cluster.world.host import Host
from store.config import Config
from store.raft.messages import Configuration, SnapshotMeta
from store.server.state_machine import StateMachine
from store.server.storage import Storage


class _Log(Protocol):
    """What snapshots need of a node. `store.raft.node.Node` documents the methods."""

    def term_at(self, index: int) -> int: ...

    def configuration_at(self, index: int) -> Configuration: ...

    def compact(self, meta: SnapshotMeta) -> None: ...

    def provide_snapshot(self, meta: SnapshotMeta, size: int) -> None: ...


class Snapshotter:
    """`wake` is called when a snapshot is finished, for the next `run`."""

    def __init__(
        self, host: Host, config: Config, storage: Storage, machine: StateMachine, node: _Log, wake: Callable[[], None]
    ) -> None:
        self.task: asyncio.Task[SnapshotMeta] | None = None
        """Saves a snapshot."""
        self._host = host
        self._most_entries, self._most_bytes = config.snapshot_entries, config.snapshot_bytes
        self._share = config.snapshot_share
        self._storage = storage
        self._machine = machine
        self._node = node
        self._wake = wake
        newest = storage.snapshots.newest
        self._saved = newest.index if newest is not None else 0
        self._saved_bytes = 0
        self._saved_size = self._newest_size()
        self._offered: SnapshotMeta | None = None

    def run(self, applied: int, applied_bytes: int) -> None:
        """A finished snapshot shortens the log; a long log starts one. What the task has raised is raised here.

        `applied_bytes`: of log, applied since the member's start."""
        if self.task is not None:
            if not self.task.done():
                return
            self._node.compact(self.task.result())
            self.task = None
        if self._log_is_long(applied, applied_bytes):
            self._saved, self._saved_bytes = applied, applied_bytes
            meta = SnapshotMeta(applied, self._node.term_at(applied), self._node.configuration_at(applied))
            parts = self._machine.dump()  # the state as of now, though it is packed later
            self.task = asyncio.get_running_loop().create_task(self._save(meta, parts))
            self.task.add_done_callback(lambda _: self._wake())

    def _log_is_long(self, applied: int, applied_bytes: int) -> bool:
        """Since the last snapshot. A large state is saved only after a share of its size in log."""
        if applied - self._saved >= self._most_entries:
            return True
        return applied_bytes - self._saved_bytes >= max(self._most_bytes, int(self._share * self._saved_size))

    async def _save(self, meta: SnapshotMeta, parts: Iterator[bytes]) -> SnapshotMeta:
        await self._storage.save_snapshot(meta, parts)
        self._saved_size = self._newest_size()
        self._host.note("snapshot", {"index": meta.index, "bytes": self._saved_size})
        return meta

    def _newest_size(self) -> int:
        newest = self._storage.snapshots.newest
        return self._storage.snapshots.size(newest) if newest is not None else 0

    def offer(self) -> None:
        """Give the node the newest snapshot, and keep its file as long as it may be sent."""
        snapshots, newest = self._storage.snapshots, self._storage.snapshots.newest
        if newest is None:
            return
        if self._offered is not None and self._offered != newest:
            snapshots.unpin(self._offered)
        if self._offered != newest:
            snapshots.pin(newest)
        self._offered = newest
        self._node.provide_snapshot(newest, snapshots.size(newest))

    def on_install(self, meta: SnapshotMeta, applied_bytes: int) -> None:
        """A snapshot from the leader has replaced the state."""
        self._saved, self._saved_bytes = meta.index, applied_bytes
        self._saved_size = self._newest_size()
