"""What the Ingress controller does to requests and answers, before a server of the test's own."""

import asyncio
import gzip
from contextlib import closing

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from yarl import URL

from nodes.addons.ingress.forward import MAX_BODY, Forwarder, backend_session
from nodes.addons.ingress.routes import PREFIX, Backend, Match, Policy, Rule
from nodes.addons.ingress.table import IngressTable
from tests.nodes.proxy.objects import endpoint, service, slice_of

pytestmark = pytest.mark.proc
ZIPPED = gzip.compress(b"answer")


def through(path, request=None, loop=False, **rule):
    """Status, headers and body of the answer, and the requests that the backend got."""
    got = []

    async def backend(request):
        got.append((request.raw_path, request.headers, await request.read()))
        if request.path == "/a/silent":
            await asyncio.Future()
        if request.path == "/a/half":
            request.transport.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
        if request.path in ("/a/half", "/a/drop"):
            request.transport.close()
        headers = [("Content-Encoding", "gzip"), ("Set-Cookie", "a=1"), ("Set-Cookie", "b=2")]
        return web.Response(status=503 if request.path == "/a/busy" else 200, body=ZIPPED, headers=headers)

    async def run():
        table = IngressTable()
        table.routes.rules = [Rule("r", "", Match(PREFIX, "/a"), (Backend("default/web", 80),), **rule)]
        async with (
            backend_session() as session,
            RawTestServer(backend) as pod,
            RawTestServer(Forwarder(table, session).answer) as front,
        ):
            table.changed("Service", None, service())
            table.changed("EndpointSlice", None, slice_of(endpoint("127.0.0.1"), port=(front if loop else pod).port))
            url = URL(f"http://127.0.0.1:{front.port}{path}", encoded=True)
            async with session.request("POST", url, **request or {}) as answer:
                return answer.status, answer.headers, await answer.read(), got

    return asyncio.run(run())


@pytest.mark.fast
def test_only_the_filters_change_what_passes():
    filters = {
        "urlRewrite": {"hostname": "inner", "path": {"replacePrefixMatch": "/b/"}},
        "requestHeaderModifier": {"set": [{"name": "One", "value": "new"}], "remove": ["two"]},
        "responseHeaderModifier": {"add": [{"name": "Set-Cookie", "value": "c=3"}]},
    }
    sent = {"data": b"\xff" * 200_000, "headers": {"one": "old", "Two": "2"}, "chunked": True, "expect100": True}
    status, headers, body, [(path, seen, data)] = through("/a/x%2Fy?q=%26", sent, filters=filters)
    assert (status, body, headers.getall("Set-Cookie")) == (200, ZIPPED, ["a=1", "b=2", "c=3"])
    assert (path, data) == ("/b/x%2Fy?q=%26", sent["data"])
    assert [seen.get(name) for name in ("Host", "One", "Two", "X-Forwarded-For")] == ["inner", "new", None, "127.0.0.1"]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("path", "policy", "expected"),
    [
        ("/a/busy", Policy(retries=2), (503, 1)),
        ("/a/busy", Policy(retries=2, codes=(503,)), (503, 3)),
        ("/a/drop", Policy(retries=2), (502, 1)),
        ("/a/drop", Policy(retries=2, any_method=True), (502, 3)),
        ("/b", Policy(), (404, 0)),
    ],
)
def test_what_is_tried_again(path, policy, expected):
    status, _, _, got = through(path, policy=policy)
    assert (status, len(got)) == expected


@pytest.mark.parametrize("policy", [Policy(timeout=0.1, try_timeout=0), Policy(try_timeout=0.1)])
def test_silence_is_504(policy):
    assert through("/a/silent", policy=policy)[0] == 504


@pytest.mark.fast
def test_half_an_answer_is_not_passed_as_a_whole_one():
    with pytest.raises(aiohttp.ClientError):
        through("/a/half")


def test_a_loop_and_a_large_body_are_refused():
    assert through("/a", loop=True)[0] == 508
    assert through("/a", {"headers": {"Content-Length": str(MAX_BODY + 1)}})[0] == 413


def exchange(head, answer, backend_filters=None, **rule):
    """Sends bytes to the controller. Returns the heads that the backend got, and the bytes that came back."""
    got = []

    async def backend(reader, writer):
        got.append(await reader.readuntil(b"\r\n\r\n"))
        writer.write(answer)
        writer.close()

    async def run():
        table, to = IngressTable(), Backend("default/web", 80, filters=backend_filters or {})
        table.routes.rules = [Rule("r", "", Match(PREFIX, "/a"), (to,), **rule)]
        async with (
            await asyncio.start_server(backend, "127.0.0.1") as pod,
            backend_session() as session,
            RawTestServer(Forwarder(table, session).answer) as front,
        ):
            table.changed("Service", None, service())
            table.changed("EndpointSlice", None, slice_of(endpoint("127.0.0.1"), port=pod.sockets[0].getsockname()[1]))
            reader, writer = await asyncio.open_connection("127.0.0.1", front.port)
            with closing(writer):
                writer.write(head.replace(b"\r\n", b" HTTP/1.1\r\nHost: h\r\nConnection: close\r\n", 1) + b"\r\n")
                return got, await reader.read()

    return asyncio.run(run())


OK = b"HTTP/1.1 200 Fine\r\nContent-Length: 2\r\nX-Name: caf\xe9\r\n"
OK += b"Connection: a\r\nConnection: X-Hop\r\nX-Hop: 1\r\n\r\nok"


@pytest.mark.fast
@pytest.mark.parametrize("method", [b"GET", b"PUT", b"DELETE"])
@pytest.mark.parametrize("retries", [0, 1])
def test_a_request_is_repeated_only_by_the_policy(method, retries):
    got, answer = exchange(method + b" /a\r\n", b"", policy=Policy(retries=retries))
    assert (answer[9:12], len(got)) == (b"502", 1 + retries)


@pytest.mark.fast
def test_heads_pass_as_they_are():
    lines = b"X-Name: caf\xe9\r\nX-Twice: 1\r\nx-twice: 2\r\nConnection: X-Hop\r\nX-Hop: 1\r\n"
    (head,), answer = exchange(b"GET //x/../%61?q=%ff\r\n" + lines, OK)
    assert head.startswith(b"GET //x/../%61?q=%ff HTTP/1.1\r\n")
    assert b"X-Name: caf\xe9\r\nX-Twice: 1\r\nX-Twice: 2\r\nX-Forwarded-For" in head
    assert answer.startswith(b"HTTP/1.1 200 Fine\r\nContent-Length: 2\r\nX-Name: caf\xe9\r\n")
    assert [name for name in (b"X-Hop", b"Content-Type", b"Server") if name in answer] == []


@pytest.mark.fast
@pytest.mark.parametrize("path", [b"/a/../..", b"/a/%zz", b"/a/%00"])
def test_a_malformed_path_is_400(path):
    got, answer = exchange(b"GET " + path + b"\r\n", OK)
    assert (answer[9:12], got) == (b"400", [])


@pytest.mark.fast
def test_the_filters_of_a_backend_follow_those_of_the_rule():
    def adding(value):
        return {"requestHeaderModifier": {"add": [{"name": "X-A", "value": value}]}}

    own = adding("backend") | {"urlRewrite": {"path": {"replacePrefixMatch": "/b"}}}
    (head,), _ = exchange(b"GET /a/x\r\n", OK, own, filters=adding("rule"))
    assert head.startswith(b"GET /b/x ")
    assert b"X-A: rule\r\nX-A: backend\r\n" in head
    got, answer = exchange(b"GET /a?q\r\n", OK, {"requestRedirect": {"hostname": "other"}})
    assert (got, b"Location: http://other/a?q\r\n" in answer) == ([], True)
