"""Writes the wire format of Protocol Buffers (protobuf.dev: Encoding)."""

LENGTH = 2
"""The wire type of a field whose length comes before it."""
_SMALL = tuple(bytes((number,)) for number in range(0x80))


def varint(number: int) -> bytes:
    """Encode a varint; negative numbers as 64-bit two's complement (int64)."""
    if 0 <= number < 0x80:
        return _SMALL[number]
    if number < 0:
        number += 1 << 64
    out = bytearray()
    while number > 0x7F:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    out.append(number)
    return bytes(out)


def message_field(field: int, body: bytes) -> bytes:
    """An embedded message, or a member of a `oneof`. Not omitted if empty."""
    return varint(field << 3 | LENGTH) + varint(len(body)) + body
