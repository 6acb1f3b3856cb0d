"""One call of grpc.health.v1.Health/Check, over HTTP/2 without TLS."""

from __future__ import annotations

import asyncio
import struct

from h2 import events
from h2.connection import H2Connection
from h2.exceptions import H2Error

from cluster._base.protobuf import message_field
from nodes._kubelet.runtime import ProbeResult

STATUSES = {1: "SERVING", 2: "NOT_SERVING", 3: "SERVICE_UNKNOWN"}
UNIMPLEMENTED = b"12"
MAX_ANSWER = 1024


async def check_health(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, authority: str, service: str
) -> ProbeResult:
    connection = H2Connection()
    headers: dict[bytes, bytes] = {}
    body = b""
    request = {":method": "POST", ":scheme": "http", ":path": "/grpc.health.v1.Health/Check", ":authority": authority}
    try:
        connection.initiate_connection()
        connection.send_headers(1, [*request.items(), ("content-type", "application/grpc"), ("te", "trailers")])
        connection.send_data(1, _request(service), end_stream=True)
        while True:
            writer.write(connection.data_to_send())
            data = await reader.read(16 * 1024)
            if not data:
                return ProbeResult(False, f"{authority} closed the connection without a gRPC answer")
            for event in connection.receive_data(data):
                if isinstance(event, events.ResponseReceived | events.TrailersReceived):
                    headers.update(event.headers)
                elif isinstance(event, events.DataReceived):
                    body = (body + event.data)[:MAX_ANSWER]
                elif isinstance(event, events.StreamEnded | events.StreamReset):
                    return _result(headers.get(b"grpc-status", b"missing"), body[5:])
    except H2Error as error:
        return ProbeResult(False, f"{authority} does not speak gRPC: {error}")


def _request(service: str) -> bytes:
    """HealthCheckRequest, whose field 1 is the name."""
    message = message_field(1, service.encode())
    return struct.pack(">BI", 0, len(message)) + message


def _result(code: bytes, message: bytes) -> ProbeResult:
    if code == UNIMPLEMENTED:
        return ProbeResult(False, "the server does not implement grpc.health.v1.Health")
    if code != b"0":
        return ProbeResult(False, f"health rpc failed: grpc-status {code.decode(errors='replace')}")
    status = STATUSES.get(message[1] if len(message) > 1 and message[0] == 0x08 else 0, "UNKNOWN")
    return ProbeResult(
        status == "SERVING", "" if status == "SERVING" else f'service unhealthy (responded with "{status}")'
    )
