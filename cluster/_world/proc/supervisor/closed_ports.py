"""Tells all processes which hosts' ports are closed (cluster/_world/refusals.py).

They cannot ask the real kernel, which refuses for a machine that is off too, and never for a host in a pack.
"""

from __future__ import annotations

from cluster._world.proc.supervisor.broadcast import Broadcaster
from cluster._world.proc.supervisor.registry import HostRecord


class ClosedPorts:
    """Follows the states of hosts and the power of machines. `names` has the hosts whose ports are closed."""

    def __init__(self, broadcaster: Broadcaster) -> None:
        self.names: set[str] = set()
        self._broadcaster = broadcaster
        self._ended: dict[str, str] = {}
        """The hosts that have ended and do not listen again, each with its machine."""
        self._off: set[str] = set()

    def follow(self, record: HostRecord) -> None:
        """Takes a change of a host's state."""
        if record.is_client:
            return
        if not record.lives:
            self._ended[record.name] = record.machine
            self._announce(ended=record.name)
        elif record.state == "starting":
            self._off.discard(record.machine)
            self._announce()
        else:
            self.forget(record.name)

    def forget(self, name: str) -> None:
        self._ended.pop(name, None)
        self._announce()

    def power_off(self, machine: str) -> None:
        self._off.add(machine)
        self._announce()

    def _announce(self, ended: str = "") -> None:
        before = self.names
        self.names = {name for name, machine in self._ended.items() if machine not in self._off}
        if self.names != before:
            closed, cleared = sorted(self.names - before), sorted(before - self.names)
            self._broadcaster.send_nowait({"op": "ports", "closed": closed, "cleared": cleared, "ended": ended})
