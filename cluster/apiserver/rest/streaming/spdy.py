"""The server's side of a SPDY/3.1 connection, as far as Kubernetes' port-forward needs it: bytes in, events out.

    connection = SpdyConnection()
    for event in connection.feed(data): ...      StreamOpened, StreamData or StreamReset
    connection.send(stream, data, fin=True)
    transport.write(connection.output())         replies to what was fed, and what was sent

Flow control: `acknowledge` gives the peer credit for data that was passed on. The peer's own windows limit what is sent
only once it has sent a WINDOW_UPDATE or SETTINGS: kubectl's library does no flow control, and would never give credit.
Source: SPDY Protocol, Draft 3.1.
"""

import struct
import zlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.apiserver.errors import bad_request

WORDS = (
    "options head post put delete trace accept accept-charset accept-encoding accept-language accept-ranges age allow "
    "authorization cache-control connection content-base content-encoding content-language content-length "
    "content-location content-md5 content-range content-type date etag expect expires from host if-match "
    "if-modified-since if-none-match if-range if-unmodified-since last-modified location max-forwards pragma "
    "proxy-authenticate proxy-authorization range referer retry-after server te trailer transfer-encoding upgrade "
    "user-agent vary via warning www-authenticate method get status"
).split()
WORDS += ["200 OK", "version", "HTTP/1.1", "url", "public", "set-cookie", "keep-alive", "origin"]
REST = (
    "100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505"
    "203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden"
    "404 Not Found500 Internal Server Error501 Not Implemented503 Service Unavailable"
    "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT"
    "chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,"
    "publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0."
)
DICTIONARY = b"".join(struct.pack(">I", len(word)) + word.encode() for word in WORDS) + REST.encode()
"""Section 2.6.10.1: the initial dictionary of both compressors."""

SYN_STREAM, SYN_REPLY, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 1, 2, 3, 4, 6, 7, 9
FIN = 0x01
INITIAL_WINDOW = 64 * 1024
SETTINGS_INITIAL_WINDOW = 7
MAX_CONTROL_BYTES = 1 << 20
"""Bytes of a control frame; more than any client's headers."""
MAX_HEADER_BYTES = 1 << 16
MIN_WINDOW_UPDATE = INITIAL_WINDOW // 2
"""Bytes; less credit is not worth a frame."""
PROTOCOL_ERROR, INVALID_STREAM, REFUSED_STREAM, CANCEL = 1, 2, 3, 5


class StreamOpened(NamedTuple):
    stream: int
    headers: Mapping[str, str]
    fin: bool


class StreamData(NamedTuple):
    """`fin`: the peer sends no more on this stream."""

    stream: int
    data: bytes
    fin: bool


class StreamReset(NamedTuple):
    stream: int


Event = StreamOpened | StreamData | StreamReset


@dataclass(slots=True)
class _Stream:
    window: int
    """Bytes that may still be sent, if the peer does flow control."""
    unacknowledged: int = 0
    """Bytes passed on without credit to the peer yet."""
    local_closed: bool = False
    """We have sent FIN."""
    remote_closed: bool = False
    """The peer has sent FIN."""


@dataclass(slots=True)
class SpdyConnection:
    """The peer opens the streams."""

    flow_control: bool = False
    """Whether the peer has shown that it does flow control."""
    going_away: bool = False
    """The peer has sent GOAWAY: it opens no more streams."""
    _inflate: zlib._Decompress = field(default_factory=lambda: zlib.decompressobj(zdict=DICTIONARY))
    _deflate: zlib._Compress = field(default_factory=lambda: zlib.compressobj(zdict=DICTIONARY))
    _streams: dict[int, _Stream] = field(default_factory=dict)
    _initial_window: int = INITIAL_WINDOW
    _in: bytearray = field(default_factory=bytearray)
    _out: list[bytes] = field(default_factory=list)

    def feed(self, data: bytes) -> list[Event]:
        """BadRequest for a frame that is not SPDY/3; the connection is unusable from then on."""
        self._in += data
        events: list[Event] = []
        while len(self._in) >= 8:
            word, flags, size = (
                struct.unpack_from(">IB", self._in)[0],
                self._in[4],
                int.from_bytes(self._in[5:8], "big"),
            )
            if word & 0x80000000 and (word >> 16 & 0x7FFF != 3 or size > MAX_CONTROL_BYTES):
                raise bad_request("the frame is not SPDY/3")
            if len(self._in) < 8 + size:
                break
            body = bytes(self._in[8 : 8 + size])
            del self._in[: 8 + size]
            found = self._control(word & 0xFFFF, flags, body) if word & 0x80000000 else self._data(word, flags, body)
            if found is not None:
                events.append(found)
        return events

    def output(self) -> bytes:
        """The bytes to send since the last call."""
        data = b"".join(self._out)
        self._out.clear()
        return data

    # ── sending ──────────────────────────────────────────────────────────────────────────────────────────────

    def reply(self, stream: int) -> None:
        """Accepts the stream, without response headers."""
        block = self._deflate.compress(struct.pack(">I", 0)) + self._deflate.flush(zlib.Z_SYNC_FLUSH)
        self._put(SYN_REPLY, 0, struct.pack(">I", stream) + block)

    def send_window(self, stream: int) -> int:
        """Bytes that may be sent now; 0 or less until the peer gives credit."""
        found = self._streams.get(stream)
        return 0 if found is None else found.window if self.flow_control else INITIAL_WINDOW

    def is_open(self, stream: int) -> bool:
        """Neither reset nor ended on both sides."""
        return stream in self._streams

    def send(self, stream: int, data: bytes, *, fin: bool = False) -> None:
        """Nothing happens on a stream that was reset, or that we have ended."""
        found = self._streams.get(stream)
        if found is None or found.local_closed:
            return
        found.window -= len(data)
        self._out.append(struct.pack(">IB", stream, FIN if fin else 0) + len(data).to_bytes(3, "big") + data)
        found.local_closed = fin
        self._forget(stream, found)

    def reset(self, stream: int, status: int = CANCEL) -> None:
        if self._streams.pop(stream, None) is not None:
            self._put(RST_STREAM, 0, struct.pack(">II", stream, status))

    def acknowledge(self, stream: int, size: int) -> None:
        """`size` bytes were passed on: the peer may send as many more."""
        found = self._streams.get(stream)
        if found is None or found.remote_closed:
            return
        found.unacknowledged += size
        if found.unacknowledged >= MIN_WINDOW_UPDATE:
            self._put(WINDOW_UPDATE, 0, struct.pack(">II", stream, found.unacknowledged))
            found.unacknowledged = 0

    # ── receiving ────────────────────────────────────────────────────────────────────────────────────────────

    def _data(self, stream: int, flags: int, body: bytes) -> Event | None:
        found = self._streams.get(stream)
        if found is None or found.remote_closed:
            if found is None:
                self._put(RST_STREAM, 0, struct.pack(">II", stream, INVALID_STREAM))
            return None
        found.remote_closed = bool(flags & FIN)
        self._forget(stream, found)
        return StreamData(stream, body, bool(flags & FIN))

    def _control(self, type: int, flags: int, body: bytes) -> Event | None:
        if type == SYN_STREAM:
            return self._opened(flags, body)
        words = struct.unpack_from(f">{min(len(body) // 4, 2)}I", body)
        if type == PING and len(body) == 4 and words[0] & 1:  # the peer's own pings are odd, replies to ours even
            self._put(PING, 0, body)
        elif type == RST_STREAM and len(words) == 2:
            if self._streams.pop(words[0] & 0x7FFFFFFF, None) is not None:
                return StreamReset(words[0] & 0x7FFFFFFF)
        elif type == WINDOW_UPDATE and len(words) == 2:
            self.flow_control = True
            found = self._streams.get(words[0] & 0x7FFFFFFF)
            if found is not None:
                found.window += words[1] & 0x7FFFFFFF
        elif type == SETTINGS:
            self._settings(body)
        elif type == GOAWAY:
            self.going_away = True
        return None

    def _opened(self, flags: int, body: bytes) -> Event | None:
        if len(body) < 10:
            raise bad_request("the SYN_STREAM frame is too short")
        stream = int.from_bytes(body[:4], "big") & 0x7FFFFFFF
        headers = self._headers(body[10:])
        if stream in self._streams or not stream & 1:
            self._put(RST_STREAM, 0, struct.pack(">II", stream, PROTOCOL_ERROR))
            return None
        self._streams[stream] = _Stream(self._initial_window, remote_closed=bool(flags & FIN))
        return StreamOpened(stream, headers, bool(flags & FIN))

    def _headers(self, block: bytes) -> dict[str, str]:
        try:
            plain = self._inflate.decompress(block, MAX_HEADER_BYTES)
            if self._inflate.unconsumed_tail:
                raise bad_request("the frame's headers are too long")
            (count,), at, found = struct.unpack_from(">I", plain), 4, {}
            for _ in range(count):
                pair = []
                for _ in range(2):
                    (size,) = struct.unpack_from(">I", plain, at)
                    pair.append(plain[at + 4 : at + 4 + size].decode())
                    at += 4 + size
                found[pair[0].lower()] = pair[1]
        except (zlib.error, struct.error, UnicodeDecodeError) as error:
            raise bad_request(f"the frame's headers cannot be decoded: {error}") from None
        return found

    def _settings(self, body: bytes) -> None:
        for at in range(4, len(body) - 7, 8):
            name, value = int.from_bytes(body[at + 1 : at + 4], "big"), int.from_bytes(body[at + 4 : at + 8], "big")
            if name == SETTINGS_INITIAL_WINDOW:
                self.flow_control = True
                for stream in self._streams.values():
                    stream.window += value - self._initial_window
                self._initial_window = value

    def _forget(self, stream: int, found: _Stream) -> None:
        if found.remote_closed and found.local_closed:
            self._streams.pop(stream, None)

    def _put(self, type: int, flags: int, body: bytes) -> None:
        self._out.append(struct.pack(">HHB", 0x8003, type, flags) + len(body).to_bytes(3, "big") + body)
