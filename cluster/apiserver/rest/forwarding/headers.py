"""Says which headers of a forwarded request and of its response pass, and which are added."""

from collections.abc import Mapping

from cluster.apiserver.outbound.messages import SWITCHING_PROTOCOLS, Headers, header, tokens

_HOP_BY_HOP = ("connection", "keep-alive", "proxy-authenticate", "proxy-authorization", "proxy-connection", "te",
               "trailer", "transfer-encoding", "upgrade")  # fmt: skip
_FOR_THE_APISERVER = ("authorization", "content-length", "expect", "x-forwarded-for", "x-forwarded-uri", "audit-id")
_IDENTITIES = ("impersonate-", "x-remote-")
_DECODED = ("gzip", "deflate", "br", "zstd")
"""aiohttp has undone these encodings of a request's body."""


def request_headers(received: Mapping[str, str], client_address: str) -> list[tuple[str, str]]:
    """Returns the headers for the server, without the client's credentials and the identities that it claims."""
    given = list(received.items())
    dropped = {*_HOP_BY_HOP, *_FOR_THE_APISERVER, *tokens(given, "connection")}
    if received.get("content-encoding", "").lower() in _DECODED:
        dropped.add("content-encoding")
    kept = [(name.title(), value) for name, value in given if name not in dropped and not name.startswith(_IDENTITIES)]
    if way := ", ".join(filter(None, (received.get("x-forwarded-for"), client_address))):
        kept.append(("X-Forwarded-For", way))
    return [*kept, *_upgrade(given)]


def response_headers(status: int, given: Headers) -> list[tuple[str, str]]:
    """Returns the headers for the client. Those of CORS would let a pod open the apiserver's origin to other sites."""
    dropped, switches = {*_HOP_BY_HOP, *tokens(given, "connection"), "audit-id"}, status == SWITCHING_PROTOCOLS
    if switches or header(given, "transfer-encoding"):
        dropped.add("content-length")
    kept = [(k, v) for k, v in given if k.lower() not in dropped and not k.lower().startswith("access-control-allow-")]
    return [*kept, *_upgrade(given)] if switches else kept


def _upgrade(headers: Headers) -> Headers:
    protocol = header(headers, "upgrade") if "upgrade" in tokens(headers, "connection") else ""
    return (("Connection", "Upgrade"), ("Upgrade", protocol)) if protocol else ()
