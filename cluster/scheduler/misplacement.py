"""The scheduler's choice in a control run that has switched a filter off.

Scores would hide the missing filter in most runs, so the pod goes to a node that the filter would have rejected.
"""

import math
from collections.abc import Collection, Iterator, Mapping

from cluster.api import views
from cluster.scheduler import filters
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot

_FILTERS: Mapping[str, filters.Filter] = {
    "taint-filter": filters.taint_toleration,
    "affinity-filter": filters.node_affinity,
    "port-filter": filters.node_ports,
    "resource-filter": filters.node_resources_fit,
}
MECHANISMS = (*_FILTERS, "node-removal")
_INTERVAL = 1.0
"""Seconds between two misplaced pods. Without it, a kubelet's rejections and their replacements would never pause."""


class Misplacer:
    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._last = -math.inf
        self.deleted_node = ""
        """The name of the first node that was deleted."""

    def choose(self, pod: PodInfo, disabled: Collection[str], now: float) -> str:
        """Returns a node from which one of these mechanisms would have kept the pod, or ""."""
        if not disabled or now < self._last + _INTERVAL:
            return ""
        node = next(self._unfit_nodes(pod, disabled), "")
        if node:
            self._last = now
        return node

    def _unfit_nodes(self, pod: PodInfo, disabled: Collection[str]) -> Iterator[str]:
        if "node-removal" in disabled and self.deleted_node:
            yield self.deleted_node
        missing = tuple(check for name, check in _FILTERS.items() if name in disabled)
        for node in sorted(self._snapshot.nodes.values(), key=lambda each: views.node_ready(each.obj or {})):
            if filters.run(missing, pod, node):
                yield node.name
