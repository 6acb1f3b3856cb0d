"""Tells all processes which hosts' ports are closed (cluster/bus/refusals.py).

They cannot ask the real kernel, which refuses for a machine that is off too, and never for a host in a pack.
"""

from cluster.supervisor.broadcast import Broadcaster
from cluster.supervisor.registry import HostRecord


class ClosedPorts:
    """Follows the states of hosts and the power of machines. `names` has the hosts whose ports are closed."""

    def __init__(self, broadcaster: Broadcaster) -> None:
        self.names: set[str] = set()
        self._broadcaster = broadcaster
        self._ended: dict[str, set[str]] = {}
        """The hosts of each machine that have ended and do not listen again."""
        self._off: set[str] = set()

    def follow(self, record: HostRecord) -> None:
        """Takes a change of a host's state."""
        if record.is_client:
            return
        if not record.lives:
            self._ended.setdefault(record.machine, set()).add(record.name)
            if record.machine not in self._off:
                self._close({record.name}, ended=record.name)
        elif record.state == "starting":
            self._off.discard(record.machine)
            self._close(self._ended.get(record.machine, set()))
        else:
            self.forget(record)

    def forget(self, record: HostRecord) -> None:
        self._ended.get(record.machine, set()).discard(record.name)
        self._clear({record.name})

    def power_off(self, machine: str) -> None:
        self._off.add(machine)
        self._clear(self._ended.get(machine, set()))

    def _close(self, names: set[str], ended: str = "") -> None:
        if closed := names - self.names:
            self.names |= closed
            self._broadcaster.send_nowait({"op": "ports", "closed": sorted(closed), "cleared": [], "ended": ended})

    def _clear(self, names: set[str]) -> None:
        if cleared := names & self.names:
            self.names -= cleared
            self._broadcaster.send_nowait({"op": "ports", "closed": [], "cleared": sorted(cleared), "ended": ""})
