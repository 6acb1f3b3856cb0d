"""Keeps a component's work from costing it its Lease: pauses in long work, and a longer Lease for more work."""

from collections.abc import Callable

from cluster.config.spec import Timing

_LONGEST_LEASE = Timing().leader_lease
"""No Lease is stretched beyond Kubernetes' own."""
SLICE = 0.005
"""Seconds of work after which other tasks get their turn."""
FEW_PODS, PODS_PER_LEASE = 300, 100
PODS_FOR_PATIENCE, NODES_FOR_PATIENCE = 30, 10
MARGIN, FADING = 15, 0.97
MOST_FOR_STARVATION = 4
STARVED_LEASE = 3.0
"""The shortest Lease on a machine that is too busy, in seconds. It has to span two renewals in a row, of which the
slowest take 0.9 s beside eight busy processes for each core. A longer one delays each failover there."""
BUSY, LONGEST_DEFERRAL = 0.02, 0.5
FEW_OBJECTS, REST_PER_OBJECT, LONGEST_REST = 64, 0.002, 0.5


class TimeSlice:
    """Sums the time spent inside `with`. No time passes there on a virtual clock."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._began = self._used = 0.0

    def __enter__(self) -> None:
        self._began = self._clock()

    def __exit__(self, *error: object) -> None:
        self._used += self._clock() - self._began

    def is_over(self) -> bool:
        """If so, the caller yields, and the next slice begins."""
        over = self._used >= SLICE
        if over:
            self._used = 0.0
        return over


def deferral(latency: float) -> float:
    """Seconds for which a write that can wait gives way to others, if requests take that long."""
    return min(LONGEST_DEFERRAL, 4 * latency) if latency > BUSY else 0.0


def rest_after(objects_read: int) -> float:
    """Seconds until a key is reconciled again. Without it, n pods are read for each of n changes."""
    return min(LONGEST_REST, max(0, objects_read - FEW_OBJECTS) * REST_PER_OBJECT)


def lease_stretch(pods: int, lease: float) -> float:
    """The factor for a leader's Lease and deadline, up to Kubernetes' own: a fast profile shortens these, but not the
    queue at the apiserver in which a renewal waits."""
    if pods <= FEW_PODS:
        return 1.0
    return max(1.0, min(pods / PODS_PER_LEASE, _LONGEST_LEASE / lease))


class Patience:
    """Learns the same factor from how long renewals take, and forgets it within some tens of quick ones. A leader of
    a small cluster learns only while it has to wait for a core, since each new leader would start all timers again.
    Its other delays are faults, under which the profile's times are to hold.

    On a starved machine it does not wait to learn, since the first late answer would already end the leadership."""

    def __init__(self, lease: float, deadline: float) -> None:
        self._lease, self._deadline = lease, deadline
        self._longest = self._longest_wait = 0.0

    def observe(self, seconds: float, cpu_wait: float = 0.0) -> None:
        """Takes the duration of one attempt, and how long the process has waited for a core since the one before."""
        self._longest = max(seconds, FADING * self._longest)
        self._longest_wait = max(cpu_wait, FADING * self._longest_wait)

    def stretch(self, pods: int, nodes: int = 0, *, is_starved: bool = False) -> float:
        for_starvation = min(MOST_FOR_STARVATION, MARGIN * self._longest_wait / self._deadline)
        allowed = max(pods / PODS_FOR_PATIENCE, nodes / NODES_FOR_PATIENCE, for_starvation)
        most = min(allowed, _LONGEST_LEASE / self._lease)
        least = max(lease_stretch(pods, self._lease), STARVED_LEASE / self._lease if is_starved else 1.0)
        return max(least, min(most, MARGIN * self._longest / self._deadline))
