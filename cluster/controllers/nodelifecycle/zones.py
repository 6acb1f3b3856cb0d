"""The health of each zone, and the rate at which its nodes may be evicted, for `controller.py`."""

import math
from dataclasses import dataclass, field
from enum import Enum

from cluster.config.spec import OFF

UNHEALTHY_SHARE = 0.55
"""--unhealthy-zone-threshold"""
LARGE_CLUSTER = 50
"""--large-cluster-size-threshold: a zone of at most so many nodes stops evicting when it is partly down."""
SECONDARY = 10
"""Factor for the interval between evictions in a large zone that is partly disrupted
(--node-eviction-rate 0.1, --secondary-node-eviction-rate 0.01)."""


class ZoneState(Enum):
    NORMAL = "Normal"
    PARTIAL = "PartialDisruption"
    FULL = "FullDisruption"


def zone_state(ready: int, not_ready: int) -> ZoneState:
    """FULL: no node is ready. PARTIAL: more than two, and at least 55 %, are not (Kubernetes: ComputeZoneState)."""
    if ready == 0 and not_ready > 0:
        return ZoneState.FULL
    if not_ready > 2 and not_ready / (ready + not_ready) >= UNHEALTHY_SHARE:
        return ZoneState.PARTIAL
    return ZoneState.NORMAL


@dataclass(slots=True)
class Zones:
    """`nodes`: (zone, ready) of each. `last_eviction`: when the last eviction started in each zone."""

    nodes: dict[str, tuple[str, bool]] = field(default_factory=dict)
    counts: dict[str, list[int]] = field(default_factory=dict)
    """zone -> [ready, not ready]"""
    last_eviction: dict[str, float] = field(default_factory=dict)
    granted: dict[str, bool] = field(default_factory=dict)
    """Nodes whose eviction was allowed, but whose taint is not in the cache yet."""
    suspects: tuple[str, ...] = ()
    """Nodes that have exceeded their grace period. They count as not ready even before their condition says so."""
    rates: dict[str, float | None] = field(default_factory=dict)
    """The `interval` of each zone at the last call of `update_rates`."""

    def set_node(self, node: str, zone: str, ready: bool) -> None:
        self.remove_node(node)
        self.nodes[node] = (zone, ready)
        self.counts.setdefault(zone, [0, 0])[0 if ready else 1] += 1

    def remove_node(self, node: str) -> None:
        removed = self.nodes.pop(node, None)
        if removed is not None:
            zone, ready = removed
            self.counts[zone][0 if ready else 1] -= 1
            if self.counts[zone] == [0, 0]:
                del self.counts[zone]

    @property
    def all_down(self) -> bool:
        """No node is ready in any zone: probably the masters are partitioned from them, so nothing is evicted."""
        return bool(self.counts) and all(zone_state(*count) is ZoneState.FULL for count in self._expected().values())

    def interval(self, zone: str, normal: float) -> float | None:
        """Seconds between the evictions of two nodes in the zone; None: no evictions. `normal`: in a healthy zone."""
        if self.all_down or normal == OFF:
            return None
        counts = self._expected()
        if zone_state(*counts.get(zone, (0, 0))) is ZoneState.PARTIAL:
            return normal * SECONDARY if sum(counts[zone]) > LARGE_CLUSTER else None
        return normal

    def _expected(self) -> dict[str, list[int]]:
        """`counts`, with suspects as not ready."""
        counts = {zone: list(count) for zone, count in self.counts.items()}
        for node in self.suspects:
            zone, ready = self.nodes.get(node, ("", False))
            if ready:
                counts[zone][0] -= 1
                counts[zone][1] += 1
        return counts

    def update_rates(self, normal: float, now: float) -> None:
        """Gives each zone the rate of its state. If evictions were stopped or had to wait at a change of the rate, the
        next one waits for a whole new interval (Kubernetes: SwapLimiter)."""
        rates = {zone: self.interval(zone, normal) for zone in self.counts}
        for zone, interval in rates.items():
            before = self.rates.get(zone, None if normal == OFF else normal)
            if interval == before:
                continue
            since = self.last_eviction.pop(zone, -math.inf)
            if before is None or now - since < before:
                self.last_eviction[zone] = now
        self.rates = rates

    def try_start_eviction(self, node: str, zone: str, normal: float, now: float) -> float | None:
        """0.0: the node's eviction may start; further calls return the same until `finish_eviction`. Else the seconds
        until the next attempt, or None until the zone's state changes. The first eviction in a zone never waits."""
        if node in self.granted:
            return 0.0
        interval = self.rates[zone] if zone in self.rates else self.interval(zone, normal)
        if interval is None:
            return None
        since = self.last_eviction.get(zone)
        # The timer that led here may have been rounded down.
        if since is not None and now - since < interval - 1e-6:
            return interval - (now - since)
        self.last_eviction[zone] = now
        self.granted[node] = True
        return 0.0

    def finish_eviction(self, node: str) -> None:
        """The eviction has started, or is not needed any more."""
        self.granted.pop(node, None)
