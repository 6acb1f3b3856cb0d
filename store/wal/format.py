"""The bytes of the write-ahead log: records with checksums, in segments; and which damage a crash can explain.

A segment is a run of records and then zeros (the space was reserved). Its first record is the HEAD, which also has the
size of the segment before. A record is a header of 17 bytes, its payload and one byte END. The header, little-endian:
type; length of the payload; CRC32C of the payload; up to which byte of this segment everything was durable when the
record was made; CRC32C of all these and of the record's place (segment and offset). So a record is valid at one place
only.

A crash can only damage what was not synced: a *window* at the end of the last segment, where the kernel may have
written any sectors, or any prefix, and left zeros elsewhere. An invalid record is a torn tail, and is cut off, if

- no valid record after it says that it was durable (else it may have been acknowledged: corruption), and
- it looks torn: the log ends with zeros before the record's END, or a whole sector of the record is zeros.

Any other invalid record is corruption, which may hide acknowledged entries, and the member must not start. A payload
that has a sector of zeros itself is written masked, or one flipped bit in it would look like a torn tail.

One case cannot be decided: damage by zeros (not a flipped bit: types and END have several bits set) to a synced record,
when no valid record after it says that it was durable: in the last window, or when those are damaged too. It is taken
for a torn tail. Then this member loses entries that it acknowledged; the cluster keeps them as long as a majority has
them.

Other garbage after the last record is refused and not cut off: reserved bytes read as zeros.
"""

import re
import struct
from array import array
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final, NamedTuple, overload

from google_crc32c import extend
from mypy_extensions import mypyc_attr

from cluster.base.errors import HaltError

HEAD, BATCH, MARK = ord("H"), ord("B"), ord("M")
"""Types of records: the first of a segment; hard state and entries of one `Ready`; a snapshot replaced the log."""
MASKED = 0x20
"""A flag in the type: the payload has a sector of zeros, which would look unwritten, and so is masked."""

FORMAT = 2
END = 0xA5
SECTOR = 512
_WINDOW = 128 * SECTOR
_HEADER: Final = struct.Struct("<BIII")
_CHECK: Final = struct.Struct("<I")
_PLACE: Final = struct.Struct("<QI")
_HEAD = struct.Struct("<8sIQI")
_MAGIC = b"capstWAL"
_TYPE = re.compile(b"[HBMbm]")
_KNOWN = frozenset((HEAD, BATCH, MARK, BATCH | MASKED, MARK | MASKED))
_ZEROS: Final = bytes(SECTOR)
_MASK = bytes(range(1, 252))
"""It is repeated. It has no zero, and a period that no payload is likely to have."""
_END: Final = bytes((END,))
HEADER_SIZE = _HEADER.size + _CHECK.size
OVERHEAD = HEADER_SIZE + 1


@mypyc_attr(native_class=False)  # mypyc would lay its attributes over the weak references of a plain base
class WalError(HaltError):
    """The log cannot be trusted. The message names the file, the offset and the remedy."""

    def __init__(self, name: str, offset: int, what: str) -> None:
        super().__init__(
            f"{name}: {what} at byte {offset}; this member must not start with it: "
            "let it join again with an empty disk (engine raft: `store member remove`, then `add`), or restore the file"
        )
        self.name = name
        self.offset = offset


class Record(NamedTuple):
    type: int
    payload: bytes
    offset: int


class _Records(Sequence[Record]):
    """The valid records of a segment. Each is cut out when it is read, so that the segment is in memory only once.

    `bounds` has the offset of each record, and then the end of the last one."""

    def __init__(self, data: bytes, bounds: Sequence[int]) -> None:
        self._data = data
        self._bounds = bounds

    def _at(self, number: int) -> Record:
        at, end = self._bounds[number], self._bounds[number + 1]
        type, payload = self._data[at], self._data[at + HEADER_SIZE : end - 1]
        return Record(type & ~MASKED, mask(payload), at) if type & MASKED else Record(type, payload, at)

    def __len__(self) -> int:
        return len(self._bounds) - 1

    def __iter__(self) -> Iterator[Record]:
        return map(self._at, range(len(self)))

    @overload
    def __getitem__(self, index: int) -> Record: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[Record]: ...
    def __getitem__(self, index: int | slice) -> Record | Sequence[Record]:
        if isinstance(index, slice):
            return [self._at(number) for number in range(len(self))[index]]
        return self._at(range(len(self))[index])


class Scan(NamedTuple):
    """`size`: bytes up to the end of the last valid record. `torn`: bytes of a torn tail after it, without the zeros at
    the end. `before`: size of the segment before, 0 if there was none."""

    records: Sequence[Record]
    size: int
    torn: int
    before: int


def frame(type: int, payload: bytes, sequence: int, offset: int, durable: int) -> bytes:
    """One record at `offset` of segment `sequence`, of which `durable` bytes are known to be durable."""
    if _ZEROS in payload:
        type, payload = type | MASKED, mask(payload)
    header = _HEADER.pack(type, len(payload), extend(0, payload), durable)
    check = extend(extend(0, header), _PLACE.pack(sequence, offset))
    return b"".join((header, _CHECK.pack(check), payload, _END))


def mask(payload: bytes) -> bytes:
    """Its own inverse: masking twice gives the payload again."""
    size = len(payload)
    other = (_MASK * (size // len(_MASK) + 1))[:size]
    return (int.from_bytes(payload, "little") ^ int.from_bytes(other, "little")).to_bytes(size, "little")


def head(sequence: int, before: int = 0) -> bytes:
    """The first record of segment `sequence`; the one before has `before` bytes."""
    return frame(HEAD, _HEAD.pack(_MAGIC, FORMAT, sequence, before), sequence, 0, 0)


HEAD_SIZE = len(head(1))


def segment_name(sequence: int) -> str:
    return "wal/" + str(sequence).zfill(16)


def sequence_of(name: str) -> int:
    """WalError for a file that is no segment."""
    text = name.removeprefix("wal/")
    if not text.isdecimal():
        raise WalError(name, 0, "the file is no segment of the log")
    return int(text)


def scan(name: str, data: bytes, *, last: bool) -> Scan:
    """The records of a segment. Only the last segment (but for blank ones) may have a torn tail."""
    sequence = sequence_of(name)
    bounds = array("Q", [0])
    at, end = 0, written_size(data)
    while at < end:
        fault, size = _check_record(data, at, sequence)
        if fault:
            _refuse_unless_torn(name, data, _InvalidRecord(at, size, end, fault), last=last)
            break
        at += size
        bounds.append(at)
    records = _Records(data, bounds)
    return Scan(records, at, max(0, end - at), _check_head(name, sequence, records))


def written_size(data: bytes) -> int:
    """Returns the length without the zeros at the end. Unlike `rstrip`, it does not copy the whole segment."""
    for end in range(len(data), 0, -_WINDOW):
        start = max(0, end - _WINDOW)
        window = data[start:end]
        if window != bytes(end - start):  # `rstrip` looks at each zero by itself
            return start + len(window.rstrip(b"\0"))
    return 0


class _InvalidRecord(NamedTuple):
    """`size`: 0 if the header is invalid too. `end`: from there on the segment has only zeros."""

    at: int
    size: int
    end: int
    fault: str


def _check_record(data: bytes, at: int, sequence: int) -> tuple[str, int]:
    """(what is wrong with the record at `at`, "" if nothing; its size, 0 if its header is invalid)."""
    body = at + HEADER_SIZE
    if body > len(data):
        return "a record that is cut short", 0
    type, length, checksum, _ = _HEADER.unpack_from(data, at)
    (check,) = _CHECK.unpack_from(data, at + _HEADER.size)
    if extend(extend(0, data[at : at + _HEADER.size]), _PLACE.pack(sequence, at)) != check:
        return "a record's header does not match its checksum", 0
    size = length + OVERHEAD
    if at + size > len(data):
        return "a record that is cut short", size
    if extend(0, data[body : body + length]) != checksum or data[at + size - 1] != END:
        return "a record does not match its checksum", size
    if type not in _KNOWN:
        return f"a record of unknown type {type}", size
    return "", size


def _refuse_unless_torn(name: str, data: bytes, bad: _InvalidRecord, *, last: bool) -> None:
    if not last:
        raise WalError(name, bad.at, f"{bad.fault} in a segment that has a successor")
    proof = _proof_of_durability(data, bad, sequence_of(name))
    if proof:
        raise WalError(name, bad.at, f"{bad.fault}; it was durable (the record at byte {proof} says so)")
    if not _looks_torn(data, bad):
        raise WalError(name, bad.at, bad.fault)


def _proof_of_durability(data: bytes, bad: _InvalidRecord, sequence: int) -> int:
    """The offset of a later valid record that was made when the invalid one was durable; 0 if there is none."""
    for match in _TYPE.finditer(data, bad.at + 1, bad.end):
        at = match.start()
        if not _check_record(data, at, sequence)[0] and _HEADER.unpack_from(data, at)[3] > bad.at:
            return at
    return 0


def _looks_torn(data: bytes, bad: _InvalidRecord) -> bool:
    """Could a crash before the sync have left the record like this?"""
    stop = bad.at + (bad.size or OVERHEAD)
    if bad.end < stop:
        return True  # zeros, or the file's end, where its END should be
    sector = bad.at - bad.at % SECTOR
    while sector < stop:
        start, end = max(sector, bad.at), sector + SECTOR
        if end <= len(data) and not data[start:end].strip(b"\0"):
            return True  # a sector that was not written
        sector = end
    return False


def _check_head(name: str, sequence: int, records: Sequence[Record]) -> int:
    if not records:
        return 0
    first = records[0]
    if first.type != HEAD or len(first.payload) != _HEAD.size:
        raise WalError(name, 0, "the segment does not begin with its head")
    magic, version, own, before = _HEAD.unpack(first.payload)
    if magic != _MAGIC or version != FORMAT:
        raise WalError(name, 0, f"format {version} of the log, this is format {FORMAT}")
    if own != sequence:
        raise WalError(name, 0, f"the segment says that it is number {own}")
    for record in islice(records, 1, None):
        if record.type == HEAD:
            raise WalError(name, record.offset, "a second head")
    return int(before)


@dataclass(slots=True)
class Segment:
    """`size`: bytes written to it; `durable`: how many of them are known to be durable. `last_index`: the highest index
    of an entry in it or before; a snapshot at that index makes the segment obsolete."""

    sequence: int
    size: int
    last_index: int
    durable: int = 0

    @property
    def name(self) -> str:
        return segment_name(self.sequence)

    def record(self, type: int, payload: bytes, last_index: int) -> bytes:
        """The next record of this segment. `last_index` 0: it has no entry."""
        data = frame(type, payload, self.sequence, self.size, self.durable)
        self.size += len(data)
        if last_index > self.last_index:
            self.last_index = last_index
        return data

    def next(self) -> tuple[Segment, bytes]:
        """The segment after this one, and its head."""
        data = head(self.sequence + 1, self.size)
        return Segment(self.sequence + 1, len(data), self.last_index), data
