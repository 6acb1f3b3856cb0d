"""Says whether the timeline of a federation's run gave one of the hub's mechanisms any work."""

from __future__ import annotations

from collections.abc import Iterator

from cluster._base.cluster_names import HUB
from cluster._experiments.checkers.fault_windows import fault_end
from cluster._experiments.checkers.federation.losses import separates, settings_of, stops, timing_of, undisturbed_until
from cluster._experiments.checkers.federation.running import pod_runs, selected_by
from cluster._experiments.checkers.federation.state import is_divided, state_at, targets_of
from cluster._experiments.checkers.object_checks import Object, ObjectCache, observer_events
from cluster._experiments.controls.component_occasions import Case
from cluster._experiments.history.run import Run
from cluster._kubernetes.api.federation import names


def eviction_times(run: Run) -> Iterator[float]:
    objects = ObjectCache()
    for event in observer_events(run, names.BINDING):
        before = objects.apply(event)
        tasks = event.object["spec"].get("gracefulEvictionTasks") or ()
        if before is not None and any(task["fromCluster"] in targets_of(before) for task in tasks):
            yield event.time


def evicted(case: Case) -> bool:
    return any(eviction_times(case.run))


def restored_replicas(case: Case) -> bool:
    fewest = case.check.judge(case.run, case.options).figures["fewest"]
    return fewest < (case.options["atLeast"] or 0) and evicted(case)


def changed_copies(case: Case) -> bool:
    """Only copies count that were in place when the timeline began. The control would keep others from starting."""

    def specs_at(time: float) -> dict[object, object]:
        state, kinds = state_at(case.run, time), case.options["kinds"]
        return {
            (member, kind, key): (manifest.get("spec"), manifest.get("data"))
            for member in state.joined
            for (kind, key), (_, manifest) in state.works(member).items()
            if (not kinds or kind in kinds) and key in state.members[member].by_kind(kind)
        }

    last = specs_at(case.run.meta.seconds)
    return any(last.get(copy) != spec for copy, spec in specs_at(case.began).items())


def hub_returned(case: Case) -> bool:
    """The hub needs time to elect its manager and to hear from a member."""
    run = case.run
    recovery = timing_of(run, HUB).leader_lease + settings_of(run).monitor_grace
    losses = [f for f in run.strikes if stops(run, f, HUB) or all(separates(run, f, name) for name in run.members)]
    return any(fault_end(fault, run) + recovery < undisturbed_until(run, fault, losses) for fault in losses)


def _cuts_of_movable_copies(run: Run) -> Iterator[tuple[str, float]]:
    """Yields each member that was cut off while its workloads could have moved to another, and the end of that cut."""
    for fault in run.strikes:
        lost = [name for name in run.members if separates(run, fault, name)]
        bindings = state_at(run, fault.since).bindings if len(lost) < len(run.members) else ()
        for member in lost:
            if any(member in targets_of(each) and _can_move(each) for each in bindings):
                yield member, fault_end(fault, run)


def _can_move(binding: Object) -> bool:
    placement = binding["spec"].get("placement") or {}
    return is_divided(binding) or "clusterAffinities" in placement or "spreadConstraints" in placement


def could_run_twice(case: Case) -> bool:
    return any(_cuts_of_movable_copies(case.run))


def could_exceed_replicas(case: Case) -> bool:
    run, most = case.run, case.options["atMost"]
    if most is None or case.options["slack"] or evicted(case):
        return False
    runs = pod_runs(run, selected_by(case.options["pods"]))
    for member, end in _cuts_of_movable_copies(run):
        clusters = [each.cluster for each in runs if each.since <= end <= each.until]
        if len(clusters) + clusters.count(member) > most:
            return True
    return False
