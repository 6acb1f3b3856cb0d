"""What the clients of an `http` workload ask for, and which answers count."""

import errno
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Protocol

from capstan.scenario.workloads.http_options import expected_statuses, guessed
from capstan.scenario.workloads.tcp_options import TcpRequest
from cluster.base import http1
from cluster.base.errors import StatusError

REFUSED, RESET, INCOMPLETE, NOT_HTTP = "connection refused", "connection reset", "incomplete answer", "not HTTP"
"""Causes of failed requests, as `Operation.error` has them."""
CLOSED, NO_ROUTE = "connection closed without an answer", "no route to host"
NOT_TLS, NOT_GRPC = "no TLS handshake", "not gRPC"
OUR_LIMITS = (errno.EMFILE, errno.ENFILE, errno.EADDRNOTAVAIL, errno.ENOBUFS)
"""Errors that say that the client has run out of sockets. They end the run, as they are not the service's failures."""


def failure(cause: str, reason: str = "StreamBroken", *, definite: bool = False) -> StatusError:
    """Returns the error of a request. `definite`: it was refused, or its whole answer was not the expected one."""
    kind = {"failure": "connection"} if cause in (REFUSED, RESET, CLOSED, NO_ROUTE) else {}
    return StatusError(reason, cause, {"seen": cause, **kind}, definite=definite)


def wrong_answer(status: int, reason: str, *, lacks_text: bool = False) -> StatusError:
    """Returns the error of a request whose whole answer had another status than expected, or lacked the text."""
    cause = f"HTTP {status}{' without the expected text' if lacks_text else ''}"
    details = {"seen": cause, "failure": "text" if lacks_text else "status", "status": status}
    return StatusError(reason, cause, details, definite=True)


def timed_out(seconds: float) -> StatusError:
    return failure(f"no answer within {seconds:g} s", "Timeout")


def refused() -> StatusError:
    return failure(REFUSED, "ServiceUnavailable", definite=True)


@contextmanager
def as_failures() -> Iterator[None]:
    """Turns the errors of a connection into the failures of its request."""
    try:
        yield
    except ConnectionRefusedError:
        raise refused() from None
    except OSError as error:
        if error.errno in OUR_LIMITS:
            raise
        raise failure(RESET if isinstance(error, ConnectionError) else error.strerror or RESET) from None


@contextmanager
def while_connecting() -> Iterator[None]:
    """Does the same before anything is sent. An address that no pod has any more then fails a request for certain."""
    with as_failures():
        try:
            yield
        except OSError as error:
            if error.errno != errno.EHOSTUNREACH:
                raise
            raise failure(NO_ROUTE, "ServiceUnavailable", definite=True) from None


@dataclass(frozen=True, slots=True)
class HttpRequest:
    """The request of a workload. `statuses` and `text` are what an answer has to have."""

    method: str
    path: str
    headers: Mapping[str, Any]
    body: bytes
    statuses: frozenset[int]
    text: bytes
    is_plain: bool = True
    """Whether the answer of a stock web server is known without running it."""
    has_tls: bool = False
    keeps_alive: bool = False
    grpc_service: str | None = None
    """The name whose health gRPC's check asks for, which is "" for the whole server. None means HTTP/1."""

    @property
    def page(self) -> str:
        """The path for a note in the journal, which is never masked. It lacks the query, where a token may stand."""
        return self.path.partition("?")[0]

    @classmethod
    def of(cls, options: Mapping[str, Any], secret_headers: Mapping[str, str] | None = None) -> HttpRequest:
        headers = {**(options.get("headers") or {}), **(secret_headers or {})}
        if options.get("host"):
            headers["Host"] = options["host"]
        body, text = (str(options.get(name, "")).encode() for name in ("body", "text"))
        statuses = expected_statuses(options.get("status") or ())
        method, path = options.get("method", "GET"), options.get("path", "/")
        grpc_service = options.get("grpcService", "") if options.get("grpc") else None
        ways = bool(options.get("tls")), bool(options.get("keepAlive")), grpc_service
        return cls(method, path, headers, body, statuses, text, not guessed(options), *ways)

    @property
    def host(self) -> str:
        return next((str(value) for name, value in self.headers.items() if name.lower() == "host"), "")

    def encode(self, address: str) -> bytes:
        """Returns the request as it is sent. It names `address` as its host unless it has a header for that."""
        headers = {"host": address, "connection": "keep-alive" if self.keeps_alive else "close"}
        if self.body or self.method in ("POST", "PUT", "PATCH"):
            headers["content-length"] = str(len(self.body))
        headers |= {name.lower(): str(value) for name, value in self.headers.items()}
        titled = [(name.title(), value) for name, value in headers.items()]
        return http1.encode_request(self.method, self.path, titled, self.body)


@dataclass(frozen=True, slots=True)
class HttpAnswer:
    """An answer that has arrived whole. `has_text`: its body contains the expected text. `guessed_by` names a built-in
    image that has answered where the real one would not. `member` is the answering pod's cluster in a federation."""

    status: int
    has_text: bool = True
    guessed_by: str = ""
    member: str = ""


class Network(Protocol):
    """Carries requests in one world."""

    async def exchange(
        self, site: str, address: tuple[str, int], request: HttpRequest, keeper: str = "", client: str = ""
    ) -> HttpAnswer:
        """Sends a request from the machine `site`. Raises a `failure` if no whole answer comes. The caller limits the
        time. The connection is a new one, unless `keeper` names a client that has kept its last.

        Without a site, a cut knows the sender by the name `client`."""

    def hang_up(self, keeper: str) -> None:
        """Closes the connection that this client has kept, if it has one."""

    async def reach(self, site: str, address: tuple[str, int], request: TcpRequest, client: str = "") -> str:
        """Does the same for a request of `tcp`, and returns the member of a federation whose pod has answered."""

    async def probe(self, site: str, address: tuple[str, int]) -> None:
        """Opens a connection and closes it without a request. Raises OSError if that fails."""
