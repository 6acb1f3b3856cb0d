"""Evictions by NoExecute taints come neither before a pod's toleration ends, nor long after.

Kubernetes starts a timer when a leader first sees a pod together with a taint that the pod does not tolerate for ever.
The taint's timeAdded plays no part. The timer runs on while one such taint replaces another.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from capstan.checkers.checker import Check, Finding, Needs, of_other_rules, predates_leader_timers
from capstan.checkers.fault_windows import Window, merge_windows
from capstan.checkers.kubernetes.manager_timers import ManagerTimers, has_lab_lifecycle
from capstan.checkers.kubernetes.node_taints import (
    TaintPeriod,
    earliest_time,
    is_evicted_by_taint,
    taint_periods,
    tolerated_seconds,
)
from capstan.checkers.object_checks import Object, ViolationCollector, describe_object, journal_events, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.journal.decisions.values import DECISION, subject_of

NAME = "evicted-by-the-rules"
_WITHIN = 10.0
_UNREACHABLE = "node.kubernetes.io/unreachable"
_OF_LOST_NODES = ("node.kubernetes.io/not-ready", _UNREACHABLE)


@dataclass(slots=True)
class _Stay:
    """The time of a pod on its node, until it was evicted, was deleted or ended."""

    pod: Object
    since: float
    until: float
    evicted_at: float | None = None
    tolerations: list[Sequence[views.Toleration]] = field(default_factory=list)
    """Each version of its tolerations."""

    def tolerates(self, taints: Sequence[views.Taint]) -> list[float]:
        """Returns the seconds by each version."""
        return [tolerated_seconds(taints, version) for version in self.tolerations]


@dataclass(frozen=True, slots=True)
class _Timer:
    """The seconds for which a pod's timer has run, and those for which it had to."""

    counted: float
    tolerated: float


def check_evictions(run: Run, options: Options) -> Finding:
    """Kubernetes, "Taint based Evictions" and "Nodes"."""
    if predates_leader_timers(run):
        return of_other_rules(NAME)
    timers, periods = ManagerTimers(run, options["slack"]), taint_periods(run)
    losses, outages = _readiness(run)
    if has_lab_lifecycle(run):
        # The lab judges evictions from silent nodes itself, and takes back no taint in an outage.
        periods = {node: list(map(_without_unreachable, own)) for node, own in periods.items()}
        outages = []
    violations = ViolationCollector(NAME, looked_at=losses)
    within = options.values.get("within", _WITHIN)
    given_up = _given_up(run)
    for stay in _stays(run):
        node = views.pod_node(stay.pod)
        own = periods.get(node, [])
        flaws = []
        if stay.evicted_at is not None:
            flaws.append(_evicted_in_outage(stay, stay.evicted_at, own, outages, timers))
            flaws.append(_evicted_early(run, stay, stay.evicted_at, own, timers))
        overdue = _overdue_timer(stay, own, timers, within)
        if overdue is not None and subject_of("Pod", stay.pod) not in given_up:
            flaws.append(
                f"stayed on {node} for {overdue.counted:.1f} s under a taint that it tolerates for "
                f"{overdue.tolerated:g} s"
            )
        if flaws:
            violations.looked_at += 1
        for flaw in filter(None, flaws):
            violations.add_violation(f"{describe_object(stay.pod)} {flaw}", stay.pod, hosts=[node])
    return violations.finding("evictions and nodes that became not Ready")


def _given_up(run: Run) -> set[str]:
    """Returns the pods whose eviction has failed so often that Kubernetes' manager tries no more."""
    decisions = (decision for _, _, decision, _ in journal_events(run, DECISION))
    return {decision["subject"] for decision in decisions if decision["rule"] == "taint-eviction-given-up"}


def _without_unreachable(period: TaintPeriod) -> TaintPeriod:
    return replace(period, taints=[taint for taint in period.taints if taint.get("key") != _UNREACHABLE])


def _evicted_early(run: Run, stay: _Stay, now: float, periods: Sequence[TaintPeriod], timers: ManagerTimers) -> str:
    possible = _possible_timers(run, stay, now, periods, timers)
    if any(timer.counted >= timer.tolerated - timers.slack for timer in possible):
        return ""
    evicted = f"was evicted from {views.pod_node(stay.pod)} at {now:.3f} s"
    if not possible:
        return f"{evicted}, though no taint demanded that"
    last = possible[-1]
    return f"{evicted}, when one leader had counted at most {last.counted:.1f} s of its {last.tolerated:g} s toleration"


def _possible_timers(
    run: Run, stay: _Stay, now: float, periods: Sequence[TaintPeriod], timers: ManagerTimers
) -> list[_Timer]:
    """Returns the timers that the manager may have had for a pod, each as far advanced as it can have been."""
    spans: list[tuple[Window, float]] = []
    for period in periods:
        since = earliest_time(run, max(period.since, stay.since))
        # The deletion of a Node cancels no timer.
        until = now if period.ends_with_node else min(now, timers.known_by(period.until))
        tolerated = min(stay.tolerates(period.taints))
        # Without the apiservers' notes, the watch of pods may be ahead of that of nodes.
        if tolerated < math.inf and since <= until + timers.slack:
            spans.append(((since, max(since, until)), tolerated))
    found = []
    for since, until in merge_windows(window for window, _ in spans):
        shortest = min(tolerated for (begin, _), tolerated in spans if since <= begin <= until)
        found.append(_Timer(timers.longest_count(since, until), shortest))
    return found


def _overdue_timer(stay: _Stay, periods: Sequence[TaintPeriod], timers: ManagerTimers, within: float) -> _Timer | None:
    """A running timer is not shortened by a further taint, so the longest toleration so far counts."""
    limited = [period for period in periods if max(stay.tolerates(period.taints)) < math.inf]
    for since, until in merge_windows((period.since, period.until) for period in limited):
        since, until = max(since, stay.since), min(until, stay.until)
        if until <= since:
            continue
        met = [period for period in limited if period.since < until and since <= timers.known_by(period.until)]
        tolerated = max(max(stay.tolerates(period.taints)) for period in met)
        counted = timers.certain_count(since, until)
        if counted > tolerated + timers.slack + within:
            return _Timer(counted, tolerated)
    return None


def _evicted_in_outage(
    stay: _Stay, now: float, periods: Sequence[TaintPeriod], outages: Sequence[Window], timers: ManagerTimers
) -> str:
    """While no node is Ready, Kubernetes takes back the taints of lost nodes. Other taints go on evicting."""
    began = next((since for since, until in outages if timers.known_by(since) < now < until), None)
    if began is None:
        return ""
    current = [period for period in periods if period.since <= now <= timers.known_by(period.until)]
    others = [taint for period in current for taint in period.taints if taint.get("key") not in _OF_LOST_NODES]
    if min(stay.tolerates(others)) < math.inf:
        return ""
    node = views.pod_node(stay.pod)
    return f"was evicted from {node} at {now:.3f} s, though no node has been Ready since {began:.3f} s"


def _stays(run: Run) -> Iterable[_Stay]:
    end = run.meta.seconds
    if "settle" in run.meta.phases:  # the observer ends there, and reading the journal takes further time
        end = min(end, run.meta.phases["settle"][1])
    stays: dict[str, _Stay] = {}
    for event in observer_events(run, "Pod"):
        pod, uid = event.object, meta.uid_of(event.object)
        is_evicted = is_evicted_by_taint(pod)
        if not views.pod_node(pod) or (is_evicted and uid not in stays):
            continue
        stay = stays.setdefault(uid, _Stay(pod, event.time, end))
        if views.tolerations(pod) not in stay.tolerations:
            stay.tolerations.append(views.tolerations(pod))
        if is_evicted and stay.evicted_at is None:
            stay.pod, stay.evicted_at = pod, event.time
        if is_evicted or event.type == "DELETED" or not views.is_pod_active(pod):
            stay.until = min(stay.until, event.time)
    return stays.values()


def _readiness(run: Run) -> tuple[int, list[Window]]:
    """Returns how often a Ready node became not Ready, and the times in which no node was Ready any more."""
    ready: set[str] = set()
    losses = 0
    outages: list[Window] = []
    for event in observer_events(run, "Node"):
        name = meta.name_of(event.object)
        if event.type != "DELETED" and views.node_ready(event.object):
            if outages and outages[-1][1] == math.inf:
                outages[-1] = (outages[-1][0], event.time)
            ready.add(name)
        elif name in ready:
            ready.remove(name)
            if event.type == "DELETED":
                continue
            losses += 1
            if not ready:
                outages.append((event.time, math.inf))
    return losses, outages


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "A pod is evicted when one leader has counted its tolerationSeconds, and not while all nodes are lost.",
        check_evictions,
        ("events", "records", "strikes"),
        {
            "slack": Option("duration", "how stale the controller's cache may be", 1.0),
            "within": Option("duration", "time that an eviction may take after the toleration has ended", _WITHIN),
        },
        needs=Needs(kinds=("Pod", "Node")),
    ),
}
