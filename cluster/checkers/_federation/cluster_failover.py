"""The check "cluster-failover", which times each step from the loss of a member until its pods run in others."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from cluster._cluster_names import HUB
from cluster.api import meta, views
from cluster.api._federation import names
from cluster.api._pod_selectors import PodSelector, split_namespace
from cluster.api.selectors import from_workload_selector
from cluster.checkers._federation.losses import separates, settings_of, stops, undisturbed_until, unrest
from cluster.checkers._federation.running import pod_runs
from cluster.checkers._federation.state import State, bound_to, is_divided, state_at, targets_of
from cluster.checkers.checker import Check, Finding, nothing_to_check
from cluster.checkers.fault_windows import fault_end
from cluster.checkers.object_checks import Object
from cluster.checkers.options import Option, Options
from cluster.config import _FederationSettings
from cluster.history.run import InjectedFault, Run

NAME = "cluster-failover"
_TIMED = ("Deployment", "StatefulSet")
_STEP, _START = 0.5, 3.0
"""Seconds that a controller has to react, and that a member has to start new pods."""
_EARLY = 0.1
"""Seconds by which a step may precede its prediction, because a fault is noted a moment after it begins."""


@dataclass(frozen=True, slots=True)
class _Loss:
    """A fault that took a member away. `state` is that at its beginning, `seconds` is how long it lasted with nothing
    else happening, and `evictions` is how many it calls for."""

    fault: InjectedFault
    member: str
    state: State
    seconds: float
    evictions: int

    def covers(self, time: float) -> bool:
        return 0 < time - self.fault.since <= self.seconds


@dataclass(frozen=True, slots=True)
class _Step:
    """One step, with times in seconds since the fault. `seconds` is None if it was not seen."""

    name: str
    what: str
    seconds: float | None
    earliest: float
    latest: float
    why_not: str = ""


def predict_detection(settings: _FederationSettings, timeout: float, pull: bool) -> tuple[float, float]:
    """Returns the earliest and latest time from a member's loss until it is not Ready. `timeout` is a request's.

    An agent's last renewal is up to one period old. A member that is pushed to has to fail its probes for the
    threshold: the first begins within one period, and the last begins up to one round late and runs into a timeout."""
    if pull:
        return settings.monitor_grace - settings.lease_renew, settings.monitor_grace
    period, threshold = settings.status_update, settings.failure_threshold
    return threshold, period + threshold + max(period, timeout) + timeout


def _check(run: Run, options: Options) -> Finding:
    sentences: list[str] = []
    late: list[str] = []
    figures: dict[str, float] = {}
    looked_at, unjudged = 0, ""
    for loss in _losses(run):
        head = f"{loss.member} ({loss.fault.name} at {loss.fault.since:.1f} s)"
        victims = list(_victims(loss, options["workload"]))
        if victims and (why := unrest(run, loss.state, loss.fault)):
            unjudged = unjudged or f"{head} cannot be judged, because {why}"
            continue
        looked_at += len(victims)
        for step in (step for binding in victims for step in _steps(run, loss, binding)):
            expected = f"expected: {step.earliest:.1f} to {step.latest:.1f} s"
            if step.seconds is not None:
                figures[step.name] = max(step.seconds, figures.get(step.name, 0.0))
                sentences.append(f"{head}: {step.what} after {step.seconds:.2f} s ({expected})")
                late += [] if step.earliest - _EARLY <= step.seconds <= step.latest else sentences[-1:]
            elif loss.seconds > step.latest:
                late.append(f"{head}: it was not seen in {loss.seconds:.1f} s that {step.what}{step.why_not}")
                sentences.append(late[-1])
            else:
                ended = f"the fault ended or something else happened after {loss.seconds:.1f} s"
                unjudged = unjudged or f"{head}: {ended}, before {step.what} ({expected})"
    sentences = list(dict.fromkeys(sentences))
    if late:
        return Finding(NAME, "violated", late[0], looked_at, sentences, {}, figures)
    if unjudged:
        return Finding(NAME, "unknown", unjudged, looked_at, sentences, {}, figures)
    if not looked_at:
        what = options["workload"] or "a Deployment or StatefulSet"
        return nothing_to_check(NAME, f"faults that took away a member with {what} and left another")
    return Finding(NAME, "ok", sentences[-1], looked_at, sentences, {}, figures)


def _losses(run: Run) -> Iterator[_Loss]:
    for fault in run.strikes:
        lost = [name for name in run.members if stops(run, fault, name) or separates(run, fault, name)]
        if 0 < len(lost) < len(run.members) and not stops(run, fault, HUB):
            state, end = state_at(run, fault.since), min(fault_end(fault, run), undisturbed_until(run, fault))
            evictions = sum(name in targets_of(each) for each in state.bindings for name in lost)
            yield from (_Loss(fault, name, state, end - fault.since, evictions) for name in lost)


def _victims(loss: _Loss, workload: str) -> Iterator[Object]:
    namespace, name = split_namespace(workload)
    for binding in loss.state.bindings if loss.member in loss.state.joined else ():
        kind, key = bound_to(binding)
        is_meant = namespace in ("", meta.split_key(key)[0]) and name in ("", meta.split_key(key)[1])
        if is_meant and kind in _TIMED and targets_of(binding).get(loss.member):
            yield binding


def _steps(run: Run, loss: _Loss, binding: Object) -> Iterator[_Step]:
    """Yields the steps of one binding's failover, up to the first that was not seen."""
    settings, member, what = settings_of(run), loss.member, " ".join(bound_to(binding))
    pull = loss.state.hub.by_kind(names.CLUSTER)[member]["spec"].get("syncMode") == "Pull"
    earliest, latest = predict_detection(settings, run.meta.timing["request_timeout"], pull)

    def first(kind: str, key: str, holds: Callable[[Object], object]) -> tuple[float | None, Object]:
        own = (e for e in run.events if e.kind == kind and loss.covers(e.time) and meta.key_of(e.object) == key)
        event = next((e for e in own if holds(e.object)), None)
        return (None, {}) if event is None else (event.time - loss.fault.since, event.object)

    detected, _ = first(names.CLUSTER, member, lambda cluster: names.readiness(cluster) != "True")
    yield _Step("detected", "it was not Ready", detected, earliest, latest := latest + _STEP)
    if detected is None:
        return
    tainted, cluster = first(names.CLUSTER, member, _evicting_taints)
    off = "" if settings.failover else ", because failover is not switched on"
    yield _Step("tainted", "it had a NoExecute taint", tainted, earliest, latest := latest + _STEP, off)
    if tainted is None:
        return
    tolerated = min(_tolerated(binding, taint) for taint in _evicting_taints(cluster))
    wait = 0.0 if tolerated == math.inf else tolerated
    earliest, latest = earliest + wait, latest + wait + (loss.evictions - 1) * settings.eviction_interval + _STEP
    why_not = off or (", because its policy tolerates the taint for ever" if tolerated == math.inf else "")
    evicted, _ = first(names.BINDING, meta.key_of(binding), lambda each: member not in targets_of(each))
    yield _Step("evicted", f"{what} was evicted", evicted, earliest, latest, why_not)
    placement = binding["spec"].get("placement") or {}
    moved, _ = first(names.BINDING, meta.key_of(binding), lambda each: targets_of(each).keys() - targets_of(binding))
    if evicted is not None and (is_divided(binding) or placement.get("spreadConstraints") or moved is not None):
        if ((binding["spec"].get("failover") or {}).get("cluster") or {}).get("purgeMode") == "Directly":
            # The new copy waits until the old one is gone, which a lost member cannot confirm.
            earliest, latest = earliest + settings.graceful_eviction, latest + settings.graceful_eviction
        running = _running_elsewhere(run, loss, binding)
        yield _Step("running", f"all replicas of {what} ran in other members", running, earliest, latest + _START)


def _evicting_taints(cluster: Object) -> list[views.Taint]:
    return [taint for taint in views.taints(cluster) if taint["effect"] == "NoExecute"]


def _tolerated(binding: Object, taint: views.Taint) -> float:
    """Returns the seconds for which a binding stays in a member with this taint."""
    tolerations = (binding["spec"].get("placement") or {}).get("clusterTolerations") or ()
    first = next((each for each in tolerations if views.tolerates(each, taint)), {"tolerationSeconds": 0})
    return float(max(first.get("tolerationSeconds", math.inf), 0))


def _running_elsewhere(run: Run, loss: _Loss, binding: Object) -> float | None:
    kind, key = bound_to(binding)
    labels = from_workload_selector(loss.state.hub.by_kind(kind)[key]["spec"].get("selector"))
    selector = PodSelector(meta.split_key(key)[0], labels)
    runs = [each for each in pod_runs(run, selector.matches) if each.cluster != loss.member]
    for time in (each.since for each in runs if loss.covers(each.since)):
        if sum(each.since <= time < each.until for each in runs) >= sum(targets_of(binding).values()):
            return time - loss.fault.since
    return None


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "A lost member is noticed, tainted and evicted, and its pods run in others, each when the settings predict it.",
        _check,
        ("records", "events", "strikes", "moments"),
        {"workload": Option("text", "a Deployment or StatefulSet of the hub, such as shop/web; empty: all", "")},
    )
}
