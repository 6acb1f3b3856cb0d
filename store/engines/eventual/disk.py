"""Files of a replica: a write-ahead log with batches of changes, snapshots, and hints for unreachable peers.

The formats are those of store/wal and store/snapshot. After an OSError from the disk the replica has to stop.
"""

from dataclasses import dataclass
from typing import Any

from cluster.bus.wire import WireError, pack, unpack
from cluster.world.host import Disk
from store.snapshot.format import SnapshotError, decode_snapshot, encode_snapshot, snapshot_name
from store.wal import format as wal_format
from store.wal.log import WriteAheadLog


@dataclass(slots=True)
class RecoveredJournal:
    """`state`: the content of the newest snapshot, if any. `batches`: the changes of each later log record, in order.
    `torn`: bytes of an incomplete record that were cut off the end of the log; it was never acknowledged."""

    state: bytes | None
    batches: list[list[Any]]
    torn: int


class Journal:
    """Created by `Journal.open`. `number`: of the last batch, counted since the disk was empty."""

    def __init__(self, disk: Disk, segments: WriteAheadLog, number: int, saved: int) -> None:
        self.number = number
        self.saved = saved
        """The last batch that the newest snapshot includes."""
        self._disk = disk
        self._segments = segments

    @classmethod
    async def open(cls, disk: Disk, segment_bytes: int) -> tuple[Journal, RecoveredJournal]:
        """Read snapshot and log. WalError or SnapshotError if they are damaged."""
        saved, state = _newest_snapshot(disk)
        found = RecoveredJournal(state, [], 0)
        number = saved

        def read_batch(name: str, record: wal_format.Record) -> int:
            nonlocal number
            last, items = _decode_batch(name, record)
            if last > saved:
                if last != number + 1:
                    raise wal_format.WalError(name, record.offset, f"batches {number + 1} to {last - 1} are missing")
                number = last
                found.batches.append(items)
            return last

        segments, found.torn = await WriteAheadLog.open(disk, segment_bytes, read_batch)
        return cls(disk, segments, number, saved), found

    async def append(self, items: list[Any]) -> None:
        """Append a batch as one record, and sync it."""
        self.number += 1
        self._segments.append(wal_format.BATCH, pack((self.number, items)), self.number)
        if not self._segments.try_sync():
            await self._segments.sync()

    async def save(self, number: int, state: bytes) -> None:
        """Write a snapshot of the state after batch `number`. Then remove older snapshots and log segments, oldest
        first."""
        await self._disk.replace(snapshot_name(number), encode_snapshot(pack(number), state))
        self.saved = number
        for name in self._disk.names("snapshot/"):
            if name < snapshot_name(number):
                await self._disk.remove(name)
        await self._segments.drop_up_to(number)


def _newest_snapshot(disk: Disk) -> tuple[int, bytes | None]:
    names = disk.names("snapshot/")
    if not names:
        return 0, None
    meta, state = decode_snapshot(names[-1], disk.read(names[-1]))
    try:
        number = unpack(meta)
    except WireError as error:
        raise SnapshotError(names[-1], f"its header is malformed ({error})") from error
    if type(number) is not int:
        raise SnapshotError(names[-1], "its header is malformed (no number)")
    return number, state


def _decode_batch(name: str, record: wal_format.Record) -> tuple[int, list[Any]]:
    try:
        number, items = unpack(record.payload)
    except (WireError, TypeError, ValueError) as error:
        raise wal_format.WalError(name, record.offset, f"a malformed record ({error})") from error
    if type(number) is not int or type(items) is not list:
        raise wal_format.WalError(name, record.offset, "a record that is not a batch of changes")
    return number, items


HINTS = "hints/"


def read_hints(disk: Disk, peer: str) -> list[bytes] | None:
    """The keys for which `peer` has no acknowledged copy. None if the file is damaged; anti-entropy finds those keys
    later."""
    name = HINTS + peer
    if name not in disk.names(HINTS):
        return []
    try:
        _, state = decode_snapshot(name, disk.read(name))
        keys = unpack(state)
    except SnapshotError, WireError:
        return None
    return keys if type(keys) is list and all(type(key) is bytes for key in keys) else None


async def write_hints(disk: Disk, peer: str, keys: list[bytes]) -> None:
    """Replace the hints for `peer`. Without keys the file is removed."""
    if keys:
        await disk.replace(HINTS + peer, encode_snapshot(b"", pack(keys)))
    else:
        await disk.remove(HINTS + peer)
