"""The list of a federation's controllers."""

from __future__ import annotations

from cluster.config import _FederationSettings
from cluster.controllers._federation import (
    binding_works,
    cluster_lease,
    cluster_lifecycle,
    cluster_status,
    cluster_taints,
    detector,
    eviction,
    execution,
    namespaces,
    policy_warnings,
    scheduler,
    service_export,
    service_import,
)
from cluster.controllers._federation.reconciler import Reconciler


def of_hub(settings: _FederationSettings) -> list[Reconciler]:
    return [
        detector.reconciler(),
        scheduler.reconciler(settings.failover),
        policy_warnings.reconciler(settings.failover),
        cluster_lifecycle.reconciler(),
        binding_works.RECONCILER,
        namespaces.RECONCILER,
        cluster_lease.monitor(settings),
        cluster_taints.reconciler(settings),
        eviction.reconciler(settings),
    ]


def of_link(settings: _FederationSettings, cluster: str, *, pull: bool) -> list[Reconciler]:
    """Returns the controllers between the hub and the member `cluster`."""
    return [
        cluster_status.reconciler(settings, cluster),
        execution.reconciler(cluster),
        *([cluster_lease.renewer(settings, cluster)] if pull else []),
        service_export.reconciler(cluster),
        service_import.reconciler(cluster),
    ]
