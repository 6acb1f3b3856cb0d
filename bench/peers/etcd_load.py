"""The clients of etcd in a load process of `bench store`: plain requests over the engine's gRPC channel.

etcd is to be measured, and not a client with retries and failover such as `EtcdClient`.
"""

import asyncio
import time
from collections.abc import Mapping
from itertools import cycle
from typing import Any

from bench.store_clients import TIMEOUT, Clients
from bench.store_workload import EVENTS, PREFIX, VALUE, events_in
from cluster.base.errors import StatusError
from store.engines.etcd import messages
from store.engines.etcd.channel import Channel, Duplex, dial
from store.engines.etcd.endpoints import endpoint
from store.engines.etcd.errors import CANCELLED, RpcError, status_error
from store.engines.etcd.protobuf import bytes_field
from store.engines.etcd.transport import request_headers
from store.mvcc.values import Compare, Put, Range, prefix_end

PUT = "/etcdserverpb.KV/Put"
CONNECTIONS = 8
"""Of one process. Two of them have as many as etcd's own load tool."""
STREAMS = 10
"""The watches of a process share so many streams: on one, as etcd's own client has it, many events arrive later."""


async def open_driver(setup: dict[str, Any], name: str) -> EtcdClients:
    return EtcdClients()


class EtcdConnection:
    """One connection to the member at `target`, "HOST:PORT"."""

    def __init__(self, target: str, channel: Channel) -> None:
        self.target = target
        self.channel = channel
        self._headers = {
            method: request_headers(channel.endpoint, method)
            for method in (PUT, messages.RANGE, messages.TXN, messages.WATCH)
        }

    @classmethod
    async def open(cls, target: str) -> EtcdConnection:
        """StatusError when nothing answers there."""
        try:
            return cls(target, await dial(endpoint(0, f"http://{target}"), None, TIMEOUT))
        except RpcError as error:
            raise status_error(error, target, write=False) from None

    async def call(self, method: str, message: bytes) -> bytes:
        try:
            return await self.channel.unary(self._headers[method], message, TIMEOUT)
        except RpcError as error:
            raise status_error(error, self.target, write=method != messages.RANGE) from None

    async def put(self, key: bytes, value: bytes) -> None:
        await self.call(PUT, bytes_field(1, key) + bytes_field(2, value))

    def stream(self, method: str, message: bytes) -> Duplex:
        return self.channel.duplex(self._headers[method], message)

    def close(self) -> None:
        self.channel.abort(RpcError(CANCELLED, "closed"))


class EtcdClients(Clients):
    def __init__(self) -> None:
        super().__init__()
        self._connections: list[EtcdConnection] = []
        self._next = cycle(self._connections)
        self._watching: EtcdConnection | None = None
        self._watches: list[asyncio.Task[None]] = []

    async def connect(self, target: Any, clients: int) -> None:
        wanted = min(CONNECTIONS, clients)
        if len(self._connections) == wanted and all(c.target == target and c.channel.usable for c in self._connections):
            return
        for connection in self._connections:
            connection.close()
        self._connections = [await EtcdConnection.open(target) for _ in range(wanted)]
        self._next = cycle(self._connections)

    async def put(self, key: bytes, value: bytes) -> None:
        await next(self._next).put(key, value)

    async def get(self, key: bytes, *, serializable: bool) -> int:
        answer = await next(self._next).call(
            messages.RANGE, messages.range_request(Range(key), serializable=serializable)
        )
        found = messages.range_result(answer).kvs
        return found[0].mod_revision if found else 0

    async def update(self, key: bytes, known: int) -> int:
        guarded = messages.txn_request((Compare(key, "mod", "=", known),), (Put(key, VALUE),), (Range(key),))
        result = messages.txn_result(await next(self._next).call(messages.TXN, guarded))
        return result.revision if result.succeeded else 0

    async def revisions(self) -> Mapping[bytes, int]:
        everything = Range(PREFIX, prefix_end(PREFIX), keys_only=True)
        answer = await next(self._next).call(messages.RANGE, messages.range_request(everything))
        return {kv.key: kv.mod_revision for kv in messages.range_result(answer).kvs}

    async def watch(self, watchers: int) -> None:
        for task in self._watches:
            task.cancel()
        self._watches.clear()
        if self._watching is not None:
            self._watching.close()
            self._watching = None
        if not watchers:
            return
        connection = self._watching = await EtcdConnection.open(self._connections[0].target)
        newest = messages.header_of(await connection.call(messages.RANGE, messages.range_request(Range(EVENTS))))
        request = messages.watch_request(EVENTS, prefix_end(EVENTS), newest.revision + 1, prev=False, progress=False)
        streams = [connection.stream(messages.WATCH, request) for _ in range(min(STREAMS, watchers))]
        for number in range(len(streams), watchers):
            streams[number % len(streams)].send(request)
        async with asyncio.timeout(TIMEOUT):
            for number in range(watchers):
                if not messages.watch_response(await streams[number % len(streams)].next()).created:
                    raise StatusError("InternalError", "etcd has not confirmed a watch")
        self._watches = [asyncio.create_task(self._follow(stream)) for stream in streams]

    async def _follow(self, stream: Duplex) -> None:
        seen, now = self.seen, time.monotonic
        while True:
            try:
                message = await stream.next()
            except RpcError:
                return  # the events that are missing are counted
            at = now()
            for sent, event in events_in(message):
                seen.saw(at, sent, event)

    async def close(self) -> None:
        await self.watch(0)
        for connection in self._connections:
            connection.close()
