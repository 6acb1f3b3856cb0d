"""The timers on which Kubernetes' kubelet looks at a pod. They decide how long a start or a restart takes.

That kubelet learns of a container's start or exit only when it next lists its containers (pkg/kubelet/pleg), and syncs
a pod at most once between two such relists (pod_workers.go). Each probe has a ticker that begins with the pod's first
start, and runs on through restarts. A sync makes an extra readiness probe of each container that is not ready, from
which that ticker then counts anew (prober/worker.go).

Kubernetes relists all pods of a node together. Here a pod's relists count from its first start, which is one of the
phases that it can meet there. So equal pods take equal times.
"""

import asyncio
import math
from collections.abc import Callable
from contextlib import suppress

from cluster.config.spec import Timing
from cluster.world.host import Clock
from nodes.kubelet.config import Config

_EARLY = 0.002
"""Seconds by which an event loop may run a timer before its time."""


def next_tick(origin: float, period: float, now: float) -> float:
    """Returns the first tick after `now` of a timer that has ticked at `origin`, or will."""
    return origin + period * (math.floor((now + _EARLY - origin) / period) + 1)


async def sleep_until_tick(clock: Clock, origin: float, period: float) -> None:
    await asyncio.sleep(next_tick(origin, period, clock.monotonic()) - clock.monotonic())


class Ticker:
    """The ticker of one probe. Like Go's, it keeps one tick that comes while a probe is under way."""

    def __init__(self, clock: Clock, period: float, origin: float) -> None:
        self._clock = clock
        self._period = period
        self._origin = self._due = origin
        self._triggered = asyncio.Event()

    def resume(self) -> None:
        """Drops the ticks that came while there was nothing to probe."""
        self._due = next_tick(self._due, self._period, self._clock.monotonic())
        self._triggered.clear()

    def trigger(self) -> None:
        if self._clock.monotonic() + _EARLY >= self._origin:
            self._triggered.set()

    async def tick(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(max(self._due - self._clock.monotonic(), 0.0)):
                await self._triggered.wait()
        if self._triggered.is_set():
            self._due = self._clock.monotonic()
        self.resume()


class PodTimers:
    """The timers of one pod. `on_sync` is called at each of its syncs. `restarted_at` is its kubelet's restart."""

    def __init__(
        self, clock: Clock, config: Config, on_sync: Callable[[], None], restarted_at: float = -math.inf
    ) -> None:
        self._restarted_at = restarted_at
        self._clock = clock
        self._relist = config.timing.pleg_relist
        self._runtime_times = config.timing if config.runtime == "simulated" else Timing()
        """A real runtime takes its own time, so it gets the default of none."""
        self._on_sync = on_sync
        self._origin = self._last_sync = clock.monotonic()
        self._has_begun = False
        self._sync: asyncio.TimerHandle | None = None
        self._tickers: dict[tuple[str, str], Ticker] = {}
        self._awake_at: dict[str, float] = {}

    async def prepare_start(self) -> None:
        """Await it before each start of a container. A pod may have waited long for its volumes before the first."""
        now = self._clock.monotonic()
        if not self._has_begun and not self._tickers:
            self._origin = self._last_sync = now
        self._has_begun = True
        has_sandbox_at = self._origin + self._runtime_times.simulated_sandbox
        await asyncio.sleep(max(has_sandbox_at - now, 0.0) + self._runtime_times.simulated_start)

    def until_stopped(self) -> float:
        return self._runtime_times.simulated_stop

    def fall_asleep(self, container: str, seconds: float) -> None:
        """Kubernetes' kubelet sits out a hook of the kind `sleep`, even if the container ends meanwhile."""
        self._awake_at[container] = self._clock.monotonic() + seconds

    def until_awake(self, container: str) -> float:
        left = self._awake_at.get(container, -math.inf) - self._clock.monotonic()
        return left if left > _EARLY else 0.0

    def until_relist(self) -> float:
        now = self._clock.monotonic()
        return next_tick(self._origin, self._relist, now) - now

    def found_empty_at(self, *, interrupts_sync: bool) -> float:
        """Returns when a pod ends that is deleted now, and none of whose containers has started.

        The kubelet stops such a pod in one step and declares its end in another, and each step waits for a relist
        after the step before. A sync that was waiting for volumes is such an earlier step. For example, a pod comes
        at 0 s and is deleted at 0.1 s. Its sync is interrupted then, it is stopped at 1 s, and it fails at 2 s."""
        first = next_tick(self._origin, self._relist, self._clock.monotonic())
        return first + self._relist if interrupts_sync else first

    def request_sync(self) -> None:
        if self._sync is None:
            earliest = next_tick(self._origin, self._relist, self._last_sync)
            wait = max(earliest - self._clock.monotonic(), 0.0)
            self._sync = asyncio.get_running_loop().call_later(wait, self._run_sync)

    def _run_sync(self) -> None:
        self._sync, self._last_sync = None, self._clock.monotonic()
        self._on_sync()

    def ticker(self, container: str, purpose: str, period: float) -> Ticker:
        if (container, purpose) not in self._tickers:
            # Within a period of its start, Kubernetes' kubelet delays a ticker by a random part of the period, so that
            # not all probes come at once. This is the mean.
            delay = period / 2 if self._origin - self._restarted_at < period else 0.0
            self._tickers[container, purpose] = Ticker(self._clock, period, self._origin + delay)
        return self._tickers[container, purpose]
