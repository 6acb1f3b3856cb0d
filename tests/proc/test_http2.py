"""The apiserver's HTTP/2 on sockets: each kind of answer, clients that leave or stall, and curl on a real cluster."""

import asyncio
import gzip
import json
import shutil
import subprocess
from collections import defaultdict
from contextlib import asynccontextmanager

import pytest
from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection

from cluster.apiserver.outbound.backends import CallFailed
from cluster.apiserver.rest import response_writers
from cluster.apiserver.rest.http2.connection import Http2Connection, Http2Server
from cluster.apiserver.rest.http_messages import ForwardedResponse, HttpResponse, StreamingResponse
from cluster.base import http2
from cluster.config.addresses import API_PORT, BALANCER, machine_ip
from cluster.world.interface import eventually
from tests.proc.harness import PATIENCE, running
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc


class Client(asyncio.Protocol):
    """Keeps what each stream has received. A stream in `unread` gets no new window."""

    def __init__(self):
        self.h2 = H2Connection(H2Configuration(header_encoding="utf-8"))
        self.heads, self.bodies, self.ends, self.unread = {}, defaultdict(bytes), {}, set()
        self.goaway, self.is_closed = None, False

    def connection_made(self, transport):
        self.transport = transport
        self.h2.initiate_connection()
        self.h2.increment_flow_control_window(1 << 30)

    def connection_lost(self, exc):
        self.is_closed = True

    def data_received(self, data):
        for event in self.h2.receive_data(data):
            if isinstance(event, events.ResponseReceived):
                self.heads[event.stream_id] = dict(event.headers)
            elif isinstance(event, events.DataReceived):
                self.bodies[event.stream_id] += event.data
                if event.stream_id not in self.unread:
                    self.h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            elif isinstance(event, events.StreamEnded | events.StreamReset):
                self.ends.setdefault(event.stream_id, getattr(event, "error_code", "whole"))
            elif isinstance(event, events.ConnectionTerminated):
                self.goaway = event.error_code
        self.transport.write(self.h2.data_to_send())

    def ask(self, path, method="GET", *headers, end=True):
        number = self.h2.get_next_available_stream_id()
        head = [(":method", method), (":scheme", "https"), (":authority", "x"), (":path", path), *headers]
        self.h2.send_headers(number, head, end_stream=end)
        self.transport.write(self.h2.data_to_send())
        return number

    async def end_of(self, number):
        await eventually(lambda: number in self.ends, within=PATIENCE)
        return self.ends[number]


class Handlers:
    def __init__(self):
        self.watches, self.release, self.finished = [], asyncio.Event(), 0

    async def handle(self, http):
        if http.path == "/slow":
            await self.release.wait()
            self.finished += 1
        return {
            "/bug": lambda: 1 / 0,
            "/list": lambda: HttpResponse(200, b"", chunks=(b"%06d" % i * 5000 for i in range(20))),
            "/watch": lambda: StreamingResponse("application/json", self.watch),
            "/forwarded": lambda: ForwardedResponse(404, [("X-From", "pod")], lambda client: client.send(b"body")),
            "/broken": lambda: ForwardedResponse(200, [], self.break_off),
        }.get(http.path, lambda: HttpResponse(201, b"{}", headers={"Audit-Id": "7"}))()

    async def watch(self, write):
        self.watches.append(write)
        try:
            await asyncio.Future()
        finally:
            self.watches.remove(write)

    async def break_off(self, client):
        await client.send(b"half")
        raise CallFailed("the pod has left")


@asynccontextmanager
async def connected(body=PATIENCE, write=PATIENCE, idle=PATIENCE):
    loop, handlers = asyncio.get_running_loop(), Handlers()
    server = Http2Server(handlers.handle, 1 << 16, body, write, idle)
    listener = await loop.create_server(lambda: Http2Connection(server), "127.0.0.1", 0)
    transport, client = await loop.create_connection(Client, *listener.sockets[0].getsockname())
    try:
        yield client, handlers, server
    finally:
        transport.abort()
        listener.close()
        await server.shut_down(PATIENCE)
    await eventually(lambda: not handlers.watches, within=PATIENCE)


@pytest.mark.fast
def test_each_kind_of_answer_passes_a_request_that_waits():
    async def scenario():
        async with connected() as (client, handlers, _):
            slow, zipped = client.ask("/slow"), client.ask("/list", "GET", ("accept-encoding", "gzip"))
            plain, head, bug = client.ask("/"), client.ask("/", "HEAD"), client.ask("/bug")
            listed, forwarded, broken = client.ask("/list"), client.ask("/forwarded"), client.ask("/broken")
            for number in (plain, head, bug, listed, zipped, forwarded):
                assert await client.end_of(number) == "whole"
            assert await client.end_of(broken) == http2.INTERNAL_ERROR
            wanted = {":status": "201", "audit-id": "7", "content-length": "3", "content-type": "application/json"}
            assert client.heads[plain].items() >= wanted.items() <= client.heads[head].items()
            assert (client.bodies[plain], client.bodies[head]) == (b"{}\n", b"")
            assert json.loads(client.bodies[bug])["code"] == 500
            whole = b"".join(b"%06d" % i * 5000 for i in range(20)) + b"\n"
            assert client.bodies[listed] == gzip.decompress(client.bodies[zipped]) == whole
            assert (client.heads[forwarded], client.bodies[forwarded]) == ({":status": "404", "x-from": "pod"}, b"body")
            assert slow not in client.heads
            handlers.release.set()
            assert await client.end_of(slow) == "whole"

    asyncio.run(scenario())


@pytest.mark.fast
def test_a_reset_ends_a_watch_but_not_a_write():
    async def scenario():
        async with connected() as (client, handlers, _):
            numbers = client.ask("/slow", "POST"), client.ask("/watch")
            await eventually(lambda: bool(handlers.watches), within=PATIENCE)
            handlers.watches[0](b"event")
            await eventually(lambda: client.bodies[numbers[1]] == b"event", within=PATIENCE)
            for number in numbers:
                client.h2.reset_stream(number)
            await client.end_of(client.ask("/"))
            await eventually(lambda: not handlers.watches, within=PATIENCE)
            handlers.release.set()
            await eventually(lambda: handlers.finished == 1, within=PATIENCE)

    asyncio.run(scenario())


@pytest.mark.fast
@pytest.mark.parametrize(("size", "seconds"), [(100_000, 0.2), (response_writers.MAX_BUFFERED_BYTES + 100_000, 1e6)])
def test_a_watch_that_is_not_read_is_reset_and_its_connection_goes_on(size, seconds):
    async def scenario():
        async with connected(write=seconds) as (client, handlers, _):
            client.unread.add(watch := client.ask("/watch"))
            await eventually(lambda: bool(handlers.watches), within=PATIENCE)
            handlers.watches[0](bytes(size))
            assert await client.end_of(watch) == http2.CANCEL
            assert await client.end_of(client.ask("/")) == "whole"
            assert not handlers.watches

    asyncio.run(scenario())


def test_a_body_without_an_end_is_refused_and_an_idle_connection_is_closed():
    async def scenario():
        async with connected(body=0.2, idle=1) as (client, _, _):
            await client.end_of(number := client.ask("/", "POST", end=False))
            assert json.loads(client.bodies[number])["message"] == "the body did not come within 0.2 seconds"
            await eventually(lambda: client.is_closed, within=PATIENCE)
            assert client.goaway == http2.NO_ERROR

    asyncio.run(scenario())


@pytest.mark.fast
def test_a_server_that_stops_ends_watches_and_finishes_requests():
    async def scenario():
        async with connected() as (client, handlers, server):
            slow, watch = client.ask("/slow"), client.ask("/watch")
            await eventually(lambda: watch in client.heads, within=PATIENCE)
            received = bytearray()
            client.data_received = received.extend  # h2 takes no frame after GOAWAY
            stopping = asyncio.ensure_future(server.shut_down(PATIENCE))
            await eventually(lambda: not handlers.watches, within=PATIENCE)
            assert not stopping.done()
            handlers.release.set()
            await stopping
            await eventually(lambda: client.is_closed, within=PATIENCE)
            assert received.startswith(http2.frame(http2.GOAWAY, 0, 0, watch.to_bytes(4) + bytes(4)))
            assert http2.frame(http2.DATA, http2.END_STREAM, watch, b"") in received
            assert received.endswith(http2.frame(http2.DATA, http2.END_STREAM, slow, b"{}\n"))

    asyncio.run(scenario())


def test_curl_gets_the_same_answers_in_both_versions(tmp_path):
    if not shutil.which("curl"):
        pytest.skip("curl is not installed")
    with running(tmp_path, "--runtime", "simulated") as shell:
        pki, api = shell.home / "pki", f"https://{machine_ip(int(SUBNET), BALANCER)}:{API_PORT}/api/v1"
        maps = f"{api}/namespaces/default/configmaps"

        def curl(version, *words, body=None):
            command = ["curl", "-sS", "--noproxy", "*", f"--http{version}", "-w", "%{http_version} %{http_code}"]
            command += ["--cacert", pki / "ca.crt", "--cert", pki / "admin.crt", "--key", pki / "admin.key", *words]
            command += ["-H", "Content-Type: application/json", "--data-binary", "@-"] if body else []
            done = subprocess.run(command, input=body, capture_output=True, text=True, timeout=PATIENCE, check=True)
            text, _, end = done.stdout.rpartition("\n")
            assert end.split()[0] == version
            return int(end.split()[1]), json.loads(text)

        large = {"metadata": {"name": "large"}, "data": {"k": "0123456789" * 90_000}}
        assert curl("2", maps, body=json.dumps(large))[0] == 201
        assert curl("2", maps, body=" " * (4 << 20))[0] == 413
        watch = f"{maps}?watch=1&timeoutSeconds=1&fieldSelector=metadata.name%3Dlarge"
        for words in ([f"{maps}/large"], ["--compressed", f"{maps}/large"], [f"{maps}/absent"], [watch]):
            assert curl("2", *words) == curl("1.1", *words)
        assert curl("2", "--compressed", f"{maps}/large")[1]["data"] == large["data"]
