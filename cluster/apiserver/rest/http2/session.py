"""The server's side of one HTTP/2 connection without its socket: frames, streams and flow control (RFC 9113).

A request is handed on when it is whole. Its limit and the listener bound what a stream can hold, so the client's
windows are renewed without waiting for a handler. Priorities are ignored, as the specification allows.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import ClassVar, Protocol

from cluster.apiserver.rest.http2.header_decoder import TABLE_BYTES, Field, HeaderDecoder
from cluster.base import http2
from cluster.base.http2 import ACK, DATA, END_HEADERS, END_STREAM, FRAME_HEAD, HEADERS, ProtocolError, frame

MAX_STREAMS = 100
"""Open streams of one connection, as in kube-apiserver. For more, client-go opens another connection."""
WINDOW = 4 << 20
"""A client may send so many bytes ahead. A body that is not too large never waits for the window of its stream."""
_MAX_WINDOW = _STREAM_BITS = (1 << 31) - 1
_MAX_FRAME = (1 << 24) - 1
_EMPTY_TABLE = b"\x20"
"""Begins a header block, and sets the size of the client's table of recent headers to 0. No answer uses that table."""
_CONTINUE = http2.header_block([(b":status", b"100")])


@dataclass(slots=True, eq=False)
class Stream:
    number: int
    fields: list[Field]
    window: int
    head_bytes: int
    body: bytearray = field(default_factory=bytearray)
    received_bytes: int = 0
    is_received: bool = False
    """The client has ended its request."""
    is_dropped: bool = False
    """The listener had no room for the request, so nothing of it is kept."""
    is_handed_on: bool = False
    is_ending: bool = False
    """The response ends with the last of the `pending` bytes."""
    is_closed: bool = False
    pending: deque[bytes | memoryview] = field(default_factory=deque)
    pending_bytes: int = 0
    sent_bytes: int = 0

    def forget_request(self) -> None:
        self.fields, self.body = [], bytearray()


class Listener(Protocol):
    def has_room(self, stream: Stream, size: int) -> bool:
        """Tells whether the request may take `size` bytes in all."""

    def on_request(self, stream: Stream) -> None:
        """The request is whole, or its body has twice the size that is allowed."""

    def on_drained(self, stream: Stream) -> None:
        """The bytes that had to wait have been sent."""

    def on_reset(self, stream: Stream) -> None:
        """The stream has been closed before its response was complete."""


class Session:
    def __init__(self, listener: Listener, max_head_bytes: int, max_body_bytes: int) -> None:
        self.streams: dict[int, Stream] = {}
        self.is_going_away = False
        self._listener = listener
        self._max_head_bytes, self._max_body_bytes = max_head_bytes, max_body_bytes
        self._decoder = HeaderDecoder(max_head_bytes)
        self._input = b""
        self._has_preface = self._is_paused = False
        self._owes_table_size = False
        """The client has limited its table of headers, which the next header block has to confirm (RFC 9113, 4.3.1)."""
        self._block: bytearray | None = None
        """The header block that awaits its continuation; `_block_of` has its stream and its first frame's flags."""
        self._block_of = (0, 0)
        self._last_number = self._last_accepted = 0
        self._window = self._initial_window = http2.DEFAULT_WINDOW
        self._received = 0
        self._output: list[bytes | memoryview] = [
            http2.settings_frame(
                (http2.SET_STREAMS, MAX_STREAMS), (http2.SET_WINDOW, WINDOW), (http2.SET_HEADER_BYTES, max_head_bytes)
            ),
            frame(http2.WINDOW_UPDATE, 0, 0, (WINDOW - http2.DEFAULT_WINDOW).to_bytes(4)),
        ]

    def outgoing(self) -> bytes:
        """Takes the bytes that are to be written to the socket."""
        output, self._output = self._output, []
        return b"".join(output)

    # ── sending ──────────────────────────────────────────────────────────────────────────────────────────────

    def send_head(self, stream: Stream, block: bytes) -> None:
        """Begins the response. Like the other methods, it does nothing if the stream is closed."""
        if stream.is_closed:
            return
        if self._owes_table_size:
            self._owes_table_size = False
            block = _EMPTY_TABLE + block
        kind = HEADERS
        while block:
            part, block = block[: http2.DEFAULT_FRAME], block[http2.DEFAULT_FRAME :]
            self._output.append(frame(kind, 0 if block else END_HEADERS, stream.number, part))
            kind = http2.CONTINUATION

    def send_data(self, stream: Stream, data: bytes, *, end: bool = False) -> None:
        """Sends as much as the client's windows allow, and keeps the rest for later."""
        if stream.is_closed:
            return
        stream.is_ending = end
        if data:
            stream.pending.append(data)
            stream.pending_bytes += len(data)
        self._send_pending(stream)

    def reset(self, stream: Stream, code: int) -> None:
        if not stream.is_closed:
            self._send_reset(stream.number, code)
            self._abandon(stream)

    def go_away(self, code: int = http2.NO_ERROR, text: str = "") -> None:
        """Announces that no further request will be served. The client may repeat those on another connection."""
        self.is_going_away = True
        payload = self._last_accepted.to_bytes(4) + code.to_bytes(4) + text.encode()
        self._output.append(frame(http2.GOAWAY, 0, 0, payload))

    def close(self) -> None:
        """Resets all streams, because the connection has ended."""
        for stream in list(self.streams.values()):
            self._abandon(stream)

    def pause(self) -> None:
        """Keeps data with its streams, whatever the client's windows allow, because the socket takes no more."""
        self._is_paused = True

    def resume(self) -> None:
        self._is_paused = False
        self._send_all_pending()

    def _send_pending(self, stream: Stream) -> None:
        pending, output = stream.pending, self._output
        flags = 0
        while pending and not self._is_paused and (room := min(self._window, stream.window, http2.DEFAULT_FRAME)) > 0:
            part = pending.popleft()
            if len(part) > room:
                view = memoryview(part)
                part = view[:room]
                pending.appendleft(view[room:])
            size = len(part)
            self._window -= size
            stream.window -= size
            stream.pending_bytes -= size
            stream.sent_bytes += size
            flags = END_STREAM if stream.is_ending and not pending else 0
            output += (FRAME_HEAD.pack(size << 8 | DATA, flags, stream.number), part)
        if stream.is_ending and not pending:
            if not flags:
                output.append(frame(DATA, END_STREAM, stream.number, b""))
            if not stream.is_received:  # asks the client to stop sending the rest of its body
                self._send_reset(stream.number, http2.NO_ERROR)
            stream.is_closed = True
            del self.streams[stream.number]

    def _send_all_pending(self) -> None:
        for stream in [each for each in self.streams.values() if each.pending]:
            self._continue(stream)

    def _continue(self, stream: Stream) -> None:
        sent = stream.sent_bytes
        self._send_pending(stream)
        if not stream.pending:
            self._listener.on_drained(stream)
        elif stream.sent_bytes > sent:  # it goes to the back, so that a long list does not starve a watch
            self.streams[stream.number] = self.streams.pop(stream.number)

    def _send_reset(self, number: int, code: int) -> None:
        self._output.append(frame(http2.RST_STREAM, 0, number, code.to_bytes(4)))

    def _abandon(self, stream: Stream) -> None:
        stream.is_closed = True
        stream.pending.clear()
        del self.streams[stream.number]
        self._listener.on_reset(stream)

    # ── receiving ────────────────────────────────────────────────────────────────────────────────────────────

    def receive(self, data: bytes) -> None:
        """Reads bytes from the client, and calls the listener. Raises ProtocolError."""
        data = self._input + data
        at, end = 0, len(data)
        if not self._has_preface:
            if not http2.PREFACE.startswith(data[: len(http2.PREFACE)]):
                raise ProtocolError("the connection does not begin as HTTP/2 does")
            if end >= len(http2.PREFACE):
                self._has_preface, at = True, len(http2.PREFACE)
        while self._has_preface and end - at >= FRAME_HEAD.size:
            word, flags, number = FRAME_HEAD.unpack_from(data, at)
            size, kind, number, start = word >> 8, word & 0xFF, number & _STREAM_BITS, at + FRAME_HEAD.size
            if size > http2.DEFAULT_FRAME:
                raise ProtocolError(f"a frame has {size} bytes", http2.FRAME_SIZE_ERROR)
            if start + size > end:
                break
            at = start + size
            if self._block is not None and (kind != http2.CONTINUATION or number != self._block_of[0]):
                raise ProtocolError("another frame came within a header block")
            if (handler := self._HANDLERS.get(kind)) is not None:
                handler(self, flags, number, data[start:at])
        self._input = data[at:]

    def _on_headers(self, flags: int, number: int, payload: bytes) -> None:
        block = http2.unpadded(flags, payload)
        if flags & http2.PRIORITIZED:
            block = block[5:]
        if flags & END_HEADERS:
            self._on_block(flags, number, block)
        else:
            self._block, self._block_of = bytearray(block), (number, flags)

    def _on_continuation(self, flags: int, number: int, payload: bytes) -> None:
        if self._block is None:
            raise ProtocolError("a continuation came without a header block")
        self._block += payload
        if len(self._block) > self._max_head_bytes:
            raise ProtocolError(f"the headers may have {self._max_head_bytes} bytes", http2.ENHANCE_YOUR_CALM)
        if flags & END_HEADERS:
            block, self._block = bytes(self._block), None
            self._on_block(self._block_of[1], number, block)

    def _on_block(self, flags: int, number: int, block: bytes) -> None:
        fields = self._decoder.decode(block)  # also for a stream that is refused, since it changes the decoder's table
        if not number & 1:
            raise ProtocolError("a client's streams have odd numbers")
        if number <= self._last_number:  # these are trailers, which no handler reads
            if (stream := self.streams.get(number)) is None:
                return
            if stream.is_received or not flags & END_STREAM:
                self.reset(stream, http2.PROTOCOL_ERROR)
            else:
                self._hand_on(stream, is_received=True)
            return
        self._last_number = number
        if self.is_going_away or len(self.streams) >= MAX_STREAMS:
            self._send_reset(number, http2.REFUSED_STREAM)
            return
        self._last_accepted = number
        head_bytes = sum([size for _, _, size in fields])
        stream = self.streams[number] = Stream(number, fields, self._initial_window, head_bytes)
        self._keep(stream, b"")
        if flags & END_STREAM:
            self._hand_on(stream, is_received=True)
        elif any(name == "expect" and value.lower() == "100-continue" for name, value, _ in fields):
            self.send_head(stream, _CONTINUE)

    def _on_data(self, flags: int, number: int, payload: bytes) -> None:
        self._received += len(payload)
        if self._received >= WINDOW // 2:
            self._output.append(frame(http2.WINDOW_UPDATE, 0, 0, self._received.to_bytes(4)))
            self._received = 0
        data, stream = http2.unpadded(flags, payload), self._known(number)
        if stream is None:
            return
        if stream.is_received:
            self.reset(stream, http2.STREAM_CLOSED)
            return
        most, before = self._max_body_bytes, stream.received_bytes
        stream.received_bytes += len(data)
        if not stream.is_handed_on and before <= most:
            self._keep(stream, data)
            if stream.received_bytes > most:
                # Some releases of curl drop an answer that a reset follows, so the client gets room to finish first.
                self._output.append(frame(http2.WINDOW_UPDATE, 0, number, most.to_bytes(4)))
        if flags & END_STREAM or stream.received_bytes > 2 * most:
            self._hand_on(stream, is_received=bool(flags & END_STREAM))

    def _keep(self, stream: Stream, data: bytes) -> None:
        if stream.is_dropped:
            return
        if self._listener.has_room(stream, stream.head_bytes + len(stream.body) + len(data)):
            stream.body += data
        else:
            stream.is_dropped = True
            stream.forget_request()

    def _hand_on(self, stream: Stream, *, is_received: bool) -> None:
        stream.is_received = is_received
        if not stream.is_handed_on:
            stream.is_handed_on = True
            self._listener.on_request(stream)

    def _on_reset(self, flags: int, number: int, payload: bytes) -> None:
        http2.number_in(payload)
        if (stream := self._known(number)) is not None:
            self._abandon(stream)

    def _known(self, number: int) -> Stream | None:
        """Returns None for a stream that is closed, whose frames may have been under way already."""
        if not 0 < number <= self._last_number:
            raise ProtocolError(f"stream {number} has not been opened")
        return self.streams.get(number)

    def _on_settings(self, flags: int, number: int, payload: bytes) -> None:
        if number:
            raise ProtocolError("settings belong to no stream")
        if len(payload) % http2.SETTING.size or (flags & ACK and payload):
            raise ProtocolError("settings of the wrong size", http2.FRAME_SIZE_ERROR)
        if flags & ACK:
            return
        before = self._initial_window
        for key, value in http2.SETTING.iter_unpack(payload):
            if key == http2.SET_WINDOW:
                self._initial_window = _window(value)
            elif key == http2.SET_TABLE_BYTES and value < TABLE_BYTES:
                self._owes_table_size = True
            elif key == http2.SET_FRAME and not http2.DEFAULT_FRAME <= value <= _MAX_FRAME:
                raise ProtocolError(f"frames cannot be limited to {value} bytes")
        for stream in self.streams.values():
            stream.window = _window(stream.window + self._initial_window - before)
        self._output.append(frame(http2.SETTINGS, ACK, 0, b""))
        self._send_all_pending()

    def _on_window_update(self, flags: int, number: int, payload: bytes) -> None:
        if not (more := http2.number_in(payload) & _MAX_WINDOW):
            raise ProtocolError("a window grows by nothing")
        if not number:
            was_used_up, self._window = self._window <= 0, _window(self._window + more)
            if was_used_up:
                self._send_all_pending()
        elif (stream := self._known(number)) is not None:
            stream.window = _window(stream.window + more)
            if stream.pending:
                self._continue(stream)

    def _on_ping(self, flags: int, number: int, payload: bytes) -> None:
        if number or len(payload) != 8:
            raise ProtocolError("a ping has 8 bytes and no stream")
        if not flags & ACK:
            self._output.append(frame(http2.PING, ACK, 0, payload))

    def _on_push_promise(self, flags: int, number: int, payload: bytes) -> None:
        raise ProtocolError("a client cannot push")

    _HANDLERS: ClassVar[dict[int, Callable[[Session, int, int, bytes], None]]] = {
        DATA: _on_data,
        HEADERS: _on_headers,
        http2.RST_STREAM: _on_reset,
        http2.SETTINGS: _on_settings,
        http2.PUSH_PROMISE: _on_push_promise,
        http2.PING: _on_ping,
        http2.WINDOW_UPDATE: _on_window_update,
        http2.CONTINUATION: _on_continuation,
    }


def _window(size: int) -> int:
    if size > _MAX_WINDOW:
        raise ProtocolError("a window is too large", http2.FLOW_CONTROL_ERROR)
    return size
