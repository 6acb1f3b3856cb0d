"""Serves requests of HTTP that come over the bus. That is how kubectl reaches an apiserver in the simulator.

A request opens a stream, whose first item is the head of the answer: {form, status, type, headers, protocol}. All
further items are [channel, bytes]. What the client of a session sends comes in messages of the kind `HTTP_INPUT`.
"""

import asyncio
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.config import HTTP_INPUT
from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http_messages import (
    ByteTunnel,
    ChannelSession,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    StreamingResponse,
)
from cluster.apiserver.rest.request_info import ResourceInfo
from cluster.apiserver.rest.request_metrics import InstrumentedHandlers, RequestMetrics, metrics_renderer
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Sender
from cluster.world.host import Envelope

if TYPE_CHECKING:
    from cluster.apiserver.component import Apiserver

RESPONSE, STREAM, CHANNELS, TUNNEL = "response", "stream", "channels", "tunnel"
"""The forms of an answer."""
_ITEM_BYTES = 4 << 20
_FIELDS = ("method", "path", "query", "query_values", "headers", "body", "uri")


def request_body(http: HttpRequest) -> dict[str, Any]:
    return {**{name: getattr(http, name) for name in _FIELDS}, "user": [http.user.name, http.user.groups]}


def _request_in(body: Mapping[str, Any]) -> HttpRequest:
    user = UserInfo(body["user"][0], tuple(body["user"][1]))
    return HttpRequest(**{name: body[name] for name in _FIELDS}, user=user)


class _Session:
    """The client of a session with channels."""

    def __init__(self, sender: Sender) -> None:
        self.received: asyncio.Queue[tuple[int, bytes] | None] = asyncio.Queue()
        self._sender = sender

    async def receive(self) -> tuple[int, bytes] | None:
        return await self.received.get()

    async def send(self, channel: int, data: bytes) -> None:
        self._sender.send((channel, data))


class _Tunnel:
    """The client of a session of plain bytes."""

    def __init__(self, session: _Session) -> None:
        self._session = session

    async def receive(self) -> bytes | None:
        message = await self._session.receive()
        return None if message is None else message[1]

    async def send(self, data: bytes) -> None:
        await self._session.send(0, data)


class HttpOverBus:
    def __init__(self, server: Apiserver) -> None:
        self._server = server
        handlers, metrics = Handlers(server, f"{server.config.advertise}:6443"), RequestMetrics()
        handlers.nonresource.metrics = metrics_renderer(metrics, server.cache, server.broadcaster)
        self._handlers = InstrumentedHandlers(handlers, metrics)
        self._sessions: dict[tuple[str, int], _Session] = {}
        server.rpc.serve_cast(HTTP_INPUT, self._take_input)

    async def serve(self, request: Request, sender: Sender) -> None:
        """A request that is `balanced` is refused while this apiserver is out of rotation."""
        rotation, is_balanced = self._server.rotation, bool(request.body.get("balanced"))
        if is_balanced:
            rotation.admit()
        http = _request_in(request.body)
        answer = await self._handlers.handle(http)
        sender.send(_head(answer, http) | self._evicted(http))
        send_body = partial(self._send_body, answer, sender)
        if is_balanced and not isinstance(answer, HttpResponse):
            await rotation.serve_stream(send_body)
        else:
            await send_body()

    def _evicted(self, http: HttpRequest) -> dict[str, Any]:
        """The answer to an eviction says nothing of its pod."""
        info = http.request_info
        if not isinstance(info, ResourceInfo) or info.subresource != "eviction":
            return {}
        pod = self._server.cache.get("Pod", f"{info.namespace}/{info.name}")
        if pod is None:
            return {}
        return {"evicted": {"metadata": pod.obj["metadata"], "spec": {"nodeName": pod.obj["spec"].get("nodeName")}}}

    async def _send_body(self, answer: HttpAnswer, sender: Sender) -> None:
        def write(data: bytes) -> None:
            for at in range(0, len(data), _ITEM_BYTES):
                sender.send((0, data[at : at + _ITEM_BYTES]))

        if isinstance(answer, HttpResponse):
            write(b"".join([answer.body, *(answer.chunks or ())]))
        elif isinstance(answer, StreamingResponse):
            await answer.run(write)
        else:
            session = self._sessions[sender.to, sender.id] = _Session(sender)
            try:
                await (answer.run(session) if isinstance(answer, ChannelSession) else answer.run(_Tunnel(session)))
            finally:
                del self._sessions[sender.to, sender.id]

    def _take_input(self, envelope: Envelope) -> None:
        stream, message = envelope.body
        if session := self._sessions.get((envelope.src, stream)):
            session.received.put_nowait(message and (message[0], message[1]))


def _head(answer: HttpAnswer, http: HttpRequest) -> dict[str, Any]:
    if isinstance(answer, StreamingResponse):
        return {"form": STREAM, "type": answer.content_type, "protocol": answer.protocol}
    if isinstance(answer, ChannelSession | ByteTunnel):
        return {"form": CHANNELS if isinstance(answer, ChannelSession) else TUNNEL, "protocol": answer.protocol}
    if not isinstance(answer, HttpResponse):
        raise StatusError("InternalError", "a simulated apiserver forwards no request")
    head = {"form": RESPONSE, "status": answer.status, "type": answer.content_type, "headers": answer.headers}
    if isinstance(info := http.request_info, ResourceInfo):
        head["resource"] = [info.kind.key, info.namespace, info.name, info.subresource]
    return head
