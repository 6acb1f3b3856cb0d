"""Divides a machine's cores among cgroups as Linux does, but as rates and without time slices.

Rates are constant between two events. An event is the end of a job, of a quota, of a hog's work or of a period.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

PERIOD, LEAST_QUOTA = 0.1, 0.001
"""The seconds of a CFS period and of the smallest quota, as the kubelet sets them."""
LEAST_WEIGHT = 2 / 1024
"""A container without a request has 2 shares, and a core is worth 1024."""
MAX_QUEUE = 1024
_ROUNDING = 1e-9


@dataclass(slots=True, eq=False)
class Job:
    """A request or a probe. It needs `cost` seconds of CPU, and has got `done` of them."""

    cost: float
    arrived: float
    done: float = 0.0


@dataclass(slots=True, eq=False)
class Cgroup:
    """One container. `request`, `limit` and `hog` are cores, and 0 means none. `threads` work off its queue."""

    request: float = 0.0
    limit: float = 0.0
    threads: int = 1
    hog: float = 0.0
    is_paused: bool = False
    queue: list[Job] = field(default_factory=list)
    used: float = 0.0
    used_in_period: float = 0.0
    hogged_in_period: float = 0.0
    throttled: float = 0.0
    """The seconds that its limit has cost the queue since that was last empty."""
    contended: float = 0.0
    """The same for the lack of a free core."""

    @property
    def weight(self) -> float:
        return max(self.request, LEAST_WEIGHT)

    @property
    def quota_left(self) -> float:
        return max(self.limit * PERIOD, LEAST_QUOTA) - self.used_in_period if self.limit else math.inf

    @property
    def hog_left(self) -> float:
        return self.hog * PERIOD - self.hogged_in_period

    @property
    def hog_threads(self) -> int:
        """A hog works at full speed until it has had its part of the period, as the real one does."""
        return math.ceil(self.hog) if self.hog_left > _ROUNDING else 0

    @property
    def runnable(self) -> int:
        if self.is_paused or self.quota_left <= _ROUNDING:
            return 0
        return min(len(self.queue), self.threads) + self.hog_threads


def thread_speeds(cores: float, groups: Sequence[Cgroup]) -> dict[Cgroup, float]:
    """Returns the part of a core that each thread of a runnable group gets. What one group leaves goes to the rest."""
    demands = {group: threads for group in groups if (threads := group.runnable)}
    weights = sum(group.weight for group in demands)
    speeds = {}
    for group in sorted(demands, key=lambda group: demands[group] / group.weight):
        share = min(demands[group], cores * group.weight / weights)
        speeds[group] = share / demands[group]
        cores -= share
        weights -= group.weight
    return speeds


class CpuScheduler:
    """Call `advance` before you change a group."""

    def __init__(self, cores: float) -> None:
        self.cores = cores
        self.now = 0.0
        self._period = 0
        self._active: list[Cgroup] = []
        """The groups that have had work in this period. All others cost nothing."""

    def set_hog(self, group: Cgroup, cores: float) -> None:
        """A hog does not make up for the part of the period before its start."""
        if cores != group.hog:
            group.hogged_in_period = math.ceil(cores) * (self.now - self._period * PERIOD)
        group.hog = cores
        self._activate(group)

    def _activate(self, group: Cgroup) -> None:
        if group not in self._active:
            self._active.append(group)

    def submit(self, group: Cgroup, cost: float) -> Job | None:
        """Returns None if the queue is full."""
        if len(group.queue) >= MAX_QUEUE:
            return None
        if not group.queue:
            group.throttled = group.contended = 0.0
        group.queue.append(Job(cost, self.now))
        self._activate(group)
        return group.queue[-1]

    def next_event(self) -> float:
        """Returns a time before which no job ends. It is infinite if none is under way."""
        if not any(group.queue and not group.is_paused for group in self._active):
            return math.inf
        return self.now + min(self._times_left(thread_speeds(self.cores, self._active)))

    def advance(self, now: float) -> list[Job]:
        """Returns the jobs that have ended by then."""
        ended = []
        while self.next_event() <= now:
            ended += self._step(now)
        self._skip_periods(now)
        return ended + self._run_until(now)

    @property
    def _period_end(self) -> float:
        return (self._period + 1) * PERIOD

    def _skip_periods(self, now: float) -> None:
        """Advances over whole periods.

        Without jobs all whole periods are alike, so one is run and the others are counted."""
        skipped = int(now / PERIOD) - self._period - 3
        if skipped <= 0:
            return
        self._run_until(self._period_end)
        before = {group: group.used for group in self._active}
        self._run_until(self._period_end)
        for group, used in before.items():
            group.used += skipped * (group.used - used)
        self._period += skipped
        self.now = self._period * PERIOD

    def _run_until(self, until: float) -> list[Job]:
        ended = []
        while self.now < until:
            ended += self._step(until)
        return ended

    def _step(self, until: float) -> list[Job]:
        speeds = thread_speeds(self.cores, self._active)
        seconds = min(self._times_left(speeds))
        if self.now + seconds > until:  # compared as `next_event` rounds it, so that an event that is due happens
            seconds = until - self.now
        ended = [job for group in self._active for job in _run(group, speeds.get(group, 0.0), seconds)]
        self.now += seconds
        if self.now >= self._period_end:
            self._period += 1
            for group in self._active:
                group.used_in_period = group.hogged_in_period = 0.0
            self._active = [group for group in self._active if group.queue or group.hog]
        return ended

    def _times_left(self, speeds: dict[Cgroup, float]) -> Iterator[float]:
        yield self._period_end - self.now
        for group, speed in speeds.items():
            yield group.quota_left / (speed * group.runnable)
            yield from ((job.cost - job.done) / speed for job in group.queue[: group.threads])
            if group.hog_threads:
                yield group.hog_left / (speed * group.hog_threads)


def _run(group: Cgroup, speed: float, seconds: float) -> list[Job]:
    """Lets the group's threads work, and returns the jobs that they finish."""
    if group.is_paused:
        return []
    if not speed:
        group.throttled += seconds
        return []
    work = speed * seconds
    total = work * group.runnable
    group.contended += seconds - work
    group.hogged_in_period += work * group.hog_threads
    group.used_in_period += total
    group.used += total
    ended = []
    for job in group.queue[: group.threads]:
        job.done += work
        if job.cost - job.done <= _ROUNDING:
            group.queue.remove(job)
            ended.append(job)
    return ended
