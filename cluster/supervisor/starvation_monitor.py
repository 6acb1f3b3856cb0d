"""Samples how long the cluster's processes wait for a core, tells the hosts when they are starved, and records it.

No host can measure that alone. A leading scheduler hardly waits, while its renewal queues in an apiserver and in the
store's members, which have more work and so wait most of the time.
"""

import asyncio
from collections.abc import Callable, Iterable

from cluster.bus.zeromq.network_state import VersionPage, WorldTime
from cluster.supervisor.event_log import EventLog
from cluster.supervisor.os_process import CoreTimes, core_times
from cluster.world.starvation import STARVED, Starvation

SAMPLE_EVERY = 0.5
"""Seconds. A sudden load meets short Leases for this long. A shorter sample would see single bursts of heartbeats."""


class StarvationMonitor:
    """Samples the processes that `pids` returns, and passes on what `Starvation` decides."""

    def __init__(self, pids: Callable[[], Iterable[int]], page: VersionPage, events: EventLog, time: WorldTime) -> None:
        self._pids, self._page, self._events, self._time = pids, page, events, time
        self._starvation = Starvation(time())
        self._times: dict[int, CoreTimes] = {}
        self.last_starved: float | None = None
        """The time of the last sample at which the processes counted as starved."""

    async def run(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            due = loop.time() + SAMPLE_EVERY  # on the clock of the hosts' timers, which may count a sleep
            await asyncio.sleep(SAMPLE_EVERY)
            self.sample(late=loop.time() - due)

    def sample(self, late: float = 0.0) -> None:
        before = self._times
        self._times = {pid: times for pid in self._pids() if (times := core_times(pid))}
        ran = waited = 0.0
        for pid, times in self._times.items():
            earlier = before.get(pid, CoreTimes(0.0, 0.0))
            ran += times.ran - earlier.ran
            waited += times.waited - earlier.waited
        now = self._time()
        if period := self._starvation.observe(now, ran, waited, late):
            self._page.mark_starved(period.goes_on)
            self._events.add_to_journal(STARVED, period._asdict())
        if self._starvation.is_starved:
            self.last_starved = now
