"""The check "failover": how long until a new leader was elected, or until a lost node's pods were replaced.

The bound is the scenario's, or what `failover_timeline` predicts from the run's timers. A new leading
controller manager starts its timers anew, so the latest predicted times then count from its election.

A new leader is demanded if the old one has ended, and may be the same host again. One is also demanded if the leader
was stopped or cut off from its majority for longer than its timeout, while others could take over. The pods of a node
have to be replaced only if its kubelet was away until their eviction was due. A shorter fault leaves the check unknown.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from operator import attrgetter
from typing import NamedTuple

from cluster._base.errors import StatusError
from cluster._experiments.checkers.checker import Check, Finding, Needs, PodChoice, nothing_to_check
from cluster._experiments.checkers.elections import Election, leader_at, leader_elections
from cluster._experiments.checkers.failover_timeline import FailoverStep, FailoverTimeline, Object
from cluster._experiments.checkers.fault_windows import Window, struck_by
from cluster._experiments.checkers.lost_hosts import (
    Loss,
    announced_losses,
    leader_timeout,
    losses_of_leader,
    lost_nodes,
    timing_of,
)
from cluster._experiments.checkers.object_checks import observer_events
from cluster._experiments.checkers.options import Option, Options
from cluster._experiments.checkers.reach import Reach
from cluster._experiments.history.run import InjectedFault, ObjectEvent, Run
from cluster._kubernetes.api import meta
from cluster._kubernetes.api.pod_selectors import PodSelector, parse_pods, split_namespace
from cluster._kubernetes.api.selectors import from_workload_selector

NAME = "failover"
NODE_LEASE_NAMESPACE = "kube-node-lease"
_MANAGER = "kube-controller-manager"


class _Cause(IntEnum):
    """How well a fault explains an election: it has only disturbed the leader, has taken it away for a moment or asked
    it to hand over, or has left the others no choice."""

    POSSIBLE = 1
    LIKELY = 2
    CERTAIN = 3


class _LostLeadership(NamedTuple):
    """A fault, the time at which it met the leader `old`, and the next election."""

    fault: InjectedFault
    since: float
    old: str
    after: Election | None
    cause: _Cause


@dataclass(slots=True)
class _FailoverReport:
    """What was seen of the failovers of one run.

    `late` names the steps that took too long or did not happen, and `excuses` say why a loss needed no failover."""

    looked_at: int = 0
    sentences: list[str] = field(default_factory=list)
    late: list[str] = field(default_factory=list)
    excuses: list[str] = field(default_factory=list)
    figures: dict[str, float] = field(default_factory=dict)
    predictions: dict[str, tuple[float, float]] = field(default_factory=dict)
    hosts: list[str] = field(default_factory=list)

    def add(self, sentence: str, late: bool) -> None:
        self.sentences.append(sentence)
        if late:
            self.late.append(sentence)

    def record_max(self, name: str, seconds: float) -> None:
        self.figures[name] = max(seconds, self.figures.get(name, 0.0))


def _check_failover(run: Run, options: Options) -> Finding:
    report = _FailoverReport()
    if options["workload"]:
        what = f"faults that took away a node with pods of {options['workload']}"
        selector = _selector(run, options["workload"])
        if selector is None or not any(selector.matches(event.object) for event in observer_events(run, "Pod")):
            return nothing_to_check(NAME, f"pods of {options['workload']}", remedy="")  # the name is the mistake
        _check_workload_failover(run, selector, options, report)
    else:
        what = f"faults that took away the leader of {options['role']}"
        _check_leader_failover(run, options, report)
    if not report.looked_at:
        finding = nothing_to_check(NAME, what)
        return replace(finding, summary=f"nothing to check: {report.excuses[0]}") if report.excuses else finding
    finding = Finding(NAME, "ok", report.sentences[-1], report.looked_at, report.sentences, {}, report.figures)
    finding = replace(finding, predictions=report.predictions)
    return replace(finding, outcome="violated", summary=report.late[0], hosts=report.hosts) if report.late else finding


# ── leaders ──────────────────────────────────────────────────────────────────────────────────────────────────


def _check_leader_failover(run: Run, options: Options, report: _FailoverReport) -> None:
    role, within = options["role"], options["within"]
    elections = leader_elections(run, role)
    for fault, since, old, after, _ in _lost_leaderships(run, role, elections, report):
        report.looked_at += 1
        report.hosts += [old, *struck_by([fault])]
        head = f"{fault.name} at {since:.3f} s took away {old}, the leader of {role}"
        if after is None:
            report.add(f"{head}; no new leader was elected", True)
            continue
        took = after[0] - since
        report.hosts.append(after[1])
        report.record_max("seconds", took)
        sentence = f"{head}; {after[1]} was elected {took:.3f} s later"
        writes = (o for o in run.operations if o.kind == "write" and o.workload not in run.meta.own_clients)
        write = min((o.end for o in writes if o.outcome == "ok" and o.start > since), default=None)
        if role == "store" and write is not None:
            report.record_max("firstWrite", write - since)
            sentence += f", and the first write was acknowledged after {write - since:.3f} s"
        report.add(sentence, within is not None and took > within)


def _lost_leaderships(
    run: Run, role: str, elections: Sequence[Election], report: _FailoverReport
) -> list[_LostLeadership]:
    """Returns the leaderships that faults have ended or had to. An election is the work of its likeliest causes."""
    found = list(_suspects(run, role, elections, report))
    likeliest: dict[Election | None, _Cause] = {}
    for each in found:
        likeliest[each.after] = max(each.cause, likeliest.get(each.after, each.cause))
    return [each for each in found if each.cause == likeliest[each.after]]


def _suspects(run: Run, role: str, elections: Sequence[Election], report: _FailoverReport) -> Iterator[_LostLeadership]:
    for fault in run.strikes:
        old = leader_at(elections, fault.since)
        if not old:
            continue
        # A host that has handed over before it went away, as a replaced member does, leaves nothing to elect.
        losses = [loss for loss in losses_of_leader(run, fault, old, role) if leader_at(elections, loss.since) == old]
        since = losses[0].since if losses else fault.since
        after = next((election for election in elections if election[0] > since), None)
        timeout = leader_timeout(run, role, since)
        if any(loss.has_ended or (loss.is_replaceable and loss.seconds > timeout) for loss in losses):
            yield _LostLeadership(fault, since, old, after, _Cause.CERTAIN)
        elif after is not None and _is_within(after[0], _deposing_windows(run, fault, old, losses, timeout)):
            is_likely = bool(losses) or fault.did("made leader", "removed")
            yield _LostLeadership(fault, since, old, after, _Cause.LIKELY if is_likely else _Cause.POSSIBLE)
        elif losses:
            report.excuses.append(_excuse(losses[0], "nothing could take over"))


def _is_within(time: float, windows: Iterable[Window]) -> bool:
    return any(since <= time <= until for since, until in windows)


def _deposing_windows(
    run: Run, fault: InjectedFault, leader: str, losses: Sequence[Loss], timeout: float
) -> Iterator[Window]:
    """Yields the times in which an election counts as the work of a fault that may depose a leader, and need not."""
    if losses:
        yield losses[0].since, losses[-1].until + timeout
        return
    for effect in (*Reach(run, fault).effects_on(leader), *fault.effects_of("made leader")):
        if effect.kind == "removed":  # a leader hands over before it leaves
            yield fault.since, effect.until
        elif effect.kind != "cut":  # a cut that is no loss has left the leader its majority
            yield effect.since, effect.until


def _excuse(loss: Loss, otherwise: str) -> str:
    why = "too short to be replaced" if loss.is_replaceable else f"while {otherwise}"
    return f"{loss.name} was away for {loss.seconds:.2f} s, {why}"


# ── nodes ────────────────────────────────────────────────────────────────────────────────────────────────────


def _check_workload_failover(run: Run, selector: PodSelector, options: Options, report: _FailoverReport) -> None:
    for fault in run.strikes:
        announced = list(announced_losses(run, fault))
        for loss, noticed in announced:
            timeline = _timeline(run, selector, options, loss, is_announced=True)
            steps = timeline.announced_steps(loss.since, timing_of(run), noticed)
            if timeline.victims:
                _check_announced(run, fault, loss, steps, options, report)
        for loss in _longest_losses(run, fault):
            node = loss.name
            timeline = _timeline(run, selector, options, loss)
            if not timeline.victims or any(each.name == node for each, _ in announced):
                continue
            renewals = _renewals(run, node)
            renewed = max((time for time in renewals if time <= loss.since), default=loss.since)
            steps = [_after_takeovers(run, step, renewed, loss) for step in timeline.steps(renewed, timing_of(run))]
            eviction = next(step for step in steps if step.name == "evicted")
            is_due = loss.is_replaceable and loss.until - renewed > eviction.predicted[1]
            back = min((time for time in renewals if time > loss.until), default=math.inf)
            # If the node was back for long enough to be missed anew, the eviction is the work of a later loss.
            latest = back + timing_of(run).node_monitor_grace
            has_evicted = eviction.seconds is not None and renewed + eviction.seconds < latest
            if not has_evicted and not is_due:
                report.excuses.append(_excuse(loss, "the control plane was away too"))
                continue
            report.looked_at += 1
            report.hosts += [node, timeline.new_node, *struck_by([fault])]
            _check_steps(f"{node} ({fault.name} at {fault.since:.1f} s)", steps, options, report)


def _timeline(
    run: Run, selector: PodSelector, options: Options, loss: Loss, *, is_announced: bool = False
) -> FailoverTimeline:
    service = split_namespace(options["service"] or options["workload"])[1]
    namespace = split_namespace(options["service"])[0] or selector.namespace
    timeline = FailoverTimeline(loss.name, {}, service, is_announced=is_announced)
    timeline.start(list(filter(selector.matches, _pods_at(run, loss.since))))
    for event in observer_events(run, "Node", "Pod", "EndpointSlice") if timeline.victims else ():
        if event.time > loss.since and _concerns(event, selector, namespace):
            timeline.feed(event.kind, event.type, event.object, event.time)
    return timeline


def _check_announced(
    run: Run, fault: InjectedFault, loss: Loss, steps: list[FailoverStep], options: Options, report: _FailoverReport
) -> None:
    """Judges a shutdown or a failed runtime, whose steps count from the fault."""
    steps = [_after_takeovers(run, step, loss.since, loss) for step in steps]
    eviction = next(step for step in steps if step.name == "evicted")
    has_evicted = eviction.seconds is not None and eviction.seconds <= loss.seconds + timing_of(run).node_monitor_grace
    if not has_evicted and not (loss.is_replaceable and loss.seconds > eviction.predicted[1]):
        report.excuses.append(_excuse(loss, "the control plane was away too"))
        return
    report.looked_at += 1
    report.hosts += [loss.name, *struck_by([fault])]
    during = [step for step in steps if step.name != "tainted" or (step.seconds or math.inf) <= loss.seconds]
    _check_steps(f"{loss.name} ({fault.name} at {fault.since:.1f} s)", during, options, report, "the fault")


def _after_takeovers(run: Run, step: FailoverStep, renewed: float, loss: Loss) -> FailoverStep:
    """Returns the step with its latest time counted from the last election of a manager that came before it."""
    until = loss.until + leader_timeout(run, _MANAGER, loss.until) if step.seconds is None else renewed + step.seconds
    delays = (time - renewed for time, _ in leader_elections(run, _MANAGER) if renewed < time <= until)
    return step.after_election(max(delays, default=0.0))


def _renewals(run: Run, node: str) -> list[float]:
    """Returns the times at which the node renewed its Lease."""
    lease = f"{NODE_LEASE_NAMESPACE}/{node}"
    return [event.time for event in observer_events(run, "Lease") if meta.key_of(event.object) == lease]


def _longest_losses(run: Run, fault: InjectedFault) -> Iterable[Loss]:
    """Returns one loss for each node, also if its kubelet has ended again and again."""
    return {loss.name: loss for loss in sorted(lost_nodes(run, fault), key=attrgetter("seconds"))}.values()


def _check_steps(
    subject: str, steps: list[FailoverStep], options: Options, report: _FailoverReport, origin: str = "the last renewal"
) -> None:
    """With a bound only the last step counts: the endpoint of the new pod, or without a Service the running pod."""
    within = options["within"]
    has_service = any(s.name.startswith("endpoint") and s.seconds is not None for s in steps)
    for step in steps:
        if step.name.startswith("endpoint") and not has_service:
            continue
        head = f"{subject}: {step.name}"
        last = step.name == ("endpoint added" if has_service else "running")
        if step.seconds is None:
            report.add(f"{head} was not seen", last)
            continue
        report.record_max(step.name, step.seconds)
        if report.figures[step.name] == step.seconds:
            report.predictions[step.name] = step.predicted
        earliest, latest = step.predicted
        if within is not None:
            expected, wrong = f"within {within:.1f} s", last and step.seconds > within
        else:
            expected = f"{earliest:.1f} to {latest:.1f} s"
            wrong = not earliest - 0.5 <= step.seconds <= latest
        report.add(f"{head} {step.seconds:.3f} s after {origin} (expected: {expected}): {step.what}", wrong)


def _selector(run: Run, workload: str) -> PodSelector | None:
    """Returns what selects the workload's pods: a text such as shop/app=web, or the workload of that name."""
    namespace, name = split_namespace(workload)
    if "=" in name or not name:
        try:
            return parse_pods(workload)
        except StatusError:
            return None
    for event in observer_events(run, "Deployment", "StatefulSet", "ReplicaSet"):
        if meta.name_of(event.object) == name and namespace in ("", meta.namespace_of(event.object)):
            labels = from_workload_selector(event.object["spec"].get("selector"))
            return PodSelector(meta.namespace_of(event.object), labels)
    return None


def _concerns(event: ObjectEvent, selector: PodSelector, service_namespace: str) -> bool:
    if event.kind == "Pod":
        return selector.matches(event.object)
    return event.kind == "Node" or service_namespace in ("", meta.namespace_of(event.object))


def _pods_at(run: Run, time: float) -> list[Object]:
    pods: dict[str, Object] = {}
    for event in observer_events(run, "Pod"):
        if event.time > time:
            break
        uid = meta.uid_of(event.object)
        if event.type == "DELETED":
            pods.pop(uid, None)
        else:
            pods[uid] = event.object
    return list(pods.values())


def _vary(check: Check, options: Options) -> Check:
    if not options["workload"]:
        return check if options["role"] == "store" else replace(check, about="cluster")
    kinds = ("Pod", "Node", "EndpointSlice", "Lease", "Deployment", "StatefulSet", "ReplicaSet")
    is_named = "=" not in options["workload"] and not options["workload"].endswith("/")
    pods = PodChoice(name=options["workload"]) if is_named else PodChoice(labels=options["workload"])
    return replace(check, about="cluster", needs=replace(check.needs, kinds=kinds, pods=pods))


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "After a fault a new leader is elected, or a lost node's pods are replaced, in time.",
        _check_failover,
        ("records", "events", "strikes"),
        {
            "role": Option("word", "the leader's component: store, kube-scheduler, kube-controller-manager", "store"),
            "workload": Option(
                "text", "check pods instead: a Deployment such as shop/web, or labels such as shop/app=web", ""
            ),
            "service": Option("text", "the Service whose endpoints count; empty: the one named like the workload", ""),
            "within": Option(
                "duration",
                "the most time since the fault (a silent node: since its last renewal); empty: no limit for "
                "leaders, the prediction from the timers for pods, which a new leading controller manager starts anew",
            ),
        },
        about="store",
        needs=Needs(kinds=None, effect=True),
        vary=_vary,
    )
}
