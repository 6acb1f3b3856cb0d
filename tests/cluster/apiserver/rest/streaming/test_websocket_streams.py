"""Watches and logs over a WebSocket."""

import base64
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.apiserver.rest.http_messages import HttpRequest, HttpResponse, StreamingResponse
from cluster.apiserver.rest.serialization.negotiation import JSON
from cluster.apiserver.rest.streaming import websocket
from tests.cluster.apiserver.cluster import config_map
from tests.cluster.apiserver.rest.test_handlers import Browser, browse

MAPS = "/api/v1/namespaces/default/configmaps"


def upgrade(browser: Browser, offered: str = "") -> HttpRequest:
    headers = {"upgrade": "WebSocket", "connection": "Upgrade"}
    if offered:
        headers["sec-websocket-protocol"] = offered
    return HttpRequest("GET", MAPS, {"watch": "1", "timeoutSeconds": "1"}, headers, user=browser.user)


@pytest.mark.parametrize(
    ("offered", "chosen"),
    [("", ""), ("base64.binary.k8s.io", "base64.binary.k8s.io"), ("x, binary.k8s.io", "binary.k8s.io")],
)
def test_a_watch_over_a_websocket_has_a_message_for_each_event(offered: str, chosen: str) -> None:
    async def scenario(browser: Browser) -> None:
        for name in ("one", "two"):
            await browser.raw("POST", MAPS, config_map(name))
        answer = await browser.handlers.handle(upgrade(browser, offered))
        assert isinstance(answer, StreamingResponse)
        assert answer.protocol == chosen
        found: list[str | bytes] = []
        await answer.run(
            lambda data: found.extend(websocket.stream_messages(data, answer.content_type, answer.protocol or ""))
        )
        assert all(isinstance(message, str) for message in found)
        events = [json.loads(message) for message in found]
        changes = [(event["type"], event["object"]["metadata"]["name"]) for event in events]
        assert changes[:2] == [("ADDED", "one"), ("ADDED", "two")]

    browse(scenario)


def test_an_unknown_protocol_is_rejected() -> None:
    async def scenario(browser: Browser) -> None:
        answer = await browser.handlers.handle(upgrade(browser, "v9.example"))
        assert isinstance(answer, HttpResponse)
        assert answer.status == 400
        assert b"none of the protocols v9.example is supported" in answer.body

    browse(scenario)


def test_a_watch_without_an_upgrade_is_plain_http() -> None:
    async def scenario(browser: Browser) -> None:
        answer = await browser.handlers.handle(HttpRequest("GET", MAPS, {"watch": "1"}, user=browser.user))
        assert isinstance(answer, StreamingResponse)
        assert answer.protocol is None

    browse(scenario)


@given(st.lists(st.binary(min_size=1)))
def test_log_messages_round_trip(pieces: list[bytes]) -> None:
    coded = [m for piece in pieces for m in websocket.stream_messages(piece, "text/plain", websocket.BINARY_BASE64)]
    assert b"".join(base64.b64decode(message) for message in coded) == b"".join(pieces)
    assert [m for piece in pieces for m in websocket.stream_messages(piece, "text/plain", "")] == pieces


def test_events_in_one_chunk_become_separate_messages() -> None:
    assert websocket.stream_messages(b'{"a":1}\n{"b":2}\n', JSON, websocket.BINARY_BASE64) == ['{"a":1}', '{"b":2}']
