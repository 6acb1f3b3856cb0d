"""Lets each seed meet the periodic timers of its cluster in other phases.

A real cluster has been up for long, so a fault meets each timer at any point of its period. Hosts that boot together
would show every seed the same point. Their timers are left as they are, and three waits are drawn instead:

1. Each kubelet, and the controller managers together, start at a drawn point of their period. That sets the
   heartbeats of the nodes against each other, and against the passes that check them.
2. The run waits once the cluster is ready. That sets the timeline against all timers which began at a boot or an
   election. The wait comes before the objects are applied, so it moves no entry against a rollout or a Job.
3. It waits again after the steady state, for the timers that begin with a pod: its probes and its kubelet's relists.

A wait that is uniform over a period makes the phase of that timer uniform, whatever else is added to it. So a wait has
one such part for each period that divides no longer one. For periods of 10 s, 5 s and 3 s it is the sum of a draw from
0 to 10 s and a draw from 0 to 3 s.
"""

import asyncio
import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from random import Random
from typing import Any

from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.topology import Placement, store_config

LONGEST_PROBE_PERIOD = 60.0
"""A run does not wait for the phase of a rarer probe."""
_PROBES = ("livenessProbe", "readinessProbe")
_SYSTEM = "kube-system"


@dataclass(frozen=True, slots=True)
class TimerPhases:
    """The waits of one run. Without a `seed` there are none, and all hosts share the phases of their timers."""

    seed: int | None = None

    def share(self, name: str) -> float:
        """Returns the part of its period, from 0 to 1, by which the timer of this name is late."""
        return 0.0 if self.seed is None else Random(f"{self.seed}/phase/{name}").random()

    def start_time(self, host: Placement, spec: ClusterSpec, cluster: str) -> float:
        """Returns the seconds by which a host of this cluster starts after the first ones."""
        if self.seed is None:
            return 0.0
        if host.component == "kubelet":
            return self.share(f"{cluster}/{host.name}") * spec.timing.node_lease_renew
        if host.component == "controller-manager":
            # A manager that is up before its store begins its passes when that is ready, whatever was drawn.
            return (1 + self.share(f"{cluster}/{host.component}")) * spec.timing.node_monitor_period
        return 0.0

    async def wait(self, name: str, periods: Iterable[float]) -> None:
        """Waits until a timer with any of these periods is in a drawn phase."""
        seconds = sum(self.share(f"{name}/{period}") * period for period in _covering(periods))
        if seconds:
            await asyncio.sleep(seconds)


SHARED = TimerPhases()


def phases_named(name: str, seed: int) -> TimerPhases:
    """Raises UsageError for a name other than "drawn" and "shared"."""
    if name not in ("drawn", "shared"):
        raise UsageError(f"timer_phases={name!r} is not possible", place="simulated", remedy='"drawn" or "shared"')
    return TimerPhases(seed) if name == "drawn" else SHARED


def _covering(periods: Iterable[float]) -> list[float]:
    """Returns those of the periods that divide no longer one."""
    kept: list[float] = []
    for period in sorted(filter(None, periods), reverse=True):
        if not any(math.isclose(longer / period, round(longer / period)) for longer in kept):
            kept.append(period)
    return kept


def cluster_periods(spec: ClusterSpec, store_options: Mapping[str, Any]) -> Iterator[float]:
    """Yields the periods of the timers by which a cluster notices faults. `store_options` are a scenario's."""
    if not spec.has_store:
        return
    timing = spec.timing
    yield float({**store_config(spec), **store_options}.get("heartbeat") or timing.raft_heartbeat)
    if spec.only:
        return
    yield from (timing.node_lease_renew, timing.node_status_update, timing.node_monitor_period)
    yield from (timing.leader_retry, timing.leader_renew, timing.watch_keepalive, timing.balancer_check)
    if spec.federation is not None:
        settings = spec.federation.settings(spec.profile)
        yield from (settings.status_update, settings.lease_renew)


def pod_periods(spec: ClusterSpec, pods: Iterable[Mapping[str, Any]]) -> Iterator[float]:
    """Yields the periods of the timers that have begun with the application's pods."""
    for pod in pods:
        if pod["metadata"].get("namespace") == _SYSTEM:
            continue
        yield spec.timing.pleg_relist
        for container in (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"]):
            periods = (container[probe].get("periodSeconds", 10) for probe in _PROBES if container.get(probe))
            yield from (float(period) for period in periods if period <= LONGEST_PROBE_PERIOD)
