"""The supervisor's events: written to its journal and its log, and kept for clients that wait for them."""

import asyncio
from collections import deque
from collections.abc import Mapping
from typing import Any

from cluster.bus.zeromq.network_state import WorldTime
from cluster.proc.journal import Journal
from cluster.supervisor.control_protocol import Message

SUPERVISOR = "supervisor"
"""The host of events that concern no single host."""
KEPT = 1000
"""Events."""


class EventLog:
    """`lamport`: the latest Lamport time that the supervisor has received or sent."""

    def __init__(self, time: WorldTime, boot: int, journal: Journal) -> None:
        self.lamport = 0
        self._time = time
        self._boot = boot
        self._journal = journal
        self._number = 0
        self._events: deque[Message] = deque(maxlen=KEPT)
        self._happened = asyncio.Event()

    def add(self, event: str, data: Mapping[str, Any]) -> None:
        """An event that concerns no single host."""
        self.add_for_host(SUPERVISOR, self._boot, event, data)

    def add_to_journal(self, event: str, data: Mapping[str, Any]) -> None:
        """Records a measurement, which changes nothing that a client waits for."""
        self.lamport += 1
        self._journal.note((self._time(), self.lamport, SUPERVISOR, self._boot), event, data)

    def add_for_host(self, host: str, boot: int, event: str, data: Mapping[str, Any]) -> None:
        self.lamport += 1
        now = self._time()
        self._journal.note((now, self.lamport, host, boot), event, data)
        self._number += 1
        self._events.append(
            {"n": self._number, "time": now, "host": host, "boot": boot, "event": event, "data": dict(data)}
        )
        self._happened.set()

    async def after(self, number: int, timeout: float) -> Message:
        """{events, last}: the events after `number`. Waits up to `timeout` seconds for the first."""
        end = self._time() + timeout
        while True:
            found = [event for event in self._events if event["n"] > number]
            if found or self._time() >= end:
                return {"events": found, "last": found[-1]["n"] if found else number}
            self._happened.clear()
            try:
                async with asyncio.timeout(end - self._time()):
                    await self._happened.wait()
            except TimeoutError:
                continue

    def close(self) -> None:
        self._journal.close()
