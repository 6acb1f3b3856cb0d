"""The parts that a cluster may lack, and the timers that only they follow."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from cluster.base.errors import UsageError
from cluster.config.spec import ONE_HISTORY, ClusterSpec
from cluster.config.timers import GRACE, GROUPS, SYNC_TOLERANCE


@dataclass(frozen=True, slots=True)
class Part:
    """`absence` ends the sentence "NAME has no effect ...", and `remedy` is the way to the part."""

    timers: Collection[str]
    absence: str
    remedy: str


_ELECTION = tuple(GROUPS["Leader election"])
_OF_BOTH_MANAGERS = (
    *_ELECTION,
    *("node-monitor-period", "controller-resync-period", "workqueue-base-delay", "workqueue-max-delay"),
)
PARTS: Mapping[str, Part] = {
    "controller-manager": Part(
        (
            *_OF_BOTH_MANAGERS,
            *(GRACE, "node-eviction-interval", "force-detach-timeout"),
            *GROUPS["The autoscaler"],
            *GROUPS["Other controllers"],
        ),
        "without the controller manager",
        "give --without none",
    ),
    "scheduler": Part((*_ELECTION, *GROUPS["The scheduler"]), "without the scheduler", "give --without none"),
    "cloud-controller-manager": Part(_OF_BOTH_MANAGERS, "without a cloud", "give --cloud"),
    "static-pods": Part(
        ("control-plane-probe-period",),
        "on masters that are no nodes, because nothing probes their programs",
        "give --master-nodes, or `masterNodes: true` in a scenario",
    ),
    "managed-masters": Part(
        ("control-plane-restart-delay",),
        "on masters that are nodes, whose kubelets restart the programs",
        "set initial-container-restart-period for their back-off",
    ),
    "simulated-runtime": Part(
        ("simulated-sandbox-time", "simulated-start-time", "simulated-stop-time"),
        "on pods that run programs",
        "give --world sim",
    ),
    "tolerant-store": Part(
        (SYNC_TOLERANCE,), "with packed workers, or beside the store's option blockingSync", "do without those"
    ),
    "endpoint-reconciler": Part(
        ("endpoint-reconcile-period",), "with a store that grants no leases", "use the engine raft"
    ),
}


def missing_parts(spec: ClusterSpec) -> set[str]:
    has_own_store = any(name.partition("-")[0] == "store" for name in spec.replace)
    missing = {
        "cloud-controller-manager": not spec.cloud,
        "static-pods": not spec.master_nodes,
        "managed-masters": spec.master_nodes,
        "simulated-runtime": spec.runtime != "simulated",
        "tolerant-store": spec.pack > 0 or "blocking_sync" in spec.store_options,
        "endpoint-reconciler": has_own_store or spec.engine not in ONE_HISTORY,
    }
    return {part for part, is_missing in missing.items() if is_missing} | set(spec.without)


def check_parts(spec: ClusterSpec, names: Iterable[str]) -> None:
    """Raises UsageError, without a place, if the cluster has none of the parts that follow one of these timers."""
    missing = missing_parts(spec)
    for name in names:
        followers = [key for key, part in PARTS.items() if name in part.timers]
        if followers and missing.issuperset(followers):
            part = PARTS[followers[0]]
            raise UsageError(f"{name} has no effect {part.absence}", remedy=f"leave it out, or {part.remedy}")
