"""The control of each mechanism, with its words and the checks that it can turn red."""

from collections.abc import Collection, Mapping
from functools import partial

from capstan.controls import changes
from capstan.controls.control import Control
from capstan.history.run import InjectedFault

_WORDS = {
    "syncs": ("when disks ignore syncs", "syncs"),
    "read-quorum": ("when a member without a quorum answers reads", "linearizable reads"),
    "quorums": ("when a member without a quorum serves its clients", "that a minority refuses"),
    "elections": ("when the store elects no new leader", "the store's elections"),
    "leader-state": ("when a new leader begins without data", "a change of the store's leader"),
    "catching-up": ("when members never get the writes that they missed", "catching up"),
    "fault-tolerance": ("when the store needs all its members to answer", "the loss of a member"),
    "store-watch-resumption": ("when a broken watch starts over", "the resumption of watches"),
    "controller-manager": ("without a controller manager", "the controllers"),
    "endpointslice-controller": ("when endpoints never change", "that a Service follows its pods"),
    "garbage-collector": ("without a garbage collector", "garbage collection"),
    "job-controller": ("without a Job controller", "that ended pods are counted"),
    "ttl-after-finished-controller": ("when finished Jobs stay", "their expiry"),
    "persistentvolume-binder": ("when no volume is bound or released", "the binder of volumes"),
    "pod-creation": ("when controllers create no pods", "that missing pods are created"),
    "lease-takeover": ("when no candidate takes over a Lease", "the failover of leaders"),
    "standby": ("when an old leader works without its Lease", "that it stands by"),
    "node-grace": ("when one missed heartbeat marks a node", "the grace period"),
    "toleration-time": ("when taints evict every pod at once", "tolerations"),
    "replica-count": ("when ReplicaSets miscount missing pods", "their counting"),
    "rollout-limits": ("when a rollout replaces all pods at once", "a rollout's limits"),
    "daemon-backoff": ("when DaemonSets replace failed pods at once", "their back-off"),
    "statefulset-order": ("when StatefulSets create all pods at once", "their order"),
    "statefulset-identity": ("when StatefulSets do not wait for a pod's end", "that they wait for it"),
    "statefulset-partition": ("when StatefulSets ignore their partition", "the partition"),
    "volume-protection": ("when volumes are taken from running pods", "their protection"),
    "concurrency-policy": ("when CronJobs ignore Forbid", "that policy"),
    "deletion-order": ("when owners and namespaces go first", "the order of deletions"),
    "autoscaler-bounds": ("when autoscalers exceed their bounds", "those bounds"),
    "autoscaler-window": ("when autoscalers shrink at once", "their stabilization window"),
    "scheduler": ("without a scheduler", "scheduling"),
    "taint-filter": ("when the scheduler picks tainted nodes", "taints"),
    "affinity-filter": ("when the scheduler ignores node selectors", "node selectors"),
    "port-filter": ("when the scheduler ignores host ports", "host ports"),
    "resource-filter": ("when the scheduler picks full nodes", "resource requests"),
    "node-removal": ("when the scheduler picks a deleted node", "the removal of nodes"),
    "kubelet": ("when kubelets start and stop no containers", "the kubelets"),
    "pod-termination": ("when kubelets do not stop deleted pods", "the termination of pods"),
    "container-adoption": ("when kubelets forget their containers", "a kubelet's restart"),
    "address-allocation": ("when kubelets give out addresses twice", "address allocation"),
    "readiness-probes": ("when kubelets ignore readiness probes", "readiness probes"),
    "readiness-reports": ("when kubelets report no pod as ready", "reports of readiness"),
    "restart-policy": ("when kubelets restart every container", "restart policies"),
    "crash-backoff": ("when kubelets restart containers without a back-off", "the back-off"),
    "proxy": ("when proxies ignore changes of endpoints", "the proxies"),
    "policy-updates": ("when one node ignores NetworkPolicies", "the delivery of policies"),
    "graceful-deletion": ("when apiservers remove objects at once", "graceful deletion"),
    "watch-resumption": ("when a resumed watch repeats old events", "the resumption of watches"),
    "cluster-health": ("when the hub ignores its members' health", "the detection of a lost member"),
    "cluster-eviction": ("when the hub evicts nothing", "failover"),
    "work-execution": ("when members get no changes from the hub", "propagation"),
    "copy-retention": ("when a returning hub makes all copies anew", "the hub's return"),
    "volume-syncs": ("when volumes ignore syncs", "syncs"),
}
"""Maps each mechanism to the `condition` and the `tests` of its control."""

_SESSIONS = "serializable-sessions monotonic-reads read-your-writes"
_WRITES = "linearizable lost-writes list-append lease-not-early"
_STATE = f"{_WRITES} {_SESSIONS} monotonic-writes writes-follow-reads watch-complete raft-safety"
_LOG_AND_LOCKS = "log-matching-from-journal lock-exclusive"
_VOLUMES = f"""lost-writes set counter queue log linearizable list-append rw-register unique-ids fencing-tokens own
    {_SESSIONS} staleness"""
_CONDITIONS = "await steady-state"
_CHECKS = {
    "syncs": f"{_STATE} leader-completeness term-never-back",
    "read-quorum": "linearizable staleness",
    "quorums": f"{_WRITES} {_LOG_AND_LOCKS} availability await",
    "elections": f"availability elections failover store-recovers {_CONDITIONS}",
    "leader-state": f"{_STATE} {_LOG_AND_LOCKS} converged",
    "catching-up": f"staleness converged {_CONDITIONS}",
    "fault-tolerance": "availability latency",
    "store-watch-resumption": "watch-order",
    "controller-manager": "availability latency await",
    "endpointslice-controller": "availability no-dead-endpoints",
    "garbage-collector": "garbage-collected",
    "job-controller": "job-pods-counted-once",
    "ttl-after-finished-controller": "finished-jobs-expire",
    "persistentvolume-binder": "volumes-settle",
    "pod-creation": f"failover daemonset-coverage drains-end replicas-reached {_CONDITIONS}",
    "lease-takeover": f"elections failover {_CONDITIONS}",
    "standby": "one-holder-per-lease",
    "node-grace": "nodes-get-their-grace",
    "toleration-time": "evicted-by-the-rules daemonset-coverage",
    "replica-count": "replicas-not-exceeded",
    "rollout-limits": "rollout-surge rollout-available",
    "statefulset-order": "statefulset-in-order",
    "statefulset-identity": "one-running-pod-per-identity",
    "statefulset-partition": "statefulset-partition",
    "volume-protection": "one-writer-per-volume claims-keep-volumes",
    "concurrency-policy": "cronjob-runs-once",
    "deletion-order": "foreground-waits namespaces-emptied",
    "autoscaler-bounds": "autoscaler-in-bounds",
    "autoscaler-window": "autoscaler-shrinks-late",
    "scheduler": "scheduled-if-it-fits",
    "taint-filter": "taints-respected nothing-new-on-not-ready-nodes",
    "affinity-filter": "placed-as-asked",
    "port-filter": "ports-distinct",
    "resource-filter": "no-overcommit",
    "node-removal": "bound-to-what-is",
    "pod-termination": "deleted-pods-end terminating-explained ended-with-their-pods",
    "container-adoption": "one-incarnation",
    "address-allocation": "addresses-distinct",
    "readiness-probes": "ready-after-probe",
    "readiness-reports": "ready-again",
    "restart-policy": "restart-policy",
    "crash-backoff": "crash-backoff",
    "proxy": "proxies-follow",
    "policy-updates": "policies-follow",
    "graceful-deletion": "deletion-announced finalizers-held",
    "watch-resumption": "watch-tells-all observer-never-goes-back",
    "cluster-health": "await",
    "cluster-eviction": "cluster-failover replicas-over-clusters await",
    "work-execution": "clusters-converge",
    "copy-retention": "hub-loss-harmless",
    "volume-syncs": f"{_VOLUMES} crash-states",
}
_CHANGES = {"work-execution": changes.without_execution, "volume-syncs": changes.without_volume_syncs}


def _control_of(mechanism: str) -> Control:
    apply = _CHANGES.get(mechanism) or partial(changes.without, mechanism)
    return Control(mechanism, *_WORDS[mechanism], apply, tuple(_CHECKS.get(mechanism, "").split()))


CONTROLS: Mapping[str, Control] = {mechanism: _control_of(mechanism) for mechanism in _WORDS}
"""Maps each name in `scenario.mechanisms.MECHANISMS` to its control."""

PROMPT_FAILOVER = Control(
    "prompt-failover",
    "when the hub fails over at once",
    "a split brain",
    changes.failing_over_at_once,
    ("runs-once", "replicas-over-clusters"),
)


def losing_volumes(faults: Collection[InjectedFault]) -> Control:
    words = "when killed pods lose their volumes", "recovery from a pod's own files"
    return Control("volumes", *words, partial(changes.without_volumes, faults), tuple(_VOLUMES.split()))
