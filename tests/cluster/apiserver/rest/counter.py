"""An apiserver of a test's own, in the sim, with what the test wants: a caller of webhooks, an audit log, few seats."""

import asyncio
import json
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from cluster.apiserver import component
from cluster.apiserver.admission.controller import WebhookCaller
from cluster.apiserver.audit.log import FILE, FLUSH
from cluster.apiserver.auth.attributes import AUTHENTICATED, GroupAuthorizer, PolicyRule, UserInfo
from cluster.apiserver.component import Apiserver
from cluster.apiserver.flowcontrol import FlowController
from cluster.apiserver.rest.handlers import Handlers
from cluster.apiserver.rest.http_messages import HttpRequest, HttpResponse, StreamingResponse
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.sim import SimWorld
from cluster.world.host import Host
from tests.cluster.apiserver.real import Real, on_real_store

Object = dict[str, Any]
ADMIN = UserInfo("kubernetes-admin", ("system:masters", AUTHENTICATED))
EVERYTHING = GroupAuthorizer("", (PolicyRule(("*",), ("*",), ("*",)), PolicyRule(("*",), paths=("*",))))


@dataclass
class Counter:
    """`client`: over the bus, to the same apiserver."""

    server: Apiserver
    handlers: Handlers
    client: Client
    host: Host
    world: SimWorld

    async def ask(self, method: str, path: str, body: Any = None, who: UserInfo = ADMIN, **query: str) -> HttpResponse:
        data = b"" if body is None else json.dumps(body).encode()
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        http = HttpRequest(method, path, query, {"content-type": kind, "user-agent": "test/1"}, data, who)
        answer = await self.handlers.handle(http)
        assert isinstance(answer, HttpResponse), answer
        return answer

    async def said(self, method: str, path: str, body: Any = None, who: UserInfo = ADMIN, **query: str) -> Object:
        found: Object = json.loads((await self.ask(method, path, body, who, **query)).body)
        return found

    async def watch(self, path: str, who: UserInfo) -> StreamingResponse | HttpResponse:
        answer = await self.handlers.handle(HttpRequest("GET", path, {"watch": "1"}, user=who))
        assert isinstance(answer, StreamingResponse | HttpResponse)
        return answer

    async def lines(self) -> list[Object]:
        """The audit log, once what waits has been written."""
        await asyncio.sleep(2 * FLUSH)
        return [json.loads(line) for line in self.host.disk.read(FILE).splitlines()]


def standing(
    story: Callable[[Counter], Awaitable[None]],
    *,
    caller: WebhookCaller | None = None,
    audit: Object | None = None,
    fairness: FlowController | None = None,
) -> None:
    async def whole(real: Real) -> None:
        host = await real.world.join("apiserver-9", "master-0")
        settings = component.Config(store=real.stores, prefer=real.stores[0], timing=real.timing, audit=audit)
        server = Apiserver(host, settings, caller)
        server.pipeline.authorizers = (EVERYTHING,)
        if fairness is not None:
            server.pipeline.flow_control = fairness
        running = asyncio.ensure_future(server.run())
        await server.wait_until_ready()
        seat = await real.world.join("tester", "desk")
        client = Client(Rpc(seat, keepalive=1.0), ("apiserver-9",), timeout=5.0)
        await story(Counter(server, Handlers(server, "127.0.0.1:6443"), client, host, real.world))
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)

    on_real_store(whole)
