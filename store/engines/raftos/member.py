"""Runs a raftos node on the bus. Its node and its protocol are subclassed where they use sockets.

Exceptions of raftos are recorded in the journal, and the node goes on, as it would with asyncio's exception handler.
Only a failed disk ends the member.
"""

import asyncio
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from cluster.base.errors import HaltError, StatusError
from cluster.bus.rpc import Request, Responder, Rpc
from cluster.world.host import Host
from store.engines.raftos.config import Config
from store.engines.raftos.files import Files
from store.engines.raftos.history import History
from store.engines.raftos.loader import FOLDER, RaftosModules, load_raftos
from store.engines.raftos.registers import key_values, newest
from store.engines.raftos.service import RaftosService
from store.engines.raftos_repaired.package import PORT
from store.server.fatal_errors import halt_on_disk_error

__all__ = ["Config", "RaftosMember", "UnreadableError", "run"]


async def run(host: Host, config: Config) -> None:
    """Run until cancelled. UnreadableError at the start, DiskFailedError when the disk fails."""
    await RaftosMember(host, config).work()


class UnreadableError(HaltError):
    """raftos cannot read its own files, after a power failure or because of a byte 0x0A in a record."""


class RaftosMember:
    """`on_apply` is called after each applied command."""

    def __init__(self, host: Host, config: Config) -> None:
        self.host = host
        self.config = config
        self.failed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.on_apply: Callable[[], None] = lambda: None
        self.history = History()
        self.files = Files(host.disk, FOLDER)
        self.library: RaftosModules = load_raftos(host, config, self.files, self.guard)
        with self._raises_unreadable():
            self.node: Any = _node(self.library, host, config)
            self.revision = newest(self.registers)
        self.node.state.state_machine.applied = self._applied
        self.library.conf.configure({"on_leader": self._on_leader, "on_follower": self._on_follower})

    async def work(self) -> None:
        """Run until cancelled. UnreadableError at the start, DiskFailedError when the disk fails."""
        rpc = Rpc(self.host, keepalive=self.config.keepalive)
        RaftosService(rpc, self.config, self)
        rpc.serve_fast("raftos.*", self.receive)
        with self._raises_unreadable():
            self.node.begin(Transport(self.host))
        writer = asyncio.ensure_future(self.files.write_back(self.config.writeback))
        with halt_on_disk_error(self.host, "disk-failed"):
            await asyncio.wait((writer, self.failed), return_when=asyncio.FIRST_COMPLETED)
            for task in (writer, self.failed):
                if task.done():
                    task.result()

    @contextmanager
    def _raises_unreadable(self) -> Iterator[None]:
        """Turn exceptions of raftos into UnreadableError while it reads its files."""
        try:
            yield
        except OSError:
            raise
        except Exception as error:
            text = f"raftos cannot read its own files below {FOLDER} ({type(error).__name__}: {error})"
            self.host.note("refused-to-start", {"error": text})
            raise UnreadableError(text) from error

    # ── state of raftos ──────────────────────────────────────────────────────────────────────────────────────

    @property
    def state(self) -> Any:
        """The `State` of raftos: log, storage, state machine, and in `state` the object of the current role."""
        return self.node.state

    @property
    def registers(self) -> dict[str, Any]:
        content: dict[str, Any] = self.node.state.state_machine.content()
        return content

    def leader(self) -> Any:
        """The `Leader` object if this member considers itself leader (raftos: leader_required). StatusError
        NotLeader."""
        known = self.library.state.State.leader
        if isinstance(known, self.library.state.Leader):
            return known
        hint = known.partition(":")[0] if known else ""
        text = f"the leader is {hint}" if hint else "no leader is known"
        raise StatusError("NotLeader", f"{self.host.name} is not the leader; {text}", {"leader": hint} if hint else {})

    def leader_name(self) -> str:
        known = self.library.state.State.get_leader()
        return known.partition(":")[0] if known else ""

    def role(self) -> str:
        return type(self.state.state).__name__.lower()

    def _applied(self, command: Mapping[str, Any]) -> None:
        kvs = key_values(command)
        self.revision = max((kv.mod_revision for kv in kvs), default=self.revision)
        self.history.add(self.revision, kvs)
        self.on_apply()

    def _on_leader(self) -> None:
        self.host.note("role", {"term": self.state.storage.term, "role": "leader"})

    def _on_follower(self) -> None:
        self.host.note("role", {"term": self.state.storage.term, "role": "follower"})

    # ── messages ─────────────────────────────────────────────────────────────────────────────────────────────

    def receive(self, request: Request, answer: Responder) -> None:
        """Pass a message to raftos. StatusError Forbidden if it is not from a member."""
        if request.src not in self.config.members or type(request.body) is not bytes:
            raise StatusError("Forbidden", f"{request.src} is no member")
        data, sender = request.body, (request.src, PORT)
        self.guard(request.kind, lambda: self.node.protocol.datagram_received(data, sender))

    def guard(self, place: str, work: Callable[[], None]) -> None:
        """Call `work`, and record its exception in the journal. An OSError ends the member."""
        try:
            work()
        except OSError as error:
            if not self.failed.done():
                self.failed.set_exception(error)
        except Exception as error:
            self.host.note("raftos-failed", {"place": place, "error": f"{type(error).__name__}: {error}"})


def _node(library: RaftosModules, host: Host, config: Config) -> Any:
    class Protocol(library.network.UDPProtocol):  # type: ignore[misc, name-defined]
        """Passes the type of each message to the transport."""

        async def start(self) -> None:
            while not self.transport.is_closing():
                request = await self.queue.get()
                data = self.cryptor.encrypt(self.serializer.pack(request["data"]))
                self.transport.sendto(request["data"]["type"], data, request["destination"])

    class Node(library.server.Node):  # type: ignore[misc, name-defined]
        """Without a socket and without `Queue(loop=...)`, which Python 3.10 has removed. Peers are in a fixed order,
        not in a set, so that runs are reproducible."""

        def __init__(self, address: tuple[str, int], loop: asyncio.AbstractEventLoop) -> None:
            self.host, self.port = address
            self.cluster = dict.fromkeys((name, PORT) for name in config.members if name != self.host)
            self.loop = loop
            self.state = library.server.State(self)
            self.requests = asyncio.Queue[Any]()
            self.__class__.nodes.append(self)

        def begin(self, transport: Transport) -> None:
            self.protocol = Protocol(queue=self.requests, request_handler=self.request_handler, loop=self.loop)
            self.transport = transport
            self.protocol.connection_made(self.transport)
            self.state.start()

    return Node((host.name, PORT), asyncio.get_running_loop())


class Transport:
    """A datagram transport for raftos that sends on the bus."""

    def __init__(self, host: Host) -> None:
        self._host = host

    def is_closing(self) -> bool:
        return False

    def sendto(self, kind: str, data: bytes, destination: tuple[str, int]) -> None:
        self._host.bus.send(destination[0], f"raftos.{kind}", data)
