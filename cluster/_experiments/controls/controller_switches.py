"""The controls that switch off a controller, one of its rules, or a rule of leader election."""

from __future__ import annotations

from dataclasses import replace

from cluster._experiments.controls.control import switching_off

MANAGER = switching_off("controller-manager", "without a controller manager", "that a lost node is noticed")
POD_STATUS = replace(MANAGER, tests="that the loss of a pod is noticed")
JOB_STATUS = replace(MANAGER, tests="that a Job comes to its end")
SERVICE_FAILOVER = replace(MANAGER, tests="the failover of a Service")
CREATION = switching_off("pod-creation", "when controllers create no pods", "that missing pods are created")
TAKEOVER = switching_off("lease-takeover", "when no candidate takes over a Lease", "the failover of leaders")
STANDBY = replace(
    switching_off("standby", "when an old leader works without its Lease", "that it stands by"), decides=False
)
"""It shows only if the old leader wins a race, which a right experiment cannot ensure."""
ENDPOINTS = switching_off("endpointslice-controller", "when endpoints never change", "that a Service follows its pods")
GRACE = switching_off("node-grace", "when one missed heartbeat marks a node", "the grace period")
TOLERATIONS = switching_off("toleration-time", "when taints evict every pod at once", "tolerations")
COUNT = switching_off("replica-count", "when ReplicaSets miscount missing pods", "their counting")
LIMITS = switching_off("rollout-limits", "when a rollout replaces all pods at once", "a rollout's limits")
ORDER = switching_off("statefulset-order", "when StatefulSets create all pods at once", "their order")
IDENTITY = switching_off("statefulset-identity", "when StatefulSets do not wait for a pod's end", "that wait")
PARTITION = switching_off("statefulset-partition", "when StatefulSets ignore their partition", "the partition")
PROTECTION = switching_off("volume-protection", "when volumes are taken from running pods", "their protection")
BINDER = switching_off("persistentvolume-binder", "when no volume is released", "the reclaiming of volumes")
JOBS = switching_off("job-controller", "without a Job controller", "that ended pods are counted")
FORBID = switching_off("concurrency-policy", "when CronJobs ignore Forbid", "that policy")
EXPIRY = switching_off("ttl-after-finished-controller", "when finished Jobs stay", "their expiry")
COLLECTOR = switching_off("garbage-collector", "without a garbage collector", "garbage collection")
DELETION_ORDER = switching_off("deletion-order", "when owners and namespaces go first", "the order of deletions")
BOUNDS = switching_off("autoscaler-bounds", "when autoscalers exceed their bounds", "those bounds")
WINDOW = switching_off("autoscaler-window", "when autoscalers shrink at once", "their stabilization window")
