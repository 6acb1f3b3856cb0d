"""The hosts of a replicated service are clients, and groups of servers that each run on the student's Raft."""

from collections.abc import Callable
from functools import partial
from math import inf
from typing import Any, Protocol, cast

from capstan.course.labs.shells import Shell
from capstan.course.labs.shells.service import ClientShell, ServerShell, Turn
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.cluster import Cluster
from capstan.course.labs.trials.raft.member import Member
from cluster.labs.raft import Ready


class Surroundings(Protocol):
    """The hosts of a trial call this part of it."""

    sim: Simulation
    module: str
    servers_of: dict[str, list[str]]

    def send(self, src: str, dst: str, message: Any) -> None: ...
    def booted(self, host: Host) -> None: ...
    def proposed(self, server: Server, command: bytes) -> None: ...
    def committed(self, server: Server, inherited: int) -> None: ...
    def answered(self, client: Client, result: Any) -> None: ...


class Host:
    """A host is a machine that runs a student's client or server. `life` changes at each crash."""

    shell: ClientShell | ServerShell

    def __init__(self, service: Surroundings, name: str) -> None:
        self.service, self.sim, self.name = service, service.sim, name
        self.up, self.life, self._timer = False, 0, inf
        self._ahead = 0.0

    @property
    def now(self) -> float:
        return self.sim.now + self._ahead

    def skip(self, seconds: float) -> None:
        """Moves the clock on, so that a timer in between ends only once. The Raft on the machine notices nothing."""
        self._ahead += seconds
        self.sim.later(self._timer - self.now + 1e-9, self._on_timer, self.life, self._timer)

    def boot(self) -> None:
        self.up, self._timer = True, inf
        service, sim = self.service, self.sim
        self.take(self.shell.boot(service.module, self.name, service.servers_of, sim.rng.getrandbits(32), self.now))
        service.booted(self)

    def crash(self) -> None:
        self.up = False
        self.life += 1

    def receive(self, src: str, message: Any) -> None:
        if self.up:
            self.take(self.shell.step(src, message, self.now))

    def take(self, turn: Turn) -> None:
        """Carries out what a call has asked for. An ambush may crash the host between two of its messages."""
        if turn.timer != self._timer:
            self._timer = turn.timer
            # A little after the time, as a real timer: `>` is as right as `>=`.
            self.sim.later(turn.timer - self.now + 1e-9, self._on_timer, self.life, turn.timer)
        for send in turn.sends:
            if self.up:
                self.service.send(self.name, send.dst, send.message)

    def _on_timer(self, life: int, at: float) -> None:
        if (life, at) == (self.life, self._timer):
            self._timer = inf
            self.take(self.shell.tick(self.now))


class Client(Host):
    """A client's `operation` is under way since `since`, with the `number` of the history. It is empty between two."""

    shell: ClientShell

    def __init__(self, service: Surroundings, name: str) -> None:
        super().__init__(service, name)
        self.operation: list[Any] = []
        self.result: Any = None
        self.number, self.since = 0, 0.0
        self.shell = self.sim.start(name, ClientShell)

    def crash(self) -> None:
        super().crash()
        self.sim.note(self.name, "crash")

    def take(self, turn: Turn) -> None:
        super().take(turn)
        for result in turn.answers:
            if self.up:
                self.service.answered(self, result)


class Server(Host):
    """A student's server runs on the same machine as its Raft member."""

    shell: ServerShell
    shell_type = ServerShell

    def __init__(self, service: Surroundings, group: Group, member: Member) -> None:
        super().__init__(service, group.prefix + member.name)
        self.group, self.member = group, member

    def boot(self) -> None:
        self._role: tuple[bool, str, int] = (False, "", 0)
        self.shell = self.sim.start(self.name, self.shell_type, boots=False)
        super().boot()

    def restart(self) -> None:
        if not self.up:
            self.member.boot()
            self.boot()

    def crash(self) -> None:
        if self.up:
            super().crash()
            self.member.crash()

    def observe(self, ready: Ready) -> None:
        """Passes on what the Raft has done, once the member has finished its own call."""
        if ready.committed or not self.up or self._raft_role() != self._role:
            self.sim.later(0, self._catch_up, self.life, ready)

    def apply(self, ready: Ready) -> None:
        if entries := [entry for entry in ready.committed if entry.data and not entry.kind]:
            if self.member.leads:
                self.service.committed(self, sum(entry.term < self.member.node.term for entry in entries))
            if self.up:
                self.take(self.shell.apply([entry.data for entry in entries], self.now))

    def take(self, turn: Turn) -> None:
        super().take(turn)
        for command in turn.proposals:
            if self.member.leads:
                self.member.take(self.member.shell.propose(command, self.member.now()))
                self.service.proposed(self, command)

    def _raft_role(self) -> tuple[bool, str, int]:
        node = self.member.node
        return self.member.leads, node.leader and self.group.prefix + node.leader, node.term

    def _catch_up(self, life: int, ready: Ready) -> None:
        if life == self.life and (role := self._raft_role()) != self._role:
            self._role = role
            self.take(self.shell.role_changed(*role, self.now))
        if life == self.life:
            self.apply(ready)


class Group(Cluster):
    """A group is a Raft cluster with a server on each member.

    Inside every group the members have the names of the earlier labs, so that a student's Raft runs unchanged. On the
    network and in failures their names begin with `prefix`."""

    server_type = Server

    def __init__(self, service: Surroundings, name: str) -> None:
        self.name, self.prefix = name, name and f"{name}-"
        self.servers: dict[str, Server] = {}
        self._service = service
        super().__init__(cast(Simulation, _Prefixed(service.sim, self.prefix)) if name else service.sim)

    def leading_server(self) -> Server:
        """Waits until all members that are up follow one leader, and returns its server."""
        return self.servers[self.await_leader().name]

    def _observe(self, member: Member, ready: Ready) -> None:
        super()._observe(member, ready)
        if member.name not in self.servers:
            self.servers[member.name] = self.server_type(self._service, self, member)
        self.servers[member.name].observe(ready)


class _Prefixed:
    """This view of a simulation puts a prefix before the names of Raft members."""

    def __init__(self, sim: Simulation, prefix: str) -> None:
        self._sim, self._prefix = sim, prefix
        self.later = sim.later

    def __getattr__(self, name: str) -> Any:
        return getattr(self._sim, name)

    @property
    def now(self) -> float:
        return self._sim.now

    def start[S: Shell](self, host: str, shell: type[S]) -> S:
        return self._sim.start(self._prefix + host, shell)

    def note(self, host: str, event: str, **data: Any) -> None:
        if data.get("leader"):
            data["leader"] = self._prefix + data["leader"]
        self._sim.note(self._prefix + host, event, **data)

    def send(self, src: str, dst: str, kind: str, message: Any, deliver: Callable[[Any], object]) -> None:
        self._sim.send(self._prefix + src, self._prefix + dst, kind, message, deliver)

    def require(self, holds: object, rule: str, sentence: str, saw: str = "", *, unsafe: bool = False) -> bool:
        return self._sim.require(holds, rule, *map(partial(self._renamed, holds), (sentence, saw)), unsafe=unsafe)

    def insist(self, holds: object, rule: str, sentence: str, saw: str = "", *, unsafe: bool = False) -> None:
        self._sim.insist(holds, rule, *map(partial(self._renamed, holds), (sentence, saw)), unsafe=unsafe)

    def _renamed(self, holds: object, text: str) -> str:
        return text if holds else text.replace("store-", f"{self._prefix}store-")
