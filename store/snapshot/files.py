"""The snapshot files of one member: those that it saves, one that it receives, and those that it sends.

A file is written under another name, synced, and renamed to snapshot/INDEX when it is complete. Every byte is checked
when it is read: at the start, when the snapshot is loaded, and when a chunk of it is sent.
"""

import asyncio
from bisect import bisect_right
from collections.abc import Iterator

from cluster.bus.wire import pack, unpack
from cluster.world.host import Disk
from store.raft.messages import Configuration, SnapshotMeta
from store.snapshot.format import Reader, SnapshotError, Writer, snapshot_name
from store.wal.records import MALFORMED

SAVING = "saving/"
PARTIAL = "partial/"
SYNC_EVERY = 4 << 20
"""Bytes of a growing file between two syncs, so that the last one has little to do."""


def encode_meta(meta: SnapshotMeta) -> bytes:
    c = meta.configuration
    return pack((meta.index, meta.term, (c.voters, c.learners, c.outgoing), c.ids))


def decode_meta(data: bytes) -> SnapshotMeta:
    """One of `MALFORMED` for other bytes."""
    index, term, groups, ids = unpack(data)
    voters, learners, outgoing = (tuple(group) for group in groups)
    if not all(type(number) is int for number in (index, term, *ids)):
        raise ValueError("index, term and ids are numbers")
    if not all(type(name) is str for name in voters + learners + outgoing):
        raise ValueError("a configuration names members")
    return SnapshotMeta(index, term, Configuration(voters, learners, outgoing, tuple(ids)))


def reader_of(disk: Disk, name: str) -> Reader:
    return Reader(name, lambda offset, size: disk.read_at(name, offset, size))


def read_meta(reader: Reader, name: str) -> SnapshotMeta:
    try:
        return decode_meta(reader.meta)
    except MALFORMED as error:
        raise SnapshotError(name, f"its head makes no sense ({error})") from error


class _Outgoing:
    """A snapshot file that is read in chunks."""

    def __init__(self, disk: Disk, name: str) -> None:
        self.size = disk.size(name)
        self.pins = 0
        self._disk = disk
        self._name = name
        self._starts: list[int] = []
        """Offsets of the parts, as far as they are known."""
        self._piece = (0, b"")
        """(offset, bytes) of the head, part or tail that was read last."""

    def chunk(self, offset: int, size: int) -> bytes:
        """These bytes, from parts that were checked when they were read."""
        at, end = offset, min(self.size, offset + size)
        found = []
        while at < end:
            start, data = self._piece
            if not start <= at < start + len(data):
                self._piece = start, data = self._read(at)
            found.append(data[at - start : end - start])
            at += len(found[-1])
        return b"".join(found)

    def _read(self, at: int) -> tuple[int, bytes]:
        """(offset, bytes) of the head, part or tail that byte `at` belongs to."""
        reader = reader_of(self._disk, self._name)
        if at < reader.begin:
            head = self._disk.read_at(self._name, 0, reader.begin)
            Reader(self._name, lambda offset, size: head[offset : offset + size])
            return 0, head
        starts = self._starts = self._starts or [reader.begin]
        number = bisect_right(starts, at) - 1
        while True:
            part = reader.part(starts[number], number)
            if part.end > at:
                return part.offset, part.header + part.data
            if part.is_tail:
                raise SnapshotError(self._name, "bytes after the tail", part.end)
            number += 1
            if number == len(starts):
                starts.append(part.end)


class SnapshotFiles:
    """Made by `open`. `newest`: complete and durable; a restart begins with it."""

    def __init__(self, disk: Disk) -> None:
        self.newest: SnapshotMeta | None = None
        self._disk = disk
        self._outgoing: dict[int, _Outgoing] = {}
        self._sizes: dict[int, int] = {}
        """Index -> bytes, of the last file whose size was needed."""
        self._incoming: tuple[SnapshotMeta, str] | None = None
        self._names = 0
        """Counts the partial files of this boot, which have a name of their own each."""
        self._unsynced = 0

    @classmethod
    async def open(cls, disk: Disk) -> SnapshotFiles:
        """SnapshotError when the newest one cannot be trusted. A half-saved file is removed; of a half-received one the
        valid parts are kept."""
        self = cls(disk)
        for name in disk.names(SAVING):
            await disk.remove(name)
        names = disk.names("snapshot/")
        if names:
            reader = reader_of(disk, names[-1])
            self.newest = read_meta(reader, names[-1])
            if names[-1] != snapshot_name(self.newest.index):
                raise SnapshotError(names[-1], f"it says that it is the snapshot at {self.newest.index}")
            for _ in reader.walk():
                await asyncio.sleep(0)
        for name in reversed(disk.names(PARTIAL)):
            if self._incoming is None:
                await self._resume(name)
            if self._incoming is None or self._incoming[1] != name:
                await disk.remove(name)
        return self

    def parts(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """The parts as they were saved. SnapshotError at the first invalid one."""
        return reader_of(self._disk, snapshot_name(meta.index)).parts()

    # ── saving ───────────────────────────────────────────────────────────────────────────────────────────────

    async def save(self, meta: SnapshotMeta, parts: Iterator[bytes]) -> None:
        """Durable under its name on return. Nothing if there is a newer one."""
        if self.newest is not None and meta.index <= self.newest.index:
            return
        disk, name, writer = self._disk, f"{SAVING}{meta.index:016d}", Writer()
        disk.append(name, writer.head(encode_meta(meta)))
        grown = 0
        for part in parts:
            data = writer.part(part)
            disk.append(name, data)
            grown += len(data)
            if grown >= SYNC_EVERY:
                await disk.sync(name)
                grown = 0
            else:
                await asyncio.sleep(0)
        disk.append(name, writer.tail())
        await self._publish(name, meta)

    async def _publish(self, name: str, meta: SnapshotMeta) -> None:
        await self._disk.sync(name)
        await self._disk.rename(name, snapshot_name(meta.index))
        self.newest = meta

    async def remove_obsolete(self) -> None:
        """Remove files older than the newest that are not pinned, and those whose receiving was given up."""
        newest = snapshot_name(self.newest.index) if self.newest is not None else ""
        pinned = [snapshot_name(index) for index in self._outgoing]
        for name in self._disk.names("snapshot/"):
            if name < newest and name not in pinned:
                await self._disk.remove(name)
        for name in self._disk.names(PARTIAL):
            if self._incoming is None or name != self._incoming[1]:
                await self._disk.remove(name)

    # ── sending ──────────────────────────────────────────────────────────────────────────────────────────────

    def pin(self, meta: SnapshotMeta) -> None:
        """Keep the file while it is being sent, until as many calls of `unpin`."""
        self._reading(meta).pins += 1

    def unpin(self, meta: SnapshotMeta) -> None:
        """After the last one the next `remove_obsolete` removes the file, if there is a newer one."""
        outgoing = self._outgoing[meta.index]
        outgoing.pins -= 1
        if outgoing.pins <= 0:
            del self._outgoing[meta.index]

    def size(self, meta: SnapshotMeta) -> int:
        """Bytes of the file."""
        if meta.index not in self._sizes:
            self._sizes = {meta.index: self._disk.size(snapshot_name(meta.index))}
        return self._sizes[meta.index]

    def chunk(self, meta: SnapshotMeta, offset: int, size: int) -> bytes:
        """Bytes of a file, fewer at its end, none if it was removed because it was not pinned. SnapshotError if the
        part that they belong to is invalid."""
        found = self._outgoing.get(meta.index)
        if found is None:
            try:
                found = _Outgoing(self._disk, snapshot_name(meta.index))
            except FileNotFoundError:
                return b""
        return found.chunk(offset, size)

    def _reading(self, meta: SnapshotMeta) -> _Outgoing:
        found = self._outgoing.get(meta.index)
        if found is None:
            found = self._outgoing[meta.index] = _Outgoing(self._disk, snapshot_name(meta.index))
        return found

    # ── receiving ────────────────────────────────────────────────────────────────────────────────────────────

    def partial(self) -> tuple[SnapshotMeta, int] | None:
        """The snapshot that is being received, and the offset that comes next."""
        if self._incoming is None:
            return None
        meta, name = self._incoming
        return meta, self._disk.size(name)

    def receive(self, meta: SnapshotMeta, offset: int, data: bytes) -> None:
        """Bytes of the leader's file, in order; offset 0 begins a new file. ValueError for a gap, which is a bug."""
        if offset == 0:
            self._names += 1
            name = f"{PARTIAL}{meta.index:016d}-{meta.term:016d}-{self._names:08d}"
            while name in self._disk.names(PARTIAL):
                self._names += 1
                name = f"{PARTIAL}{meta.index:016d}-{meta.term:016d}-{self._names:08d}"
            self._incoming = (meta, name)
            self._unsynced = 0
        elif self.partial() != (meta, offset):
            raise ValueError(f"bytes {offset} of snapshot {meta.index}, but wanted is {self.partial()}")
        assert self._incoming is not None
        name = self._incoming[1]
        self._disk.append(name, data)
        self._unsynced += len(data)
        if self._unsynced >= SYNC_EVERY and self._disk.try_sync(name):
            self._unsynced = 0

    async def finish(self, meta: SnapshotMeta) -> None:
        """Check the whole file and rename it, durably. SnapshotError if it is damaged or another one: then it is
        removed, and `partial` is None."""
        incoming = self._incoming
        if incoming is None or incoming[0] != meta:
            raise SnapshotError(f"{PARTIAL}{meta.index:016d}", "nothing of it was received")
        name = incoming[1]
        try:
            reader = reader_of(self._disk, name)
            if read_meta(reader, name) != meta:
                raise SnapshotError(name, f"this is not the snapshot at {meta.index} that was announced")
            for _ in reader.walk():
                await asyncio.sleep(0)
        except SnapshotError:
            self._incoming = None
            await self._disk.remove(name)
            raise
        await self._publish(name, meta)
        self._incoming = None

    async def _resume(self, name: str) -> None:
        """Keep what an earlier boot received, up to the last valid part."""
        size = 0
        try:
            reader = reader_of(self._disk, name)
            meta = read_meta(reader, name)
            if self.newest is not None and meta.index <= self.newest.index:
                return
            size = reader.begin
            for part in reader.walk():
                size = part.end
                await asyncio.sleep(0)
            size = self._disk.size(name)
        except SnapshotError:
            if not size:
                return
        await self._disk.truncate(name, size)
        self._incoming = (meta, name)
