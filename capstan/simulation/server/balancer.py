"""Passes the requests of kubectl to an apiserver over the simulated bus, and their answers back.

The outputs for a request are {head}, any number of {part}, and {end}, which has the error or None.
"""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from typing import Any

from capstan.connection.running_cluster import CLIENT_MACHINE
from cluster.apiserver.config import HTTP_INPUT, HTTP_OVER_BUS
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc, Stream
from cluster.sim import SimWorld
from cluster.supervisor.control_protocol import Message

HOST = "kubectl"


class Balancer:
    """Sends requests to one apiserver until that fails. `forget` gets the number of each request that is over."""

    def __init__(
        self,
        world: SimWorld,
        spawn: Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]],
        emit: Callable[[int, Message], None],
        forget: Callable[[int], object],
    ) -> None:
        self._world = world
        self._spawn = spawn
        self._emit = emit
        self._forget = forget
        self._rpc: Rpc | None = None
        self._current = ""
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._streams: dict[int, Stream] = {}

    def take(self, number: int, message: Message) -> None:
        if message["op"] == "http":
            self._tasks[number] = self._spawn(self._serve(number, message))
        elif self._rpc is not None and (stream := self._streams.get(number)):
            self._rpc.cast(stream.dst, HTTP_INPUT, (stream.id, message["input"]))

    def cancel(self, number: int) -> None:
        if task := self._tasks.pop(number, None):
            task.cancel()

    async def _serve(self, number: int, message: Message) -> None:
        if self._rpc is None:
            self._rpc = Rpc(await self._world.join(HOST, CLIENT_MACHINE), keepalive=message["keepalive"])
        failure = None
        try:
            if message["delay"]:
                await asyncio.sleep(message["delay"])
            if message["server"]:
                await self._relay(number, message["server"], message["request"])
            else:
                await self._balance(number, message["request"])
        except StatusError as error:
            failure = error.to_body()
        finally:
            self._tasks.pop(number, None)
            self._streams.pop(number, None)
        self._forget(number)
        self._emit(number, {"end": failure})

    async def _balance(self, number: int, request: Message) -> None:
        error = StatusError("ServiceUnavailable", "no apiserver runs")
        for server in await self._running_servers():
            self._current = server
            try:
                return await self._relay(number, server, {**request, "balanced": True})
            except StatusError as failure:
                may_be_done = failure.reason != "ServiceUnavailable" and request["method"] != "GET"
                if may_be_done or number in self._streams:
                    raise
                error = failure
        raise error

    async def _running_servers(self) -> Sequence[str]:
        hosts = await self._world.host_statuses()
        running = [name for name, host in hosts.items() if name.startswith("apiserver-") and host.state == "running"]
        return sorted(running, key=lambda name: name != self._current)

    async def _relay(self, number: int, server: str, request: Message) -> None:
        assert self._rpc is not None
        async with self._rpc.stream(server, HTTP_OVER_BUS, request) as stream:
            async for item in stream:
                self._emit(number, {"part" if number in self._streams else "head": item, "server": server})
                self._streams[number] = stream
