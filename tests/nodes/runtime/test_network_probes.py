"""HTTP and gRPC probes against servers of the test's own."""

import asyncio
from contextlib import closing

import pytest
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.events import DataReceived

from nodes.kubelet.probes import parse_probes, with_address
from nodes.runtime.network_probes import probe

REDIRECTS = {"/go": "/bad", "/a/b": "../ok", "/loop": "/loop", "/away": "http://127.0.251.1/bad"}


def probed(serve, kind, **detail):
    async def body():
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            container = {"readinessProbe": {kind: {"port": server.sockets[0].getsockname()[1], **detail}}}
            result = await probe(with_address(parse_probes(container)["readiness"].action, container, "127.0.0.1"), 60)
            assert result.ok == (not result.message)
            return result.message

    return asyncio.run(body())


async def http(reader, writer):
    with closing(writer):
        path = (await reader.readuntil(b"\r\n\r\n")).split()[1].decode()
        code = 302 if path in REDIRECTS else 200 if path == "/ok" else 500
        writer.write(f"HTTP/1.1 {code} x\r\nlocation: {REDIRECTS.get(path)}\r\n\r\n".encode())


async def grpc(reader, writer):
    """Only the service "up" is SERVING."""
    connection = H2Connection(H2Configuration(client_side=False))
    connection.initiate_connection()
    with closing(writer):
        (request,) = (e for e in connection.receive_data(await reader.read(4096)) if isinstance(e, DataReceived))
        connection.send_headers(1, [(":status", "200")])
        connection.send_data(1, b"\0\0\0\0\2\x08" + (b"\1" if request.data == b"\0\0\0\0\4\x0a\2up" else b"\2"))
        connection.send_headers(1, [("grpc-status", "0")], end_stream=True)
        writer.write(connection.data_to_send())


@pytest.mark.parametrize(
    ("path", "message"),
    [
        ("/go", "HTTP probe failed with statuscode: 500"),
        ("/a/b", ""),
        ("/away", ""),
        ("/loop", "stopped after 10 redirects"),
    ],
)
def test_redirects_are_followed_on_the_same_host(path, message):
    assert probed(http, "httpGet", path=path) == message


def test_grpc():
    assert probed(grpc, "grpc", service="up") == ""
    assert probed(grpc, "grpc") == 'service unhealthy (responded with "NOT_SERVING")'
    assert "gRPC" in probed(http, "grpc")
