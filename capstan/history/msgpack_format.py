"""Histories in msgpack, a format to which a run can append and of which an incomplete file can be read.

A file has the four bytes "CAPH", a byte with the version, then frames: a length (4 bytes, big-endian) and one operation
as a msgpack map of its fields.
"""

import io
from collections.abc import Iterable, Iterator
from typing import IO

from capstan.history.record import Operation, OperationBuilder, operation_to_dict
from cluster.base.documents.encoding import BLOCK
from cluster.base.errors import UsageError
from cluster.base.framing import HEAD, FrameBuffer, encode_frame
from cluster.bus.wire import WireError, pack, unpack

MAGIC = b"CAPH"
VERSION = 1
HEADER = MAGIC + bytes([VERSION])


def encode_operation(operation: Operation) -> bytes:
    """One operation as a frame, to append to the file."""
    return encode_frame(pack(operation_to_dict(operation)))


def to_bytes(history: Iterable[Operation]) -> bytes:
    return HEADER + b"".join(map(encode_operation, history))


def iter_operations(data: bytes, place: str) -> Iterator[tuple[Operation, str]]:
    """Each operation with its place ("file: record 12", from 1). UsageError for another version, and with the number of
    the record for one that is invalid or incomplete."""
    return read_operations(io.BytesIO(data), place)


def read_operations(file: IO[bytes], place: str) -> Iterator[tuple[Operation, str]]:
    """The same of a file that is read in blocks."""
    data = file.read(len(HEADER))
    if data[:4] != MAGIC or len(data) < 5:
        raise UsageError("not a history in msgpack", place=place, remedy=f"a file that begins with {MAGIC.decode()}")
    if data[4] != VERSION:
        remedy = f"this Capstan reads version {VERSION}"
        raise UsageError(f"the history has version {data[4]}", place=place, remedy=remedy)
    build, frames = OperationBuilder().from_dict, FrameBuffer()
    end, number = len(HEADER), 0
    while data := file.read(BLOCK):
        for body in frames.feed(data):
            end, number = end + HEAD.size + len(body), number + 1
            here = f"{place}: record {number}"
            yield build(_mapping(body, here), here), here
    if end < file.tell():
        text = f"incomplete record: the file ends at byte {file.tell()}"
        raise UsageError(text, place=f"{place}: record {number + 1}", remedy="--salvage uses the records before it")


def _mapping(body: bytes, place: str) -> dict[str, object]:
    try:
        found = unpack(body)
    except WireError as error:
        raise UsageError(f"damaged: {error}", place=place, remedy="--salvage uses the records before it") from None
    if not isinstance(found, dict):
        raise UsageError("not an operation", place=place, remedy="a map of its fields")
    return found
