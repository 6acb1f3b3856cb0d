"""Turns the times of a run into seconds since its cut began, as they would be with Kubernetes' own timers."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from capstan.survival.application.model import Workload
from capstan.survival.application.pod_timing import lost_node_toleration
from capstan.survival.trials.harm import Stretch, stretches
from capstan.survival.trials.observation import Observation


@dataclass(frozen=True, slots=True)
class Clock:
    """The cut lasted from `since` to `healed` in the run, and stands for one of `length` seconds.

    Real containers have shorter `waits`. If a node is noticed after 2 s and its pods are evicted 15 s later, a
    replacement that is ready after 20 s counts as ready after 50 + 300 + 3 s."""

    since: float
    healed: float
    length: float
    waits: Sequence[Stretch] = ()

    @classmethod
    def of(cls, seen: Observation, length: float, workloads: Iterable[Workload] = ()) -> Clock:
        """Returns the clock for these workloads. A toleration that they state themselves was not shortened."""
        assert seen.partition is not None
        is_default = all(lost_node_toleration(workload) is None for workload in workloads)
        return cls(seen.since, seen.partition.healed, length, stretches(seen, default_toleration=is_default))

    def at(self, time: float) -> float:
        if time >= self.healed:
            return round(self.length + time - self.healed, 1)
        seconds = time - self.since
        for wait in self.waits:
            span = wait.until - wait.since
            passed = min(max(time - wait.since, 0.0), span)
            seconds += passed / span * (wait.seconds - span)
        return round(min(max(seconds, 0.0), self.length), 1)
