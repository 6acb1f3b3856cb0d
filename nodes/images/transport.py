"""HTTP as a pull needs it: TLS, redirects that carry no login to another host, and further attempts."""

import ipaddress
import ssl
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from http.client import HTTPException, HTTPResponse
from typing import cast
from urllib.parse import urljoin, urlsplit
from urllib.request import Request

from nodes.images.streams import BadImage

Origin = tuple[str, str, int]
"""A scheme, a host and a port."""
TIMEOUT = 30.0
"""Seconds for which a registry may be silent."""
MAX_REDIRECTS, ATTEMPTS = 8, 5
FIRST_PAUSE, PATIENCE = 0.5, 60.0
"""Seconds before the second attempt, and of all pauses of one request. A node's other pulls wait meanwhile."""
_PLAIN = "if you trust the network, use `image pull --plain-http`"


class Interrupted(BadImage):
    """A request has failed, and another attempt may succeed. `wait` is the pause that the server asks for."""

    def __init__(self, message: str, remedy: str, wait: float = 0.0) -> None:
        super().__init__(message, remedy)
        self.wait = wait


class NoTls(BadImage):
    """The registry does not speak TLS."""


class Attempts:
    """The attempts that one request may make. The pause between them doubles."""

    def __init__(self) -> None:
        self._failures, self._waited = 0, 0.0

    def run[T](self, attempt: Callable[[], T]) -> T:
        while True:
            try:
                return attempt()
            except Interrupted as error:
                pause = max(error.wait, FIRST_PAUSE * 2**self._failures)
                self._failures += 1
                self._waited += pause
                if self._failures >= ATTEMPTS or self._waited > PATIENCE:
                    raise
                time.sleep(pause)


def origin_of(url: str) -> Origin:
    parts = urlsplit(url)
    return parts.scheme, parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80)


def is_loopback(url: str) -> bool:
    host = urlsplit(url).hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


class Transport:
    """Sends requests to the registry `host`, and to the servers that it points to. Methods raise BadImage."""

    def __init__(self, host: str, *, plain_http: bool) -> None:
        self._host, self._plain_http = host, plain_http
        self._has_answered = False

    def may_be_plain(self, url: str) -> bool:
        return self._plain_http or (is_loopback(url) and is_loopback(f"//{self._host}"))

    def follow(self, url: str, request_for: Callable[[str], Request]) -> HTTPResponse:
        """Follows redirects. Each request is made anew for its URL, so that no header or body travels along."""
        for _ in range(MAX_REDIRECTS + 1):
            scheme, server = urlsplit(url)[:2]
            if scheme not in ("http", "https") or not server:
                raise BadImage(f"{self._host} points to {url[:100]!r}, which is no HTTP address")
            if scheme == "http" and not self.may_be_plain(url):
                raise BadImage(f"{self._host} points to http://{server}, which is not encrypted", _PLAIN)
            response = self._send(request_for(url))
            if response.status not in (301, 302, 303, 307, 308):
                return response
            response.close()
            if not (location := response.getheader("Location")):
                raise BadImage(f"{server} answers with a redirect that has no Location")
            url = urljoin(url, location)
        raise BadImage(f"{self._host} redirects more than {MAX_REDIRECTS} times")

    def _send(self, request: Request) -> HTTPResponse:
        server = request.host
        request.add_header("User-Agent", "capstan")
        opener = urllib.request.OpenerDirector()  # it neither follows redirects nor raises for a status
        opener.add_handler(urllib.request.ProxyHandler({} if is_loopback(request.full_url) else None))
        opener.add_handler(urllib.request.HTTPHandler())
        if request.type == "https":
            opener.add_handler(urllib.request.HTTPSHandler(context=_tls_context()))
        try:
            response = cast(HTTPResponse, opener.open(request, timeout=TIMEOUT))
        except (OSError, HTTPException, ValueError) as error:
            raise self._failure(server, error.reason if isinstance(error, urllib.error.URLError) else error) from None
        self._has_answered = True
        return response

    def _failure(self, server: str, cause: object) -> BadImage:
        if isinstance(cause, ssl.SSLCertVerificationError):
            remedy = "name its authority's certificate in SSL_CERT_FILE"
            return BadImage(f"{server} is not trusted: {cause.verify_message}", remedy)
        if isinstance(cause, ssl.SSLError) and not self._has_answered:
            return NoTls(f"{server} does not speak TLS", _PLAIN)
        # A mistyped name, or a machine without a network, is reported at once.
        kind = Interrupted if self._has_answered or isinstance(cause, ConnectionResetError) else BadImage
        return kind(f"cannot reach {server}: {cause}", "check the name and the network")


def _tls_context() -> ssl.SSLContext:
    context = ssl.create_default_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # on since Python 3.13, and stricter than Docker
    return context
