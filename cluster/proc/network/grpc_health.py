"""Calls grpc.health.v1.Health/Check over one HTTP/2 connection, for kubelets' probes and for a run's clients."""

import asyncio
import struct
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

from h2 import events
from h2.connection import H2Connection
from h2.exceptions import FrameTooLargeError

from cluster.base.protobuf import message_field

STATUSES = {1: "SERVING", 2: "NOT_SERVING", 3: "SERVICE_UNKNOWN"}
OK, UNIMPLEMENTED = b"0", b"12"
MAX_ANSWER = 1024
_PATH = "/grpc.health.v1.Health/Check"
_CHUNK = 16 * 1024
_FRAME_HEADER, _GOAWAY, _ANY_STREAM = 9, 7, 2**31 - 1


class Health(NamedTuple):
    """An answer. `code` is its grpc-status, and `status` what the server has said of its health if that is OK."""

    code: bytes
    status: str

    @property
    def complaint(self) -> str:
        """What a kubelet says of this answer, or "" if the server is healthy."""
        if self.code == UNIMPLEMENTED:
            return "the server does not implement grpc.health.v1.Health"
        if self.code != OK:
            return f"health rpc failed: grpc-status {self.code.decode(errors='replace')}"
        return "" if self.status == "SERVING" else f'service unhealthy (responded with "{self.status}")'


class HealthChannel:
    """Makes one call at a time. It `is_dismissed` once the server has asked for no further calls."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, scheme: str = "http") -> None:
        self.is_dismissed = False
        self._stream, self._last_stream = 0, _ANY_STREAM
        self._unread = b""
        self._reader = reader
        self._writer = writer
        self._scheme = scheme
        self._connection = H2Connection()
        self._connection.initiate_connection()

    @property
    def has_refused(self) -> bool:
        """Whether the server has said that it did not begin the last call, which may thus be sent again."""
        return self._stream > self._last_stream

    async def catch_up(self) -> None:
        """Takes what the server has sent since the last call, without waiting. Raises H2Error or OSError."""
        with suppress(TimeoutError):
            async with asyncio.timeout(0):
                self._receive(await self._reader.read(_CHUNK))

    async def check(self, authority: str, service: str, metadata: Mapping[str, str]) -> Health | None:
        """Returns None if the connection ends first. Raises H2Error if the server does not speak HTTP/2."""
        stream = self._stream = self._connection.get_next_available_stream_id()
        request = {":method": "POST", ":scheme": self._scheme, ":path": _PATH, ":authority": authority}
        request |= {"content-type": "application/grpc", "te": "trailers", **metadata}
        self._connection.send_headers(stream, list(request.items()))
        self._connection.send_data(stream, _request(service), end_stream=True)
        headers: dict[bytes, bytes] = {}
        body = b""
        while not self.has_refused:
            self._writer.write(self._connection.data_to_send())
            if not (data := await self._reader.read(_CHUNK)):
                break
            for event in self._receive(data):
                if getattr(event, "stream_id", 0) != stream:
                    continue
                if isinstance(event, events.ResponseReceived | events.TrailersReceived):
                    headers.update(event.headers)
                elif isinstance(event, events.DataReceived):
                    body = (body + event.data)[:MAX_ANSWER]
                    self._connection.acknowledge_received_data(event.flow_controlled_length, stream)
                elif isinstance(event, events.StreamEnded | events.StreamReset):
                    return _health(headers.get(b"grpc-status", b"missing"), body[5:])
        return None

    def close(self) -> None:
        self._writer.transport.abort()

    def _receive(self, data: bytes) -> list[events.Event]:
        """Keeps GOAWAY from h2, which would refuse all later frames. A server that stops gracefully still answers."""
        received: list[events.Event] = []
        self._unread += data
        while len(self._unread) >= _FRAME_HEADER:
            length = int.from_bytes(self._unread[:3])
            if length > self._connection.max_inbound_frame_size:
                raise FrameTooLargeError(f"a frame of {length} bytes")
            if len(self._unread) < (end := _FRAME_HEADER + length):
                break
            frame, self._unread = self._unread[:end], self._unread[end:]
            if frame[3] == _GOAWAY:
                self.is_dismissed = True
                self._last_stream = int.from_bytes(frame[_FRAME_HEADER:][:4]) & _ANY_STREAM
            else:
                received += self._connection.receive_data(frame)
        return received


def _request(service: str) -> bytes:
    """HealthCheckRequest, whose field 1 is the name."""
    message = message_field(1, service.encode())
    return struct.pack(">BI", 0, len(message)) + message


def _health(code: bytes, message: bytes) -> Health:
    number = message[1] if len(message) > 1 and message[0] == 0x08 else 0
    return Health(code, STATUSES.get(number, "UNKNOWN"))
