"""Follows what the hub of a federation believes about its members, and which pods really run in them.

The report and the live page both use it. A pod runs while one of its containers does, not counting init containers. The
kubelets' journal says so and not the API, whose last word on a machine without power is Running.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from capstan.federation.checkers.state import is_overridden, why_false
from cluster.api import meta, views
from cluster.config.cluster_names import cluster_of, in_world
from cluster.federation.api import names

Object = Mapping[str, Any]
HUB_KINDS = (names.CLUSTER, names.BINDING, names.WORK)
MEMBER_KINDS = ("Pod", "Job")
JOURNAL_EVENTS = ("container", "containers", "orphan-removed", "poweroff")
_COUNTED = ("Deployment", "StatefulSet", "ReplicaSet", "Pod")
"""These are the kinds whose binding's replicas are the pods that should run."""
_WORKLOADS = (*_COUNTED, "DaemonSet", "Job", "CronJob")


@dataclass(frozen=True, slots=True)
class Belief:
    """The hub's view of one member. `ready` is the status of its condition Ready, or "" before the first probe, and
    `since` is the time at which that last changed. `why` is the condition's message."""

    ready: str
    since: float
    why: str
    taints: tuple[str, ...]
    pull: bool
    leaving: bool


@dataclass(slots=True)
class Spread:
    """One workload over the members. `placed` and `evicting` have the replicas that its binding gives to each member
    and takes from it, or those of its Work after an override.

    `reported` has the ready replicas in the binding's status, and `running` the pods that run.

    `counted` says that the placed replicas are a number of pods, which is not so for a DaemonSet or a Job. `problem`
    says why the hub cannot place it, and `unapplied` that a member does not have the copy that it should have."""

    bound: bool = False
    counted: bool = False
    problem: str = ""
    unapplied: bool = False
    placed: dict[str, int] = field(default_factory=dict)
    evicting: dict[str, int] = field(default_factory=dict)
    reported: dict[str, int] = field(default_factory=dict)
    running: dict[str, int] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _Pod:
    """A pod of a member. `owner` is a name such as "Deployment web", and is empty for a pod of the system."""

    owner: str
    containers: frozenset[str]


class Beliefs:
    """Takes the changes of objects and the records of the journal in the order of time. Machines have the world's
    names."""

    def __init__(self) -> None:
        self.clusters: dict[str, Belief] = {}
        self._bindings: dict[str, Object] = {}
        self._overridden: dict[str, tuple[str, str, int]] = {}
        """The workload, namespace and replicas of each Work that an override has changed, by the Work's key."""
        self._pods: dict[tuple[str, str], _Pod] = {}
        self._cron_jobs: dict[tuple[str, str], str] = {}
        self._running: dict[str, set[str]] = {}
        """The ids of the containers on each machine."""
        self._journaled: set[str] = set()
        """The journal has listed all containers of these machines. For the others the API has to fill in."""
        self._ended: set[str] = set()
        self._deleted: set[tuple[str, str]] = set()

    def of_hub(self, now: float, kind: str, obj: Object, *, gone: bool) -> None:
        name = meta.name_of(obj)
        if kind == names.BINDING:
            self._bindings.pop(meta.key_of(obj), None)
            if not gone and obj["spec"]["resource"]["kind"] in _WORKLOADS:
                self._bindings[meta.key_of(obj)] = obj
        elif kind == names.WORK:
            self._overridden.pop(meta.key_of(obj), None)
            for each in obj["spec"]["workload"]["manifests"] if not gone and is_overridden(obj) else ():
                # An override can put any value anywhere. The member refuses such a manifest.
                replicas = each["spec"].get("replicas", 1) if isinstance(each.get("spec"), Mapping) else None
                if each["kind"] in _COUNTED and type(replicas) is int:
                    workload = label(each["kind"], meta.namespace_of(each), meta.name_of(each))
                    self._overridden[meta.key_of(obj)] = workload, meta.namespace_of(obj), replicas
        elif kind == names.CLUSTER and gone:
            self.clusters.pop(name, None)
        elif kind == names.CLUSTER:
            spec, before, ready = obj.get("spec") or {}, self.clusters.get(name), names.readiness(obj)
            self.clusters[name] = Belief(
                ready,
                before.since if before and before.ready == ready else now,
                (meta.condition(obj, "Ready") or {}).get("message", ""),
                tuple(f"{taint.get('key')}:{taint.get('effect')}" for taint in spec.get("taints") or ()),
                spec.get("syncMode") == "Pull",
                meta.deleting(obj),
            )

    def of_member(self, cluster: str, kind: str, obj: Object, *, gone: bool) -> None:
        owner, uid = meta.controller_of(obj), meta.uid_of(obj)
        if kind == "Job":
            job = cluster, label("Job", meta.namespace_of(obj), meta.name_of(obj))
            if owner and not gone:
                self._cron_jobs[job] = label(owner["kind"], meta.namespace_of(obj), owner["name"])
            else:
                self._cron_jobs.pop(job, None)
        elif kind == "Pod":
            self._pods[cluster, uid] = _Pod(_owner(obj), frozenset(each["name"] for each in views.containers(obj)))
            if (node := views.pod_node(obj)) and (machine := in_world(cluster, node)) not in self._journaled:
                self._fill_in(self._running.setdefault(machine, set()), obj, gone)
            if gone:  # a kubelet that is cut off still runs it
                self._deleted.add((cluster, uid))

    def _fill_in(self, running: set[str], pod: Object, gone: bool) -> None:
        for status in (pod.get("status") or {}).get("containerStatuses") or ():
            id, state = status.get("containerID", "").rpartition("//")[2], status.get("state") or {}
            if "running" in state and id not in self._ended and not gone:
                running.add(id)
            elif "terminated" in state:
                running.discard(id)

    def record(self, machine: str, event: str, data: Mapping[str, Any]) -> None:
        """Takes a record of one of the JOURNAL_EVENTS."""
        running = self._running.setdefault(machine, set())
        if event in ("containers", "poweroff"):
            self._running[machine] = set(data.get("running") or ())
            self._journaled.add(machine)
        elif event == "orphan-removed":
            running -= {id for id in running if id.startswith(f"{data['pod']}/")}
        elif data["state"] == "running":
            running.add(data["id"])
        else:
            running.discard(data["id"])
            if machine not in self._journaled:  # an older status of its pod may still arrive
                self._ended.add(data["id"])

    def pods(self) -> dict[tuple[str, str], str]:
        """Returns the machine of each pod that runs, by its cluster and its uid."""
        found = {}
        for machine, ids in self._running.items():
            cluster = cluster_of(machine)
            for uid, container, *_ in (id.split("/") for id in ids if "/" in id):
                if (pod := self._pods.get((cluster, uid))) and container in pod.containers:
                    found[cluster, uid] = machine
        return found

    def spreads(self) -> dict[str, Spread]:
        """Returns each workload that the hub has bound or that runs in a member, by its label."""
        found = dict(map(_spread, self._bindings.values()))
        for workload, space, replicas in self._overridden.values():
            spread = found.get(workload, Spread())
            for shares in (spread.placed, spread.evicting):
                shares.update({member: replicas for member in shares if names.execution_space(member) == space})
        running = self.pods()
        for key in self._deleted - running.keys():
            self._deleted.remove(key)
            del self._pods[key]
        owners = ((cluster, self._pods[cluster, uid].owner) for cluster, uid in running)
        counts = Counter((cluster, self._cron_jobs.get((cluster, owner), owner)) for cluster, owner in owners if owner)
        for (cluster, owner), count in sorted(counts.items()):
            found.setdefault(owner, Spread()).running[cluster] = count
        return dict(sorted(found.items()))


def label(kind: str, namespace: str, name: str) -> str:
    return f"{kind} {name if namespace == 'default' else f'{namespace}/{name}'}"


def readiness_word(ready: str) -> str:
    return {"True": "Ready", "False": "NotReady", "": "not probed yet"}.get(ready, ready)


def _owner(pod: Object) -> str:
    namespace, owner = meta.namespace_of(pod), meta.controller_of(pod)
    if namespace == "kube-system":
        return ""
    if owner is None:
        return label("Pod", namespace, meta.name_of(pod))
    suffix = f"-{meta.labels_of(pod).get('pod-template-hash')}"
    if owner["kind"] == "ReplicaSet" and owner["name"].endswith(suffix):
        return label("Deployment", namespace, owner["name"].removesuffix(suffix))
    return label(owner["kind"], namespace, owner["name"])


def _spread(binding: Object) -> tuple[str, Spread]:
    spec, scheduled = binding["spec"], meta.condition(binding, "Scheduled") or {}
    resource, items = spec["resource"], (binding.get("status") or {}).get("aggregatedStatus") or ()
    return label(resource["kind"], meta.namespace_of(binding), resource["name"]), Spread(
        bound=True,
        counted=resource["kind"] in _COUNTED,
        problem=scheduled.get("message", "") if scheduled.get("status") == "False" else "",
        unapplied=bool(spec.get("clusters") and why_false(binding, "FullyApplied")),
        placed={each["name"]: each.get("replicas") or 0 for each in spec.get("clusters") or ()},
        evicting={each["fromCluster"]: each.get("replicas") or 0 for each in spec.get("gracefulEvictionTasks") or ()},
        reported={each["clusterName"]: (each.get("status") or {}).get("readyReplicas") or 0 for each in items},
    )
