"""Calls admission webhooks over HTTPS."""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
from pathlib import Path
from typing import Any

import aiohttp
import orjson

from cluster._base.address_plan import is_private
from cluster._kubernetes.apiserver.admission.webhooks import WebhookEndpoint
from cluster._world.proc.layout import NETNS_SOCKET
from cluster._world.proc.netns import client as netns

MAX_RESPONSE_BYTES = 3 << 20


class WebhookClient:
    """Connections are kept open between calls. On a private pod network, `container_socket` is the fork server's,
    and `own_ip` is this machine's address there."""

    def __init__(self, container_socket: str = "", own_ip: str = "") -> None:
        self._netns, self._own_ip = Path(container_socket).parent / NETNS_SOCKET, own_ip
        self._session: aiohttp.ClientSession | None = None
        self._tls_contexts: dict[bytes, ssl.SSLContext] = {}
        """By the certificates of the trusted authorities (PEM)."""

    async def call(self, endpoint: WebhookEndpoint, body: Any, seconds: float) -> Any:
        """The decoded response. ValueError with the reason if there is none, worded as Kubernetes words it."""
        url = endpoint.url
        prefix = f'failed to call webhook: Post "{url}": '
        options: dict[str, Any] = {}
        if endpoint.address[1]:
            scheme, _, rest = url.partition("://")
            path = rest.partition("/")[2]
            host, port = endpoint.address
            url = f"{scheme}://{host}:{port}/{path}"
            options = {"server_hostname": endpoint.name, "headers": {"Host": endpoint.name}}
        headers = {"Content-Type": "application/json", "Accept": "application/json", **options.pop("headers", {})}
        try:
            options |= {"ssl": self._tls_context(endpoint.ca), "headers": headers}
            return await self._post(url, orjson.dumps(body), seconds, options)
        except TimeoutError:
            raise ValueError(f"{prefix}context deadline exceeded") from None
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise ValueError(prefix + _error_text(error)) from None

    async def _post(self, url: str, data: bytes, seconds: float, options: dict[str, Any]) -> Any:
        if self._session is None or self._session.closed:
            self._session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(socket_factory=self._socket))
        async with (
            asyncio.timeout(seconds),
            self._session.post(url, data=data, allow_redirects=False, **options) as response,
        ):
            if response.status != 200:
                text = (await response.content.read(300)).decode(errors="replace")
                raise ValueError(f"the server answered {response.status}: {' '.join(text.split())}")
            parts, size = [], 0
            async for part in response.content.iter_any():
                size += len(part)
                if size > MAX_RESPONSE_BYTES:
                    raise ValueError(f"the response has more than {MAX_RESPONSE_BYTES} bytes")
                parts.append(part)
        try:
            return orjson.loads(b"".join(parts))
        except orjson.JSONDecodeError as error:
            raise ValueError(f"the response is not JSON: {error}") from None

    def _socket(self, target: aiohttp.AddrInfoType) -> socket.socket:
        family, kind, protocol, _, address = target
        if self._own_ip and is_private(address[0]):
            return netns.as_socket(netns.ask(self._netns, **netns.socket_request(self._own_ip, kind))[1])
        return socket.socket(family, kind, protocol)

    def _tls_context(self, ca: bytes) -> ssl.SSLContext:
        found = self._tls_contexts.get(ca)
        if found is None:
            try:
                found = ssl.create_default_context(cadata=ca.decode() if ca else None)
            except (ssl.SSLError, UnicodeDecodeError, ValueError):
                raise ValueError("unable to load root certificates: unable to parse bytes as PEM block") from None
            found.verify_flags &= ~ssl.VERIFY_X509_STRICT  # on since Python 3.13, and stricter than Kubernetes
            self._tls_contexts[ca] = found
        return found

    async def close(self) -> None:
        if self._session is not None:
            await self._session.close()


def _error_text(error: Exception) -> str:
    if isinstance(error, aiohttp.ClientConnectorCertificateError):
        return f"tls: failed to verify certificate: x509: {error.certificate_error}"
    if isinstance(error, aiohttp.ClientConnectorError):
        number = error.os_error.errno
        why = os.strerror(number) if number else str(error.os_error)
        return f"dial tcp {error.host}:{error.port}: connect: {why.lower()}"
    return " ".join(str(error).split()) or type(error).__name__
