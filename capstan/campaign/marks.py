"""The catalogue of marks: the rare states that components report with `host.mark(name)`, each with its sentence.

The marks are grouped by the part of a cluster that can reach them, so that a campaign misses only those that apply.
"""

from collections.abc import Iterable, Mapping

from capstan.history.run import Meta
from cluster.config.node_hosts import kubelet_of

CATALOGUE: Mapping[str, Mapping[str, str]] = {
    "store": {
        "restart-torn-log": "A member restarted with a torn record at the end of its log.",
        "restart-from-snapshot": "A member restarted from a snapshot.",
        "disk-failed": "A member stopped because a write to its disk failed.",
        "disk-distrusted": "A member stopped because its disk had lost or changed data.",
        "leader-stalled": "A leader continued after it had not run for longer than a heartbeat.",
        "leader-inherits-entries": "A new leader had entries that it did not know to be committed.",
        "leader-inherits-leases": "A new leader took over leases.",
        "write-repeated": "A member received the same write twice.",
        "dropped-write-retried": "A client found out that a dropped write had not happened, and retried it.",
        "dropped-write-in-doubt": "A client could not rule out that a dropped write had happened.",
        "store-watch-broken": "A watch of the store broke off.",
        "store-watch-compacted": "A watch of the store needed a revision that was compacted.",
    },
    "replication": {
        "leader-deposed": "A leader was deposed while no write was under way.",
        "leader-deposed-uncommitted": "A leader was deposed with uncommitted writes.",
        "candidate-lost": "A candidate lost an election to another member.",
        "election-undecided": "A candidate's election ended without a leader that it knew of.",
        "restart-after-vote": "A member restarted after its vote and before the first entry of that term.",
        "entries-overwritten": "A leader overwrote entries in a follower's log.",
        "write-replaced": "Another leader's entry was committed in the place of a waiting write.",
        "write-at-leaving-leader": "A leader refused a write because it was giving up its leadership.",
        "write-abandoned": "A client stopped waiting for a write because another member had become leader.",
        "read-lost-leader": "A leader was deposed before a majority had confirmed a read.",
        "read-without-lease": "A leader had to ask a majority for a lease read, because it held no lease.",
        "snapshot-installed": "A snapshot replaced a follower's log.",
        "snapshot-over-writes": "A snapshot replaced the log of a former leader that still had writes waiting.",
        "snapshot-damaged": "A follower refused a snapshot that had arrived damaged.",
        "restart-in-snapshot-transfer": "A member restarted with a part of a snapshot on its disk.",
        "leader-inherits-joint-configuration": "A leader was elected in the middle of a change of members.",
        "member-refused": "The store refused a member that was removed or had another disk.",
    },
    "cluster": {
        "apiserver-without-store": "An apiserver could not fill its watch cache from the store.",
        "watch-cache-lags": "An apiserver left a member of the store that lagged behind.",
        "watch-cache-without-leader": "An apiserver gave up its watch cache, because the store had no leader.",
        "apiserver-out-of-rotation": "An apiserver that could not use the store sent its clients to the others.",
        "watch-cache-refilled": "An apiserver had to fill its watch cache again after a compaction.",
        "update-raced": "An apiserver repeated an update because the stored object was newer than its copy.",
        "apiserver-unavailable": "A client's apiserver did not answer, or could not reach the store.",
        "watch-relisted": "A watch had to list again.",
        "leadership-lost": "A scheduler or a manager of controllers lost its Lease.",
        "write-fenced": "A component held back a write because its Lease had run out.",
        "takeover-with-old-cache": "A controller became leader before its cache had caught up.",
        "controller-conflict": "A controller's write met a newer version of the object.",
        "controller-cache-refuted": "A controller stopped because a live read contradicted what it expected.",
        "controller-write-in-doubt": "A controller did not learn whether its request was carried out.",
        "dependent-collected": "The garbage collector deleted an object.",
    },
    "masters": {
        "watch-left-behind": "A client left a watch that stood still while another apiserver answered.",
        "leadership-taken-over": "A scheduler or a manager of controllers took over another's expired Lease.",
    },
    "workers": {
        "node-not-ready": "A node was declared not ready.",
        "node-lease-regained": "A kubelet renewed its Lease again after it had failed to.",
        "pod-evicted": "A pod was evicted because of a taint of its node.",
        "pod-collected": "The pod garbage collector removed a pod.",
        "pod-unschedulable": "The scheduler found no node for a pod.",
        "pod-preempted": "The scheduler preempted a pod.",
        "binding-refused": "An apiserver refused to bind a pod.",
        "binding-in-doubt": "The scheduler did not learn whether a pod was bound.",
        "pod-rejected": "A kubelet rejected a pod that was bound to its node.",
        "containers-adopted": "A kubelet restarted and found containers of its earlier boot.",
        "orphan-removed": "A kubelet removed the containers of a pod that was deleted while it was down.",
        "container-backoff": "A container had to wait before its next restart.",
        "service-without-endpoints": "A Service lost its last ready endpoint in a proxy's table.",
    },
    "machines": {
        "runtime-given-up": "A kubelet gave up its container runtime.",
        "node-shutting-down": "A kubelet ended its pods for a shutdown.",
        "program-restarted": "A master's kubelet restarted a program that had exited or failed its probe.",
    },
    "federation": {
        "member-unreachable": "A probe found a member cluster unreachable.",
        "member-lost-data": "One cluster of a federation noticed that another had lost its data.",
        "workload-unplaced": "The hub found no member cluster for a workload.",
        "copy-removed": "A copy of an object was deleted in a member cluster.",
    },
    "failover": {
        "workload-evicted": "A workload was evicted from a member cluster.",
        "eviction-taken-back": "An eviction was taken back because the member cluster had recovered.",
        "eviction-suspended": "The hub held back an eviction because no member cluster was ready.",
    },
}


def parts_of(meta: Meta) -> tuple[str, ...]:
    """Returns the groups of the catalogue that apply to the cluster of a run."""
    hosts = {name.rpartition(".")[2] for name in meta.machines}  # a federation's member puts its name in front
    is_raft = meta.engine == "raft"
    applies = {
        "store": is_raft and _count(hosts, "store") > 0,
        "replication": is_raft and _count(hosts, "store") > 1,
        "cluster": _count(hosts, "apiserver") > 0,
        "masters": _count(hosts, "apiserver") > 1,
        "workers": _count(hosts, "kubelet") > 0,
        "machines": kubelet_of("master-0") in hosts,
        "federation": bool(meta.federation),
        "failover": bool(meta.federation.get("failover")),
    }
    return tuple(part for part in CATALOGUE if applies[part])


def _count(hosts: Iterable[str], kind: str) -> int:
    return sum(name.rpartition("-")[0] == kind for name in hosts)
