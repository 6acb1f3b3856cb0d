"""The client side of an HTTP/2 connection, without the socket: frames, header blocks, flow control (RFC 9113).

Pure: `receive` takes bytes from the server and returns events, `outgoing` returns bytes to send. It implements what
gRPC needs: no server push, no priorities, uncompressed request headers; `hpack` decodes response headers.
"""

from dataclasses import dataclass
from typing import NamedTuple

from hpack import Decoder
from hpack.exceptions import HPACKError

from cluster.base.http2 import (
    ACK,
    CANCEL,
    CONTINUATION,
    DATA,
    DEFAULT_FRAME,
    DEFAULT_WINDOW,
    END_HEADERS,
    END_STREAM,
    GOAWAY,
    HEADERS,
    PING,
    PREFACE,
    PRIORITIZED,
    PUSH_PROMISE,
    RST_STREAM,
    SET_FRAME,
    SET_PUSH,
    SET_WINDOW,
    SETTINGS,
    WINDOW_UPDATE,
    Header,
    ProtocolError,
    frame,
    number_in,
    settings_frame,
    unpadded,
)

WINDOW = 4 << 20
"""The receive window of a stream in bytes. That of the connection is four times as large."""
MAX_HEADERS = 1 << 18
LAST_STREAM = 1 << 30


class Headers(NamedTuple):
    """Response headers; trailers if `ended`."""

    stream: int
    headers: tuple[Header, ...]
    ended: bool


class Data(NamedTuple):
    stream: int
    data: bytes
    ended: bool
    credit: int
    """Bytes to report with `consumed` once the data is read. Includes padding."""


class Reset(NamedTuple):
    stream: int
    code: int


class GoAway(NamedTuple):
    """The server has not processed streams with numbers above `last`."""

    last: int
    code: int
    text: str


class Pong(NamedTuple):
    payload: bytes


Event = Headers | Data | Reset | GoAway | Pong


@dataclass(slots=True)
class _Stream:
    window: int
    pending: bytearray
    ending: bool = False
    """The request is complete: the last bytes of `pending` carry END_STREAM."""
    ended: bool = False
    """END_STREAM was sent."""
    consumed: int = 0
    """Bytes read since the last WINDOW_UPDATE."""


class Connection:
    def __init__(self) -> None:
        self.going_away = False
        """No new streams: the server has sent GOAWAY, or the stream numbers are used up."""
        self._in = bytearray()
        self._out = bytearray(PREFACE)
        self._streams: dict[int, _Stream] = {}
        self._next_stream = 1
        self._window = DEFAULT_WINDOW
        self._initial_window = DEFAULT_WINDOW
        self._max_frame = DEFAULT_FRAME
        self._decoder = Decoder(max_header_list_size=MAX_HEADERS)
        self._known_blocks: dict[bytes, tuple[Header, ...]] = {}
        self._block: tuple[int, int, bytearray] | None = None
        self._received = 0
        self._out += settings_frame((SET_PUSH, 0), (SET_WINDOW, WINDOW))
        self._update_window(0, 4 * WINDOW - DEFAULT_WINDOW)

    def outgoing(self) -> bytes:
        """Take the bytes to write to the socket."""
        data = bytes(self._out)
        self._out.clear()
        return data

    # ── sending ──────────────────────────────────────────────────────────────────────────────────────────────

    def open(self, block: bytes) -> int:
        """Open a stream with an encoded header block, and return its number."""
        if len(block) > self._max_frame:
            raise ProtocolError(f"request headers of {len(block)} bytes")
        number = self._next_stream
        self._next_stream += 2
        if self._next_stream > LAST_STREAM:
            self.going_away = True
        self._streams[number] = _Stream(self._initial_window, bytearray())
        self._out += frame(HEADERS, END_HEADERS, number, block)
        return number

    def send(self, number: int, data: bytes, end: bool = False) -> None:
        """Send data as far as the flow-control windows allow, and the rest later. `end`: the request is complete."""
        stream = self._streams[number]
        stream.pending += data
        stream.ending = stream.ending or end
        self._send_pending(number, stream)

    def sent(self, number: int) -> bool:
        """Whether the complete request was sent. If not, the server cannot have processed it."""
        stream = self._streams.get(number)
        return stream is None or stream.ended

    def reset(self, number: int, code: int = CANCEL) -> None:
        """Cancel a stream."""
        if self._streams.pop(number, None) is not None:
            self._out += frame(RST_STREAM, 0, number, code.to_bytes(4, "big"))

    def ping(self, payload: bytes) -> None:
        """`payload`: 8 bytes, which the `Pong` returns."""
        self._out += frame(PING, 0, 0, payload)

    def consumed(self, number: int, credit: int) -> None:
        """Extend the stream's receive window after `credit` bytes were read."""
        stream = self._streams.get(number)
        if stream is None:
            return
        stream.consumed += credit
        if stream.consumed >= WINDOW // 4:
            self._update_window(number, stream.consumed)
            stream.consumed = 0

    def _update_window(self, number: int, size: int) -> None:
        self._out += frame(WINDOW_UPDATE, 0, number, size.to_bytes(4, "big"))

    def _send_pending(self, number: int, stream: _Stream) -> None:
        while stream.pending and (room := min(self._window, stream.window, self._max_frame)) > 0:
            part = bytes(stream.pending[:room])
            del stream.pending[:room]
            self._window -= len(part)
            stream.window -= len(part)
            stream.ended = stream.ending and not stream.pending
            self._out += frame(DATA, END_STREAM if stream.ended else 0, number, part)
        if stream.ending and not stream.ended and not stream.pending:
            stream.ended = True
            self._out += frame(DATA, END_STREAM, number, b"")

    def _send_all_pending(self) -> None:
        for number, stream in self._streams.items():
            if stream.pending:
                self._send_pending(number, stream)

    # ── receiving ────────────────────────────────────────────────────────────────────────────────────────────

    def receive(self, data: bytes) -> list[Event]:
        """Parse bytes from the server. ProtocolError: close the connection."""
        buffer = self._in
        buffer += data
        events: list[Event] = []
        at = 0
        while len(buffer) - at >= 9:
            size = buffer[at] << 16 | buffer[at + 1] << 8 | buffer[at + 2]
            if size > DEFAULT_FRAME:
                raise ProtocolError(f"a frame of {size} bytes; is this an HTTP/2 server?")
            if len(buffer) - at < 9 + size:
                break
            kind, flags = buffer[at + 3], buffer[at + 4]
            number = int.from_bytes(buffer[at + 5 : at + 9], "big") & 0x7FFFFFFF
            payload = bytes(buffer[at + 9 : at + 9 + size])
            at += 9 + size
            self._frame_received(kind, flags, number, payload, events)
        del buffer[:at]
        return events

    def _frame_received(self, kind: int, flags: int, number: int, payload: bytes, events: list[Event]) -> None:
        if self._block is not None and (kind != CONTINUATION or number != self._block[0]):
            raise ProtocolError("another frame within a header block")
        if kind == DATA:
            self._data(flags, number, payload, events)
        elif kind == HEADERS:
            body = unpadded(flags, payload)
            self._block = (number, flags, bytearray(body[5:] if flags & PRIORITIZED else body))
            self._headers(flags, events)
        elif kind == CONTINUATION:
            if self._block is None:
                raise ProtocolError("CONTINUATION without HEADERS")
            self._block[2].extend(payload)
            self._headers(flags, events)
        elif kind == RST_STREAM:
            if self._streams.pop(number, None) is not None:
                events.append(Reset(number, number_in(payload)))
        elif kind == SETTINGS:
            if not flags & ACK:
                self._settings(payload)
        elif kind == PUSH_PROMISE:
            raise ProtocolError("PUSH_PROMISE although push is disabled")
        elif kind == PING:
            if flags & ACK:
                events.append(Pong(payload))
            else:
                self._out += frame(PING, ACK, 0, payload)
        elif kind == GOAWAY:
            self.going_away = True
            last, code = number_in(payload[:4]) & 0x7FFFFFFF, number_in(payload[4:8])
            events.append(GoAway(last, code, payload[8:].decode("utf-8", "replace")))
        elif kind == WINDOW_UPDATE:
            self._window_updated(number, number_in(payload) & 0x7FFFFFFF)

    def _data(self, flags: int, number: int, payload: bytes, events: list[Event]) -> None:
        size = len(payload)
        self._received += size
        if self._received >= WINDOW:  # a slow reader is limited by the window of its stream
            self._update_window(0, self._received)
            self._received = 0
        if number not in self._streams:
            return  # the stream was reset
        ended = bool(flags & END_STREAM)
        if ended:
            del self._streams[number]
        events.append(Data(number, unpadded(flags, payload), ended, size))

    def _headers(self, flags: int, events: list[Event]) -> None:
        assert self._block is not None
        number, first, block = self._block
        if len(block) > MAX_HEADERS:
            raise ProtocolError("the response headers are too long")
        if not flags & END_HEADERS:
            return
        self._block = None
        headers = self._decode(bytes(block))
        ended = bool(first & END_STREAM)
        if number in self._streams:
            if ended:
                del self._streams[number]
            events.append(Headers(number, headers, ended))

    def _decode(self, block: bytes) -> tuple[Header, ...]:
        """Decode with a cache. Most blocks consist of references to the dynamic table (RFC 7541 6.1), and have the same
        meaning until another block changes the table."""
        headers = self._known_blocks.get(block)
        if headers is None:
            try:
                decoded = self._decoder.decode(block, raw=True)
            except HPACKError as error:
                raise ProtocolError(f"headers: {error}") from None
            headers = tuple((header[0], header[1]) for header in decoded)
            if min(block, default=0) < 0x80:
                self._known_blocks.clear()
            elif max(block) < 0xFF:
                self._known_blocks[block] = headers
        return headers

    def _settings(self, payload: bytes) -> None:
        for at in range(0, len(payload) - 5, 6):
            key = int.from_bytes(payload[at : at + 2], "big")
            value = int.from_bytes(payload[at + 2 : at + 6], "big")
            if key == SET_WINDOW:
                for stream in self._streams.values():
                    stream.window += value - self._initial_window
                self._initial_window = value
            elif key == SET_FRAME:
                self._max_frame = value
        self._out += frame(SETTINGS, ACK, 0, b"")
        self._send_all_pending()

    def _window_updated(self, number: int, size: int) -> None:
        if number == 0:
            self._window += size
            self._send_all_pending()
        elif (stream := self._streams.get(number)) is not None:
            stream.window += size
            self._send_pending(number, stream)
