"""The list of a federation's controllers."""

from functools import partial

from cluster.config.spec import FederationSettings
from cluster.federation.controllers import (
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
from cluster.federation.controllers.reconciler import Reconciler


def of_hub(settings: FederationSettings, clocks: eviction.Clocks) -> list[Reconciler]:
    return [
        detector.reconciler(),
        scheduler.reconciler(settings.failover),
        policy_warnings.reconciler(settings.failover),
        cluster_lifecycle.reconciler(),
        binding_works.RECONCILER,
        namespaces.RECONCILER,
        cluster_lease.monitor(settings),
        cluster_taints.reconciler(settings),
        eviction.reconciler(settings, clocks),
    ]


def of_link(settings: FederationSettings, cluster: str, clocks: eviction.Clocks | None) -> list[Reconciler]:
    """Returns the controllers between the hub and the member `cluster`. The manager gives its `clocks`, and an agent
    has none."""
    return [
        cluster_status.reconciler(settings, cluster, partial(clocks.note_sign, cluster) if clocks else None),
        execution.reconciler(cluster),
        *([] if clocks else [cluster_lease.renewer(settings, cluster)]),
        service_export.reconciler(cluster),
        service_import.reconciler(cluster),
    ]
