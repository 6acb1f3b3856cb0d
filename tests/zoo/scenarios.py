"""The scenarios: a cluster, workloads and faults that run side by side, and checks. The seed determines the rest.

Without a planted bug every check of every scenario has to hold.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from capstan.checkers.registry import ManualCheckRequest
from capstan.scenario import model
from tests.zoo import faults
from tests.zoo.federations import FEDERATIONS
from tests.zoo.simulated_cluster import Activity
from tests.zoo.timers import TIMERS
from tests.zoo.workloads import api, jobs, owners, pods, replicas, volumes


@dataclass(frozen=True, slots=True)
class Scenario:
    """`shape`: arguments of `ClusterSpec`. `activities`: workloads and faults, which run for `seconds`. The
    cluster is healed then, and the run ends `settle` seconds later."""

    name: str
    title: str
    shape: Mapping[str, Any]
    activities: tuple[Activity, ...]
    checks: tuple[ManualCheckRequest, ...]
    seconds: float = 6.0
    settle: float = 2.0


CONTROL: Mapping[str, Any] = {"masters": 3, "store": 1, "workers": 0}
"""A control plane with one store member and no nodes, for scenarios about the API."""
SMALL: Mapping[str, Any] = {"masters": 1, "workers": 2}
ZONES: Mapping[str, Any] = {"masters": 1, "workers": 3, "zones": ("a", "b", "c")}
FAILOVER: Mapping[str, Any] = {"masters": 2, "store": 1, "workers": 2}

_ALL = (
    Scenario(
        "registers",
        "Clients update the same objects by compare-and-set, and list them at apiservers with old caches.",
        CONTROL,
        (api.registers, faults.apiservers_lag, faults.apiservers_crash),
        (ManualCheckRequest("linearizable"),),
    ),
    Scenario(
        "names",
        "Concurrent creates of one name, finalizers, status updates, and two clients that bind the same pods.",
        CONTROL,
        (api.names, api.finalizers, api.statuses, api.bindings),
        (
            ManualCheckRequest("created-once"),
            ManualCheckRequest("finalizers-held"),
            ManualCheckRequest("status-apart"),
            ManualCheckRequest("bound-once"),
        ),
        seconds=3.0,
        settle=0.5,
    ),
    Scenario(
        "watching",
        "Clients watch objects that change; apiservers crash, and clients are cut off.",
        CONTROL,
        (api.churn, api.watchers, faults.apiservers_crash, faults.watchers_cut_off),
        (ManualCheckRequest("watch-tells-all"),),
        seconds=8.0,
    ),
    Scenario(
        "families",
        "Owners and dependents are deleted with each policy and recreated; the controllers' caches are old.",
        {**CONTROL, "masters": 2},
        (owners.families, owners.successors, faults.controllers_lag),
        (
            ManualCheckRequest("controllers-spare", {"kinds": ["ConfigMap", "ControllerRevision"]}),
            ManualCheckRequest("foreground-waits"),
            ManualCheckRequest("garbage-collected"),
            ManualCheckRequest("created-once"),
        ),
        seconds=5.0,
        settle=4.0,
    ),
    Scenario(
        "namespaces",
        "Namespaces are deleted while objects are created in them; the apiservers' caches are old.",
        CONTROL,
        (owners.namespaces, faults.apiservers_lag),
        (ManualCheckRequest("namespaces-emptied"),),
        seconds=6.0,
    ),
    Scenario(
        "leaders",
        "The leading controller manager is paused for about the duration of its lease.",
        CONTROL,
        (owners.refused_sets, faults.leaders_pause),
        (ManualCheckRequest("one-holder-per-lease", {"excusePauses": True}),),
        seconds=8.0,
    ),
    Scenario(
        "renewals",
        "The leading controller manager cannot renew its lease; its other requests work.",
        CONTROL,
        (owners.sets, faults.renewals_get_lost),
        (ManualCheckRequest("one-holder-per-lease"),),
        seconds=4.0,
    ),
    Scenario(
        "scaling",
        "ReplicaSets are scaled while the controllers' caches are old.",
        {**CONTROL, "masters": 1},
        (owners.sets, faults.controllers_lag),
        (ManualCheckRequest("replicas-not-exceeded"),),
        seconds=5.0,
        settle=1.0,
    ),
    Scenario(
        "takeovers",
        "ReplicaSets are scaled; the leading controller manager crashes, and its successor's cache of pods is old.",
        {**CONTROL, "masters": 2},
        (owners.sets, faults.controllers_crash_between_writes, faults.controllers_lag_on_pods),
        (ManualCheckRequest("replicas-not-exceeded"),),
        settle=1.0,
    ),
    Scenario(
        "rollouts",
        "A Deployment is rolled out again and again, without faults.",
        SMALL,
        (pods.rolling,),
        (
            ManualCheckRequest("rollout-available"),
            ManualCheckRequest("replicas-not-exceeded"),
            ManualCheckRequest("proxies-follow"),
            ManualCheckRequest("deletion-announced"),
        ),
        seconds=12.0,
    ),
    Scenario(
        "loads",
        "The load of a Deployment with an autoscaler changes; controllers crash between two writes.",
        FAILOVER,
        (pods.loaded, faults.controllers_crash_between_writes),
        (ManualCheckRequest("autoscaler-in-bounds"), ManualCheckRequest("autoscaler-shrinks-late")),
        seconds=20.0,
        settle=0.5,
    ),
    Scenario(
        "daemons",
        "DaemonSets are created and deleted; controllers crash between two writes, and replies are lost.",
        FAILOVER,
        (
            pods.daemons,
            faults.controllers_crash_between_writes,
            faults.controllers_lag_on_pods,
            faults.answers_get_lost,
        ),
        (ManualCheckRequest("daemonset-coverage"),),
        seconds=8.0,
    ),
    Scenario(
        "ordinals",
        "StatefulSets are updated, scaled, and lose pods; managers die between any two writes, and kubelets crash.",
        {**FAILOVER, "workers": 3},
        (replicas.ordinals, faults.managers_die_between_writes, faults.kubelets_crash),
        (
            ManualCheckRequest("one-running-pod-per-identity"),
            ManualCheckRequest("statefulset-in-order", {"slack": 2.0}),
            ManualCheckRequest("statefulset-partition", {"slack": 2.0}),
            ManualCheckRequest("replicas-reached"),
        ),
        seconds=12.0,
        settle=10.0,
    ),
    Scenario(
        "replication",
        "ReplicationControllers are scaled, and lose pods; managers die between any two writes.",
        {**CONTROL, "masters": 2},
        (replicas.replication, faults.managers_die_between_writes, faults.controllers_lag),
        (ManualCheckRequest("replicas-not-exceeded", {"slack": 2.0}), ManualCheckRequest("replicas-reached")),
        seconds=8.0,
        settle=6.0,
    ),
    Scenario(
        "jobs",
        "Jobs run while the controllers that count their pods crash between two writes, and their caches are old.",
        FAILOVER,
        (jobs.jobs, faults.job_controllers_crash, faults.controllers_lag_on_pods, faults.answers_get_lost),
        (ManualCheckRequest("job-pods-counted-once"), ManualCheckRequest("created-once")),
        seconds=8.0,
        settle=10.0,
    ),
    Scenario(
        "expiry",
        "Jobs with a time to live end; managers die between any two writes.",
        {**FAILOVER, "workers": 1},
        (jobs.expiring_jobs, faults.managers_die_between_writes),
        (ManualCheckRequest("finished-jobs-expire", {"within": 6.0}),),
        seconds=8.0,
        settle=9.0,
    ),
    Scenario(
        "schedules",
        "CronJobs are due every minute; controllers crash between two writes, and replies are lost.",
        {**CONTROL, "masters": 2},
        (jobs.cronjobs, faults.job_controllers_crash, faults.answers_get_lost, faults.creates_outlive_their_leader),
        (ManualCheckRequest("cronjob-runs-once"),),
        seconds=135.0,
        settle=1.0,
    ),
    Scenario(
        "claims",
        "Claims, their volumes and pods are deleted in any order; managers die between any two writes, caches are old.",
        FAILOVER,
        (volumes.claims, faults.managers_die_between_writes, volumes.volume_events_lag),
        (ManualCheckRequest("claims-keep-volumes"), ManualCheckRequest("volumes-settle")),
        seconds=5.0,
        settle=5.0,
    ),
    Scenario(
        "disks",
        "Pods on all nodes want one disk; managers die between any two writes, kubelets crash, caches are old.",
        FAILOVER,
        (
            volumes.travelling,
            volumes.scratch,
            faults.managers_die_between_writes,
            faults.kubelets_crash,
            volumes.volume_events_lag,
        ),
        (ManualCheckRequest("one-writer-per-volume"), ManualCheckRequest("volumes-settle")),
        seconds=8.0,
        settle=5.0,
    ),
    Scenario(
        "services",
        "Pods behind a Service are scaled while nodes are cut off.",
        ZONES,
        (pods.served, faults.a_node_is_cut_off),
        (
            ManualCheckRequest("proxies-follow", {"within": 2.0}),
            ManualCheckRequest("no-dead-endpoints", {"within": 2.0}),
        ),
        seconds=15.0,
        settle=6.0,
    ),
    Scenario(
        "silences",
        "Pods behind a Service do not change while nodes are cut off for some seconds.",
        ZONES,
        (pods.steady, faults.a_node_is_cut_off),
        (
            ManualCheckRequest("proxies-follow", {"within": 2.0}),
            ManualCheckRequest("no-dead-endpoints", {"within": 2.0}),
            ManualCheckRequest("ready-again", {"reconnect": 0.0}),
        ),
        seconds=14.0,
        settle=7.0,
    ),
    Scenario(
        "caches",
        "Informers follow objects that change; apiservers crash or have old caches, and clients are cut off.",
        CONTROL,
        (api.churn, api.caches, faults.apiservers_crash, faults.apiserver_caches_freeze, faults.watchers_cut_off),
        (ManualCheckRequest("caches-follow"),),
        seconds=8.0,
        settle=10.0,
    ),
    Scenario(
        "lists",
        "Proxies are cut off, and then have to list again because the apiservers have restarted.",
        {**CONTROL, "masters": 2, "workers": 2},
        (pods.served, faults.proxies_cut, faults.apiservers_crash),
        (ManualCheckRequest("proxies-follow", {"within": 11.0}),),
        seconds=8.0,
        settle=13.0,
    ),
    Scenario(
        "evictions",
        "A node is cut off for longer than its pods tolerate.",
        ZONES,
        (pods.standing, faults.a_node_is_cut_off),
        (ManualCheckRequest("evicted-by-the-rules"),),
        seconds=20.0,
    ),
    Scenario(
        "blackout",
        "All nodes of all zones are cut off at once.",
        ZONES,
        (pods.standing, faults.all_nodes_are_cut_off),
        (ManualCheckRequest("evicted-by-the-rules"),),
        seconds=14.0,
        settle=1.0,
    ),
    Scenario(
        "puzzle",
        "More pods than fit; nodes get taints, and bindings fail.",
        ZONES,
        (pods.puzzle, faults.nodes_are_tainted, faults.binds_fail),
        (
            ManualCheckRequest("no-overcommit"),
            ManualCheckRequest("taints-respected"),
            ManualCheckRequest("placed-as-asked"),
            ManualCheckRequest("ports-distinct"),
            ManualCheckRequest("bound-once"),
            ManualCheckRequest("scheduled-if-it-fits"),
        ),
        seconds=6.0,
        settle=9.0,
    ),
    Scenario(
        "departures",
        "Nodes are deleted and registered again while pods are scheduled.",
        ZONES,
        (pods.puzzle, faults.nodes_leave),
        (ManualCheckRequest("bound-to-what-is"),),
        seconds=6.0,
        settle=0.5,
    ),
    Scenario(
        "outages",
        "Nodes are cut off while pods are scheduled.",
        ZONES,
        (pods.puzzle, faults.a_node_is_cut_off),
        (ManualCheckRequest("nothing-new-on-not-ready-nodes", {"slack": 0.5}), ManualCheckRequest("no-overcommit")),
        seconds=8.0,
        settle=0.5,
    ),
    Scenario(
        "pods",
        "Pods under a few names, some force-deleted; kubelets crash, and watch events reach them late.",
        SMALL,
        (pods.residents, pods.bare_pods, faults.kubelets_crash, faults.kubelets_lag),
        (
            ManualCheckRequest("one-incarnation"),
            ManualCheckRequest("addresses-distinct"),
            ManualCheckRequest("ended-with-their-pods"),
            ManualCheckRequest("deleted-pods-end"),
            ManualCheckRequest("own-status"),
        ),
        seconds=8.0,
        settle=7.0,
    ),
    Scenario(
        "gentle",
        "Pods are deleted with a grace period; kubelets crash.",
        SMALL,
        (pods.gentle_pods, faults.kubelets_crash),
        (
            ManualCheckRequest("deletion-announced"),
            ManualCheckRequest("deleted-pods-end"),
            ManualCheckRequest("one-incarnation"),
        ),
        seconds=6.0,
        settle=7.0,
    ),
    Scenario(
        "pinned",
        "Pods are force-deleted and recreated under the same name on one kubelet, which gets watch events late.",
        {**SMALL, "workers": 1},
        (pods.pinned_pods, faults.kubelets_lag),
        (ManualCheckRequest("own-status"), ManualCheckRequest("ended-with-their-pods")),
        seconds=6.0,
        settle=6.0,
    ),
    Scenario(
        "programs",
        "Containers exit under each restart policy, readiness probes have delays, kubelets crash.",
        {**SMALL, "workers": 1},
        (pods.programs, faults.kubelets_crash),
        (
            ManualCheckRequest("restart-policy"),
            ManualCheckRequest("crash-backoff"),
            ManualCheckRequest("ready-after-probe"),
            ManualCheckRequest("one-incarnation"),
        ),
        seconds=9.0,
        settle=1.0,
    ),
)
SCENARIOS: Mapping[str, Scenario | model.Scenario] = {
    **{scenario.name: scenario for scenario in _ALL},
    **TIMERS,
    **FEDERATIONS,
}
