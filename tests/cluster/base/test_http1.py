"""Requests are written as given, and a response is told from other bytes without waiting for more of them."""

import asyncio

import pytest

from cluster.base import http1


def read(data, *, ends=True):
    async def body():
        reader = asyncio.StreamReader(limit=64)
        reader.feed_data(data)
        if ends:
            reader.feed_eof()
        async with asyncio.timeout(5):
            line = await http1.read_status_line(reader)
            status = http1.status_of(line)
            return bool(line), status, await http1.read_headers(reader) if status else {}

    return asyncio.run(body())


def test_a_request_has_exactly_the_given_headers():
    request = http1.encode_request("PUT", "/a?b", [("Host", "web"), ("X", "1"), ("X", "2")], b"hi", version="1.0")
    assert request == b"PUT /a?b HTTP/1.0\r\nHost: web\r\nX: 1\r\nX: 2\r\n\r\nhi"
    assert http1.encode_single_get("web", "/") == b"GET / HTTP/1.1\r\nHost: web\r\nConnection: close\r\n\r\n"


def test_the_head_is_read_while_the_connection_stays_open():
    head = b"HTTP/1.1 302 Found\r\nLocation: http://a:1/\r\nlocation: /b\r\n\r\n"
    assert read(head, ends=False) == (True, 302, {"location": "http://a:1/"})


@pytest.mark.parametrize("data", [b"-ERR", b"HTTX", b"HTTP/1.1 ok\n", b"HTTP/1.1 2000\n", b"HTTP/" + b"1" * 99])
def test_other_bytes_are_known_at_once(data):
    assert read(data, ends=False) == (True, 0, {})


def test_a_closed_connection_differs_from_half_a_response():
    assert read(b"") == (False, 0, {})
    assert read(b"HT") == (True, 0, {})
