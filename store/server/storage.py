"""What one member has on its disk: the write-ahead log and the newest snapshot; and its state after a restart.

A snapshot file is durable before the log says that it replaces anything, and before any segment or older snapshot is
removed. An OSError of the disk passes through: what was not synced may be there or not, so the member must stop, and
never retry a sync.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from cluster.world.host import Disk
from store.raft.messages import Entry, HardState, SnapshotMeta
from store.snapshot.files import SnapshotFiles
from store.wal.format import BATCH, MARK
from store.wal.log import WriteAheadLog
from store.wal.records import Replay, encode_batch, encode_mark


@dataclass(slots=True)
class RecoveredState:
    """What the disk had at the start. `torn`: bytes cut off the log's end, which were never acknowledged. `partial`: a
    snapshot that was being received, and how many bytes of it are there."""

    hard: HardState
    snapshot: SnapshotMeta | None
    entries: list[Entry]
    torn: int
    segments: int
    partial: tuple[SnapshotMeta, int] | None = None

    @property
    def is_blank(self) -> bool:
        return self.snapshot is None and not self.entries


class Storage:
    """Made by `Storage.open`. What is appended is durable when `try_sync` returns True or `sync` returns."""

    def __init__(self, log: WriteAheadLog, snapshots: SnapshotFiles, hard: HardState) -> None:
        self.log = log
        self.snapshots = snapshots
        self._hard = hard

    @classmethod
    async def open(cls, disk: Disk, segment_bytes: int) -> tuple[Storage, RecoveredState]:
        """WalError or SnapshotError when the files cannot be trusted."""
        snapshots = await SnapshotFiles.open(disk)
        newest = snapshots.newest
        replay = Replay(newest.index if newest else 0)
        log, torn = await WriteAheadLog.open(disk, segment_bytes, replay.add)
        hard, entries = replay.finish(newest)
        if newest is not None and replay.needs_mark:
            log.append(MARK, encode_mark(hard, newest), 0)
            await log.sync()
        recovered = RecoveredState(hard, newest, entries, torn, log.count, snapshots.partial())
        return cls(log, snapshots, hard), recovered

    @property
    def disk_id(self) -> int:
        """Raft's id of this disk (store/raft/__init__.py); 0: it has not stored one yet."""
        return self._hard.id

    def append(self, hard: HardState | None, entries: Sequence[Entry]) -> None:
        """One record for both, so that a crash keeps all of it or nothing."""
        if hard is not None:
            self._hard = hard
        if entries:
            self.log.append(BATCH, encode_batch(self._hard, entries), entries[-1].index)
        elif hard is not None:
            self.log.append(BATCH, encode_batch(hard, ()), 0)

    def try_sync(self) -> bool:
        """Make everything appended durable now, if that is expected to be brief."""
        return self.log.try_sync()

    async def sync(self) -> None:
        """What was appended before the call is durable on return. Appending may go on meanwhile."""
        await self.log.sync()

    async def save_snapshot(self, meta: SnapshotMeta, parts: Iterator[bytes]) -> None:
        """Of this member's applied state, written part by part while the member goes on; then remove the files that it
        replaces and that are not pinned."""
        await self.snapshots.save(meta, parts)
        await self._remove_obsolete()

    async def install_snapshot(self, meta: SnapshotMeta) -> None:
        """The leader's snapshot was received: check it and let it replace the log, durably. SnapshotError if it is
        damaged: then nothing has changed, but it must be received again from offset 0."""
        await self.snapshots.finish(meta)
        self.log.append(MARK, encode_mark(self._hard, meta), 0)
        await self.log.sync()
        await self._remove_obsolete()

    async def _remove_obsolete(self) -> None:
        await self.snapshots.remove_obsolete()
        if self.snapshots.newest is not None:
            await self.log.drop_up_to(self.snapshots.newest.index)
