"""Planted bugs of a federation's controllers."""

import math
from dataclasses import replace
from typing import Any

from cluster.api import meta
from cluster.controllers.plan import Plan
from cluster.federation.controllers import cluster_lease, cluster_status, eviction, execution, scheduling
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("federation", BUGS)
Object = dict[str, Any]


@planted(
    "silent-member-dropped",
    "a member that has a share of the replicas keeps it while it is out of reach",
    "Karmada: issue 1640",
    scenario="cut-members",
    check="replicas-over-clusters",
)
def silent_member_dropped(patch: Patch) -> None:
    right = scheduling._refusal
    patch.setattr(scheduling, "_refusal", lambda spec, *others: right({**spec, "clusters": []}, *others))


@planted(
    "evicts-without-failover",
    "a NoSchedule taint evicts nothing, and nothing is evicted unless failover is switched on",
    "Karmada: Cluster Failover",
    scenario="cut-members",
    check="runs-once",
)
def evicts_without_failover(patch: Patch) -> None:
    right = eviction.reconciler
    patch.setattr(eviction, "reconciler", lambda settings, clocks: right(replace(settings, failover=True), clocks))
    patch.setattr(eviction, "_evicting", lambda cluster: cluster["spec"].get("taints") or [])


@planted(
    "copy-outlives-its-work",
    "a Work keeps its finalizer until the member has deleted the copy",
    "Karmada: the execution controller",
    scenario="cut-members",
    check="clusters-converge",
)
def copy_outlives_its_work(patch: Patch) -> None:
    def remove(work: Object, *_: Any) -> Plan:
        return Plan((execution._with_finalizers(work, []),) if meta.finalizers_of(work) else ())

    patch.setattr(execution, "_remove", remove)


@planted(
    "hub-blames-its-members",
    "a manager counts a member's silence from the start of its own term at the earliest",
    "Kubernetes: the node lifecycle controller, probeTimestamp",
    scenario="lost-clusters",
    check="hub-loss-harmless",
)
def hub_blames_its_members(patch: Patch) -> None:
    signs, clocks = cluster_lease.observe, eviction.observe

    def observe_signs(last: dict[str, float], kind: str, old: Object | None, new: Object | None, now: float) -> None:
        signs(last, kind, old, new, now if old is not None else -math.inf)

    def observe_clocks(memory: eviction.Clocks, *change: Any) -> None:
        clocks(memory, *change)
        memory.spared.clear()
        memory.patience = math.inf

    patch.setattr(cluster_lease, "observe", observe_signs)
    patch.setattr(eviction, "observe", observe_clocks)


@planted(
    "no-failure-threshold",
    "a member is not Ready only after its probes have failed for the failure threshold",
    "Karmada: --cluster-failure-threshold",
    scenario="lost-clusters",
    check="cluster-failover",
)
def no_failure_threshold(patch: Patch) -> None:
    patch.setattr(cluster_status, "is_settled", lambda *_: True)
