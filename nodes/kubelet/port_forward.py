"""Connections to ports of pods, over the bus (`kubectl port-forward`).

    kubelet.portforward        stream  {namespace, pod, port, session: str}
                                       -> items: None once it is connected, then bytes; b"" when the pod sends no more
    kubelet.portforward.input  call    {session, number, data=b"", end=False} -> {}
    kubelet.portforward.taken  call    {session, bytes: total} -> {}

Input is numbered from 1 and sent one by one, again if there is no answer. The answer means that the pod
can take more. At most WINDOW bytes of the pod's output may be on their way; `taken` reports how many in total have
arrived. The stream ends when both sides have ended. Errors: NotFound (no such pod here), ServiceUnavailable (with the
network's error).
"""

import asyncio
from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc, Sender
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.pods import PodManager
from nodes.runtime.interface import Pipe, RuntimeFailure

WINDOW = 1 << 20
"""Bytes that may be on their way to the client."""


@dataclass(slots=True)
class _Connection:
    """`last_input`: the number of the last input. `sent`, `taken`: bytes in total. `changed`: set with each change."""

    pipe: Pipe
    last_input: int = 0
    sent: int = 0
    taken: int = 0
    ended: bool = False
    changed: asyncio.Event = field(default_factory=asyncio.Event)

    async def wait(self, what: str) -> None:
        while not (self.ended if what == "ended" else self.sent - self.taken < WINDOW):
            self.changed.clear()
            await self.changed.wait()


class PortForwarder:
    def __init__(self, context: KubeletContext, pods: PodManager) -> None:
        self._context = context
        self._pods = pods
        self._connections: dict[tuple[str, str], _Connection] = {}
        """By client and the client's name for it."""

    def register(self, rpc: Rpc) -> None:
        rpc.serve_stream("kubelet.portforward", self._forward)
        rpc.serve("kubelet.portforward.input", self._input)
        rpc.serve("kubelet.portforward.taken", self._taken)

    async def _forward(self, request: Request, sender: Sender) -> None:
        body = request.body
        name, port = (request.src, str(body["session"])), int(body["port"])
        if name in self._connections:
            raise StatusError("BadRequest", f"there is a connection {name[1]!r} already")
        pipe = await self._dial(str(body["namespace"]), str(body["pod"]), port)
        connection = self._connections[name] = _Connection(pipe)
        sender.send(None)
        try:
            while data := await pipe.read():
                connection.sent += len(data)
                sender.send(data)
                await connection.wait("room")
            sender.send(b"")
            await connection.wait("ended")
        except OSError as error:
            raise StatusError("ServiceUnavailable", f"read tcp: {error.strerror or error}") from error
        finally:
            del self._connections[name]
            pipe.close()

    async def _dial(self, namespace: str, pod: str, port: int) -> Pipe:
        worker = self._pods.find(namespace, pod)
        if worker is None:
            raise StatusError("NotFound", f'pods "{pod}" not found on {self._context.config.node}')
        if not 1 <= port <= 65535:
            raise StatusError("BadRequest", f"{port} is not a port")
        begin = f"error forwarding port {port} to pod {pod}_{namespace}, uid {worker.uid}: "
        if worker.phase != "Running" or not worker.facts.ip:
            raise StatusError("ServiceUnavailable", begin + f"the pod is {worker.phase} and not Running")
        try:
            return await self._context.runtime.dial(meta.uid_of(worker.pod), worker.facts.ip, port)
        except RuntimeFailure as failure:
            raise StatusError("ServiceUnavailable", begin + failure.message) from failure

    async def _input(self, request: Request) -> dict[str, Any]:
        body = request.body
        connection, number = self._find(request), int(body["number"])
        if number != connection.last_input + 1:
            return {}  # a duplicate
        connection.last_input = number
        try:
            if body.get("data"):
                await connection.pipe.write(bytes(body["data"]))
            if body.get("end"):
                await connection.pipe.end()
                connection.ended = True
                connection.changed.set()
        except OSError as error:
            connection.ended = True
            connection.changed.set()
            raise StatusError("NotFound", f"write tcp: {error.strerror or error}") from error
        return {}

    async def _taken(self, request: Request) -> dict[str, Any]:
        connection = self._find(request)
        connection.taken = max(connection.taken, int(request.body["bytes"]))
        connection.changed.set()
        return {}

    def _find(self, request: Request) -> _Connection:
        connection = self._connections.get((request.src, str(request.body["session"])))
        if connection is None:
            raise StatusError("NotFound", "this connection has ended")
        return connection
