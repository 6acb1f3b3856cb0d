"""exec and attach: forwards between a client's channels and the kubelet's session."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from cluster.api.meta import Object, name_of, namespace_of
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest import status as rest_status
from cluster.apiserver.rest.http_messages import ChannelConnection
from cluster.apiserver.rest.requests import parse_bool_parameter
from cluster.apiserver.rest.streaming import websocket
from cluster.apiserver.rest.streaming.logs import container_of, kubelet_of
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc

INPUT_TIMEOUT = 10.0
"""Seconds for the kubelet to accept one chunk of input."""
MAX_INPUT_BYTES = 256 * 1024
"""Bytes of one chunk."""


class ExecSession:
    """One exec or attach. `argv` is empty for attach, which connects to the container's own process."""

    def __init__(self, rpc: Rpc, pod: Object, query: Mapping[str, str], argv: Sequence[str], name: str) -> None:
        """BadRequest without any of the three streams."""
        if not any(parse_bool_parameter(query, stream) for stream in ("stdin", "stdout", "stderr")):
            raise bad_request("you must specify at least 1 of stdin, stdout, stderr")
        self._rpc = rpc
        self._kubelet = kubelet_of(pod)
        self._name = name
        self._output_channels = {1: parse_bool_parameter(query, "stdout"), 2: parse_bool_parameter(query, "stderr")}
        self._input_count = 0
        self._started = asyncio.Event()
        """Set when the kubelet has the session; it would reject earlier input."""
        self._stdin = parse_bool_parameter(query, "stdin")
        body = {
            "namespace": namespace_of(pod),
            "pod": name_of(pod),
            "container": container_of(pod, query.get("container", "")),
            "argv": list(argv),
            "stdin": self._stdin,
            "tty": parse_bool_parameter(query, "tty"),
            "session": name,
        }
        self._stream = rpc.stream(self._kubelet, "kubelet.session", body)

    async def run(self, client: ChannelConnection, protocol: str = websocket.CHANNEL_V5) -> None:
        """Until the command ends or the client disconnects; the last message says how it has ended."""
        input_task = asyncio.ensure_future(self._forward_input(client))
        output_task = asyncio.ensure_future(self._forward_output(client))
        try:
            await asyncio.wait((input_task, output_task), return_when=asyncio.FIRST_COMPLETED)
            if not output_task.done() and not self._client_left(input_task):
                await output_task
            if output_task.done() and (last := websocket.status_message(output_task.result(), protocol)):
                await client.send(websocket.STATUS, last)
        finally:
            for task in (input_task, output_task):
                task.cancel()
                with suppress(asyncio.CancelledError, StatusError):
                    await task

    @staticmethod
    def _client_left(input_task: asyncio.Task[bool]) -> bool:
        return (
            input_task.done() and not input_task.cancelled() and input_task.exception() is None and input_task.result()
        )

    async def _forward_output(self, client: ChannelConnection) -> Object:
        """Sends the command's output to the client; returns the Status of its end."""
        code = 0
        try:
            async with self._stream as items:
                async for item in items:
                    channel, data = item
                    self._started.set()
                    if channel == websocket.STATUS:
                        code = int(data)
                    elif channel and data and self._output_channels.get(channel):
                        await client.send(channel, data)
        except StatusError as error:
            return rest_status.failure_status(error)
        return websocket.exit_status(code)

    async def _forward_input(self, client: ChannelConnection) -> bool:
        """Sends the client's input to the command until the client disconnects."""
        while (message := await client.receive()) is not None:
            channel, data = message
            if channel == websocket.RESIZE:
                size = websocket.parse_terminal_size(data)
                if size is not None and self._stdin:
                    await self._send_input(size=list(size))
            elif channel == websocket.CLOSE:
                if data[:1] == bytes((websocket.STDIN,)) and self._stdin:
                    await self._send_input(end=True)
            elif channel == websocket.STDIN and self._stdin:
                for start in range(0, len(data), MAX_INPUT_BYTES):
                    await self._send_input(data=data[start : start + MAX_INPUT_BYTES])
        return True

    async def _send_input(self, **piece: Any) -> None:
        """Input for a command that has just ended is dropped."""
        await self._started.wait()
        self._input_count += 1
        body = {"session": self._name, "number": self._input_count, **piece}
        with suppress(StatusError):
            await self._rpc.call(self._kubelet, "kubelet.session.input", body, timeout=INPUT_TIMEOUT)
