"""Keeps a component's work from costing it its Lease: pauses in long work, and a longer Lease for more work."""

from __future__ import annotations

from collections.abc import Callable

from cluster.config import PROFILES

SLICE = 0.005
"""Seconds of work after which other tasks get their turn."""
FEW_PODS, PODS_PER_LEASE = 300, 100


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


def lease_stretch(pods: int, lease: float) -> float:
    """The factor for a leader's Lease and deadline, up to Kubernetes' own: a fast profile shortens these, but not the
    queue at the apiserver in which a renewal waits."""
    if pods <= FEW_PODS:
        return 1.0
    return max(1.0, min(pods / PODS_PER_LEASE, PROFILES["kubernetes"].leader_lease / lease))
