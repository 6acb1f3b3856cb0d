"""The write-ahead log on a disk: a run of segments, of which the last one is appended to.

No byte of a segment goes to the disk before the whole segment before it is durable. So the records of a new segment
wait in memory until then, and appending never blocks. An OSError of the disk passes through: what was not synced may be
there or not, so the writer must stop, and never retry a sync.
"""

from collections.abc import Callable
from itertools import islice

from cluster.world.host import Disk
from store.wal import format as wal_format

OnRecord = Callable[[str, wal_format.Record], int]
"""on_record(file, record) is called for each record that was found, in order, except heads. It returns the highest
index of an entry in the record, 0 if there is none."""


class WriteAheadLog:
    """Made by `WriteAheadLog.open`."""

    def __init__(self, disk: Disk, limit: int, known: list[wal_format.Segment]) -> None:
        self._disk = disk
        self._limit = limit
        self._segments = known
        self._writing = 0
        """Position in `_segments` of the one whose records go to the disk; those of later ones wait in `_held`."""
        self._held: dict[int, list[bytes]] = {}
        self._reserved = 0
        """The highest sequence for which space is reserved."""
        self._writing = max(0, len(known) - 1)

    @classmethod
    async def open(cls, disk: Disk, limit: int, on_record: OnRecord) -> tuple[WriteAheadLog, int]:
        """The log, and how many bytes of a torn tail were cut off. A new segment begins when one would exceed `limit`
        bytes.

        WalError when the log cannot be trusted. What was read is durable on return: the process before may have died
        between its write and its sync."""
        names = disk.names("wal/")
        data = b""
        while names:
            data = disk.read(names[-1])
            if wal_format.written_size(data):
                break
            wal_format.sequence_of(names[-1])
            await disk.remove(names.pop())
        known: list[wal_format.Segment] = []
        torn = 0
        for name in names:
            last = name == names[-1]
            torn = _read(name, data if last else disk.read(name), known, on_record, last=last)
        if names and (not known or names[-1] != known[-1].name):
            await disk.remove(names[-1])
        self = cls(disk, limit, known)
        if known:
            await disk.truncate(known[-1].name, known[-1].size)
            known[-1].durable = known[-1].size
            self._reserve(known[-1].sequence)
        return self, torn

    @property
    def count(self) -> int:
        return len(self._segments)

    @property
    def total(self) -> int:
        """Bytes of all records, durable or not; reserved space is not counted."""
        return sum(segment.size for segment in self._segments)

    # ── writing ──────────────────────────────────────────────────────────────────────────────────────────────

    def append(self, type: int, payload: bytes, last_index: int) -> None:
        """Buffers one record. `last_index`: the highest index of an entry in it, 0 if there is none."""
        segments = self._segments
        if not segments:
            self._begin()
        segment = segments[-1]
        size = segment.size + len(payload) + wal_format.OVERHEAD
        if size > self._limit and segment.size > wal_format.HEAD_SIZE:
            self._roll()
            segment = segments[-1]
        elif size * 2 > self._limit and self._reserved == segment.sequence:
            self._reserve(segment.sequence + 1)
        data = segment.record(type, payload, last_index)
        if self._writing == len(segments) - 1:
            self._disk.append(segment.name, data)
        else:
            self._held[segment.sequence].append(data)

    def try_sync(self) -> bool:
        """Make all appended records durable now, if that is expected to be brief."""
        while self._segments:
            segment = self._segments[self._writing]
            if segment.durable < segment.size:
                if not self._disk.try_sync(segment.name):
                    return False
                segment.durable = segment.size
            if self._writing == len(self._segments) - 1:
                break
            self._advance()
        return True

    async def sync(self) -> None:
        """What was appended before the call is durable on return. Appending may go on meanwhile."""
        if not self._segments:
            return
        last = self._segments[-1]
        sequence, size = last.sequence, last.size
        while last.durable < size:
            segment = self._segments[self._writing]
            goal = segment.size
            if segment.durable < goal:
                await self._disk.sync(segment.name)
                segment.durable = max(segment.durable, goal)
            if (
                segment is self._segments[self._writing]
                and segment.sequence < sequence
                and segment.durable == segment.size
            ):
                self._advance()

    async def drop_up_to(self, index: int) -> None:
        """Remove the segments that a snapshot at `index` makes obsolete, oldest first, so that a crash in between
        leaves no gap. A segment stays until the next one has a durable record: each record also has what must survive
        besides entries (a vote), and the newest of them must not be lost."""
        while (
            self._writing > 0
            and self._segments[1].durable > wal_format.HEAD_SIZE
            and self._segments[0].last_index <= index
        ):
            segment = self._segments.pop(0)
            self._writing -= 1
            await self._disk.remove(segment.name)

    def _begin(self) -> None:
        segment = wal_format.Segment(1, wal_format.HEAD_SIZE, 0)
        self._segments.append(segment)
        self._reserve(1)
        self._disk.append(segment.name, wal_format.head(1))

    def _roll(self) -> None:
        segment, head = self._segments[-1].next()
        self._segments.append(segment)
        self._held[segment.sequence] = [head]
        if (
            self._segments[self._writing].durable == self._segments[self._writing].size
            and self._writing == len(self._segments) - 2
        ):
            self._advance()

    def _advance(self) -> None:
        """The live segment is complete and durable: the next one may go to the disk."""
        self._writing += 1
        segment = self._segments[self._writing]
        self._reserve(segment.sequence)
        self._disk.append(segment.name, b"".join(self._held.pop(segment.sequence)))

    def _reserve(self, sequence: int) -> None:
        if sequence > self._reserved:
            self._reserved = sequence
            self._disk.reserve(wal_format.segment_name(sequence), self._limit)


def _read(name: str, data: bytes, known: list[wal_format.Segment], on_record: OnRecord, *, last: bool) -> int:
    """Add the segment to `known` and hand on its records; how many bytes of a torn tail it has."""
    scan = wal_format.scan(name, data, last=last)
    if not scan.records:
        if not last:
            raise wal_format.WalError(name, 0, "the segment is empty and has a successor")
        return scan.torn
    sequence = wal_format.sequence_of(name)
    if known:
        before = known[-1]
        if sequence != before.sequence + 1:
            raise wal_format.WalError(name, 0, f"segment {before.sequence + 1} is missing before it")
        if scan.before != before.size:
            raise wal_format.WalError(
                before.name, before.size, f"its successor says that it ends at byte {scan.before}, not"
            )
    highest = max((on_record(name, record) for record in islice(scan.records, 1, None)), default=0)
    known.append(wal_format.Segment(sequence, scan.size, max(known[-1].last_index if known else 0, highest)))
    return scan.torn
