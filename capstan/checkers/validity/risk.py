"""Counts what the faults of a run have put at risk, which are the chances that a check of data had to fail.

A *hazard* is a fault or a change of the timeline that struck the subject. It puts data at risk if both of these hold:

1. One of its pods served the clients, or was connected through its peers to a pod that did.
2. A write had been acknowledged by the time that it ended. A check of the order of operations is also at risk through
   the answers that follow its start, unless it ended all serving pods: they then only start afresh.

One such hazard is enough for an ok. Without any, `fairness.py` says that the subject was spared.
"""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

from capstan.checkers.application import (
    Application,
    changes_reaching_pods,
    effects_on_pods,
    pods_struck,
    touch_of,
    without_addons,
)
from capstan.checkers.checker import Chances, Needs, Risk, Stake
from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.clients.final_readers import some_names
from capstan.checkers.clients.requests import asks_store, workload_of
from capstan.checkers.fault_windows import fault_end, hitting
from capstan.checkers.inventory import SeenPod
from capstan.checkers.validity import fairness
from capstan.checkers.validity.chances import divides_a_workload, reads_across, span_of
from capstan.checkers.validity.gaps import Gap, gap
from capstan.checkers.validity.near_misses import near_misses
from capstan.checkers.validity.own_clients import report_of, unanswered_at_last
from capstan.history.crash_states import sweeps_in
from capstan.history.effects import EffectKind
from capstan.history.record import FINAL_MODE, Operation
from capstan.history.run import InjectedFault, Run, TimelineEvent
from cluster.api.meta import key_of
from cluster.config.cluster_names import in_world
from cluster.faults.power import VolumeLoss
from nodes.container_model.manifest import manifest_of

_ENDING: tuple[EffectKind, ...] = ("ended", "containers ended", "powered off", "removed", "evicted", "deleted")
_HARMING_FILES: tuple[EffectKind, ...] = (*fairness.BEYOND_HEALING, "disk failing", "disk lying")
_BESIDE_PODS = {"ConfigMap", "Secret", "Service", "Ingress", "NetworkPolicy", "PersistentVolumeClaim"}
"""The kinds of objects whose deletion leaves a pod running."""
_OPENING = 1.0
"""A client sends its first request within so many seconds after it has connected."""

Idleness = Literal["fault-on-idle-pods", "fault-too-early", "fault-too-late"]
"""Why a hazard has put nothing at risk."""


@dataclass(frozen=True, slots=True)
class Hazard:
    """A fault or a change that struck these `pods`, and `ends` their processes or not. The store has no pods."""

    name: str
    since: float
    until: float
    pods: frozenset[str] = frozenset()
    ends: bool = False


@dataclass(frozen=True, slots=True)
class _Span:
    """The time of the first acknowledged write of some operations, and that of their last answer."""

    first_write: float
    last_answer: float


class Exposure:
    """What the hazards of one run could do to an application, or without one to Capstan's store.

    With `of_hosts`, the subject is the user's hosts that workloads call. They may depend on anything in the cluster."""

    def __init__(self, run: Run, application: Application | None, *, of_hosts: bool = False) -> None:
        self._run, self._of_hosts = run, of_hosts
        self._application = without_addons(application) if application else None

    # ── the rule ─────────────────────────────────────────────────────────────────────────────────────────────

    def chances(self, operations: Sequence[Operation], needs: Needs) -> Chances | None:
        """Counts the operations that the hazards have put at risk. Returns None if nothing has struck the subject."""
        for workload, span in self._spans(operations).items():
            reasons = [self._idleness(hazard, span, needs.stake) for hazard in self.hazards]
            if all(reasons):
                # The hazard that came closest has the remedy that is the least work.
                closest = [at for at, why in enumerate(reasons) if why != "fault-on-idle-pods"] or [0]
                why = self._explain(self.hazards[closest[-1]], reasons[closest[-1]], workload)
                return Chances(0, Gap("risk", why))
        hazards = [hazard for hazard in self.hazards if not self._struck_only_unused(hazard)]
        if not hazards:
            return None
        if needs.stake == "writes":
            until = max(hazard.until for hazard in hazards)
            return Chances(sum(is_acknowledged_write(o) and o.end < until for o in operations))
        across = self._across_cuts(operations) if needs.across_cuts else None
        return across or Chances(sum(o.outcome == "ok" and o.end > hazards[0].since for o in operations))

    def _across_cuts(self, operations: Sequence[Operation]) -> Chances | None:
        """Returns None unless each hazard was a partition with clients on several sides."""
        counts = [reads_across(self._run, fault, operations) for fault in self._struck]
        if None in counts or len(counts) < len(self.hazards):
            return None
        if number := sum(filter(None, counts)):
            return Chances(number)
        why = f"during `{self._struck[0].name}` no client read a key that another side had tried to write"
        is_divided = any(divides_a_workload(self._run, cut, operations) for cut in self._struck)
        remedy = "give the workload few `keys`, or a higher `rate`" if is_divided else "share the keys with `keysOf`"
        return Chances(0, Gap("cut-not-met", f"{why}; {remedy}"))

    def missing_pods(self, least: int) -> Gap | None:
        """Returns a gap if the final reads have reached fewer pods than a check wants to compare."""
        if self._of_hosts:
            return self._missing_hosts(least)
        read = self._read_at_last
        if len(read) >= least or not self._reached(_healing_since(self._run)):
            return None
        reached = f"reached only {_pods(read)}" if read else "were not seen to reach any pod"
        text = f"the final reads {reached}, and the check needs {least} pods to compare"
        return Gap("risk", f"{text}; let CAPSTAN_CLIENT choose the replica that a client asks")

    def _missing_hosts(self, least: int) -> Gap | None:
        reports = (report_of(self._run, workload) for workload in self._run.meta.called_hosts)
        read = sorted({host for report in reports for host in report.get("finalHosts", {}).values()})
        if not read or len(read) >= least:
            return None
        text = f"only {some_names(read)} answered the final reads, and the check needs {least} hosts to compare"
        return Gap("risk", f"{text}; let every host answer reads, or write `pods: {len(read)}`")

    def _idleness(self, hazard: Hazard, span: _Span, stake: Stake) -> Idleness | None:
        if self._struck_only_unused(hazard):
            return "fault-on-idle-pods"
        starts_afresh = hazard.ends and self._knows_pods and hazard.pods >= self._serving
        needs_writes = stake == "writes" or (starts_afresh and span.first_write < math.inf)
        if needs_writes and span.first_write >= hazard.until:
            return "fault-too-early"
        # A check of writes reads the final state, and says by itself if it has none.
        if stake == "operations" and span.last_answer <= hazard.since:
            return "fault-too-late"
        return None

    def _struck_only_unused(self, hazard: Hazard) -> bool:
        return self._knows_pods and hazard.pods.isdisjoint(self._serving)

    def _spans(self, operations: Iterable[Operation]) -> dict[str, _Span]:
        """Returns the span of each workload of the application, or under "" that of all clients of the store."""
        writes: dict[str, float] = {}
        answers: dict[str, float] = {}
        for o in operations if self.hazards else ():
            if o.outcome != "ok" or not self._is_of_subject(o):
                continue
            workload = o.workload if self._application or self._of_hosts else ""
            answers[workload] = max(answers.get(workload, o.end), o.end)
            if o.end < writes.get(workload, math.inf) and is_acknowledged_write(o):
                writes[workload] = o.end
        # A workload that only reads has the keys of another, whose writes are then at stake.
        shared = min(writes.values(), default=math.inf)
        return {workload: _Span(writes.get(workload, shared), last) for workload, last in answers.items()}

    def _is_of_subject(self, operation: Operation) -> bool:
        if operation.workload in self._run.meta.called_hosts:
            return self._of_hosts
        return not self._of_hosts and (operation.workload in self._run.meta.own_clients) == bool(self._application)

    def _explain(self, hazard: Hazard, why: Idleness | None, workload: str) -> str:
        whose, of = (f" of the workload {workload}", f" of {workload}") if workload else ("", "")
        if why == "fault-on-idle-pods":
            text = f"`{hazard.name}` struck only {_pods(hazard.pods)}, which served neither the clients nor their pods"
            remedy = f"aim at {_pods(self._asked)}, or let the clients ask every replica"
        elif why == "fault-too-late" and self._of_hosts and unanswered_at_last(self._run, workload):
            text = f"your hosts answered no operation{whose} after `{hazard.name}` began at {hazard.since:.1f} s"
            return f"{text}, not even after healing"
        elif why == "fault-too-late":
            text = f"no operation{whose} was answered after `{hazard.name}` began at {hazard.since:.1f} s"
            remedy = f"put `await: operations{of} answering >= 10` after it"
        else:
            text = f"no write{whose} that can be judged was acknowledged before `{hazard.name}` ended"
            text += f" at {hazard.until:.1f} s"
            remedy = f"put `await: operations{of} ok >= 100` before it"
            if self._run.meta.own_clients.get(workload) == "register":
                remedy += ", or use the workload append, which shows the fate of every write"
        return f"nothing was at risk: {text}; {remedy}"

    def gaps(self, operations: Iterable[Operation]) -> Iterator[Gap]:
        """Yields each thing that the ok of a check of these operations seems to cover, and does not."""
        if self._application is None:
            return
        yield from near_misses(self._run, self._application, self._struck, list(operations))
        last_end = max((hazard.until for hazard in self.hazards if hazard.ends), default=-math.inf)
        for fault in self._struck:
            if fault.did(*_HARMING_FILES) and not fault.may_miss and fault.since > last_end:
                why = f"no restart followed `{fault.name}`, so the answers may have come from memory"
                yield gap("no-restart", f"{why}; `kill` the pods after it", fault=fault.name)

    # ── what a verdict says ──────────────────────────────────────────────────────────────────────────────────

    def risk(self) -> Risk | None:
        """Returns what was at risk, or None if nothing struck the subject or it had no clients."""
        operations = self._operations() if self.hazards else []
        if not operations:
            return None
        hazards = [hazard for hazard in self.hazards if not self._struck_only_unused(hazard)]
        since = min((hazard.since for hazard in hazards), default=math.inf)
        until = max((hazard.until for hazard in hazards), default=-math.inf)
        writes = [o for o in operations if is_acknowledged_write(o)]
        taken = sum(o.end < until for o in writes) if writes else None
        later = sum(span_of(o)[1] > self.hazards[0].since for o in operations)
        changes = None if hitting(self._run) else len(self.hazards)
        if not self._knows_pods:
            return Risk(taken, later, unsynced_bytes=self._unsynced_bytes(), changes=changes)
        struck = {name for hazard in self._blamed for name in hazard.pods}
        members = self._application.members if self._application else ()
        return Risk(
            taken,
            later,
            pods_read=len(self._reached(-math.inf)),
            struck_serving_clients=len(struck & self._asked),
            struck_serving_peers=len(struck & self._serving - self._asked),
            struck_idle=len(struck - self._serving),
            unsynced_bytes=self._unsynced_bytes(),
            spared_serving=len(self._served_before_last(self._blamed, members) - struck),
            states=sum(each.states for each in sweeps_in(self._run.finals)) or None,
            simulated_starts=self._simulated_starts(members, since),
            changes=changes,
        )

    def _served_before_last(self, hazards: Sequence[Hazard], pods: Iterable[SeenPod]) -> frozenset[str]:
        """Returns the serving pods that a hazard could have struck. A later replacement was not spared."""
        last_began = max(hazard.since for hazard in hazards or self.hazards)
        return self._serving.intersection(pod.name for pod in pods if pod.since < last_began)

    def _simulated_starts(self, pods: Iterable[SeenPod], since: float) -> int | None:
        if self._run.meta.runtime:
            return None
        new = [pod for pod in pods if pod.since >= since and pod.name in self._serving]
        return sum(not _states_its_start(pod) for pod in new) or None

    def _operations(self) -> list[Operation]:
        run = self._run
        if self._application is None:
            return [o for o in run.operations if asks_store(run, o)]
        return [o for o in run.operations if workload_of(o) in self._application.workloads]

    def _unsynced_bytes(self) -> int | None:
        """Returns what power cuts took from the application's volumes, or None if none of them could take any."""
        losses = self._losses_of(fault for fault in self._struck if fault.did("unsynced lost"))
        taken = [loss.bytes for loss in losses if loss.bytes or not loss.spared]
        return sum(taken) if taken else None

    def _losses_of(self, faults: Iterable[InjectedFault]) -> list[VolumeLoss]:
        """A machine without power takes data from the pods of other applications too."""
        members = self._application.members if self._application else ()
        pods = {in_world(pod.cluster, key_of(pod.object)) for pod in members}
        everywhere = [loss for fault in faults for loss in fault.losses or ()]
        return [loss for loss in everywhere if loss.pod in pods]

    # ── hazards ──────────────────────────────────────────────────────────────────────────────────────────────

    @cached_property
    def hazards(self) -> list[Hazard]:
        found = [self._of_fault(fault) for fault in self._struck]
        if self._application is not None:
            changes = changes_reaching_pods(self._run, self._application)
            found += [self._of_change(change, self._application) for change in changes]
        return sorted(found, key=lambda hazard: hazard.since)

    @cached_property
    def _blamed(self) -> list[Hazard]:
        """The hazards whose pods count as struck. What a rollout has replaced is not the doing of a fault, so changes
        count only in a run without faults."""
        return [self._of_fault(fault) for fault in self._struck] if hitting(self._run) else self.hazards

    @cached_property
    def _struck(self) -> list[InjectedFault]:
        """The faults that struck the subject. One that only brings something back harms nothing."""
        faults = [fault for fault in hitting(self._run) if not fault.did("started")]
        if self._of_hosts:
            return faults
        if self._application is None:
            return fairness.touching_store(self._run, faults)
        return [fault for fault in faults if touch_of(self._run, self._application, fault) == "pods"]

    def _pods_of(self, fault: InjectedFault) -> frozenset[str]:
        return pods_struck(self._run, self._application, fault) if self._application else frozenset()

    def _of_fault(self, fault: InjectedFault) -> Hazard:
        until = min(fault_end(fault, self._run) - fault.healing, self._end_of_effects(fault))
        if _acts_once(fault):
            until = min(until, fault.since + fault.installing)
        kinds = {kind for kind, _ in fault.objects}
        spares_processes = bool(kinds) and kinds <= _BESIDE_PODS
        ends = fault.did(*_ENDING) and not spares_processes
        return Hazard(fault.name, fault.since, until, self._pods_of(fault), ends)

    def _end_of_effects(self, fault: InjectedFault) -> float:
        """The targets of a fault may come back one by one, and those count that served the clients."""
        members = self._application.members if self._application else ()
        serving = [pod for pod in members if pod.name in self._serving]
        effects = effects_on_pods(serving, fault) or fault.effects
        return max((effect.until for effect in effects), default=math.inf)

    def _of_change(self, change: TimelineEvent, application: Application) -> Hazard:
        """A change lasts until the last pod has gone. One that ends no pod, such as a NetworkPolicy, goes on."""
        gone = [pod for pod in application.members if change.time <= pod.until < math.inf]
        if not gone:
            return Hazard(change.text, change.time, self._run.meta.seconds, application.pods)
        names = frozenset(pod.name for pod in gone)
        return Hazard(change.text, change.time, max(pod.until for pod in gone), names, ends=True)

    # ── pods ─────────────────────────────────────────────────────────────────────────────────────────────────

    @cached_property
    def _knows_pods(self) -> bool:
        return self._application is not None and not self._application.unseen and bool(self._asked)

    def _reached(self, since: float) -> frozenset[str]:
        """Returns the pods to which the clients have connected since then.

        The connections of the Ingress controller stand for those of its clients. So do those of a pod in which a
        client runs, unless it dials only its own replicas and so is the server itself."""
        if self._application is None or self._application.unseen:
            return frozenset()
        groups = {pod.name: pod.group for pod in self._application.members}
        recent = [each for each in self._run.contacts if each.until >= since and each.pod]
        found: set[str] = set()
        for contact in recent:
            if contact.workload not in self._application.workloads:
                continue
            behind: set[str] = set()
            if contact.pod not in groups or not contact.address:
                dialled = {each.pod for each in recent if each.source == contact.pod and each.pod in groups}
                behind = {name for name in dialled if groups[name] != groups.get(contact.pod)}
            found |= behind or {contact.pod}
        return frozenset(found & groups.keys())

    @cached_property
    def _read_at_last(self) -> frozenset[str]:
        """The pods that the final reads have reached. Those are made by new processes, and so on new connections."""
        return self._reached(_final_reads_since(self._run))

    @cached_property
    def _asked(self) -> frozenset[str]:
        """The pods that served clients, or in which they ran."""
        if self._application is None:
            return frozenset()
        direct = {each.pod for each in self._run.contacts if each.workload in self._application.workloads}
        return self._reached(-math.inf) | (direct & self._application.pods)

    @cached_property
    def _serving(self) -> frozenset[str]:
        """The pods that served clients, and all that connections in either direction link to them."""
        members = self._application.pods if self._application else frozenset()
        peers: dict[str, set[str]] = {}
        for each in self._run.contacts:
            if each.source in members and each.pod in members:
                peers.setdefault(each.source, set()).add(each.pod)
                peers.setdefault(each.pod, set()).add(each.source)
        found, waiting = set(self._asked), list(self._asked)
        while waiting:
            new = peers.get(waiting.pop(), set()) - found
            found |= new
            waiting += new
        return frozenset(found)


def _healing_since(run: Run) -> float:
    since, _ = run.meta.phases.get("healing", (-math.inf, 0.0))
    return since


def _final_reads_since(run: Run) -> float:
    """Returns the time from which only the final readers connected. The other clients run on after healing."""
    reports = (run.finals.get("clients") or {}).values()
    if recorded := [float(report["finalReadsSince"]) for report in reports if "finalReadsSince" in report]:
        return min(recorded)
    # Earlier releases did not keep it. It lies after the last ordinary operation, and shortly before the first read.
    own = [o for o in run.operations if o.workload in run.meta.own_clients]
    first_read = min((o.start for o in own if o.mode == FINAL_MODE), default=-math.inf)
    ends = (span_of(o)[1] for o in own if o.mode != FINAL_MODE)
    last_ordinary = max((end for end in ends if end <= first_read), default=-math.inf)
    return max(_healing_since(run), last_ordinary, first_read - _OPENING)


def _acts_once(fault: InjectedFault) -> bool:
    """Such a fault damages what is there when it begins, and nothing later."""
    return bool(fault.effects) and fault.effects == tuple(fault.effects_of(*fairness.BEYOND_HEALING))


def _states_its_start(pod: SeenPod) -> bool:
    spec = pod.object["spec"]
    has_probe = any(each.get("readinessProbe") or each.get("startupProbe") for each in spec["containers"])
    return has_probe or any(manifest_of(spec, each, of_job=False).start_seconds for each in spec["containers"])


def _pods(names: Collection[str]) -> str:
    short = sorted(name.removeprefix("default/") for name in names)
    return f"{'pod' if len(short) == 1 else 'the pods'} {some_names(short)}"
