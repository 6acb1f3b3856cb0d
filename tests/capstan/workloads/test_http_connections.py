"""TLS, gRPC's health check and kept connections of the workload `http`, with servers on a loopback port."""

import asyncio
import ssl
from contextlib import closing, suppress
from datetime import UTC, datetime

import pytest
from h2.config import H2Configuration
from h2.connection import H2Connection

from capstan.workloads import services
from capstan.workloads.http_real import RealNetwork
from capstan.workloads.http_request import CLOSED, NOT_TLS, HttpRequest
from cluster.base.errors import StatusError
from cluster.config.address_plan import AddressPlan
from cluster.pki.ca import Subject, create_ca, issue_certificate
from tests.nodes.runtime.test_network_probes import grpc


def ask(serve, times=1, context=None, **options):
    """Returns the status or the failure of each request of one client, and how many connections it has made."""
    connections = []

    async def counted(reader, writer):
        connections.append(writer)
        with closing(writer), suppress(asyncio.IncompleteReadError, ConnectionError):
            await serve(reader, writer)

    async def main():
        network, request, seen = RealNetwork(AddressPlan(0), None, services.LINE), HttpRequest.of(options), []
        async with await asyncio.start_server(counted, "127.0.0.1", 0, ssl=context) as server:
            for _ in range(times):
                try:
                    keeper = "c" if request.keeps_alive else ""
                    seen.append((await network.exchange("", server.sockets[0].getsockname(), request, keeper)).status)
                except StatusError as error:
                    seen.append(error.details["seen"])
            network.hang_up("c")
        return seen

    return asyncio.run(main()), len(connections)


def answering(*headers):
    """Returns a server that answers one request on a connection for each of these, and then closes it."""

    async def serve(reader, writer):
        for header in headers:
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n" + header + b"\r\n")
        await reader.read(1)

    return serve


@pytest.mark.parametrize(
    ("last", "keeps", "expected"),
    [
        (b"", False, ([200, 200, 200, 200], 4)),
        (b"", True, ([200, 200, CLOSED, 200], 2)),
        (b"Connection: close\r\n", True, ([200, 200, 200, 200], 2)),
    ],
)
def test_a_kept_connection_fails_only_if_the_server_closes_it_without_a_word(last, keeps, expected):
    assert ask(answering(b"", last), 4, keepAlive=keeps) == expected


def test_tls_is_spoken_with_the_name_of_the_host(tmp_path):
    now, names = datetime.now(UTC), []
    pair = issue_certificate(create_ca("shop", now, 1), Subject("shop"), now, 1, ("shop.test",))
    (tmp_path / "pair.pem").write_bytes(pair.cert + pair.key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "pair.pem")
    context.sni_callback = lambda _, name, __: names.append(name)
    assert ask(answering(b""), 1, context, tls=True, host="shop.test:443") == ([200], 1)
    assert names == ["shop.test"]


def test_a_server_without_tls_is_named():
    async def refuse(reader, writer):
        await reader.read(9999)
        writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")

    assert ask(refuse, tls=True)[0] == [NOT_TLS]


def test_grpc_counts_only_a_service_that_is_serving():
    assert ask(grpc, grpc=True, grpcService="up")[0] == [200]
    assert "NOT_SERVING" in ask(grpc, grpc=True)[0][0]


def test_a_grpc_server_that_stops_gracefully_fails_no_call():
    async def stop_amid_a_call(reader, writer):
        connection = H2Connection(H2Configuration(client_side=False))
        connection.initiate_connection()
        connection.receive_data(await reader.read(4096))
        goaway = b"\0\0\x08\7\0\0\0\0\0" + b"\x7f\xff\xff\xff\0\0\0\0"
        writer.write(connection.data_to_send() + goaway)
        connection.ping(b"draining")
        connection.send_headers(1, [(":status", "200")])
        connection.send_data(1, b"\0\0\0\0\2\x08\1")
        connection.send_headers(1, [("grpc-status", "0")], end_stream=True)
        writer.write(connection.data_to_send())
        await reader.read()

    assert ask(stop_amid_a_call, 2, grpc=True, keepAlive=True) == ([200, 200], 2)
