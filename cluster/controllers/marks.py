"""Derives marks from the plans of reconcilers, which are pure and cannot mark anything themselves."""

from cluster.controllers.plan import Delete, Elsewhere, Emit, Plan
from cluster.controllers.plan_executor import PlanFailed
from cluster.world.host import Host

MARK_OF_REASON = {
    "NodeNotReady": "node-not-ready",
    "ClusterNotReachable": "member-unreachable",
    "ScheduleBindingFailed": "workload-unplaced",
    "EvictWorkloadFromClusterSucceed": "workload-evicted",
    "EvictionTakenBack": "eviction-taken-back",
    "EvictionSuspended": "eviction-suspended",
}
"""Maps the reason of an Event to its mark."""
MARK_OF_DELETION = {
    "taint-eviction-controller": "pod-evicted",
    "pod-garbage-collector": "pod-collected",
    "garbage-collector": "dependent-collected",
    "execution-controller": "copy-removed",
}
"""Maps the name of a controller to the mark of its deletions."""


def mark_plan(host: Host, controller: str, plan: Plan) -> None:
    """Marks the rare actions of a plan that has been carried out."""
    for action in plan.actions:
        if isinstance(action, Emit) and action.reason in MARK_OF_REASON:
            host.mark(MARK_OF_REASON[action.reason])
        elif isinstance(action, Delete) and controller in MARK_OF_DELETION:
            host.mark(MARK_OF_DELETION[controller])
        elif isinstance(action, Elsewhere):
            mark_plan(host, controller, Plan(action.actions))


def mark_failure(host: Host, failed: PlanFailed) -> None:
    if failed.error is not None and not failed.error.definite:
        host.mark("controller-write-in-doubt")
    elif failed.failure.reason == "Conflict":
        host.mark("controller-cache-refuted" if failed.failure.verb == "verify" else "controller-conflict")
