"""The wire format of Protocol Buffers, as far as etcd's messages use it (protobuf.dev: Encoding). Pure.

Messages are defined in `messages`. Callers have to ignore field numbers that they do not know.
"""

from cluster.base.errors import StatusError
from cluster.base.protobuf import message_field as message_field
from cluster.base.protobuf import varint

VARINT, FIXED64, LENGTH, FIXED32 = 0, 1, 2, 5
_U64 = 1 << 64

Value = int | bytes


def number_field(field: int, value: int) -> bytes:
    """An integer, bool or enum field. Omitted for the default 0 (proto3)."""
    return varint(field << 3) + varint(value) if value else b""


def bytes_field(field: int, value: bytes) -> bytes:
    """A bytes or string field. Omitted if empty (proto3)."""
    return varint(field << 3 | LENGTH) + varint(len(value)) + value if value else b""


def chosen_field(field: int, value: Value) -> bytes:
    """A scalar member of a `oneof`. Not omitted if 0 or empty, because its presence selects the member."""
    if isinstance(value, bytes):
        return message_field(field, value)
    return varint(field << 3) + varint(value)


def signed(number: int) -> int:
    """Convert a decoded varint to int64."""
    return number - _U64 if number >= 1 << 63 else number


def fields(data: bytes) -> list[tuple[int, Value]]:
    """Decode a message to (field number, value) pairs, in order. StatusError InternalError for malformed data."""
    found: list[tuple[int, Value]] = []
    at, size = 0, len(data)
    try:
        while at < size:
            key = data[at]
            at += 1
            if key > 0x7F:
                key, at = _varint(data, at - 1)
            kind = key & 7
            if kind == VARINT:
                value = data[at]
                at += 1
                if value > 0x7F:
                    value, at = _varint(data, at - 1)
                found.append((key >> 3, value))
                continue
            if kind == LENGTH:
                length = data[at]
                at += 1
                if length > 0x7F:
                    length, at = _varint(data, at - 1)
            elif kind in (FIXED64, FIXED32):
                length = 8 if kind == FIXED64 else 4
            else:
                raise _broken(f"wire type {kind}")
            end = at + length
            if end > size:
                raise _broken("a field is truncated")
            found.append((key >> 3, data[at:end]))
            at = end
    except IndexError:
        raise _broken("a number is truncated") from None
    return found


def _varint(data: bytes, at: int) -> tuple[int, int]:
    """(number, where it ends). IndexError when it is truncated."""
    number = shift = 0
    while True:
        byte = data[at]
        at += 1
        number |= (byte & 0x7F) << shift
        if byte < 0x80:
            return number & (_U64 - 1), at
        shift += 7
        if shift > 63:
            raise _broken("a number has more than 64 bits")


def _broken(what: str) -> StatusError:
    return StatusError("InternalError", f"etcd sent a malformed Protocol Buffers message: {what}")
