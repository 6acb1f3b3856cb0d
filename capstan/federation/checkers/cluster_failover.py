"""The check "cluster-failover", which times each step from the loss of a member until its pods run in others."""

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from capstan.checkers.checker import Check, Finding, Needs, PodChoice, nothing_to_check
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.object_checks import Object
from capstan.checkers.options import Option, Options
from capstan.federation.checkers.losses import (
    separates,
    settings_of,
    stops,
    stops_all,
    timing_of,
    undisturbed_until,
    unrest,
)
from capstan.federation.checkers.running import pod_runs
from capstan.federation.checkers.state import (
    State,
    bound_to,
    is_divided,
    is_overridden,
    state_at,
    targets_of,
    why_false,
)
from capstan.history.run import InjectedFault, Run
from cluster.api import meta, views
from cluster.api.pod_selectors import PodSelector, split_namespace
from cluster.api.selectors import from_workload_selector
from cluster.config.cluster_names import HUB
from cluster.federation.api import names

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
    """One step, with times in seconds since the fault. `seconds` is None if it was not seen, and `doubt` says why
    one that was seen is not enough."""

    name: str
    what: str
    seconds: float | None
    earliest: float
    latest: float
    why_not: str = ""
    doubt: str = ""


def _predict_detection(run: Run, loss: _Loss) -> tuple[float, float]:
    """Returns the earliest and latest time from a member's loss until it is not Ready."""
    settings, timing = settings_of(run), timing_of(run, loss.member)
    if loss.state.hub.by_kind(names.CLUSTER)[loss.member]["spec"].get("syncMode") != "Pull":
        # The first probe that fails begins within one period. The last begins up to one round late, and times out.
        period, threshold, timeout = settings.status_update, settings.failure_threshold, timing.request_timeout
        return threshold, period + threshold + max(period, timeout) + timeout
    earliest, latest = settings.monitor_grace - settings.lease_renew, settings.monitor_grace
    if separates(run, loss.fault, loss.member):
        # After a cut in one direction, one more renewal may reach the hub.
        return earliest, latest + (settings.lease_renew if loss.fault.is_one_way else 0.0)
    if stops_all(run, loss.fault, loss.member, "federation-agent"):
        return earliest, latest
    # The agent has outlived its cluster's API. It reports its probes and renews for as long as it still leads there.
    return min(earliest, settings.failure_threshold), timing.leader_retry + timing.leader_renew_deadline + latest


def _check(run: Run, options: Options) -> Finding:
    sentences: list[str] = []
    late: list[str] = []
    seen: list[_Step] = []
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
                seen.append(step)
                sentences.append(f"{head}: {step.what} after {step.seconds:.2f} s ({expected})")
                late += [] if step.earliest - _EARLY <= step.seconds <= step.latest else sentences[-1:]
                unjudged = unjudged or (step.doubt and f"{head}: {step.what}, but {step.doubt}")
            elif loss.seconds > step.latest:
                late.append(f"{head}: it was not seen in {loss.seconds:.1f} s that {step.what}{step.why_not}")
                sentences.append(late[-1])
            else:
                ended = f"the fault ended or something else happened after {loss.seconds:.1f} s"
                unjudged = unjudged or f"{head}: {ended}, before {step.what} ({expected})"
    sentences = list(dict.fromkeys(sentences))
    finding = _with_slowest(Finding(NAME, "ok", "", looked_at, sentences), seen)
    if late:
        return replace(finding, outcome="violated", summary=late[0])
    if unjudged:
        return replace(finding, outcome="unknown", summary=unjudged)
    if not looked_at:
        what = options["workload"] or "a Deployment or StatefulSet"
        return nothing_to_check(NAME, f"faults that took away a member with {what} and left another")
    return replace(finding, summary=sentences[-1])


def _with_slowest(finding: Finding, steps: Iterable[_Step]) -> Finding:
    """Adds the longest time of each kind of step, with what was predicted for that one."""
    figures: dict[str, float] = {}
    predictions = {}
    for step in steps:
        if step.seconds is not None and step.seconds >= figures.get(step.name, step.seconds):
            figures[step.name], predictions[step.name] = step.seconds, (step.earliest, step.latest)
    return replace(finding, figures=figures, predictions=predictions)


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
    earliest, latest = _predict_detection(run, loss)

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
    if evicted is not None:
        yield _last_step(run, loss, binding, evicted, earliest, latest)


def _last_step(run: Run, loss: _Loss, before: Object, evicted: float, earliest: float, latest: float) -> _Step:
    """Returns the step in which the pods run in others. The other arguments are those of the eviction."""
    what = f"all replicas of {' '.join(bound_to(before))} ran in other members"
    state = state_at(run, loss.fault.since + loss.seconds)
    after = state.hub.by_kind(names.BINDING).get(meta.key_of(before), before)
    if why := why_false(after, "Scheduled"):
        return _Step("running", what, None, earliest, latest, f", because no other member fits ({why})")
    wanted = _asked_for(state, after)
    is_short = is_divided(before) and sum(targets_of(after).values()) < sum(targets_of(before).values())
    is_placed = any(wanted.values()) and loss.member not in wanted and not is_short
    running = _running_since(run, loss, before, wanted, evicted) if is_placed else None
    purge_mode = ((before["spec"].get("failover") or {}).get("cluster") or {}).get("purgeMode")
    if purge_mode == "Directly" and running != evicted:
        # The new copy waits until the old one is gone, which a lost member cannot confirm.
        wait = settings_of(run).graceful_eviction
        earliest, latest = earliest + wait, latest + wait
    why = why_false(after, "FullyApplied") or ("" if is_placed else "the other members were not asked to run them")
    doubt = _not_ready(state, _selector(loss, before), wanted) if loss.seconds > latest + _START else ""
    return _Step("running", what, running, earliest, latest + _START, why and f" ({why})", doubt)


def _not_ready(state: State, selector: PodSelector, members: Collection[str]) -> str:
    """Returns a sentence if a pod in these members is not Ready. No setting predicts how long that may take."""
    for member in (name for name in members if name in state.members):
        for key, pod in state.members[member].by_kind("Pod").items():
            is_unready = (meta.condition(pod, "Ready") or {}).get("status") == "False"
            if is_unready and selector.matches(pod) and not meta.deleting(pod):
                return f"pod {key} in {member} was not Ready when the fault ended or something else happened"
    return ""


def _selector(loss: _Loss, binding: Object) -> PodSelector:
    kind, key = bound_to(binding)
    labels = from_workload_selector(loss.state.hub.by_kind(kind)[key]["spec"].get("selector"))
    return PodSelector(meta.split_key(key)[0], labels)


def _asked_for(state: State, binding: Object) -> dict[str, int]:
    """Returns the replicas that each target has to run. An override may change a share, in a Work that is current."""
    items = (binding.get("status") or {}).get("aggregatedStatus") or ()
    applied = {each["clusterName"] for each in items if each.get("applied")}
    wanted = targets_of(binding)
    for member in applied.intersection(wanted):
        work, manifest = state.works(member).get(bound_to(binding), ({}, {}))
        if work and is_overridden(work):
            wanted[member] = manifest["spec"].get("replicas", 1)
    return wanted


def _evicting_taints(cluster: Object) -> list[views.Taint]:
    return [taint for taint in views.taints(cluster) if taint["effect"] == "NoExecute"]


def _tolerated(binding: Object, taint: views.Taint) -> float:
    """Returns the seconds for which a binding stays in a member with this taint."""
    tolerations = (binding["spec"].get("placement") or {}).get("clusterTolerations") or ()
    first = next((each for each in tolerations if views.tolerates(each, taint)), {"tolerationSeconds": 0})
    return float(max(first.get("tolerationSeconds", math.inf), 0))


def _running_since(run: Run, loss: _Loss, binding: Object, wanted: Mapping[str, int], evicted: float) -> float | None:
    """Returns the seconds from the fault until each member ran the wanted pods, if it still did so in the end."""
    runs, begin = pod_runs(run, _selector(loss, binding).matches), loss.fault.since

    def all_run(seconds: float) -> bool:
        counts = Counter(each.cluster for each in runs if each.since - begin <= seconds < each.until - begin)
        return all(counts[member] >= replicas for member, replicas in wanted.items())

    starts = (each.since - begin for each in runs if evicted < each.since - begin <= loss.seconds)
    first = next(filter(all_run, (evicted, *starts)), None)
    return first if first is not None and all_run(max(first, loss.seconds - _EARLY)) else None


def _vary(check: Check, options: Options) -> Check:
    return replace(check, needs=replace(check.needs, pods=PodChoice(name=options["workload"])))


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "A lost member is noticed, tainted and evicted, and its pods run in others, each when the settings predict it.",
        _check,
        ("records", "events", "strikes", "moments"),
        {"workload": Option("text", "a Deployment or StatefulSet of the hub, such as shop/web; empty: all", "")},
        needs=Needs(time="faults", effect=True),
        clusters="compared",
        vary=_vary,
    )
}
