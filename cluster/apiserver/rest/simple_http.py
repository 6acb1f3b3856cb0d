"""Reads and writes the simple HTTP/1.1 that nearly all requests are, at a fraction of aiohttp's cost.

Nothing is refused here. A message that is not understood completely gives None, and is then aiohttp's to read, write or
refuse (`simple_connection.py`).
"""

import re
import zlib
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from http import HTTPStatus
from itertools import chain
from urllib.parse import parse_qsl

from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.rest.http_messages import HttpRequest, HttpResponse
from cluster.apiserver.rest.serialization.negotiation import JSON

MAX_HEAD, MAX_BODY, MAX_HEADERS = 4 << 10, 64 << 10, 50
"""The limits of a simple request. The first also bounds the caches below."""
MAX_UNCOMPRESSED = 128 << 10
"""A longer answer is compressed if the client accepts that."""
_GZIP_LEVEL = 1
"""The fastest level, which kube-apiserver uses too."""
CACHE_CONTROL = "no-cache, private"

_REQUEST_LINE = re.compile(
    rb"(GET|POST|PUT|PATCH|DELETE) ((/(?!/)[\w.~%:@/+-]*)(?:\?([\w.~%:@/+=&,!*()-]+))?) HTTP/1\.1\r\n"
)
_HEADER = re.compile(r"([A-Za-z0-9-]+): ([!-~](?:[ -~]*[!-~])?)")
_FOR_AIOHTTP = frozenset(
    ("content-encoding", "expect", "proxy-connection", "sec-websocket-key1", "transfer-encoding", "upgrade")
)
_STATUS_LINES = {
    code.value: f"HTTP/1.1 {code.value} {code.phrase}" for code in HTTPStatus if 200 <= code <= 202 or code >= 400
}

Query = tuple[Mapping[str, str], Mapping[str, Sequence[str]]]
_NO_QUERY: Query = ({}, {})


def read_request(data: bytes, user: UserInfo, address: str) -> tuple[HttpRequest, int] | None:
    """Returns the request with which `data` begins, and its length. If that exceeds `data`, the body is incomplete.

    Requests share their headers and queries, which must not be changed."""
    end = data.find(b"\r\n\r\n", 0, MAX_HEAD)
    line = _REQUEST_LINE.match(data) if end > 0 else None
    if line is None:
        return None
    block = data[line.end() : end]
    has_token = b"authorization" in block.lower()  # it must not stay in the cache
    found = _read_headers.__wrapped__(block) if has_token else _read_headers(block)
    if found is None:
        return None
    method, uri, path, text = line.groups()
    query, values = read_query(text.decode()) if text else _NO_QUERY
    headers, length = found
    body = data[end + 4 : end + 4 + length]
    request = HttpRequest(method.decode(), path.decode(), query, headers, body, user, values, uri.decode(), address)
    return request, end + 4 + length


@lru_cache(maxsize=256)
def _read_headers(block: bytes) -> tuple[Mapping[str, str], int] | None:
    """Returns the headers and the length of the body. A client sends the same ones again and again."""
    lines = block.decode("latin-1").split("\r\n")
    headers = {found[1].lower(): found[2] for found in map(_HEADER.fullmatch, lines) if found}
    if len(headers) != len(lines) or len(lines) > MAX_HEADERS or not _FOR_AIOHTTP.isdisjoint(headers):
        return None
    if "host" not in headers or headers.get("connection", "keep-alive").lower() != "keep-alive":
        return None
    length = headers.get("content-length", "0")
    return (headers, int(length)) if length.isdecimal() and len(length) < 7 and int(length) <= MAX_BODY else None


def read_query(text: str) -> Query:
    """Returns the first value of each parameter, and all its values. They are shared, and must not be changed."""
    return _read_query(text) if len(text) <= MAX_HEAD else _read_query.__wrapped__(text)


@lru_cache(maxsize=256)
def _read_query(text: str) -> Query:
    values: dict[str, list[str]] = {}
    for name, value in parse_qsl(text, keep_blank_values=True):
        values.setdefault(name, []).append(value)
    return {name: several[0] for name, several in values.items()}, values


def write_response(answer: HttpResponse, date: str, server: str) -> bytes | None:
    """Returns the whole message, or None for an answer that is long or unusual."""
    body, end, status = answer.body, ending(answer), _STATUS_LINES.get(answer.status)
    length = len(body) + len(end)
    if status is None or answer.chunks is not None or length > MAX_UNCOMPRESSED:
        return None
    head = f"{status}\r\nContent-Type: {answer.content_type}\r\nCache-Control: {CACHE_CONTROL}\r\n"
    for name, value in answer.headers.items():
        if not value.isprintable():
            return None
        head += f"{name}: {value}\r\n"
    return b"".join((f"{head}Content-Length: {length}\r\nDate: {date}\r\nServer: {server}\r\n\r\n".encode(), body, end))


def body_parts(answer: HttpResponse, accepted: str) -> tuple[Mapping[str, str], Iterator[bytes]]:
    """Returns the headers and the pieces of a long answer. It is compressed if the encodings `accepted` allow that."""
    body = answer.body
    slices = (body[at : at + MAX_UNCOMPRESSED] for at in range(0, len(body), MAX_UNCOMPRESSED))
    parts = chain(slices, answer.chunks or (), (ending(answer),))
    if "gzip" not in map(str.strip, accepted.split(",")):  # as in Kubernetes, one with a weight does not count
        return answer.headers, parts
    return {**answer.headers, "Content-Encoding": "gzip"}, _compressed(parts)


def _compressed(parts: Iterator[bytes]) -> Iterator[bytes]:
    compressor = zlib.compressobj(_GZIP_LEVEL, wbits=16 + zlib.MAX_WBITS)
    yield from map(compressor.compress, parts)
    yield compressor.flush()


def ending(answer: HttpResponse) -> bytes:
    """Returns what follows the body: JSON ends with a newline."""
    return b"\n" if answer.content_type.startswith(JSON) else b""
