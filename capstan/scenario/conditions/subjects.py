"""What may be observed: a table of subjects and what can be said of each, for the parser, the evaluator and the docs.

A predicate's `takes` says what follows it: "" nothing; "number" an operator and a number (`ready >= 3`); "word" one
word, the condition's `value` (`has taint KEY`); "output" a line and the command that should print it. A metric (`takes`
"number") gives a number that the evaluator compares; any other predicate gives yes, no, or unknown (the object does not
exist, no member answers): an unknown condition holds neither as it stands nor negated.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

OPERATORS = ("=", "!=", "<", "<=", ">", ">=")


@dataclass(frozen=True, slots=True)
class Predicate:
    doc: str
    takes: Literal["", "number", "word", "output", "type", "path"] = ""
    example: str = ""
    """A whole condition."""


@dataclass(frozen=True, slots=True)
class Subject:
    """`name`: what stands after the subject ("": nothing does). `where`: what may stand after `on`.

    Names of objects may be NAMESPACE/NAME (without: `default`, of Leases `kube-system`)."""

    doc: str
    predicates: Mapping[str, Predicate]
    name: str = ""
    where: str = ""
    optional: bool = False
    """The name may be left out."""


def _count(doc: str, example: str) -> Predicate:
    return Predicate(doc, "number", example)


_SET = {
    "ready": _count("its pods that are Ready", ""),
    "available": _count("its pods that are available, by its status", ""),
    "updated": _count("its pods of the newest revision, by its status", ""),
    "is rolled out": Predicate("`rollout status` would return", "", ""),
    "exists": Predicate("there is such an object", "", ""),
}


def _set(kind: str, name: str) -> dict[str, Predicate]:
    examples = {k: f"{kind} {name} {k}" + (" >= 2" if p.takes == "number" else "") for k, p in _SET.items()}
    return {k: Predicate(p.doc, p.takes, examples[k]) for k, p in _SET.items()}


SUBJECTS: Mapping[str, Subject] = {
    "node": Subject(
        "a Node by name, by a host on it (kubelet-2 means worker-2) or by a role such as node-of:web-0",
        {
            "is Ready": Predicate("its condition Ready is True", "", "node worker-2 is Ready"),
            "is NotReady": Predicate("its condition Ready is False or Unknown", "", "kubelet-2 is NotReady"),
            "is Unknown": Predicate(
                "its condition Ready is Unknown, for lack of heartbeats", "", "node worker-2 is Unknown"
            ),
            "is cordoned": Predicate("its spec.unschedulable is set", "", "node worker-2 is cordoned"),
            "has MemoryPressure": Predicate("that condition is True", "", "node worker-2 has MemoryPressure"),
            "has DiskPressure": Predicate("that condition is True", "", "node worker-2 has DiskPressure"),
            "has taint": Predicate(
                "it has that taint, written as KEY or KEY:EFFECT",
                "word",
                "node worker-1 has taint node.kubernetes.io/unreachable:NoExecute",
            ),
            "exists": Predicate("there is such an object", "", "node worker-3 exists"),
        },
        name="NODE",
    ),
    "nodes": Subject(
        "all Nodes, or those of a target: nodes zone:a",
        {
            "are Ready": Predicate("there is a node, and every one is Ready", "", "all nodes are Ready"),
            "are NotReady": Predicate("every one is NotReady", "", "nodes zone:a are NotReady"),
            "ready": _count("how many are Ready", "nodes ready >= 2"),
            "notready": _count("how many are not Ready", "nodes notready = 1"),
            "count": _count("how many there are (`count` may be left out)", "nodes = 4"),
        },
        name="TARGET",
        optional=True,
    ),
    "pods": Subject(
        "Pods with labels (KEY=VALUE[,KEY=VALUE]), or all of a namespace (NAMESPACE/)",
        {
            "count": _count("how many there are (`count` may be left out)", "pods app=nginx on worker-1 = 0"),
            "ready": _count("those that are Ready and not being deleted", "pods app=nginx ready >= 3"),
            "running": _count("those that are Running and not being deleted", "pods app=nginx running = 3"),
            "pending": _count("those that are Pending and not being deleted", "pods app=nginx pending = 0"),
            "bound": _count("those that have a node and are not being deleted", "pods app=nginx bound = 3"),
            "failed": _count("those in the phase Failed", "pods app=nginx failed = 0"),
            "evicted": _count("those whose status says that a kubelet evicted them", "pods app=nginx evicted = 0"),
            "oomkilled": _count("those with a container that last ended OOMKilled", "pods app=nginx oomkilled = 0"),
            "terminating": _count("those with a deletionTimestamp", "pods app=nginx terminating = 1"),
            "restarts": _count("the restarts of all their containers", "pods app=nginx restarts >= 1"),
            "nodes": _count("on how many different nodes they are", "pods app=nginx nodes >= 2"),
            "zones": _count("in how many different zones they are", "pods app=nginx zones >= 2"),
            "are Ready": Predicate(
                "each that the run has seen is Ready or has succeeded, or its workload has all its replicas Ready",
                "",
                "pods app=nginx are Ready",
            ),
        },
        name="LABELS",
        where="NODE",
        optional=True,
    ),
    "pod": Subject(
        "one Pod by its name",
        {
            "is Running": Predicate("it is Running and not being deleted", "", "pod web-0 is Running"),
            "is Ready": Predicate("its condition Ready is True", "", "pod web-0 is Ready"),
            "is Pending": Predicate("its phase is Pending", "", "pod web-0 is Pending"),
            "is Failed": Predicate("its phase is Failed", "", "pod web-0 is Failed"),
            "is Terminating": Predicate("it has a deletionTimestamp", "", "pod web-0 is Terminating"),
            "is bound": Predicate("it has a node", "", "pod web-0 is bound"),
            "is on": Predicate("that is its node", "word", "pod web-0 is on worker-1"),
            "prints": Predicate(
                "the command prints that line in it", "output", 'pod redis-1 prints master for "redis-cli role"'
            ),
            "exists": Predicate("there is such an object", "", "pod web-0 exists"),
        },
        name="POD",
    ),
    "deployment": Subject("a Deployment", _set("deployment", "nginx"), name="NAME"),
    "replicaset": Subject("a ReplicaSet", _set("replicaset", "web"), name="NAME"),
    "daemonset": Subject("a DaemonSet", _set("daemonset", "kube-system/log-agent"), name="NAME"),
    "statefulset": Subject("a StatefulSet", _set("statefulset", "web"), name="NAME"),
    "job": Subject(
        "a Job",
        {
            "is complete": Predicate("its condition Complete is True", "", "job sums is complete"),
            "is failed": Predicate("its condition Failed is True", "", "job sums is failed"),
            "is suspended": Predicate("its condition Suspended is True", "", "job sums is suspended"),
            "active": _count("its pods that run or will run, by its status", "job sums active = 2"),
            "succeeded": _count("its pods that have succeeded, by its status", "job sums succeeded >= 3"),
            "failed": _count("its pods that have failed, by its status", "job sums failed = 0"),
            "terminating": _count("its pods that are being deleted, by its status", "job sums terminating = 1"),
            "exists": Predicate("there is such an object", "", "job sums exists"),
        },
        name="NAME",
    ),
    "endpoints": Subject(
        "the endpoints of a Service",
        {"count": _count("addresses that are ready (`count` may be left out)", "endpoints nginx = 3")},
        name="SERVICE",
    ),
    "lease": Subject(
        "a Lease; those of elected components are in kube-system",
        {
            "is held": Predicate("it has a holder and has not expired", "", "lease kube-scheduler is held"),
            "is held by": Predicate("that host holds it", "word", "lease kube-scheduler is held by scheduler-1"),
            "changed hands": Predicate(
                "another process has taken it since the last fault began, or else since the timeline's start",
                "",
                "lease kube-scheduler changed hands",
            ),
        },
        name="LEASE",
    ),
    "object": Subject(
        "any object, also a custom resource, as KIND/NAME or KIND/NAMESPACE/NAME",
        {
            "exists": Predicate("there is such an object", "", "object configmap/settings exists"),
            "has condition": Predicate(
                "that condition is True, or has the given status",
                "type",
                "object deployment/nginx has condition Available",
            ),
            "has": Predicate(
                "that JSONPath finds a value, or one that compares so",
                "path",
                "object namespace/default has .status.phase = Active",
            ),
        },
        name="KIND/NAME",
    ),
    "event": Subject(
        "Events with a reason, of any object or of one, since the timeline began",
        {
            "was seen": Predicate("there was such an Event", "", "event NodeNotReady on pod/web-0 was seen"),
            "seen": _count("how many such Events there were", "event Scheduled seen >= 3"),
        },
        name="REASON",
        where="KIND/NAME",
    ),
    "cluster": Subject(
        "a member of a federation, as its Cluster in the hub reports it",
        {
            "is Ready": Predicate(
                "its condition Ready is True, and the hub's NoSchedule taint is gone", "", "cluster east is Ready"
            ),
            "is NotReady": Predicate("its condition Ready is not True", "", "cluster east is NotReady"),
            "is Unknown": Predicate("its condition Ready is Unknown", "", "cluster west is Unknown"),
            "has taint": Predicate(
                "it has that taint, written as KEY or KEY:EFFECT",
                "word",
                "cluster east has taint cluster.karmada.io/not-ready:NoExecute",
            ),
            "exists": Predicate("it is registered with the hub", "", "cluster east exists"),
        },
        name="MEMBER",
    ),
    "placement": Subject(
        "where a hub has placed an object, as its binding reports it",
        {
            "count": _count("replicas (`count` may be left out)", "placement deployment/web on east = 2"),
            "clusters": _count("members that it is placed on", "placement deployment/web clusters = 2"),
            "evicting": _count(
                "members whose evicted copy is not removed yet", "placement deployment/web evicting = 0"
            ),
            "is on": Predicate("it is placed on that member", "word", "placement configmap/settings is on east"),
            "exists": Predicate("it has a binding", "", "placement deployment/web exists"),
        },
        name="KIND/NAME",
        where="MEMBER",
    ),
    "store": Subject(
        "the store, as its members report it",
        {
            "has a leader": Predicate("a majority follows one member", "", "store has no leader"),
            "is writable": Predicate("a write of the run's own observer is acknowledged", "", "store is writable"),
            "is whole": Predicate("every member answers and has applied what the leader has", "", "store is whole"),
            "members": _count("how many vote", "store members = 5"),
            "term": _count("the term of the newest leader", "store term >= 2"),
            "revision": _count("the newest revision that any member reports", "store revision >= 100"),
        },
    ),
    "role": Subject(
        "a role that one host has: leader:store, leader:scheduler, holder:LEASE, apiserver-of:HOST or node-of:POD",
        {
            "changed": Predicate(
                "its holder has changed since the last fault began, or else since the timeline's start",
                "",
                "leader:store changed",
            ),
            "is": Predicate(
                "that host holds it; with `is not` (operator !=): another host holds it",
                "word",
                "leader:store is not store-0",
            ),
            "exists": Predicate("it has a holder", "", "leader:scheduler exists"),
        },
        name="ROLE",
    ),
    "host": Subject(
        "one host, by its name or by a role",
        {
            "is running": Predicate("it runs, and is not stopped", "", "host store-1 is running"),
            "is down": Predicate("it does not run", "", "store-1 is down"),
            "is paused": Predicate("it is stopped (SIGSTOP)", "", "host store-1 is paused"),
        },
        name="HOST",
    ),
    "hosts": Subject(
        "the hosts that run and show some values",
        {"count": _count("how many there are (`count` may be left out)", "hosts shown:role=follower+term=2 >= 2")},
        name="shown:NAME=VALUE",
    ),
    "decisions": Subject(
        "the decisions that added hosts have recorded by a rule so far, or those of the hosts of a target",
        {"count": _count("how many there are (`count` may be left out)", "decisions commit on server-0 >= 3")},
        name="RULE",
        where="HOST",
    ),
    "machine": Subject(
        "a machine",
        {
            "is up": Predicate("at least one of its hosts runs", "", "machine master-0 is up"),
            "is down": Predicate("none of its hosts runs", "", "machine master-0 is down"),
        },
        name="MACHINE",
    ),
    "replicas": Subject(
        "the data of the store's members",
        {"agree": Predicate("every member answers with one revision and one hash", "", "replicas agree")},
    ),
    "steady": Subject(
        "the scenario's steady state",
        {"state holds": Predicate("all conditions of `steadyState` hold", "", "steady state holds")},
    ),
    "operations": Subject(
        "the operations of all workloads, or of one by its name, since the timeline began",
        {
            "ok": _count("those that were answered", "operations ok >= 100"),
            "failed": _count("those that certainly had no effect", "operations failed >= 1"),
            "unknown": _count("those whose outcome is unknown", "operations of clerks unknown = 0"),
            "count": _count("those that have ended (`count` may be left out)", "operations >= 200"),
            "answering": _count("the latest answered ones in a row, since the wait began", "operations answering >= 3"),
            "failing": _count("the latest unanswered ones in a row, since the wait began", "operations failing >= 3"),
        },
        name="of WORKLOAD",
        optional=True,
    ),
}

OF_THE_WHOLE = ("steady", "cluster", "placement", "operations")
"""These subjects belong to no member of a federation."""
UNCOUNTED = ("nodes", "pods", "endpoints", "placement", "operations", "hosts", "decisions")
"""Subjects whose `count` may be left out."""
OF_ADDED_HOSTS = ("hosts", "decisions")
_WITHOUT_API = ("store", "role", "host", "machine", "replicas", "steady", "operations", *OF_ADDED_HOSTS)
CLUSTER_ONLY = tuple(s for s in SUBJECTS if s not in _WITHOUT_API)
"""Subjects that need apiservers: nothing to ask in a cluster of the store alone."""
