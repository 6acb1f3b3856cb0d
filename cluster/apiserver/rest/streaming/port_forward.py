"""port-forward: carries a client's connections to ports of a pod, through the pod's kubelet, in both of its protocols.

    SPDY/3.1+portforward.k8s.io   kubectl: a SPDY connection; two streams for each TCP connection, "error" and "data",
                                  with headers streamtype, port and requestid
    v4.channel.k8s.io, v5         Python's clients: ?ports=80,90; port i has channels 2i (data) and 2i + 1 (error), and
                                  the first message on each is the port, two bytes, little-endian

Text on an error stream is the reason why there is no connection. Source: Kubernetes, KEP-4006.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from cluster.api.meta import name_of, namespace_of
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.http_messages import ByteConnection, ChannelConnection
from cluster.apiserver.rest.streaming import spdy, websocket
from cluster.apiserver.rest.streaming.logs import kubelet_of
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc, Stream

INPUT_TIMEOUT = 10.0
"""Seconds for the kubelet to accept one chunk of input; then the chunk is sent again."""
MAX_ATTEMPTS = 6
MAX_INPUT_BYTES = 256 * 1024
"""Bytes of one chunk."""
MAX_PENDING_BYTES = 1 << 20
"""Bytes from the client that are buffered."""
ACK_BYTES = 256 * 1024
"""Bytes delivered to the client between two acknowledgements to the kubelet."""

Deliver = Callable[[bytes], Awaitable[None]]


class PodPortConnection:
    """One TCP connection. `place`: {namespace, pod, port}. `name`: unique among this host's connections to the
    kubelet."""

    def __init__(self, rpc: Rpc, kubelet: str, place: dict[str, Any], name: str) -> None:
        self._rpc = rpc
        self._kubelet = kubelet
        self._name = name
        self._stream: Stream = rpc.stream(kubelet, "kubelet.portforward", {**place, "session": name})
        self._pending: list[bytes] = []
        self._size = 0
        self._eof = False
        self._input_closed = False
        self._input_ready = asyncio.Event()
        self._writable = asyncio.Event()
        self._writable.set()
        self._delivered_bytes = 0
        self._delivered = asyncio.Event()

    async def run(self, deliver: Deliver) -> None:
        """Until both directions have ended. `deliver(data)` gets the pod's output, b"" at its end. The kubelet's
        StatusError; StreamBroken when it does not answer."""
        async with self._stream as items:
            await anext(items)
            tasks = [asyncio.ensure_future(work) for work in (self._run_input(), self._acknowledge())]
            try:
                async for data in items:
                    await deliver(data)
                    self._delivered_bytes += len(data)
                    self._delivered.set()
            finally:
                for task in tasks:
                    task.cancel()
                    with suppress(asyncio.CancelledError, StatusError):
                        await task

    async def write(self, data: bytes) -> None:
        """Input from the client; waits while the buffer is full. Dropped once the pod accepts no more."""
        if self._input_closed:
            return
        self._pending.append(data)
        self._size += len(data)
        self._input_ready.set()
        if self._size > MAX_PENDING_BYTES:
            self._writable.clear()
        await self._writable.wait()

    def write_eof(self) -> None:
        """The client sends no more."""
        self._eof = True
        self._input_ready.set()

    async def _run_input(self) -> None:
        """If it fails, either the stream ends as well, or the pod accepts no more input but still sends output."""
        try:
            await self._send_input()
        finally:
            self._input_closed = True
            self._writable.set()

    async def _send_input(self) -> None:
        number = 0
        while True:
            await self._input_ready.wait()
            self._input_ready.clear()
            data = b"".join(self._pending)
            self._pending.clear()
            for start in range(0, len(data), MAX_INPUT_BYTES):
                number += 1
                await self._call_kubelet("input", {"number": number, "data": data[start : start + MAX_INPUT_BYTES]})
            self._size -= len(data)
            if self._size <= MAX_PENDING_BYTES:
                self._writable.set()
            if self._eof and not self._pending:
                await self._call_kubelet("input", {"number": number + 1, "end": True})
                return

    async def _acknowledge(self) -> None:
        acknowledged = 0
        while True:
            await self._delivered.wait()
            self._delivered.clear()
            if self._delivered_bytes - acknowledged >= ACK_BYTES:
                acknowledged = self._delivered_bytes
                await self._call_kubelet("taken", {"bytes": acknowledged})

    async def _call_kubelet(self, method: str, body: dict[str, Any]) -> None:
        """Safe to repeat: the kubelet ignores a chunk that it has already received."""
        for attempt in range(MAX_ATTEMPTS):
            try:
                await self._rpc.call(
                    self._kubelet,
                    f"kubelet.portforward.{method}",
                    {"session": self._name, **body},
                    timeout=INPUT_TIMEOUT,
                )
                return
            except StatusError as error:
                if error.reason != "Timeout" or attempt == MAX_ATTEMPTS - 1:
                    raise


SPDY = "SPDY/3.1+portforward.k8s.io"
PORT_FORWARD_PROTOCOLS = (SPDY, websocket.CHANNEL_V5, websocket.CHANNEL_V4, "")
MAX_PORTS = 64
MAX_FRAME_BYTES = 32 * 1024
"""Bytes of one data frame."""


class PodDialer:
    """Opens connections to ports of one pod."""

    def __init__(self, rpc: Rpc, pod: dict[str, Any], prefix: str) -> None:
        """`prefix`: for the connections' names. BadRequest for a pod without a node."""
        self._rpc = rpc
        self._kubelet = kubelet_of(pod)
        self._place = {"namespace": namespace_of(pod), "pod": name_of(pod)}
        self._prefix = prefix
        self._number = 0

    def dial(self, port: int) -> PodPortConnection:
        self._number += 1
        return PodPortConnection(
            self._rpc, self._kubelet, {**self._place, "port": port}, f"{self._prefix}.{self._number}"
        )


def ports_of(values: Sequence[str]) -> list[int]:
    """The ports in the query's `ports`, which may be repeated or separated by commas. BadRequest."""
    words = [word for value in values for word in value.split(",") if word]
    if not words:
        raise bad_request("query parameter 'ports' is required")
    if len(words) > MAX_PORTS:
        raise bad_request(f"at most {MAX_PORTS} ports")
    return [port_of(word) for word in words]


def port_of(text: str) -> int:
    if not (text.isascii() and text.isdecimal() and 1 <= int(text[:6]) <= 65535):
        raise bad_request(f"unable to parse {text[:32]!r} as a port")
    return int(text)


# ── channels ─────────────────────────────────────────────────────────────────────────────────────────────────


class WebSocketPortForward:
    """One connection to each port in the query, for as long as the WebSocket is open."""

    def __init__(self, ports: PodDialer, numbers: Sequence[int]) -> None:
        self._numbers = numbers
        self._connections = [ports.dial(number) for number in numbers]

    async def run(self, client: ChannelConnection) -> None:
        for i, number in enumerate(self._numbers):
            for channel in (2 * i, 2 * i + 1):
                await client.send(channel, number.to_bytes(2, "little"))
        receiver = asyncio.ensure_future(self._receive_loop(client))
        senders = [asyncio.ensure_future(self._send_loop(client, i)) for i in range(len(self._connections))]
        try:
            all_sent = asyncio.gather(*senders, return_exceptions=True)
            await asyncio.wait((receiver, all_sent), return_when=asyncio.FIRST_COMPLETED)
        finally:
            await _cancel_all([receiver, *senders])

    async def _receive_loop(self, client: ChannelConnection) -> None:
        while (message := await client.receive()) is not None:
            channel, data = message
            if channel == websocket.CLOSE and data and data[0] % 2 == 0 and data[0] // 2 < len(self._connections):
                self._connections[data[0] // 2].write_eof()
            elif channel % 2 == 0 and channel // 2 < len(self._connections) and data:
                await self._connections[channel // 2].write(data)

    async def _send_loop(self, client: ChannelConnection, i: int) -> None:
        async def deliver(data: bytes) -> None:
            if data:
                await client.send(2 * i, data)
            else:  # this protocol cannot close one direction only
                self._connections[i].write_eof()

        try:
            await self._connections[i].run(deliver)
        except StatusError as error:
            await client.send(2 * i + 1, error.message.encode())


# ── SPDY ─────────────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(slots=True)
class _StreamPair:
    """The streams of one TCP connection; 0: not open yet."""

    port: int
    error: int = 0
    data: int = 0
    connection: PodPortConnection | None = None
    task: asyncio.Task[None] | None = None


class SpdyPortForward:
    """Any number of TCP connections over one SPDY connection."""

    def __init__(self, ports: PodDialer) -> None:
        self._ports = ports
        self._session = spdy.SpdyConnection()
        self._pairs: dict[str, _StreamPair] = {}
        """By request id."""
        self._pairs_by_stream: dict[int, _StreamPair] = {}
        self._window_updated = asyncio.Event()
        self._send: Callable[[bytes], Awaitable[None]] = _discard

    async def run(self, raw: ByteConnection) -> None:
        self._send = raw.send
        try:
            while (data := await raw.receive()) is not None:
                for event in self._session.feed(data):
                    await self._handle_event(event)
                self._window_updated.set()
                await self._flush()
        except StatusError:
            return  # not SPDY, so there is no way to send an error
        finally:
            await _cancel_all([pair.task for pair in self._pairs.values() if pair.task is not None])

    async def _handle_event(self, event: spdy.Event) -> None:
        if isinstance(event, spdy.StreamOpened):
            self._handle_stream_opened(event)
            return
        pair = self._pairs_by_stream.get(event.stream)
        if pair is None or event.stream != pair.data:
            return
        if isinstance(event, spdy.StreamReset):
            if pair.task is not None:
                pair.task.cancel()
            return
        if pair.connection is not None:
            if event.data:
                await self._flush()
                await pair.connection.write(event.data)
                self._session.acknowledge(event.stream, len(event.data))
            if event.fin:
                pair.connection.write_eof()

    def _handle_stream_opened(self, event: spdy.StreamOpened) -> None:
        """The connection starts with the data stream, which follows the error stream."""
        headers, session = event.headers, self._session
        kind, id = headers.get("streamtype", ""), headers.get("requestid", "")
        try:
            port = port_of(headers.get("port", ""))
        except StatusError:
            port = 0
        pair = self._pairs.setdefault(id, _StreamPair(port))
        if not port or kind not in ("error", "data") or getattr(pair, kind) or (kind == "data" and not pair.error):
            session.reset(event.stream, spdy.REFUSED_STREAM)
            if not pair.error:
                self._pairs.pop(id, None)
            return
        setattr(pair, kind, event.stream)
        self._pairs_by_stream[event.stream] = pair
        session.reply(event.stream)
        if kind == "data":
            pair.connection = self._ports.dial(port)
            if event.fin:
                pair.connection.write_eof()
            pair.task = asyncio.ensure_future(self._forward(id, pair, pair.connection))

    async def _forward(self, id: str, pair: _StreamPair, pod: PodPortConnection) -> None:
        """Closes both streams when the connection ends, after an error on the error stream if there is one."""
        session = self._session
        try:
            await pod.run(lambda data: self._deliver(pair.data, data))
        except StatusError as error:
            session.send(pair.error, error.message.encode(), fin=True)
            session.reset(pair.data)
        except asyncio.CancelledError:
            session.reset(pair.data)
            raise
        finally:
            session.send(pair.error, b"", fin=True)
            for stream in (pair.error, pair.data):
                self._pairs_by_stream.pop(stream, None)
            self._pairs.pop(id, None)
            with suppress(ConnectionError):
                await self._flush()

    async def _deliver(self, stream: int, data: bytes) -> None:
        session = self._session
        if not data:
            session.send(stream, b"", fin=True)
        for start in range(0, len(data), MAX_FRAME_BYTES):
            part = data[start : start + MAX_FRAME_BYTES]
            while session.is_open(stream) and session.send_window(stream) < len(part):
                self._window_updated.clear()
                await self._window_updated.wait()
            session.send(stream, part)
        await self._flush()

    async def _flush(self) -> None:
        data = self._session.output()
        if data:
            await self._send(data)


async def _discard(data: bytes) -> None:
    return None


async def _cancel_all(tasks: Sequence[asyncio.Task[Any]]) -> None:
    for task in tasks:
        task.cancel()
    for task in tasks:
        with suppress(asyncio.CancelledError, StatusError, ConnectionError):
            await task
