"""Failover of pods: for each fault that disconnected or stopped a node, the measured and the predicted time of each
step.

Finds the nodes and workloads; `capstan.checkers.failover.timeline` measures and predicts. The times
are the observer's. The explainer says which fault has marked a node, and which deleted and new pods belong to its
failover. Only where no reasons are recorded, as in an old run or under Kubernetes' own manager, does their order count.
"""

import math
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, fields, replace
from typing import Any

from capstan.checkers.failover.delays import Delays
from capstan.checkers.failover.lost_hosts import Loss, lost_nodes
from capstan.checkers.failover.timeline import STEPS, FailoverStep, FailoverTimeline
from capstan.federation.report import clusters_of
from capstan.history.run import EVENT_SPOOLING, ObjectEvent, Run
from capstan.report.diagrams.fault_bands import Band, fault_bands
from capstan.report.explanation.reasons import Reasons
from capstan.report.messages import Message
from capstan.why.main_chain import Question
from cluster.api.meta import condition, controller_of, deleting, key_of, labels_of, name_of, uid_of
from cluster.api.views import pod_node, pod_terminal
from cluster.base.files.spool import Spool
from cluster.config.cluster_names import in_world, seen_from
from cluster.config.spec import Timing

RENEWALS = ("lease.renew", "lease.update", "lease.patch")
_Objects = dict[str, dict[str, Mapping[str, Any]]]
_ENDPOINT = "endpoint"
_REPLACING = STEPS[STEPS.index("evicted") + 1 :]
"""Steps that follow an eviction, also if the node is back."""


@dataclass(frozen=True, slots=True)
class NodeFailover:
    """The failover of one workload from one node. `strike`: name of the fault. `since`: start of the measurement, the
    last renewal of the node's Lease; `how`: what this time is taken from. `victims`: the workload's pods on the node.
    `staying`: pods of DaemonSets, which tolerate a lost node and are not evicted. `not_due`: steps that did not
    happen because the node was back, or the run over, before their time."""

    node: str
    workload: str
    strike: str
    since: float
    how: str
    steps: tuple[FailoverStep, ...]
    victims: tuple[str, ...]
    staying: tuple[str, ...]
    not_due: tuple[str, ...] = ()


class _Links:
    """Tells from the recorded decisions what only happened at the same time as a failover."""

    def __init__(self, run: Run) -> None:
        self._reasons = Reasons(run)
        # Such a manager's evictions are missing even from a chain that reaches the fault through a silent kubelet.
        self._is_foreign = bool(run.meta.labs) or "kube-controller-manager" in run.meta.programs.values()
        self._evictions: dict[tuple[str, bool], set[str] | None] = {}
        """The evicted pods in the chain of a pod's creation or deletion. None means that the chain is not recorded."""

    def blames_other_faults(self, node: str, marked: float, fault: str) -> bool:
        chains = self._reasons.chains([Question(f"Node/{node}", marked)])
        return any(chain.faults and fault not in chain.faults for chain in chains)

    def has_other_cause(self, event: ObjectEvent, clock: FailoverTimeline) -> bool:
        """Says whether a pod was deleted or created for another reason than the eviction of the clock's victims."""
        pod = event.object
        if not clock.labels.items() <= labels_of(pod).items():
            return False
        is_victim = uid_of(pod) in clock.victims
        if is_victim and not deleting(pod) and event.type != "DELETED":
            return False
        key = uid_of(pod), is_victim
        if key not in self._evictions:
            self._evictions[key] = self._evicted_before(event)
        evicted = self._evictions[key]
        return evicted is not None and evicted.isdisjoint(clock.victims.values())

    def _evicted_before(self, event: ObjectEvent) -> set[str] | None:
        chains = self._reasons.chains([Question(f"Pod/{key_of(event.object)}", event.time)])
        if not chains or self._is_foreign:
            return None
        return {step.subject.rpartition("/")[2] for step in chains[0].steps if step.rule == "taint-evicted"}


def compare_to_prediction(step: FailoverStep) -> str:
    """ "not observed", "as predicted", "0.310 s earlier than predicted" or "1.200 s later than predicted"."""
    if step.seconds is None:
        return "not observed"
    earliest, latest = step.predicted
    if step.seconds < earliest - 1e-9:
        return f"{earliest - step.seconds:.3f} s earlier than predicted"
    if step.seconds > latest + 1e-9:
        return f"{step.seconds - latest:.3f} s later than predicted"
    return "as predicted"


def timing_of(run: Run) -> Timing | None:
    """The intervals that the run was configured with; None if they were not recorded."""
    known = {f.name for f in fields(Timing)}
    values = {name: value for name, value in run.meta.timing.items() if name in known}
    return Timing(**values) if values else None


def node_failovers(run: Run, messages: Sequence[Message] = ()) -> list[NodeFailover]:
    """One for each workload with pods on a node that a fault made NotReady."""
    if run.members:
        return [
            clock
            for name, part in clusters_of(run, journal=bool(run.strikes)).items()
            for clock in _of_member(name, part, messages)
        ]
    timing = timing_of(run)
    if timing is None or not run.events:
        return []
    found: list[NodeFailover] = []
    links = _Links(run)
    for band in fault_bands(run):
        if nodes := sorted({loss.name for loss in lost_nodes(run, band.strike) if loss.is_replaceable}):
            objects = _as_of(run, band.since)
            for node in nodes:
                found.extend(_of_node(node, objects, band, run, timing, messages, links))
    return found


def _of_member(name: str, run: Run, messages: Sequence[Message]) -> list[NodeFailover]:
    renewals = [m._replace(src=seen_from(name, m.src)) for m in messages if m.kind in RENEWALS]
    found = node_failovers(run, renewals)
    return [replace(clock, node=in_world(name, clock.node)) for clock in found]


def _of_node(
    node: str, objects: _Objects, band: Band, run: Run, timing: Timing, messages: Sequence[Message], links: _Links
) -> Iterable[NodeFailover]:
    pods = [pod for pod in objects["Pod"].values() if pod_node(pod) == node and not pod_terminal(pod)]
    staying = [pod for pod in pods if (controller_of(pod) or {}).get("kind") == "DaemonSet"]
    leaving = [pod for pod in pods if pod not in staying]
    for workload, labels, service in _workloads(leaving, objects["Service"].values()):
        clock = FailoverTimeline(node, labels, service)
        clock.start([pod for pod in objects["Pod"].values() if labels.items() <= labels_of(pod).items()])
        _follow(clock, band, run, timing, links)
        if clock.toleration == math.inf:  # no pod is to move
            continue
        detected = clock.seen.get("detected")
        if detected is None and band.until - band.since < timing.node_monitor_grace:
            continue
        if detected is not None and links.blames_other_faults(node, detected[0], band.strike.id):
            continue
        renewed, how = _renewed(node, band, run, messages, detected[0] if detected else band.since)
        delays = Delays(run, Loss(node, band.since, band.until, is_replaceable=True))
        steps = delays.added_to(clock.steps(renewed, timing), renewed)
        steps = [s for s in steps if service or not s.name.startswith(_ENDPOINT)]
        ends = dict.fromkeys(_REPLACING, run.meta.seconds) if "evicted" in clock.seen else {}
        not_due = [
            s.name
            for s in steps
            if s.seconds is None
            and (renewed + s.predicted[1] > ends.get(s.name, band.until) or delays.are_evictions_stopped)
        ]
        victims = tuple(sorted(clock.victims.values()))
        yield NodeFailover(
            node, workload, band.strike.name or band.strike.action, renewed, how, tuple(steps), victims,
            tuple(sorted(map(name_of, staying))), tuple(not_due),
        )  # fmt: skip


def _follow(clock: FailoverTimeline, band: Band, run: Run, timing: Timing, links: _Links) -> None:
    """Until the node is back with its pods: what happens then belongs to a later fault."""
    first = bisect_left(run.events, band.since, key=lambda e: e.time) if isinstance(run.events, Spool) else 0
    for event in map(run.events.__getitem__, range(first, len(run.events))):
        if event.time < band.since:
            continue
        if event.time > band.until and "evicted" not in clock.seen:
            if "detected" not in clock.seen and event.time > band.until + timing.node_monitor_grace:
                return
            if event.kind == "Node" and name_of(event.object) == clock.node and _is_back(event.object):
                return
        if event.kind == "Pod" and links.has_other_cause(event, clock):
            continue
        clock.feed(event.kind, event.type, event.object, event.time)
        if clock.done():
            return


def _is_back(node: Mapping[str, Any]) -> bool:
    evicting = any(taint.get("effect") == "NoExecute" for taint in node.get("spec", {}).get("taints") or ())
    return not evicting and (condition(node, "Ready") or {}).get("status") == "True"


def _as_of(run: Run, time: float) -> _Objects:
    """Pods by uid and Services by key, as observed until `time`."""
    found: _Objects = {"Pod": {}, "Service": {}}
    for event in EVENT_SPOOLING.select(run.events, found):
        if event.time > time:
            continue
        key = uid_of(event.object) if event.kind == "Pod" else key_of(event.object)
        if event.type == "DELETED":
            found[event.kind].pop(key, None)
        else:
            found[event.kind][key] = event.object
    return found


def _workloads(
    pods: Sequence[Mapping[str, Any]], services: Iterable[Mapping[str, Any]]
) -> list[tuple[str, dict[str, str], str]]:
    """Services and workloads with at least one of `pods`: (name to show, labels of the pods, name of the Service or
    "")."""
    found: list[tuple[str, dict[str, str], str]] = []
    covered: set[str] = set()
    for service in services:
        selector = dict((service.get("spec") or {}).get("selector") or {})
        selected = [pod for pod in pods if selector and selector.items() <= labels_of(pod).items()]
        if selected:
            covered.update(map(uid_of, selected))
            found.append((f"Service {name_of(service)}", selector, name_of(service)))
    for pod in pods:
        owner = controller_of(pod)
        if uid_of(pod) in covered or owner is None:
            continue
        labels = {k: v for k, v in labels_of(pod).items() if k != "pod-template-hash"}
        if labels and not any(labels == other for _, other, _ in found):
            found.append((f"{owner['kind']} {owner['name']}", labels, ""))
    return found


def _renewed(node: str, band: Band, run: Run, messages: Sequence[Message], before: float) -> tuple[float, str]:
    """The time of the last renewal of the node's Lease before `before`, and what this time is taken from."""
    leases = [e.time for e in run.events if e.kind == "Lease" and name_of(e.object) == node and e.time <= before]
    if leases:
        return leases[-1], "the last renewal in the node's Lease"
    kubelets = {host for host, machine in run.meta.machines.items() if machine == node and host.startswith("kubelet-")}
    renewals = [
        m.arrived
        for m in messages
        if m.src in kubelets and m.kind in RENEWALS and not m.fate and m.arrived is not None and m.arrived <= before
    ]
    if renewals:
        return max(renewals), "the last renewal that reached an apiserver"
    return band.since, "the start of the fault, because no renewal of the node's Lease is in the journal"
