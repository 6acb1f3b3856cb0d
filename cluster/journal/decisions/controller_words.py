"""The sentences for the decisions of the controllers."""

from collections.abc import Callable, Mapping
from typing import Any

from cluster.base.wording import counted

Facts = Mapping[str, Any]
_PAST = {"create": "created", "update": "changed", "patch": "changed", "delete": "deleted"}


def _taints(*taints: str) -> str:
    return " and ".join(taint.removeprefix("node.kubernetes.io/") for taint in taints)


def _toleration(facts: Facts) -> str:
    taint, seconds = _taints(facts["taint"]), facts["seconds"]
    if seconds is None:
        return f"tolerates the taint {taint} for ever"
    return f"tolerates the taint {taint} for {seconds:g} s" if seconds else f"does not tolerate the taint {taint}"


def _never_evicted(facts: Facts) -> str:
    which = "a DaemonSet's pod that" if facts["owner_kind"] == "DaemonSet" else "which"
    return f"does not evict {facts['name']}, {which} {_toleration(facts)}"


def _pods(facts: Facts) -> str:
    first, others = facts["pods"][0], facts["count"] - 1
    return f"{first} and {counted(others, 'other pod')}" if others else str(first)


def _set_rolled(facts: Facts) -> str:
    age = "new" if facts["is_new"] else "old"
    return f"scaled the rollout's {age} ReplicaSet {facts['name']} from {facts['before']} to {facts['replicas']}"


SENTENCES: Mapping[str, str | Callable[[Facts], str]] = {
    # Any controller
    "no-reason": lambda f: f"{_PAST[f['verb']]} {f['kind']} {f['name']}, for which {f['controller']} gave no reason",
    "wait-ended": "no longer held {name} back",
    "create-refused": "cannot create a {kind} for {name}: {message}",
    # Nodes
    "node-marked-unknown": "saw no renewal of {name}'s Lease for {seconds:g} s, and marked the node NotReady",
    "node-tainted": lambda f: f"tainted {f['name']} with {_taints(*f['taints'])}",
    "node-untainted": lambda f: f"took the taint {_taints(*f['taints'])} off {f['name']}",
    "node-judged-anew": "took the NoExecute taint off {name}, since a new leader judges each node anew",
    "evictions-cancelled": "took the NoExecute taint off {name}, since no node was ready (Kubernetes may leave it on)",
    "all-zones-down": "evicts nothing from {name}: no node is ready, so it suspects its own network",
    "zone-disrupted": "evicts nothing from {name} while most nodes of its zone are not ready",
    "evictions-off": "evicts nothing from {name}, since node-eviction-rate is 0",
    "zone-rate-limited": "waits to taint {name}, since it evicts from one node of a zone every {seconds:g} s",
    "pod-marked-not-ready": "marked {name} as not ready, since {node} was silent",
    "taint-tolerated": lambda f: f"waits to evict {f['name']}, which {_toleration(f)}",
    "taint-tolerated-for-ever": _never_evicted,
    "taint-evicted": lambda f: f"evicted {f['name']}, which {_toleration(f)}",
    "taint-eviction-given-up": "has given up evicting {name} after {attempts} failed requests",
    "taint-evicted-again": "found {name} terminating already when it was due for eviction",
    # ReplicaSets
    "replica-created": "counted {pods} of {wanted} pods in {kind} {owner}, and created {name}",
    "replica-deleted": "counted {pods} of {wanted} pods in {kind} {owner}, and deleted {name}",
    # Deployments, and the rollouts of all workloads
    "set-created": "created ReplicaSet {name} for revision {number} of Deployment {owner}",
    "set-scaled": "scaled ReplicaSet {name} from {before} to {replicas}, as Deployment {owner} asked",
    "set-rolled": _set_rolled,
    "revision-created": "stored the template of {owner} as its revision {number}",
    "history-trimmed": "deleted {name}, which was beyond the history limit of {owner}",
    "old-pod-deleted": "deleted {name}, which had an old template of {owner}",
    "ended-pod-deleted": "deleted {name}, which had ended, in order to replace it",
    "rollout-awaits-pod": "holds the rollout of {name} until {pod} is ready",
    "rollout-awaits-min-ready": "holds the rollout of {name} until {pod} has been ready for {seconds} s",
    "rollout-awaits-removal": "holds the rollout of {name} until {pod} is gone",
    "rollout-awaits-set": "holds the rollout of {name} until ReplicaSet {set} has its pods",
    "rollout-paused": "holds the rollout of {name} while the Deployment is paused",
    "rollout-on-delete": "leaves the old pods of {name} until they are deleted, by the strategy OnDelete",
    "rollout-partitioned": "leaves the old template to the pods of {name} below the partition {partition}",
    "recreate-awaits-removal": "creates no new pod until {pod} is gone, by the strategy Recreate",
    # StatefulSets
    "ordinal-created": "found no pod {name} in StatefulSet {owner}, and created it",
    "ordinal-deleted": "deleted {name}, since StatefulSet {owner} was scaled down",
    "ordinal-awaits-removal": "creates no new {pod} until the old one is gone, so that two never run at once",
    "ordinal-awaits-predecessor": "does not create {next} until {pod} is available, since pods start in order",
    "ordinal-awaits-claim": "holds {pod} back until its old claim {claim} is gone",
    # DaemonSets
    "daemon-created": "found no current pod of DaemonSet {owner} on {node}, and created {name}",
    "daemon-misplaced": "deleted {name}, since DaemonSet {owner} could no longer run on {node}",
    "daemon-duplicate": "deleted {name}, since DaemonSet {owner} had another pod on {node}",
    "daemon-awaits-removal": "creates no new pod of {name} on {node} until {pod} is gone",
    "daemon-backs-off": "waits {seconds:g} s to replace {pod}, since pods keep failing on {node}",
    # Jobs and CronJobs
    "suspended": "starts nothing for {name} while it is suspended",
    "job-backs-off": lambda f: f"delays the next pod of Job {f['name']}, after {counted(f['failures'], 'failed pod')}",
    "job-awaits-end": "does not replace {pod} until it has ended, by the podReplacementPolicy",
    "job-pod-surplus": "deleted {name}, which Job {owner} no longer needed",
    "job-pod-stopped": "deleted {name}, since Job {owner} had ended with {outcome}",
    "job-pod-released": "took the Job's finalizer off {name}, which it no longer had to count",
    "job-expired": "deleted Job {name}, which was to stay for {seconds} s after its end",
    "cron-job-created": 'created Job {name}, which was due by the schedule "{schedule}"',
    "cron-job-replaced": "deleted Job {name}, which still ran when the next one was due",
    "cron-forbidden": "starts no Job while {job} runs, by the concurrencyPolicy Forbid",
    "cron-missed": "skips the Job of {name} for {due}, which is over {seconds} s late",
    # Autoscalers
    "autoscaled": lambda f: f"autoscaled {f['name']} from {f['before']} to {f['replicas']}: {f['reason']}".rstrip(": "),
    # The collectors, and namespaces
    "orphan-quarantined": "waits to remove {name}, in case its deleted node {node} comes back",
    "pod-awaits-sweep": "waits for the pod collector's next sweep to remove {name}",
    "pod-marked-failed": "marked {name} as Failed, since no kubelet could report its end",
    "orphan-collected": "removed {name}, since its node {node} no longer existed",
    "out-of-service-collected": "removed {name} without its kubelet, since {node} was out of service",
    "unscheduled-collected": "removed {name}, which was deleted before it had a node",
    "finished-collected": "removed {name}, since the cluster had too many finished pods",
    "dependent-collected": "deleted {name}, since its owner, {kind} {owner}, was deleted",
    "owner-awaits-dependent": "keeps {name} until its dependent {dependent} is gone",
    "owner-released": "took the finalizer {finalizer} off {name}, which no dependent held any more",
    "default-created": "created the {kind} {name} in {namespace}, as in every namespace",
    "namespace-not-empty": "deletes all objects in the namespace {name}, and keeps it until they are gone",
    "namespace-finalized": "found the namespace {name} empty, and removed its finalizer",
    # Services
    "endpoints-added": lambda f: f"added {_pods(f)} to the ready endpoints of Service {f['service']}",
    "endpoints-removed": lambda f: f"took {_pods(f)} out of the ready endpoints of Service {f['service']}",
    "endpoints-created": "created the Endpoints of Service {name}",
    "slice-created": "created EndpointSlice {name} for Service {service}, with no ready pod",
    "slice-deleted": "deleted EndpointSlice {name}, which Service {service} no longer needed",
    # Volumes
    "claim-created": "created the claim {name} for {pod}",
    "claim-bound": "bound the claim {name} to the volume {volume}",
    "claim-in-use": "keeps the claim {name} while {pod} uses it",
    "protection-ended": "removed the finalizer of {name}, which nothing used any more",
    "volume-provisioned": "provisioned a volume for the claim {claim}",
    "volume-reserved": "reserved the volume {name} for the claim {claim}",
    "volume-reclaimed": "deleted the volume {name}, whose claim was gone",
    "volume-attached": "attached the volume of {pod} to {node}",
    "volume-attached-elsewhere": "cannot attach the volume of {name} while it is attached to {node}",
    "detach-awaits-unmount": "gives {node} {seconds:g} s to unmount the volume, before it detaches it by force",
    "volume-detached": "detached {volume} from {node}, where no pod used it",
    "volume-detached-by-force": "detached {volume} from {node} by force",
}
