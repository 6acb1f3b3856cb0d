"""Planted bugs of the scheduler."""

from typing import Any

from cluster.api import meta, views
from cluster.scheduler import filters
from cluster.scheduler.component import LeaderSession
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.snapshot import Snapshot
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("scheduler", BUGS)
Object = dict[str, Any]


def _without(patch: Patch, *names: str) -> None:
    """Remove filters from the scheduler."""
    gone = [getattr(filters, name) for name in names]
    patch.setattr(filters, "STATIC", tuple(f for f in filters.STATIC if f not in gone))
    patch.setattr(filters, "DYNAMIC", tuple(f for f in filters.DYNAMIC if f not in gone))


@planted(
    "assumes-nothing",
    "a pod uses its node's resources from the decision on, before the watch shows its binding",
    "Kubernetes: scheduler cache, AssumePod",
    scenario="puzzle",
    check="no-overcommit",
)
def assumes_nothing(patch: Patch) -> None:
    def assume(snapshot: Snapshot, pod: PodInfo, node: str) -> None:
        pod.node = node
        snapshot._assumed[pod.key] = pod.uid

    patch.setattr(Snapshot, "assume", assume)


@planted(
    "ending-pods-weigh-nothing",
    "a terminating pod uses its node's resources until it is removed",
    "Kubernetes: NodeInfo counts terminating pods",
    scenario="puzzle",
    check="no-overcommit",
)
def ending_pods_weigh_nothing(patch: Patch) -> None:
    right = Snapshot.set_pod

    def set_pod(snapshot: Snapshot, pod: Object) -> None:
        right(snapshot, pod)
        if meta.deleting(pod):
            snapshot.remove_pod(meta.key_of(pod))

    patch.setattr(Snapshot, "set_pod", set_pod)


@planted(
    "taints-ignored",
    "a pod is not scheduled to a node with a taint that it does not tolerate",
    "Kubernetes: Taints and Tolerations (filter TaintToleration)",
    scenario="puzzle",
    check="taints-respected",
)
def taints_ignored(patch: Patch) -> None:
    _without(patch, "taint_toleration")


@planted(
    "not-ready-is-fine",
    "no pod is scheduled to a node that is not Ready",
    "Kubernetes: Taint Nodes by Condition",
    scenario="outages",
    check="nothing-new-on-not-ready-nodes",
)
def not_ready_is_fine(patch: Patch) -> None:
    right = filters.taint_toleration
    fine = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")

    def taint_toleration(pod: PodInfo, node: NodeInfo) -> filters.Reasons:
        taint = views.untolerated_taint(node.hard_taints, views.tolerations(pod.obj))
        return filters.FITS if taint is not None and taint["key"] in fine else right(pod, node)

    patch.setattr(filters, "STATIC", tuple(taint_toleration if f is right else f for f in filters.STATIC))


@planted(
    "selectors-ignored",
    "a pod is scheduled to a node that matches its nodeSelector",
    "Kubernetes: Assigning Pods to Nodes (filter NodeAffinity)",
    scenario="puzzle",
    check="placed-as-asked",
)
def selectors_ignored(patch: Patch) -> None:
    _without(patch, "node_affinity")


@planted(
    "ports-ignored",
    "two pods with the same hostPort are not scheduled to one node",
    "Kubernetes: filter NodePorts",
    scenario="puzzle",
    check="ports-distinct",
)
def ports_ignored(patch: Patch) -> None:
    _without(patch, "node_ports")


@planted(
    "deleted-nodes-stay",
    "no pod is scheduled to a deleted node",
    "Kubernetes: scheduler cache, RemoveNode",
    scenario="departures",
    check="bound-to-what-is",
)
def deleted_nodes_stay(patch: Patch) -> None:
    patch.setattr(Snapshot, "remove_node", lambda snapshot, name: None)


@planted(
    "failed-bind-forgotten",
    "a pod whose binding failed is scheduled again",
    "Kubernetes: handleBindingCycleError",
    scenario="puzzle",
    check="scheduled-if-it-fits",
)
def failed_bind_forgotten(patch: Patch) -> None:
    patch.setattr(LeaderSession, "_undo", lambda session, info: None)
