"""The mechanisms that a control run can switch off. A component asks for one with `Host.is_disabled`."""

from __future__ import annotations

MECHANISMS: dict[str, str] = {
    # the store and its disks
    "syncs": "Disks ignore syncs.",
    "read-quorum": "A member of the store that has no leader answers reads from its own state.",
    "quorums": "A member of the store that has no leader answers reads and takes writes by itself.",
    "elections": "No candidate of the store gets a vote.",
    "leader-state": "A new leader of the store begins with an empty state.",
    "catching-up": "A member of the store never gets the writes that it has missed.",
    "fault-tolerance": "A member of the store does not answer while it misses another.",
    "watch-resumption": "A client's broken watch of the store begins again at its first revision.",
    # controllers and Leases
    # the scheduler, kubelets, proxies, apiservers and federations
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
    "cluster-health": "A hub does not notice that a member is lost or has returned.",
    "cluster-eviction": "A hub evicts nothing from a lost member.",
    "work-execution": "The changes of Works do not reach the members.",
    "copy-retention": "A hub that reaches its members again deletes all copies, and makes them anew.",
    # applications
    "volume-syncs": "The tracked volumes of pods ignore syncs.",
}
"""Maps each name to what happens without that mechanism."""
