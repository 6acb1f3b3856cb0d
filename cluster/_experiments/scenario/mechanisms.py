"""The mechanisms that a scenario can test and switch off. A component asks for one with `Host.is_disabled`."""

from __future__ import annotations

OF_STORE = {
    "syncs": "Disks ignore syncs.",
    "read-quorum": "A member of the store that has no leader answers reads from its own state.",
    "quorums": "A member of the store that has no leader answers reads and takes writes by itself.",
    "elections": "No candidate of the store gets a vote.",
    "leader-state": "A new leader of the store begins with an empty state.",
    "catching-up": "A member of the store never gets the writes that it has missed.",
    "fault-tolerance": "A member of the store does not answer while it misses another.",
    "store-watch-resumption": "A client's broken watch of the store begins again at its first revision.",
}
OF_HUB = {
    "cluster-health": "A hub does not notice that a member is lost or has returned.",
    "cluster-eviction": "A hub evicts nothing from a lost member.",
    "work-execution": "The changes of Works do not reach the members.",
    "copy-retention": "A hub that reaches its members again deletes all copies, and makes them anew.",
}
MECHANISMS: dict[str, str] = {
    **OF_STORE,
    # controllers and Leases
    "controller-manager": "The controller manager keeps its Lease, and does nothing else.",
    "endpointslice-controller": "EndpointSlices stay as they are.",
    "garbage-collector": "Objects outlive their owners.",
    "job-controller": "Jobs neither create nor count pods.",
    "ttl-after-finished-controller": "Finished Jobs stay.",
    "persistentvolume-binder": "Volumes are neither bound nor released.",
    "pod-creation": "Deployments, DaemonSets, StatefulSets and Jobs get no new pods.",
    "lease-takeover": "No candidate takes a leader's Lease.",
    "standby": "A candidate that starts, or has lost its Lease, works without it.",
    "node-grace": "A node becomes Unknown when it misses one heartbeat.",
    "toleration-time": "A NoExecute taint evicts every pod at once.",
    "replica-count": "A ReplicaSet that lacks a pod creates too many.",
    "rollout-limits": "A Deployment replaces all its pods at once.",
    "daemon-backoff": "A DaemonSet replaces a failed pod without a back-off.",
    "statefulset-order": "A StatefulSet creates all its pods at once.",
    "statefulset-identity": "A StatefulSet removes a Terminating pod by force.",
    "statefulset-partition": "Every new pod of a StatefulSet has the new revision.",
    "volume-protection": "Volumes are detached and claims are removed while pods use them.",
    "concurrency-policy": "A CronJob ignores the policy Forbid.",
    "deletion-order": "Namespaces and owners are removed before their contents and dependents.",
    "autoscaler-bounds": "An autoscaler goes beyond minReplicas and maxReplicas.",
    "autoscaler-window": "An autoscaler forgets what it has wanted.",
    # the scheduler, kubelets, proxies and apiservers
    "scheduler": "The scheduler binds no pods.",
    "taint-filter": "The scheduler binds pods to nodes whose taints they do not tolerate.",
    "affinity-filter": "The scheduler binds pods to nodes that they do not select.",
    "port-filter": "The scheduler binds pods to nodes on which their host ports are taken.",
    "resource-filter": "The scheduler binds pods to nodes without room for them.",
    "node-removal": "The scheduler binds pods to a deleted node.",
    "kubelet": "Kubelets keep their nodes Ready, but start, stop and report no containers.",
    "pod-termination": "Kubelets do not stop deleted pods.",
    "container-adoption": "A restarted kubelet does not know the containers that still run.",
    "address-allocation": "A new pod gets the address of another pod on its node.",
    "readiness-probes": "Every readiness probe counts as passed.",
    "readiness-reports": "Kubelets never report that a pod is ready.",
    "restart-policy": "Kubelets treat every pod's restartPolicy as Always.",
    "crash-backoff": "Kubelets restart a crashing container without a back-off.",
    "proxy": "Proxies ignore changes of endpoints.",
    "policy-updates": "The proxy of the first worker ignores changes of NetworkPolicies.",
    "graceful-deletion": "Apiservers remove a deleted object at once, despite its grace period and finalizers.",
    "watch-resumption": "A watch that goes on from a revision gets the changes before it again.",
    **OF_HUB,
    # applications
    "volume-syncs": "The tracked volumes of pods ignore syncs.",
}
"""Maps each name to what happens without that mechanism."""
