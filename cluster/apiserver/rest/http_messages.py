"""HTTP requests and responses of the API, without sockets; among the responses streams and sessions over WebSockets."""

from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from cluster.apiserver.audit.policy import AuditRecord
from cluster.apiserver.auth.attributes import ANONYMOUS, Attributes, UserInfo
from cluster.apiserver.rest import status as rest_status
from cluster.apiserver.rest.request_info import RequestInfo
from cluster.apiserver.rest.serialization import responses
from cluster.apiserver.rest.serialization.negotiation import JSON
from cluster.base.errors import StatusError

MAX_WARNINGS, MAX_WARNING_LENGTH = 20, 256
"""Warnings of one response, and letters of each (Kubernetes: 4,096 letters in all, then 256 each)."""
_CONTROL = {code: "?" for code in (*range(32), *range(127, 160), 0x2028, 0x2029)}


@dataclass(slots=True)
class HttpRequest:
    """`path` still percent-encoded; `query`: the first value of each parameter; names of `headers` in small letters.
    `user`: that of the client's certificate."""

    method: str
    path: str
    query: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes = b""
    user: UserInfo = ANONYMOUS
    query_values: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """All values of each parameter of the query."""
    uri: str = ""
    """The path with its query, as it came."""
    client_address: str = ""
    """The client's address."""
    request_info: RequestInfo | None = None
    """What the path names, once that is known."""
    connection: object = field(default=None, compare=False, repr=False)
    """Is the same for all requests that have come on one connection."""


@dataclass(slots=True)
class HttpResponse:
    status: int
    body: bytes
    content_type: str = JSON
    headers: Mapping[str, str] = field(default_factory=dict)
    chunks: Iterator[bytes] | None = None
    """The rest of a long body, produced while it is sent, so that other requests are served in between."""


def audit_record(http: HttpRequest, user: UserInfo, attributes: Callable[[], Attributes], version: str) -> AuditRecord:
    try:
        found = attributes()
    except StatusError:  # the request cannot be read, and is refused for it
        found = Attributes(http.method.lower(), path=http.path)
    verb, group, resource, subresource, namespace, name, _, _ = found
    record = AuditRecord(http.uri or http.path, verb, user, group, version, resource, subresource, namespace, name)
    record.agent, record.source = http.headers.get("user-agent", ""), http.client_address
    return record


def error_response(error: StatusError) -> HttpResponse:
    seconds = rest_status.retry_after(error)
    headers = {"Retry-After": str(seconds)} if seconds else {}
    return HttpResponse(
        rest_status.http_code_of(error), responses.json_bytes(rest_status.failure_status(error)), JSON, headers
    )


def failure_response(error: BaseException | None) -> HttpResponse:
    """Returns the answer to a request whose handler has a bug."""
    return error_response(StatusError("InternalError", f"the request could not be served: {type(error).__name__}"))


def warning_headers(texts: Sequence[str]) -> Mapping[str, str]:
    """The header Warning (RFC 7234). The texts may quote the client, so control characters are replaced."""
    short = [text[:MAX_WARNING_LENGTH].translate(_CONTROL) for text in texts[:MAX_WARNINGS]]
    quoted = [text.replace("\\", "\\\\").replace('"', '\\"') for text in short]
    return {"Warning": ", ".join(f'299 - "{text}"' for text in quoted)} if quoted else {}


Write = Callable[[bytes], None]


class ChannelConnection(Protocol):
    """A client whose messages belong to numbered channels."""

    async def receive(self) -> tuple[int, bytes] | None:
        """(channel, data), or None when the client has left."""

    async def send(self, channel: int, data: bytes) -> None:
        """Waits while the client reads too slowly."""


class ByteConnection(Protocol):
    """A client that sends and receives plain bytes."""

    async def receive(self) -> bytes | None:
        """Some bytes, or None when the client has left."""

    async def send(self, data: bytes) -> None:
        """Waits while the client reads too slowly."""


@dataclass(frozen=True, slots=True)
class StreamingResponse:
    """A response that goes on: `run(write)` until it is over. `protocol`: of the WebSocket whose messages it is, "" for
    one without a protocol; None for the body of an HTTP response."""

    content_type: str
    run: Callable[[Write], Awaitable[None]]
    protocol: str | None = None


@dataclass(frozen=True, slots=True)
class ChannelSession:
    """A session over a WebSocket: `run(client)` until it is over."""

    protocol: str
    run: Callable[[ChannelConnection], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class ByteTunnel:
    """A session of plain bytes over a WebSocket: message boundaries have no meaning."""

    protocol: str
    run: Callable[[ByteConnection], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class ForwardedResponse:
    """Another server's response. `run(client)` sends its body, or with the status 101 copies bytes both ways. It raises
    CallFailed or TimeoutError if the body breaks off."""

    status: int
    headers: Sequence[tuple[str, str]]
    run: Callable[[ByteConnection], Awaitable[None]]


HttpAnswer = HttpResponse | StreamingResponse | ChannelSession | ByteTunnel | ForwardedResponse
