"""Parts of the node and DaemonSet controllers that earlier releases offered, and that the product no longer uses."""

import hashlib
from typing import Any

from cluster._kubernetes.api import meta
from cluster._kubernetes.api.meta import Object
from cluster._kubernetes.controllers import nodelifecycle
from cluster._kubernetes.controllers.daemonset_pods import pinned_pod

SUSPECT_GRACE_SHARE = 0.75


class NodeHealthMonitor:
    def suspects(self: Any, grace: float, now: float) -> tuple[str, ...]:
        limit = SUSPECT_GRACE_SHARE * grace
        return tuple(name for name, last in self.heartbeats.items() if now - last.observed_at > limit)


class Zones:
    def reset_rates(self: Any) -> None:
        self.last_eviction.clear()
        self.granted.clear()


def observe(
    memory: nodelifecycle.NodeHealthMonitor, kind: str, old: Object | None, new: Object | None, monotonic: float
) -> None:
    """Records a heartbeat between two passes."""
    name = meta.name_of(new or old or {})
    if kind == "Node" and new is None:
        memory.remove_node(name)
    elif kind == "Node" and new is not None:
        memory.set_node(new)
        memory.record(name, None, (meta.condition(new, "Ready") or {}).get("lastHeartbeatTime") or "", monotonic)
    elif kind == "Lease" and new is not None and meta.namespace_of(new) == nodelifecycle.LEASE_NAMESPACE:
        memory.record(name, nodelifecycle.renew_time(new), None, monotonic)


def pod_for(daemonset: Object, node: str, revision: str, surge: bool = False) -> Object:
    """Returns a DaemonSet's pod under a name that is derived from its owner and its node."""
    text = f"{meta.uid_of(daemonset)}/{node}" + (f"/{revision}" if surge else "")
    suffix = meta.safe_encode(hashlib.sha256(text.encode()).hexdigest()[:9])
    return pinned_pod(daemonset, node, revision, f"{meta.name_of(daemonset)[:53]}-{suffix}")
