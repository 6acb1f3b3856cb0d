"""Listens on the kubelet's port. Until a client connects, that costs one socket and no TLS context.

The event loop of a packed kubelet has no sockets. Its connections therefore live on the pack's loop, and each request
is answered on the kubelet's own, so that a paused kubelet answers nothing and a killed one closes its port.
"""

import asyncio
import socket
import ssl
from collections.abc import Coroutine
from contextlib import suppress
from pathlib import Path
from typing import Any

from aiohttp import web

from cluster.apiserver.auth.authentication import bearer_token, user_from_certificate
from cluster.base.backoff import Backoff
from cluster.config.address_plan import is_private
from cluster.proc.layout import NETNS_SOCKET
from cluster.proc.netns.client import socket_at
from cluster.proc.pack.guest import GuestLinks
from cluster.proc.platform.endpoints import Endpoint, kubelet_endpoint
from cluster.world.host import Host
from nodes.kubelet.config import Config
from nodes.kubelet.https.access import Credentials
from nodes.kubelet.https.pages import Pages

RETRIES = Backoff(0.5, 60.0)
IDLE_SECONDS = 90.0
"""An unused connection is closed after this time, which is longer than Prometheus' default interval."""


class Listener:
    def __init__(self, host: Host, config: Config, pages: Pages) -> None:
        self._host, self._config, self._pages = host, config, pages
        self._own_loop = asyncio.get_running_loop()
        self._socket_loop = host.links.pack.loop if isinstance(host.links, GuestLinks) else self._own_loop

    async def run(self) -> None:
        """Serves for ever. A kubelet whose port is taken runs its pods all the same, and tries again."""
        if (endpoint := kubelet_endpoint(self._config.node_ip)) is None:
            return await asyncio.Future[None]()
        for delay in RETRIES.delays():
            try:
                await _on(self._socket_loop, self._listen(endpoint))
            except* OSError as errors:
                self._note_failure(str(errors.exceptions[0]))
            await asyncio.sleep(delay)

    async def _listen(self, endpoint: Endpoint) -> None:
        ip, netns = self._config.node_ip, Path(self._config.container_socket).parent / NETNS_SOCKET
        with await socket_at(netns, ip) if is_private(ip) else socket.socket() as sock:
            sock.setblocking(False)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind(endpoint)
            sock.listen()
            server = web.Server(
                self._answer, handler_cancellation=True, access_log=None, keepalive_timeout=IDLE_SECONDS
            )
            try:
                async with asyncio.TaskGroup() as handshakes:
                    while True:
                        client, _ = await self._socket_loop.sock_accept(sock)
                        handshakes.create_task(self._shake_hands(server, client))
            finally:
                for connection in server.connections:
                    if connection.transport is not None:
                        connection.transport.abort()

    async def _shake_hands(self, server: web.Server, client: socket.socket) -> None:
        # The files are read for each connection, so a renewed certificate needs no restart.
        pki, name = self._config.pki, self._host.name
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.verify_mode = ssl.CERT_OPTIONAL
        try:
            tls.load_cert_chain(f"{pki}/{name}.crt", f"{pki}/{name}.key")
            tls.load_verify_locations(f"{pki}/ca.crt")
        except OSError as error:
            client.close()
            self._note_failure(f"{pki}/{name}.crt cannot be used ({error.strerror}); `certs renew` makes a new one")
            return
        with suppress(OSError):
            await self._socket_loop.connect_accepted_socket(server, client, ssl=tls)

    async def _answer(self, request: web.BaseRequest) -> web.Response:
        credentials = Credentials(
            user_from_certificate(request.get_extra_info("peercert")), bearer_token(request.headers)
        )
        page = await _on(self._own_loop, self._pages.answer(request.method, request.path, credentials))
        return web.Response(status=page.status, body=page.body, headers={"Content-Type": page.content_type})

    def _note_failure(self, error: str) -> None:
        ip, port = kubelet_endpoint(self._config.node_ip) or ("", 0)
        self._host.note("listen-failed", {"ip": ip, "port": port, "error": error})


def _on[T](loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, T]) -> asyncio.Future[T]:
    """Runs `work` on a loop that may be another one. Cancelling the result cancels it there."""
    return asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, loop))
