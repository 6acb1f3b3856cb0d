"""The wire format of HTTP/2 that a client and a server share: frames (RFC 9113) and literal headers (RFC 7541)."""

import struct
from collections.abc import Iterable

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
END_STREAM, ACK, END_HEADERS, PADDED, PRIORITIZED = 0x1, 0x1, 0x4, 0x8, 0x20
SET_TABLE_BYTES, SET_PUSH, SET_STREAMS, SET_WINDOW, SET_FRAME, SET_HEADER_BYTES = range(1, 7)
NO_ERROR, PROTOCOL_ERROR, INTERNAL_ERROR, FLOW_CONTROL_ERROR = range(4)
STREAM_CLOSED, FRAME_SIZE_ERROR, REFUSED_STREAM, CANCEL, COMPRESSION_ERROR = range(5, 10)
ENHANCE_YOUR_CALM = 11
DEFAULT_WINDOW, DEFAULT_FRAME = 65535, 16384
FRAME_HEAD = struct.Struct(">IBI")
"""Has the payload's length with the frame's kind as its lowest byte, then the flags, and then the stream."""
SETTING = struct.Struct(">HI")

Header = tuple[bytes, bytes]


class ProtocolError(Exception):
    """The peer violates HTTP/2. The connection has to be closed, with `code` as the reason."""

    def __init__(self, text: str = "", code: int = PROTOCOL_ERROR) -> None:
        super().__init__(text)
        self.code = code


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return FRAME_HEAD.pack(len(payload) << 8 | kind, flags, stream) + payload


def settings_frame(*settings: tuple[int, int]) -> bytes:
    return frame(SETTINGS, 0, 0, b"".join(SETTING.pack(*each) for each in settings))


def unpadded(flags: int, payload: bytes) -> bytes:
    if not flags & PADDED:
        return payload
    if not payload or payload[0] >= len(payload):
        raise ProtocolError("more padding than payload")
    return payload[1 : len(payload) - payload[0]]


def number_in(payload: bytes) -> int:
    """Returns the number of a payload that has to consist of four bytes."""
    if len(payload) != 4:
        raise ProtocolError("a frame of the wrong size", FRAME_SIZE_ERROR)
    return int.from_bytes(payload, "big")


def header_block(headers: Iterable[Header]) -> bytes:
    """Encodes headers as literals without indexing. Such blocks depend on no state, so they can be kept and joined."""
    return b"".join([b"\0" + _literal(name) + _literal(value) for name, value in headers])


def _literal(text: bytes) -> bytes:
    size = len(text)
    if size < 127:
        return bytes((size,)) + text
    size -= 127
    out = bytearray(b"\x7f")
    while size > 127:
        out.append(size & 127 | 128)
        size >>= 7
    out.append(size)
    return bytes(out) + text
