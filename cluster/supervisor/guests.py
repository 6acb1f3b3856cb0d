"""Pauses and ends the programs of `run-on` together with their machines."""

import os
import signal
from contextlib import suppress
from dataclasses import dataclass

from cluster.supervisor.control_protocol import FrameProtocol
from cluster.supervisor.os_process import descendants
from cluster.supervisor.registry import Registry

ROUNDS = 10
"""The processes are looked up this many times, since one may fork while the others get the signal."""


@dataclass(slots=True)
class _Guest:
    machine: str
    pid: int
    paused: bool = False


class Guests:
    """The `run-on` commands, by their connections. Signals go to a command's descendants and not to itself, because
    its shell would take that for Ctrl-Z."""

    def __init__(self, registry: Registry) -> None:
        self._registry = registry
        self._guests: dict[FrameProtocol, _Guest] = {}

    def add(self, connection: FrameProtocol, machine: str, pid: int) -> None:
        self._guests[connection] = _Guest(machine, pid)
        self.follow_pauses(machine)
        self.end_if_off(machine)

    def remove(self, connection: FrameProtocol) -> None:
        self._guests.pop(connection, None)

    def follow_pauses(self, machine: str) -> None:
        """Stops or continues the machine's programs. A machine is paused while all hosts that it has left are."""
        for guest in self._guests.values():
            if guest.machine == machine and (states := self._states(machine)):
                paused = states == {"stopped"}
                if paused != guest.paused:
                    guest.paused = paused
                    _signal_all(guest, signal.SIGSTOP if paused else signal.SIGCONT)

    def end_if_off(self, machine: str) -> None:
        for connection, guest in list(self._guests.items()):
            if guest.machine == machine and not self._states(machine):
                connection.send({"event": "off"})  # first, so that the command knows why its program has ended
                _signal_all(self._guests.pop(connection), signal.SIGKILL)

    def _states(self, machine: str) -> set[str]:
        return {record.state for record in self._registry.sorted() if record.machine == machine and record.lives}


def _signal_all(guest: _Guest, number: int) -> None:
    done: set[int] = set()
    for _ in range(ROUNDS):
        new = [pid for pid in descendants(guest.pid) if pid not in done]
        if not new:
            return
        done.update(new)
        for pid in new:
            with suppress(OSError):
                os.kill(pid, number)
