"""Receives copies of the chosen messages from the processes of a running cluster, and keeps the latest in memory."""

import asyncio
import secrets
import socket
from collections import OrderedDict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress

from capstan.messages.body_text import body_text
from capstan.messages.cluster_secrets import ClusterSecrets, following_secrets
from capstan.messages.gym_rules import refuse_bodies_in_gym
from cluster.base.framing import FrameBuffer
from cluster.bus.message_filter import MessageFilter
from cluster.bus.wire import WireError, decode, pack
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import ControlClient

MAX_BYTES, MAX_BODIES = 32 << 20, 50_000
NOT_CAPTURED = "(body left out: it was sent before the capture, or was more than the capture could take)"


class Capture:
    def __init__(self, listener: socket.socket, cluster_secrets: ClusterSecrets) -> None:
        self.cluster_secrets = cluster_secrets
        self._listener = listener
        self._loop = asyncio.get_running_loop()
        self._senders: dict[socket.socket, FrameBuffer] = {}
        self._bodies: OrderedDict[tuple[str, int], tuple[str, bytes]] = OrderedDict()
        self._size = 0
        self._loop.add_reader(listener, self._accept)

    def body_of(self, src: str, id: int) -> str:
        found = self._bodies.get((src, id))
        return body_text(*found, self.cluster_secrets.known) if found else NOT_CAPTURED

    def drain(self) -> None:
        """Reads what has arrived. A process copies a message before it writes the record, so call this after reading
        the journals."""
        self._accept()
        for sender in list(self._senders):
            self._receive(sender)

    def _accept(self) -> None:
        with suppress(BlockingIOError):
            while True:
                sender, _ = self._listener.accept()
                sender.setblocking(False)
                self._senders[sender] = FrameBuffer()
                self._loop.add_reader(sender, self._receive, sender)

    def _receive(self, sender: socket.socket) -> None:
        try:
            data = sender.recv(1 << 20)
        except BlockingIOError:
            return
        for frame in self._senders[sender].feed(data):
            with suppress(WireError):  # its receiver drops it too
                self._keep(frame)
        if not data:
            self._forget(sender)

    def _keep(self, frame: bytes) -> None:
        message = decode(frame)
        packed = pack(message.body)
        self._bodies[message.src, message.id] = message.kind, packed
        self._size += len(packed)
        while self._size > MAX_BYTES or len(self._bodies) > MAX_BODIES:
            _, (_, oldest) = self._bodies.popitem(last=False)
            self._size -= len(oldest)

    def _forget(self, sender: socket.socket) -> None:
        self._loop.remove_reader(sender)
        del self._senders[sender]
        sender.close()

    def close(self) -> None:
        self._loop.remove_reader(self._listener)
        for sender in list(self._senders):
            self._forget(sender)


@asynccontextmanager
async def capturing(layout: Layout, wanted: MessageFilter) -> AsyncIterator[Capture]:
    """Raises UsageError if the cluster is down, or refuses."""
    refuse_bodies_in_gym(layout)
    number = secrets.randbits(24)
    path = layout.tap(number)
    with closing(await ControlClient.open(layout.control)) as supervisor, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        try:
            listener.listen(socket.SOMAXCONN)
            listener.setblocking(False)
            async with following_secrets(layout) as cluster_secrets:
                with closing(Capture(listener, cluster_secrets)) as capture:
                    await supervisor.call("tap", number=number, **wanted._asdict())
                    yield capture
        finally:
            path.unlink(missing_ok=True)
