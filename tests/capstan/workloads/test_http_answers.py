"""What the workload `http` takes for an answer, from a server on a loopback port that sends given bytes."""

import asyncio
import socket
import struct
from contextlib import suppress
from types import SimpleNamespace

import pytest

from capstan.scenario.model import Workload
from capstan.workloads import http, services
from capstan.workloads.client import WorkloadClient
from capstan.workloads.http_real import RealNetwork
from cluster.base.errors import StatusError
from cluster.config.address_plan import AddressPlan

OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n"
RESET, HANG = "reset", "hang"


def ask(parts, **options):
    """Returns the status or the cause of the failure, and the request as the server got it."""
    received, served = [], asyncio.Event()

    async def serve(reader, writer):
        with suppress(ConnectionError):
            await send(reader, writer)
        writer.transport.abort()
        served.set()

    async def send(reader, writer):
        received.append(await reader.read(9999))
        for part in parts:
            if part == RESET:
                writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            elif part == HANG:
                await reader.read()
            else:
                writer.write(part)
                await asyncio.sleep(0.002)

    async def main():
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            spec = {"clusterIP": "127.0.0.1", "ports": [{"port": server.sockets[0].getsockname()[1]}]}
            target = services.ServiceTarget(
                RealNetwork(AddressPlan(0), None, services.LINE), "default", "web", "", {"spec": spec}
            )
            workload = Workload("", "http", timeout=0.05 if HANG in parts else 60, options=options)
            context = SimpleNamespace(log=SimpleNamespace(traffic=SimpleNamespace(dials=lambda *_: None)))
            context.environment = SimpleNamespace(name="proc")
            client = WorkloadClient(context, workload, 0, "c", "", 0, None, None, {"web": target})
            try:
                result = (await http.get(client, None, "web")).result
            except StatusError as error:
                result = error.details["seen"]
            await served.wait()  # not after any other error, which may have come before a connection
            return result

    return asyncio.run(main()), b"".join(received)


def whole(status, body=b""):
    return b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body)


@pytest.mark.parametrize(
    ("parts", "options", "expected"),
    [
        ([whole(200, b"hello")], {}, 200),
        ([whole(302)], {}, 302),
        ([OK + b"Set-Cookie: " + b"a" * 20_000 + b"\r\nContent-Length: 0\r\n\r\n"], {}, 200),
        ([whole(404, b"no rule")], {}, "HTTP 404"),
        ([whole(500)], {}, "HTTP 500"),
        ([whole(404)], {"status": ("4xx",)}, 404),
        ([whole(200)], {"status": ("201", "204-206")}, "HTTP 200"),
        ([b"HTTP/1.1 103 Early Hints\r\n\r\n", whole(204)], {}, 204),
        ([OK + b"Content-Length: 1000\r\n\r\nhalf"], {}, "incomplete answer"),
        ([OK + b"Content-Length: 1000\r\n\r\nhalf", HANG], {}, "no answer within 0.05 s"),
        ([OK + b"Content-Length: 1000\r\n\r\n"], {"method": "HEAD"}, 200),
        ([CHUNKED], {}, "incomplete answer"),
        ([CHUNKED, b"3\r\nllo\r\n0\r\n\r\n"], {"text": "hello"}, 200),
        ([whole(200, b"sorry")], {"text": "hello"}, "HTTP 200 without the expected text"),
        ([OK + b"\r\nuntil", b" the end"], {"text": "until the end"}, 200),
        ([OK + b"\r\nuntil", RESET], {}, "incomplete answer"),
        ([OK], {}, "connection closed without an answer"),
        ([], {}, "connection closed without an answer"),
        ([RESET], {}, "connection reset"),
        ([b"-ERR unknown command\r\n\r\n"], {}, "not HTTP"),
    ],
)
def test_only_a_whole_and_expected_answer_counts(parts, options, expected):
    assert ask(parts, **options)[0] == expected


def test_the_request_has_its_method_headers_and_body():
    _, sent = ask([whole(200)], method="PUT", path="/a?b", headers={"X-Try": 1, "host": "shop.test"}, body="é")
    assert sent.decode().split("\r\n") == [
        "PUT /a?b HTTP/1.1", "Host: shop.test", "Connection: close", "Content-Length: 2", "X-Try: 1", "", "é",
    ]  # fmt: skip
