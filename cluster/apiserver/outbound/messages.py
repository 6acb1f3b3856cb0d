"""The requests and responses of the apiserver's own calls, and their heads in HTTP/1.1 (RFC 9112).

aiohttp's client is of no use here, since it cannot hand over a connection that has switched to any other protocol.
"""

import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

import orjson

from cluster.apiserver.outbound.backends import NO_NETWORK, Backend, CallFailed
from cluster.base import http1

Headers = Sequence[tuple[str, str]]
SWITCHING_PROTOCOLS = 101
CHUNKED, UNTIL_CLOSED = -1, -2
"""These stand for the length of a body that has none in its head."""
_TEXT = r"[^\x00-\x08\x0a-\x1f\x7f]*"
_STATUS_LINE = re.compile(rf"HTTP/1\.([01]) ([1-9][0-9][0-9])(?: {_TEXT})?")
_HEADER = re.compile(rf"([0-9A-Za-z!#$%&'*+.^_`|~-]+):({_TEXT})")
_TARGET = re.compile(r"/[^\x00-\x20\x7f]*")
_LENGTH = re.compile(r"[0-9]{1,18}")
_CHUNK_SIZE = re.compile(r"([0-9A-Fa-f]{1,15})[ \t]*(?:;.*)?")


@dataclass(frozen=True, slots=True)
class Request:
    """`target` is the path with its query. A `repeatable` request is sent again if a connection that was kept open
    turns out to be closed."""

    method: str
    target: str
    headers: Headers
    body: bytes = b""
    repeatable: bool = False


class Response(Protocol):
    """A response whose head has arrived. Its receiver has to close it."""

    status: int
    headers: Headers

    async def read(self) -> bytes:
        """Returns the next part of the body, or b"" at its end. Raises CallFailed."""

    async def write(self, data: bytes) -> None:
        """Sends bytes to a server that has switched protocols. Raises CallFailed."""

    def close(self) -> None: ...


Send = Callable[[Backend, Request], Awaitable[Response]]
"""Sends a request, and waits for as long as its caller lets it. Raises CallFailed."""


async def send_nowhere(backend: Backend, request: Request) -> Response:
    """Is the `Send` of a world that has no network but the bus."""
    raise CallFailed("unreachable", NO_NETWORK)


def header(headers: Headers, name: str) -> str:
    """Returns all values of the header with this name in small letters."""
    return ", ".join(value for key, value in headers if key.lower() == name)


def tokens(headers: Headers, name: str) -> list[str]:
    return header(headers, name).lower().replace(",", " ").split()


def encode_request(request: Request) -> bytes:
    """Raises CallFailed for a text that would end its line, such as a user's name with a newline."""
    headers = list(request.headers)
    lines = (f"{name}: {value}" for name, value in headers)
    if not _TARGET.fullmatch(request.target) or not all(map(_HEADER.fullmatch, lines)):
        raise CallFailed("malformed", "the request's path or one of its headers has a character that HTTP forbids")
    if request.body or request.method in ("POST", "PUT", "PATCH"):
        headers.append(("Content-Length", str(len(request.body))))
    return http1.encode_request(request.method, request.target, headers, request.body)


def parse_status_line(line: str) -> tuple[int, bool]:
    """Returns the status, and whether the version of HTTP keeps connections open. Raises CallFailed."""
    found = _match(_STATUS_LINE, line, "response")
    return int(found[2]), found[1] == "1"


def parse_header(line: str) -> tuple[str, str]:
    found = _match(_HEADER, line, "header")
    return found[1], found[2].strip(" \t")


def parse_chunk_size(line: str) -> int:
    return int(_match(_CHUNK_SIZE, line, "chunk")[1], 16)


def body_length(method: str, status: int, headers: Headers) -> int:
    """Returns the bytes of a response's body, or CHUNKED or UNTIL_CLOSED. Raises CallFailed."""
    if status == SWITCHING_PROTOCOLS:
        return UNTIL_CLOSED
    lengths = [int(_match(_LENGTH, v, "Content-Length")[0]) for k, v in headers if k.lower() == "content-length"]
    codings = tokens(headers, "transfer-encoding")
    if len(set(lengths)) > 1 or codings not in ([], ["chunked"]):
        raise CallFailed("malformed", "malformed HTTP response: the length of its body is ambiguous")
    if method == "HEAD" or status in (204, 304):
        return 0
    return CHUNKED if codings else lengths[0] if lengths else UNTIL_CLOSED


def _match(pattern: re.Pattern[str], text: str, what: str) -> re.Match[str]:
    if found := pattern.fullmatch(text):
        return found
    raise CallFailed("malformed", f"malformed HTTP {what} {text[:64]!a}")


async def read_beyond(response: Response, limit: int) -> bytes:
    """Returns the whole body, or a beginning of it that is longer than `limit`."""
    data = bytearray()
    while len(data) <= limit and (part := await response.read()):
        data += part
    return bytes(data)


async def read_json(response: Response, limit: int) -> Any:
    """Returns the decoded body of a success, and closes the response. Raises CallFailed."""
    try:
        if response.status != 200:
            text = (await response.read())[:300].decode(errors="replace")
            raise CallFailed("status", f"the server answered {response.status}: {' '.join(text.split())}")
        if len(data := await read_beyond(response, limit)) > limit:
            raise CallFailed("malformed", f"the response has more than {limit} bytes")
        return orjson.loads(data)
    except orjson.JSONDecodeError as error:
        raise CallFailed("malformed", f"the response is not JSON: {error}") from None
    finally:
        response.close()
