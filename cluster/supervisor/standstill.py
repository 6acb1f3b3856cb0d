"""Tells a supervisor that is stopped from one that is slow: by its state in the kernel, never by the time it takes."""

import asyncio
import socket
from typing import Any

from cluster.base.errors import UsageError
from cluster.proc.platform.sockets import peer_pid
from cluster.supervisor.os_process import is_stopped, parent_of

LOOK_EVERY = 0.1
"""Seconds."""
LOOKS = 4
"""So often in a row it must be stopped: a tracer or a profiler stops it for moments."""


class StandstillWatch:
    """For one request on a connection to the control socket."""

    def __init__(self, sock: socket.socket) -> None:
        self._pid, self._looks = peer_pid(sock), 0

    def look(self) -> None:
        """Call it each LOOK_EVERY without an answer. UsageError if none will come."""
        both = (("supervisor", self._pid), ("fork server", parent_of(self._pid)))
        stopped = [(name, pid) for name, pid in both if is_stopped(pid)]
        self._looks = self._looks + 1 if stopped else 0
        if self._looks >= LOOKS:
            raise stopped_error(*stopped[0])

    async def wait(self, answer: asyncio.Future[Any]) -> Any:
        try:
            while not (await asyncio.wait((answer,), timeout=LOOK_EVERY))[0]:
                self.look()
            return answer.result()
        finally:
            answer.cancel()


def stopped_error(name: str, pid: int) -> UsageError:
    remedy = f"`kill -CONT {pid}` lets it go on, `down` ends the cluster"
    return UsageError(f"the cluster's {name} (pid {pid}) is stopped by a signal or a debugger", remedy=remedy, status=1)
