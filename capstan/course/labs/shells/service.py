"""These shells hold the clients and servers of a replicated service, whose messages the student designs."""

from dataclasses import dataclass, field
from math import inf
from random import Random
from typing import Any

from capstan.course.labs.process.plain import pack
from capstan.course.labs.process.values import decode
from capstan.course.labs.shells import Shell
from capstan.course.labs.shells.memory import values_held

VALUE_BYTES = 8
"""Each value counts for so many bytes of memory, besides the length of a text."""


@dataclass(slots=True)
class Send:
    dst: str
    message: Any


@dataclass(slots=True)
class Turn:
    """A turn has the requests that a client or server has made of its host during one call."""

    sends: list[Send] = field(default_factory=list)
    proposals: list[bytes] = field(default_factory=list)
    answers: list[Any] = field(default_factory=list)
    timer: float = inf


class Host:
    """A student's client or server acts through this object. The lab's text describes its members."""

    def __init__(self, name: str, groups: dict[str, list[str]], seed: int) -> None:
        self.name, self.groups, self.rng, self.now = name, groups, Random(seed), 0.0
        self.group = next((group for group, servers in groups.items() if name in servers), "")
        self.servers = list(groups.get(self.group, ()))
        self.turn = Turn()

    def send(self, dst: str, message: Any) -> None:
        if not isinstance(dst, str):
            raise TypeError(f"a message goes to the name of one host, not to {dst!r}")
        self.turn.sends.append(Send(dst, decode(pack(message))))

    def set_timer(self, seconds: float | None) -> None:
        if seconds is not None and not seconds > 0:
            raise ValueError(f"a timer runs for more than 0 seconds, not for {seconds}")
        self.turn.timer = inf if seconds is None else self.now + seconds


class ClientHost(Host):
    def answer(self, result: Any) -> None:
        self.turn.answers.append(decode(pack(result)))


class ServerHost(Host):
    leads, leader, term = False, "", 0

    def propose(self, command: Any) -> None:
        self.turn.proposals.append(pack(command))


class _ProgramShell(Shell):
    """This shell calls a student's `Client` or `Server`."""

    _host: Host
    _program: Any

    def step(self, src: str, message: Any, now: float) -> Turn:
        return self._call("step", now, src, message)

    def tick(self, now: float) -> Turn:
        self._host.set_timer(None)
        return self._call("tick", now)

    def configure(self, number: int, owners: list[str], now: float) -> Turn:
        return self._call("configure", now, number, owners)

    def _start(self, module: str, kind: str, host: Host, now: float) -> Turn:
        self._module, self._host, host.now = self.load(module), host, now
        self._program = getattr(self._module, kind)(host)
        return self._look()

    def _call(self, method: str, now: float, *args: Any) -> Turn:
        self._host.now = now
        getattr(self._program, method)(*args)
        return self._look()

    def _look(self) -> Turn:
        turn, self._host.turn = self._host.turn, Turn(timer=self._host.turn.timer)
        return turn


class ClientShell(_ProgramShell):
    def boot(self, module: str, name: str, groups: dict[str, list[str]], seed: int, now: float) -> Turn:
        return self._start(module, "Client", ClientHost(name, groups, seed), now)

    def ask(self, operation: list[Any], now: float) -> Turn:
        return self._call("ask", now, operation)


class ServerShell(_ProgramShell):
    _host: ServerHost

    def boot(self, module: str, name: str, groups: dict[str, list[str]], seed: int, now: float) -> Turn:
        return self._start(module, "Server", ServerHost(name, groups, seed), now)

    def role_changed(self, leads: bool, leader: str, term: int, now: float) -> Turn:
        self._host.leads, self._host.leader, self._host.term = leads, leader, term
        return self._call("role_changed", now) if hasattr(self._program, "role_changed") else self._look()

    def apply(self, commands: list[bytes], now: float) -> Turn:
        self._host.now = now
        for command in commands:
            self._program.apply(decode(command))
        return self._look()

    def memory(self) -> int:
        """Returns the size in bytes of all that the server, its class and its module refer to."""
        return VALUE_BYTES * values_held(self._program, self._module)
