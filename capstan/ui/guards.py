"""Keeps other web sites out. The page can start commands, and any site in the same browser can send requests to it.

There is no cookie: cookies do not know ports, so every pod that is forwarded to 127.0.0.1 would get it.
"""

import secrets
from collections.abc import Callable

from aiohttp import web
from aiohttp.typedefs import Handler

ADDRESS = "127.0.0.1"
TOKEN_HEADER = "X-Capstan-Token"
_NOTHING = "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
REPORT_POLICY = (
    f"{_NOTHING}; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; "
    "sandbox allow-scripts allow-downloads"
)
"""A report has its scripts inline; the sandbox gives it an origin of its own."""
HEADERS = {
    "Content-Security-Policy": f"{_NOTHING}; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "require-trusted-types-for 'script'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "same-origin",
    "Cache-Control": "no-store",
}


class Guards:
    """`on_used`: called with the next address, when one has been used."""

    def __init__(self, port: int, on_used: Callable[[str], None]) -> None:
        self._hosts = (f"{ADDRESS}:{port}", f"localhost:{port}")
        self._on_used = on_used
        self._token = secrets.token_urlsafe(32)
        self._code = secrets.token_urlsafe(16)

    @property
    def address(self) -> str:
        """It opens the page once: it stays in the browser's history, and `ps` shows it."""
        return f"http://{self._hosts[0]}/#{self._code}"

    def redeem(self, code: str) -> str:
        if not _same(code, self._code):
            raise web.HTTPForbidden(text="this address has been used; the terminal shows the next one")
        self._code = secrets.token_urlsafe(16)
        self._on_used(self.address)
        return self._token

    def require_token(self, token: str) -> None:
        if not _same(token, self._token):
            raise web.HTTPForbidden(text="no valid token; open the address that the terminal shows")

    @web.middleware
    async def check(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        host, origin = request.headers.get("Host"), request.headers.get("Origin")
        if host not in self._hosts:
            raise web.HTTPForbidden(text=f"Host must be {' or '.join(self._hosts)}")
        if origin != f"http://{host}" and (origin is not None or "Upgrade" in request.headers):
            raise web.HTTPForbidden(text="requests from other origins are refused")
        if request.method == "POST" and request.content_type != "application/json":
            raise web.HTTPUnsupportedMediaType(text="Content-Type must be application/json")
        return await handler(request)


async def add_headers(request: web.Request, response: web.StreamResponse) -> None:
    for name, value in HEADERS.items():
        response.headers.setdefault(name, value)


def _same(given: str, secret: str) -> bool:
    return given.isascii() and secrets.compare_digest(given, secret)
