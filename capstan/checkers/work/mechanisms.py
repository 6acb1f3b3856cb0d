"""Says what counts as work for each of the mechanisms that a scenario can name under `tests`."""

import math
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from capstan.checkers.failover.lost_hosts import timing_of
from capstan.checkers.validity.gaps import Detail, Gap
from capstan.checkers.work import cluster, hub, scheduler, store, timers
from capstan.checkers.work.aftermath import Aftermath
from capstan.history.members import of_cluster
from capstan.history.run import Run
from cluster.config.cluster_names import HUB
from cluster.journal.records import notes

Test = Callable[[Aftermath], bool]


@dataclass(frozen=True, slots=True)
class Work:
    """The work of a mechanism in one of these `components`. `lack` says that it had none."""

    components: tuple[str, ...]
    lack: str
    was_done: Test


def _decided(*rules: str) -> Test:
    """Returns the test of whether a component has recorded a decision by one of these rules."""
    return lambda seen: not seen.rules.isdisjoint(rules)


def _of(*components: str, works: Mapping[str, tuple[str, Test]]) -> dict[str, Work]:
    return {name: Work(components, lack, was_done) for name, (lack, was_done) in works.items()}


_NO_ELECTION = "the store elected no new leader", _decided("raft-won")
_NO_REFUSAL = "no member of the store had to refuse clients for lack of a quorum", store.refused_without_quorum
_NO_WRITE = "the store took no write while a member was away", store.wrote_without_a_member
_OF_STORE = {
    "syncs": ("no `poweroff` struck all members of the store at once", store.lost_unsynced_everywhere),
    "read-quorum": _NO_REFUSAL,
    "quorums": _NO_REFUSAL,
    "elections": _NO_ELECTION,
    "leader-state": _NO_ELECTION,
    "catching-up": _NO_WRITE,
    "fault-tolerance": _NO_WRITE,
    "store-watch-resumption": ("no member of the store was away while clients watched", store.broke_a_watch),
}
_OF_LEADERS = {
    "lease-takeover": ("no standby took a leader's Lease", cluster.took_over),
    "standby": ("no earlier leader had to stand by beside its successor", cluster.stood_by),
}
_OF_CONTROLLERS = {
    "controller-manager": ("no controller changed an object", cluster.manager_wrote),
    "endpointslice-controller": ("no Service's endpoints changed", _decided("endpoints-added", "endpoints-removed")),
    "garbage-collector": ("no object was deleted for lack of its owner", _decided("dependent-collected")),
    "job-controller": ("no Job changed", cluster.changed_a_job),
    "ttl-after-finished-controller": ("no finished Job expired", _decided("job-expired")),
    "persistentvolume-binder": ("no volume was bound or reclaimed", _decided("claim-bound", "volume-reclaimed")),
    "pod-creation": ("no controller created a pod", cluster.created_a_pod),
    "node-grace": ("no node missed a heartbeat while the masters could notice that", cluster.missed_a_heartbeat),
    "toleration-time": ("no pod tolerated a NoExecute taint", _decided("taint-tolerated", "taint-tolerated-for-ever")),
    "replica-count": ("no ReplicaSet lacked a pod", _decided("replica-created")),
    "rollout-limits": ("no Deployment took a step of a rolling update", _decided("set-rolled")),
    "daemon-backoff": ("no DaemonSet waited before it replaced a failed pod", _decided("daemon-backs-off")),
    "statefulset-order": ("no pod of a StatefulSet waited for another", _decided("ordinal-awaits-predecessor")),
    "statefulset-identity": ("no StatefulSet waited for the end of a pod", _decided("ordinal-awaits-removal")),
    "statefulset-partition": ("no StatefulSet created a pod with its old template", cluster.created_an_old_revision),
    "volume-protection": ("no volume had to wait for its pod", _decided("claim-in-use", "detach-awaits-unmount")),
    "concurrency-policy": ("no CronJob left out a Job while another ran", _decided("cron-forbidden")),
    "deletion-order": (
        "no namespace or owner waited for the deletion of other objects",
        _decided("owner-awaits-dependent", "namespace-not-empty"),
    ),
    "autoscaler-bounds": ("no autoscaler reached one of its bounds", cluster.reached_a_bound),
    "autoscaler-window": ("no autoscaler waited before it removed pods", cluster.delayed_shrinking),
}
_NO_POD = "no pod had to be kept from a node"
_OF_SCHEDULER = {
    "scheduler": ("no pod was scheduled", _decided("pod-bound")),
    "taint-filter": (f"{_NO_POD} with a taint", scheduler.avoided_taint),
    "affinity-filter": (f"{_NO_POD} that it does not select", scheduler.avoided_unselected_node),
    "port-filter": (f"{_NO_POD} on which its port was taken", scheduler.avoided_taken_port),
    "resource-filter": (f"{_NO_POD} without room", scheduler.avoided_full_node),
    "node-removal": (f"{_NO_POD} that had been deleted", scheduler.avoided_deleted_node),
}
_OF_KUBELETS = {
    "kubelet": (
        "no kubelet started or stopped a container",
        _decided("container-started", "container-restarted", "container-stopped", "pod-removed"),
    ),
    "pod-termination": ("no kubelet stopped a deleted pod", cluster.stopped_a_pod),
    "container-adoption": ("no kubelet restarted while its containers ran", cluster.adopted_containers),
    "address-allocation": ("no new pod started", _decided("pod-admitted")),
    "readiness-probes": (
        "no readiness probe held a pod back",
        _decided("pod-awaits-probe", "pod-probe-failed"),
    ),
    "readiness-reports": ("no pod became ready", _decided("pod-ready", "pod-ready-again")),
    "restart-policy": ("no pod ended whose containers must not restart", cluster.let_a_pod_finish),
    "crash-backoff": ("no container had to wait for its restart", _decided("container-backoff")),
}
_OF_PROXIES = {
    "proxy": ("no proxy got a change of endpoints", lambda seen: any(seen.notes("endpoints"))),
    "policy-updates": ("no proxy got a change of NetworkPolicies", lambda seen: any(seen.notes("policy"))),
}
_OF_APISERVERS = {
    "graceful-deletion": ("no deletion waited for a grace period or a finalizer", cluster.delayed_a_deletion),
    "watch-resumption": ("no client of an `objects` workload resumed its watch", cluster.resumed_a_watch),
}
_OF_HUB = {
    "cluster-health": ("the hub noticed no loss or return of a member", hub.judged_a_member),
    "cluster-eviction": ("the hub evicted nothing", hub.evicted),
    "work-execution": ("the hub changed no copy", hub.changed_a_work),
    "copy-retention": ("the hub never lost all its members", hub.lost_all_members),
}
_OF_VOLUMES = {"volume-syncs": ("no power cut reached a real pod's tracked volume", store.lost_unsynced_in_volumes)}

WORK: Mapping[str, Work] = {
    **_of("store", works=_OF_STORE),
    **_of("controller-manager", "scheduler", works=_OF_LEADERS),
    **_of("controller-manager", works=_OF_CONTROLLERS),
    **_of("scheduler", works=_OF_SCHEDULER),
    **_of("kubelet", works=_OF_KUBELETS),
    **_of("proxy", works=_OF_PROXIES),
    **_of("apiserver", works=_OF_APISERVERS),
    **_of(works=_OF_HUB | _OF_VOLUMES),
}
"""Maps each name in `scenario.mechanisms.MECHANISMS` to its work."""
_ACTS_AS = {
    ("pods", "terminating"): "toleration-time",
    ("node", "is NotReady"): "node-grace",
    ("nodes", "are NotReady"): "node-grace",
    ("node", "is Unknown"): "node-grace",
}
"""The subject and the predicate of the conditions that show the end of a mechanism's wait."""


class Mechanisms:
    """The mechanisms of one run. In a federation, work in any of its clusters counts."""

    def __init__(self, run: Run) -> None:
        self._run = run

    def is_own(self, name: str) -> bool:
        """Returns whether Capstan's own code had this job. Other programs record no decisions, and have no switches."""
        meta, components = self._run.meta, WORK[name].components
        if "store" in components and meta.engine not in ("raft", "eventual"):
            return False
        if meta.labs and components:
            return False
        return not any(part.startswith(components) for part in (*meta.replaced, *meta.programs))

    def had_work(self, name: str) -> bool:
        work = WORK[name]
        return any(map(work.was_done, self._clusters if work.components else [Aftermath(self._run)]))

    def missing(self) -> Gap | None:
        """Returns a gap if a mechanism that the scenario names under `tests` had no work."""
        idle = [name for name in self._run.meta.tests if self.is_own(name) and not self.had_work(name)]
        if not idle:
            return None
        lacks = ", and ".join(dict.fromkeys(WORK[name].lack for name in idle))
        text = f"`tests` names {' and '.join(idle)}, which had no work in the time of the faults: {lacks}"
        if short := next(filter(None, (timers.too_short(self._run, name) for name in idle)), ""):
            text += f"; {short}"
        busy = [name for name in WORK if self.is_own(name) and self.had_work(name)]
        others = f"name a mechanism that had work: {', '.join(busy)}" if busy else "leave out `tests`"
        return Gap("work", f"{text}; change the faults, or {others}")

    def was_cut_short(self, name: str) -> bool:
        """Returns whether a mechanism waits on a timer, and the faults ended before that ran out."""
        return name in timers.WAITS and not any(map(timers.WAITS[name].ran_out, self._clusters))

    def details(self) -> Iterator[Detail]:
        if foreign := [name for name in self._run.meta.tests if not self.is_own(name)]:
            yield Detail("mechanism-unseen", f"another program had the job of {', '.join(foreign)}")
        named = [name for name in self._run.meta.tests if name in timers.WAITS and self.had_work(name)]
        for name in dict.fromkeys([*named, *self._awaited_in_vain()]):
            if self.is_own(name) and self.was_cut_short(name):
                wait = timers.WAITS[name]
                takes = f", which takes up to {math.ceil(wait.seconds(timing_of(self._run)))} s" if wait.seconds else ""
                yield Detail("short-fault", f"the faults ended before {wait.event}{takes}")

    def _awaited_in_vain(self) -> Iterator[str]:
        """Yields the mechanisms that an await expects never to act, if no node was lost for as long as they need."""
        never = (each.condition for each in self._run.moments if each.condition and each.condition.never)
        for name in filter(None, (_ACTS_AS.get((each.subject, each.predicate)) for each in never)):
            seconds = timers.WAITS[name].seconds
            if seconds and 0 < timers.longest_node_loss(self._run) < seconds(timing_of(self._run)):
                yield name

    @cached_property
    def _clusters(self) -> list[Aftermath]:
        run = replace(self._run, records=notes(self._run.records))
        return [Aftermath(of_cluster(run, name)) for name in (HUB, *run.members)]
