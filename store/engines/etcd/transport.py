"""Connections to etcd's members, authentication, and the partitions of the cluster's network.

Each member has one connection, opened when it is needed. Requests are not retried here, except that one refused for an
expired token is repeated with a new token. During a partition, connections to members on the other side are closed and
no new ones are opened.
"""

import asyncio
import socket
import ssl
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from cluster.base.documents import encoding
from cluster.base.errors import UsageError
from cluster.base.http2 import Header, header_block
from cluster.config.spec import Etcd
from cluster.world.host import Links
from store.engines.etcd import messages
from store.engines.etcd.channel import Channel, Duplex, dial
from store.engines.etcd.endpoints import Endpoint, endpoints
from store.engines.etcd.errors import PRECONDITION, UNAVAILABLE, RpcError, needs_new_token

DIAL = 1.0
"""Seconds for connecting, the TLS handshake and the first HTTP/2 frames."""


def tls_context(config: Etcd) -> ssl.SSLContext:
    """TLS settings from the certificate files. UsageError names an unusable file."""
    place = "--etcd-cacert"
    try:
        context = ssl.create_default_context(cafile=config.cacert or None)
        if config.cert:
            place = "--etcd-cert"
            context.load_cert_chain(config.cert, config.key or None)
    except (OSError, ssl.SSLError) as error:
        named = config.cacert if place == "--etcd-cacert" else f"{config.cert} and {config.key or 'no key'}"
        raise UsageError(f"{named}: {error}", place=place, remedy="a PEM file that can be read") from None
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # on since Python 3.13, and stricter than etcdctl
    context.set_alpn_protocols(["h2"])
    return context


def password_of(config: Etcd) -> str:
    """The first line of the password file. UsageError if it is missing or empty."""
    if not config.user:
        return ""
    try:
        lines = encoding.decode(Path(config.password_file).read_bytes(), config.password_file).splitlines()
    except OSError as error:
        raise UsageError(str(error), place="--etcd-password-file", remedy="a file with the password in it") from None
    if not lines or not lines[0]:
        raise UsageError("is empty", place=f"--etcd-password-file {config.password_file}")
    return lines[0]


def request_headers(endpoint: Endpoint, method: str, *more: Header) -> bytes:
    """The encoded headers of a gRPC call."""
    headers = (
        (b":method", b"POST"),
        (b":scheme", b"https" if endpoint.tls else b"http"),
        (b":path", method.encode()),
        (b":authority", endpoint.authority.encode()),
        (b"content-type", b"application/grpc"),
        (b"te", b"trailers"),
        (b"user-agent", b"capstan"),
    )
    return header_block((*headers, *more))


class Transport:
    """`links`: the network links of the host, for partitions."""

    def __init__(self, config: Etcd, links: Links) -> None:
        loop = asyncio.get_running_loop()
        if type(loop).create_connection is asyncio.AbstractEventLoop.create_connection:
            raise UsageError(
                "engine etcd needs TCP connections to servers outside of the cluster; the simulator has none",
                place="cluster.engine",
                remedy="`up --store etcd` with real processes, or engine raft in the simulator",
            )
        self.endpoints: Sequence[Endpoint] = endpoints(config.endpoints)
        self._connect: Callable[[str, int], Awaitable[socket.socket | None]] | None = None
        if config.hosted:
            self.endpoints = [replace(each, name=f"store-{i}") for i, each in enumerate(self.endpoints)]
            self._connect = getattr(links, "_connect", None)  # over the data path, where all network faults reach it
        self._tls = tls_context(config) if self.endpoints[0].tls else None
        self._user, self._password = config.user, password_of(config)
        self._links = links
        self._channels: dict[int, Channel] = {}
        self._dialling: dict[int, asyncio.Task[Channel]] = {}
        self._blocks: dict[tuple[int, str, bool], bytes] = {}
        self._token = b""
        self._anonymous = not config.user
        """No user is configured, or etcd has authentication disabled."""
        self._authentication: asyncio.Task[None] | None = None
        links.on_change(self._links_changed)

    async def unary(
        self, at: int, method: str, message: bytes, timeout: float, *, require_leader: bool = False
    ) -> bytes:
        """Send a request to member `at`, and return the response. RpcError. `require_leader`: the member refuses the
        request if it has no leader."""

        async def call(left: float) -> bytes:
            channel = await self._channel(at, left)
            block = self._block(at, method, require_leader) + _deadline(left)
            return await channel.unary(block, message, left)

        return await self._with_token(at, timeout, call)

    async def duplex(
        self, at: int, method: str, message: bytes, timeout: float, *, require_leader: bool = False
    ) -> Duplex:
        """Open a stream to member `at`. `timeout` is for opening it."""

        async def call(left: float) -> Duplex:
            channel = await self._channel(at, left)
            return channel.duplex(self._block(at, method, require_leader), message)

        if not self._anonymous and not self._token:
            await self._sign_in(at, timeout)
        return await call(timeout)

    @property
    def signed_in(self) -> bool:
        """Whether requests carry a token."""
        return bool(self._token) or not self._anonymous

    def forget_token(self) -> None:
        """After the token was refused: the next request gets a new one."""
        self._set_token(b"")

    def close(self) -> None:
        """Close all connections, and cancel those being opened."""
        for task in self._dialling.values():
            task.cancel()
        for channel in self._channels.values():
            channel.abort(RpcError(UNAVAILABLE, "the client was closed"))
        self._channels.clear()

    # ── connections ──────────────────────────────────────────────────────────────────────────────────────────

    async def _channel(self, at: int, timeout: float) -> Channel:
        channel = self._channels.get(at)
        if channel is not None and channel.usable:
            return channel
        self._check_partition(at)
        task = self._dialling.get(at)
        if task is None:
            task = self._dialling[at] = asyncio.create_task(self._dial(at))
            task.add_done_callback(lambda done: self._dial_finished(at, done))
        try:
            async with asyncio.timeout(timeout):
                return await asyncio.shield(task)
        except TimeoutError:
            raise RpcError(UNAVAILABLE, f"{self.endpoints[at].url} cannot be reached", maybe_applied=False) from None

    async def _dial(self, at: int) -> Channel:
        channel = await dial(self.endpoints[at], self._tls, DIAL, self._connect)
        self._channels[at] = channel
        self._close_if_partitioned(at)  # a partition may have begun meanwhile
        return channel

    def _dial_finished(self, at: int, done: asyncio.Task[Channel]) -> None:
        del self._dialling[at]
        _mark_retrieved(done)

    def _is_partitioned(self, at: int) -> bool:
        machine = self.endpoints[at].machine
        return bool(machine) and not self._links.connected(machine)

    def _check_partition(self, at: int) -> None:
        if self._is_partitioned(at):
            endpoint = self.endpoints[at]
            raise RpcError(UNAVAILABLE, f"a partition separates this host from {endpoint.machine}", maybe_applied=False)

    def _close_if_partitioned(self, at: int) -> None:
        if self._is_partitioned(at):
            machine = self.endpoints[at].machine
            self._channels.pop(at).abort(RpcError(UNAVAILABLE, f"a partition separates this host from {machine}"))

    def _links_changed(self) -> None:
        for at in list(self._channels):
            self._close_if_partitioned(at)

    # ── headers ──────────────────────────────────────────────────────────────────────────────────────────────

    def _block(self, at: int, method: str, require_leader: bool) -> bytes:
        block = self._blocks.get((at, method, require_leader))
        if block is None:
            more = [(b"hasleader", b"true")] if require_leader else []
            if self._token and method != messages.AUTHENTICATE:
                more.append((b"token", self._token))
            block = self._blocks[at, method, require_leader] = request_headers(self.endpoints[at], method, *more)
        return block

    # ── authentication ───────────────────────────────────────────────────────────────────────────────────────

    async def _with_token(self, at: int, timeout: float, call: Callable[[float], Awaitable[bytes]]) -> bytes:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + timeout
        if not self._anonymous and not self._token:
            await self._sign_in(at, timeout)
        used = self._token
        try:
            return await call(deadline - loop.time())
        except RpcError as failure:
            if not self._user or not needs_new_token(failure):
                raise
            self._anonymous = False  # authentication was enabled meanwhile
        if self._token == used:  # no other request has got a new one meanwhile
            self._set_token(b"")
            await self._sign_in(at, deadline - loop.time())
        return await call(deadline - loop.time())

    async def _sign_in(self, at: int, timeout: float) -> None:
        if self._authentication is None or self._authentication.done():
            self._authentication = asyncio.create_task(self._authenticate(at, timeout))
            self._authentication.add_done_callback(_mark_retrieved)
        await asyncio.shield(self._authentication)

    async def _authenticate(self, at: int, timeout: float) -> None:
        channel = await self._channel(at, timeout)
        message = messages.authenticate_request(self._user, self._password)
        try:
            answer = await channel.unary(self._block(at, messages.AUTHENTICATE, False), message, timeout)
        except RpcError as failure:
            if failure.code == PRECONDITION and "authentication is not enabled" in failure.message:
                self._anonymous = True
                return
            failure.maybe_applied = False  # the actual request was not sent
            raise
        self._set_token(messages.token_of(answer))

    def _set_token(self, token: bytes) -> None:
        self._token = token
        self._blocks.clear()


def _mark_retrieved(task: asyncio.Task[Any]) -> None:
    """Retrieve the exception, so that asyncio does not log it when all waiting callers were cancelled."""
    if not task.cancelled():
        task.exception()


def _deadline(seconds: float) -> bytes:
    """The header with gRPC's timeout, so that the server stops working when the client does."""
    return header_block(((b"grpc-timeout", b"%dm" % max(1, round(seconds * 1000))),))
