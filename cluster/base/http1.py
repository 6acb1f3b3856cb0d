"""Writes HTTP/1 requests and reads the heads of responses, on a connection that the caller has opened.

aiohttp's client does not fit these callers: they connect through the cluster's data path or a pod's pipe, must tell a
peer that does not speak HTTP from one that is silent, or run where aiohttp is too slow to import.
"""

import asyncio
import re
from collections.abc import Iterable
from contextlib import suppress

_PROTOCOL = b"HTTP/"
_STATUS_LINE = re.compile(rb"HTTP/\d(?:\.\d)? +(\d{3})(?!\d)")


def encode_request(
    method: str, target: str, headers: Iterable[tuple[str, str]], body: bytes = b"", *, version: str = "1.1"
) -> bytes:
    """Returns a request with exactly these headers. The caller makes sure that no text has a line break."""
    lines = [f"{method} {target} HTTP/{version}", *(f"{name}: {value}" for name, value in headers), "", ""]
    return "\r\n".join(lines).encode(errors="surrogateescape") + body


def encode_single_get(host: str, target: str) -> bytes:
    """Returns a GET after whose response the server closes the connection."""
    return encode_request("GET", target, [("Host", host), ("Connection", "close")])


def may_be_response(data: bytes) -> bool:
    """Returns whether a response can begin with these bytes, however few have arrived."""
    return _PROTOCOL.startswith(data[: len(_PROTOCOL)])


def status_of(data: bytes) -> int:
    """Returns the status of the response that begins with these bytes, or 0 if they are not HTTP."""
    found = _STATUS_LINE.match(data)
    return int(found[1]) if found else 0


async def read_status_line(reader: asyncio.StreamReader) -> bytes:
    """Returns the first line of a response, or b"" if the peer has closed without one.

    It stops at the first byte that cannot be HTTP, since a server of another protocol may never end its line."""
    line = b""
    while line != _PROTOCOL:
        line += (byte := await reader.read(1))
        if not byte or not may_be_response(line):
            return line
    with suppress(ValueError):  # the line is longer than the reader's limit, and then counts as not HTTP
        line += await reader.readline()
    return line


async def read_headers(reader: asyncio.StreamReader) -> dict[str, str]:
    """Returns the headers after the status line, by their names in small letters. Of equal names the first counts."""
    headers: dict[str, str] = {}
    while line := (await reader.readline()).decode("latin-1").strip():
        name, _, value = line.partition(":")
        headers.setdefault(name.lower(), value.strip())
    return headers
