"""Serves HTTPS for kubectl, and turns each request into inputs of the simulation.

A stopped cluster answers a read from an apiserver's cache, which takes no time. For any other request it moves until
the answer is there. That includes the watch of a kubectl that waits for something, as `kubectl delete` does.

kubectl names its run in a header, and Helm makes all requests of a run on one connection. Another program may be an
operator that never ends. So the writes on its connection are one command only until a user does something else.
"""

import asyncio
import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from capstan.simulation import writes
from capstan.simulation.client.link import Call
from capstan.simulation.files import Endpoint, Settings
from capstan.simulation.server.control_server import ControlServer
from capstan.simulation.server.http_writes import with_http
from cluster.apiserver.auth.attributes import AUTHENTICATED, GroupAuthorizer, PolicyRule
from cluster.apiserver.auth.authorization import PUBLIC_PATHS, authorize
from cluster.apiserver.config import HttpsConfig
from cluster.apiserver.rest import over_bus
from cluster.apiserver.rest.http_messages import (
    ByteConnection,
    ByteTunnel,
    ChannelConnection,
    ChannelSession,
    HttpAnswer,
    HttpRequest,
    HttpResponse,
    StreamingResponse,
    error_response,
    warning_headers,
)
from cluster.apiserver.rest.request_attributes import attributes_of
from cluster.apiserver.rest.request_info import NonResourceInfo
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.apiserver.rest.server import HttpsServer
from cluster.base.errors import StatusError, UsageError
from cluster.supervisor.control_protocol import Message

_WAITING_COMMANDS = ("kubectl delete", "kubectl wait", "kubectl rollout status", "kubectl replace", "kubectl run")
LONGEST_WAIT = 600.0
"""Simulated seconds that a stopped cluster moves at most for the watches of one run of kubectl."""
_REACTION = 0.1
"""Real seconds that kubectl gets to close its watch after an event."""
_POLL = 1.0
"""Seconds between two looks of `kubectl drain` at a pod."""
_MOST_RUNS = 100
_PUBLIC = GroupAuthorizer("", (PolicyRule(("get",), paths=PUBLIC_PATHS),))
_IN_DOUBT = (500, 504)
"""After these answers, a write may still be carried out."""
_VERBS = {"POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


@dataclass(frozen=True, slots=True)
class _Run:
    """One run of a program, before which the user had stopped the cluster `stops` times."""

    call: Call
    stops: int


class _Exchange:
    """One request inside the simulation. Closing it ends the request there."""

    def __init__(self, server: ControlServer, message: Message, run: _Run, command: Call | None) -> None:
        self._server = server
        self._number = server.new_number()
        self._outputs: asyncio.Queue[Message] = asyncio.Queue()
        self._began, self._stops = run.call.began, run.stops
        self._fields = {} if command is None else {"command": command.id}
        server.readers[self._number] = self._take
        server.pace.requests.add(self._number)
        try:
            server.submit(self._number, {**message, **self._fields})
        except UsageError as error:
            self._take({"end": StatusError("InternalError", str(error)).to_body()})

    def _take(self, output: Message) -> None:
        # At once, so that a stopped cluster does not move beyond this instant.
        self._server.pace.requests.discard(self._number)
        self._outputs.put_nowait(output)

    async def next(self, *, moves: bool, pause: float = 0.0) -> Message:
        """Returns the next output. If it `moves`, a stopped cluster does so after `pause` real seconds."""
        is_in_time = self._server.simulation.now < self._began + LONGEST_WAIT
        moves = moves and is_in_time and self._stops == self._server.pace.stops and self._outputs.empty()
        timer = asyncio.get_running_loop().call_later(pause, self._move) if moves else None
        try:
            return await self._outputs.get()
        finally:
            if timer is not None:
                timer.cancel()

    def _move(self) -> None:
        self._server.pace.requests.add(self._number)
        self._server.wake()

    async def parts(self, *, moves: bool, pause: float = 0.0) -> AsyncIterator[tuple[int, bytes]]:
        """Yields the rest of the answer. One that breaks off ends early, as a connection would."""
        while "part" in (output := await self.next(moves=moves, pause=pause)):
            yield output["part"][0], output["part"][1]

    def send(self, message: tuple[int, bytes] | None) -> None:
        self.submit({"op": "http-input", "input": message})

    def submit(self, message: Message) -> None:
        with suppress(UsageError):
            self._server.submit(self._number, {**message, **self._fields})

    def close(self) -> None:
        self._server.pace.requests.discard(self._number)
        self._server.readers.pop(self._number, None)
        if self._number in self._server.simulation.programs:
            self.submit({"op": "closed"})


class _Handlers:
    """Stands where an apiserver's own handlers would."""

    def __init__(self, server: ControlServer, apiserver: str, settings: Settings) -> None:
        self._server = server
        self._fields = {"op": "http", "server": apiserver, "keepalive": settings.keepalive}
        text = f"the cluster's time is stopped; `{settings.run_command}` lets it go on"
        self._warning = warning_headers([text])["Warning"]
        self._runs: dict[str, _Run] = {}
        self._commands: dict[object, _Run] = {}

    def _run_of(self, http: HttpRequest) -> _Run:
        """Returns a new one for each request of other programs."""
        run = _Run(Call(self._server.simulation.now), self._server.pace.stops)
        if session := http.headers.get("kubectl-session"):
            run = self._commands.pop(http.connection, run)  # kubectl asks for /version without the header
            run = self._runs[session] = self._runs.pop(session, run)
        if len(self._runs) > _MOST_RUNS:
            del self._runs[next(iter(self._runs))]
        return run

    def _command_for(self, http: HttpRequest, run: _Run) -> Call | None:
        """Returns the command that the request is a part of, or None for another program's read."""
        if "kubectl-session" in http.headers:
            return run.call
        is_one_run = http.headers.get("user-agent", "").lower().startswith(("helm/", "kubectl/"))
        if not is_one_run and http.method not in _VERBS:
            return None
        known = self._commands.pop(http.connection, run)
        has_user_acted = known.stops != run.stops or known.call.id != self._server.simulation.last_command
        self._commands[http.connection] = command = run if has_user_acted and not is_one_run else known
        if len(self._commands) > _MOST_RUNS:
            del self._commands[next(iter(self._commands))]
        return command.call

    async def handle(self, http: HttpRequest) -> HttpAnswer:
        try:
            http = _admitted(http)
        except StatusError as error:
            return error_response(error)
        self._server.catch_up()
        state = self._server.state()
        polls = state["stopped"] and _command_of(http) == "kubectl drain" and "/pods/" in http.path
        looks = state["stopped"] and state["version"] and not polls
        request = over_bus.request_body(_from_cache(http, state["version"]) if looks else http)
        run = self._run_of(http)
        command = self._command_for(http, run)
        message = {**self._fields, "request": request, "delay": _POLL if polls else 0.0}
        exchange = _Exchange(self._server, message, run, command)
        head: Mapping[str, Any] = {}
        answer: HttpResponse | None = None
        try:
            first = await exchange.next(moves=False)
            head = first.get("head", {})
            if not head:
                answer = error_response(_failure(first["end"], http))
            elif head["form"] == over_bus.RESPONSE:
                answer = self._response(head, b"".join([data async for _, data in exchange.parts(moves=True)]))
            else:
                return _long_answer(head, exchange, http)
            return answer
        finally:  # it is cancelled if the program leaves
            if head.get("form", over_bus.RESPONSE) == over_bus.RESPONSE:
                if command is not None and (action := _action(http, head, answer, state["now"])):
                    exchange.submit({"op": "action", "action": {**action, "began": command.began_acting(state["now"])}})
                exchange.close()

    def _response(self, head: Mapping[str, Any], body: bytes) -> HttpResponse:
        headers = dict(head["headers"])
        if self._server.pace.is_stopped and "resource" in head:
            headers["Warning"] = ", ".join(filter(None, (headers.get("Warning"), self._warning)))
        return HttpResponse(head["status"], body, head["type"], headers)


def _admitted(http: HttpRequest) -> HttpRequest:
    """Returns the part of a request that may become an input. Raises StatusError if its user may not make it.

    Every account of the machine can reach the port, and the log of inputs would keep whatever they send."""
    if AUTHENTICATED in http.user.groups:  # the cluster has signed its certificate, and the apiserver decides
        return http
    attributes = attributes_of(http.method, NonResourceInfo(http.path), http.path, http.query)
    authorize(http.user, attributes, [_PUBLIC])
    return HttpRequest(http.method, http.path, user=http.user, uri=http.path)


def _command_of(http: HttpRequest) -> str:
    return http.headers.get("kubectl-command", "")


def _from_cache(http: HttpRequest, version: str) -> HttpRequest:
    if http.method != "GET" or http.query.get("resourceVersion") or http.query.get("continue"):
        return http
    # A watch from a version would lack the objects that exist, and a page from one would be read from the store.
    query = {name: value for name, value in http.query.items() if name != "limit"}
    return replace(http, query={**query, "resourceVersion": "0" if "watch" in query else version})


def _failure(body: Mapping[str, Any] | None, http: HttpRequest) -> StatusError:
    error = StatusError.from_body(body or {"reason": "InternalError", "message": "the apiserver gave no answer"})
    if error.reason != "StreamBroken":
        return error
    return StatusError("ServiceUnavailable" if http.method == "GET" else "Timeout", error.message)


def _action(
    http: HttpRequest, head: Mapping[str, Any], answer: HttpResponse | None, since: float
) -> Mapping[str, Any] | None:
    """Returns the action of a request that has changed something, or may have."""
    if http.method not in _VERBS or http.query.get("dryRun"):
        return None
    if answer is None or answer.status in _IN_DOUBT:
        return {"since": since, "text": f"{_VERBS[http.method]} {http.path} (outcome unknown)", "writes": True}
    if "resource" not in head or answer.status >= 300:
        return None
    return writes.action_of(_write(http, head, answer), since, since)


def _write(http: HttpRequest, head: Mapping[str, Any], answer: HttpResponse) -> writes.Write:
    kind, namespace, name, subresource = head["resource"]
    try:
        result = head.get("evicted") or decode_body(answer.body, answer.content_type)
    except StatusError:
        result = None
    write = writes.Write(_VERBS[http.method], kind, namespace, name, subresource, result)
    return with_http(write, http, answer.status)


def _long_answer(head: Mapping[str, Any], exchange: _Exchange, http: HttpRequest) -> HttpAnswer:
    if head["form"] == over_bus.CHANNELS:
        return ChannelSession(head["protocol"], partial(_run_session, exchange))
    if head["form"] == over_bus.TUNNEL:
        return ByteTunnel(head["protocol"], partial(_run_tunnel, exchange))
    is_endless = any(http.query.get(name, "") in ("true", "1") for name in ("watch", "follow"))
    moves = not is_endless or _command_of(http) in _WAITING_COMMANDS

    async def run(write: Callable[[bytes], None]) -> None:
        try:
            async for _, data in exchange.parts(moves=moves, pause=_REACTION if is_endless else 0.0):
                write(data)
        finally:
            exchange.close()

    return StreamingResponse(head["type"], run, head["protocol"])


async def _run_session(exchange: _Exchange, client: ChannelConnection) -> None:
    await _relay(exchange, client.receive, client.send, moves=True)


async def _run_tunnel(exchange: _Exchange, client: ByteConnection) -> None:
    async def receive() -> tuple[int, bytes] | None:
        data = await client.receive()
        return None if data is None else (0, data)

    await _relay(exchange, receive, lambda channel, data: client.send(data), moves=False)


async def _relay(
    exchange: _Exchange,
    receive: Callable[[], Awaitable[tuple[int, bytes] | None]],
    send: Callable[[int, bytes], Awaitable[None]],
    *,
    moves: bool,
) -> None:
    async def pass_input() -> None:
        while message := await receive():
            exchange.send(message)
        exchange.send(None)

    passing = asyncio.create_task(pass_input())
    try:
        async for channel, data in exchange.parts(moves=moves):
            await send(channel, data)
    finally:
        passing.cancel()
        exchange.close()


async def serve_https(server: ControlServer, settings: Settings, endpoint: Endpoint, listener: socket.socket) -> None:
    pki, name = server.layout.root / "pki", endpoint.server or "apiserver-0"
    config = HttpsConfig(endpoint.address, endpoint.port, f"{pki}/{name}.crt", f"{pki}/{name}.key", f"{pki}/ca.crt")
    with listener:
        await HttpsServer(config, _Handlers(server, endpoint.server, settings)).run(listener=listener)
