"""Turns a stream's headers and body into an `HttpRequest`, and the head of an answer into a header block."""

import re
import zlib
from collections.abc import Iterable, Sequence
from functools import lru_cache

from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.http2.header_decoder import MALFORMED, Field
from cluster.apiserver.rest.http_messages import HttpRequest
from cluster.apiserver.rest.serialization import bodies
from cluster.apiserver.rest.simple_http import CACHE_CONTROL, read_query
from cluster.base.errors import StatusError
from cluster.base.http2 import header_block

_METHOD = re.compile(r"[A-Z-]{1,32}")
_URI = re.compile(r"(/[^\s?#]*)(?:\?([^\s#]*))?")
_ZLIB_OR_GZIP = 32 + zlib.MAX_WBITS


def read_request(fields: Sequence[Field], body: bytes, user: UserInfo, address: str) -> HttpRequest:
    """Raises BadRequest for a malformed request. None of those may pass, since the proxy writes it anew as HTTP/1.1."""
    bodies.check_size(len(body))
    headers = headers_of(fields)
    method, uri = headers.pop(":method", ""), _URI.fullmatch(headers.pop(":path", ""))
    if not (_METHOD.fullmatch(method) and uri and headers.pop(":scheme", "")):
        raise bad_request("this is not valid HTTP: a request needs a method, a scheme and a path")
    if authority := headers.pop(":authority", ""):
        headers["host"] = authority
    if MALFORMED in headers or any([name[0] == ":" for name in headers]):
        raise bad_request("this is not valid HTTP: the name or the value of a header is not allowed")
    if "content-length" in headers and headers["content-length"] != str(len(body)):
        raise bad_request("this is not valid HTTP: the body differs from its Content-Length")
    if body and (encoding := headers.pop("content-encoding", "identity").lower()) != "identity":
        body = _decompressed(body, encoding)
    query, values = read_query(uri[2] or "")
    return HttpRequest(method, uri[1], query, headers, body, user, values, uri[0], address)


def headers_of(fields: Sequence[Field]) -> dict[str, str]:
    """Returns the headers as HTTP/1.1 has them, with one line for each name."""
    headers = {name: value for name, value, _ in fields}
    if len(headers) == len(fields):
        return headers
    values: dict[str, list[str]] = {}
    for name, value, _ in fields:
        values.setdefault(MALFORMED if name.startswith(":") and name in values else name, []).append(value)
    return {name: ("; " if name == "cookie" else ", ").join(several) for name, several in values.items()}


def _decompressed(body: bytes, encoding: str) -> bytes:
    if encoding not in ("gzip", "deflate"):
        raise StatusError("UnsupportedMediaType", f"a body cannot have the encoding {encoding[:32]!r}; use gzip")
    decompressor = zlib.decompressobj(_ZLIB_OR_GZIP)
    try:
        plain = decompressor.decompress(body, bodies.MAX_BODY_BYTES + 1)
    except zlib.error as error:
        raise bad_request(f"the body cannot be read: {error}") from None
    bodies.check_size(len(plain))
    if not decompressor.eof:
        raise bad_request("the body cannot be read: it is cut short")
    return plain


@lru_cache(maxsize=64)
def usual_head(status: int, content_type: str, date: str) -> bytes:
    """Returns the beginning of the header block of the apiserver's own answers."""
    usual = {"content-type": content_type, "cache-control": CACHE_CONTROL, "date": date}
    return head(status, usual.items())


def head(status: int, headers: Iterable[tuple[str, str]]) -> bytes:
    return header_block([(b":status", b"%d" % status)]) + further_headers(headers)


def further_headers(headers: Iterable[tuple[str, str]]) -> bytes:
    return header_block([(name.lower().encode(), value.encode("utf-8", "surrogateescape")) for name, value in headers])
