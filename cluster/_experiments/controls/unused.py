"""Finds the main mechanisms that a run's faults or checks suggest, and that had no work in it.

Such a mechanism gets no control, because a right experiment may be about another one. Only its author can know, so the
verdict names the mechanism and keeps its outcome.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from cluster._experiments.checkers.application import application_of, without_addons
from cluster._experiments.checkers.checker import Verdict
from cluster._experiments.checkers.controlled import UnusedMechanism
from cluster._experiments.checkers.fault_windows import machine_of
from cluster._experiments.checkers.inventory import SeenPod
from cluster._experiments.checkers.kubernetes.leader_leases import LEADERLESS_KINDS, LEASES
from cluster._experiments.checkers.object_checks import journal_events, observer_events
from cluster._experiments.controls import of_applications, of_controllers, of_store
from cluster._experiments.controls.controller_switches import TAKEOVER
from cluster._experiments.controls.lost_pods import LostPods
from cluster._experiments.controls.store_demands import Demands
from cluster._experiments.history.effects import NOT_RUNNING
from cluster._experiments.history.run import InjectedFault, Run
from cluster._experiments.scenario.model import Scenario
from cluster._world.faults import POD

_SYNCS = UnusedMechanism(of_store.SYNCS.key, of_store.SYNCS.tests, "the store's members never all lost power at once")
_ELECTIONS = UnusedMechanism(of_store.ELECTIONS.key, of_store.ELECTIONS.tests, "the leader stayed")
_REPLACEMENT = UnusedMechanism("replacement", "the replacement of pods", "no controller created one after the fault")
_BUDGET = UnusedMechanism("disruption-budget", "a disruption budget", "none refused an eviction")
_REPLICATION = UnusedMechanism("replication", "that replication makes up for a lost disk", "no pod lost its volume")


def unused_mechanisms(scenario: Scenario, run: Run, verdict: Verdict) -> tuple[UnusedMechanism, ...]:
    """Returns those that no control of the verdict speaks of. The closer one is to the application, the earlier."""
    if not run.strikes or run.members:
        return ()
    of_application = {each.finding.check for each in verdict.results if each.finding.about == "application"}
    of_cluster = {each.finding.check for each in verdict.results if each.finding.about != "application"}
    judges_data = not of_application.isdisjoint((*of_applications.CONTROLS, *of_applications.NO_CONTROL))
    found = [*_of_budgets(scenario, run), *(_of_replication(run) if judges_data else _of_replacement(run))]
    if of_controllers.has_own_controllers(scenario, run):
        found += _of_leases(run)
    if of_store.has_own_store(scenario, run):
        found += _of_store(scenario, run, of_cluster)
    played = {each.control for result in verdict.controls for each in result.runs if each.said != "unknown"}
    return tuple(each for each in found if each.key not in played)


def _of_store(scenario: Scenario, run: Run, checks: set[str]) -> Iterator[UnusedMechanism]:
    demands = Demands(run)
    if not demands.outages and scenario.shape.only != "store":
        return
    if run.meta.engine == "raft" and len(demands.members) > 1 and not demands.elections:
        yield _ELECTIONS
    sees_losses = any(of_store.SYNCS in of_store.CONTROLS.get(check, ()) for check in checks)
    if sees_losses and any(fault.did("ended") for fault in run.strikes) and not demands.needs_syncs:
        yield _SYNCS


def _of_budgets(scenario: Scenario, run: Run) -> Iterator[UnusedMechanism]:
    kind = "PodDisruptionBudget"
    if not any(obj["kind"] == kind for obj in scenario.shape.objects) and not any(observer_events(run, kind)):
        return
    removals = [fault for fault in run.strikes if fault.did("cordoned", "evicted", "deleted") or fault.evictions]
    if removals and not any(each.had_to_wait or each.budgets for fault in removals for each in fault.evictions):
        yield _BUDGET


def _of_replication(run: Run) -> Iterator[UnusedMechanism]:
    application = without_addons(application_of(run))
    if len(application.pods) < 2 or not of_applications.ends_of_pods_with_volumes(run, application):
        return
    deleted = {kind for fault in run.strikes for kind, _ in fault.objects}
    has_lost_disk = any(fault.did("wiped", "damaged", "removed") for fault in run.strikes)
    if not has_lost_disk and "PersistentVolumeClaim" not in deleted:
        yield _REPLICATION


def _of_replacement(run: Run) -> Iterator[UnusedMechanism]:
    lost = LostPods(run)
    harmed = {(pod.group, fault.since) for fault in run.strikes for pod in _pods_harmed(fault, lost)}
    later = (pod for group, time in harmed for pod in lost.pods if pod.group == group and lost.created(pod) >= time)
    if harmed and not any(later):
        yield _REPLACEMENT


def _pods_harmed(fault: InjectedFault, lost: LostPods) -> Iterator[SeenPod]:
    nodes = {loss.name for cause, loss in lost.losses if cause is fault}
    ends = fault.effects_of(*NOT_RUNNING, "containers ended", "deleted", "evicted")
    named = {name for effect in ends for name in effect.targets}
    for pod in lost.pods:
        if POD + pod.name in named or (not pod.is_addon and pod.was_on(nodes, fault.since, fault.since)):
            yield pod


def _of_leases(run: Run) -> Iterator[UnusedMechanism]:
    kept, idle = [], []
    for component, lease in LEASES.items():
        struck = _first_struck(run, component)
        if struck == math.inf:
            continue
        if not (successors := _successors(run, lease, struck)):
            kept.append(component)
        elif not _has_worked(run, successors):
            idle.append(component)
    if kept:
        yield UnusedMechanism(TAKEOVER.key, f"a failover of the {' or the '.join(kept)}", "no standby took over")
    if idle:
        name = f"the work of a new {' or '.join(idle)}"
        yield UnusedMechanism("work-after-takeover", name, "it had nothing to do after it took over")


def _first_struck(run: Run, component: str) -> float:
    """Returns when a fault first stopped one of its instances, or cut one off."""
    hosts = [host for host in run.meta.machines if host.rpartition("-")[0] == component]
    names = {*hosts, *(machine_of(run, host) for host in hosts)}
    stops = (effect for fault in run.strikes for effect in fault.effects_of(*NOT_RUNNING))
    times = [effect.since for effect in stops if names.intersection(effect.targets)]
    times += [fault.since for fault in run.strikes if fault.did("cut") and names.intersection(fault.targets)]
    return min(times, default=math.inf)


def _successors(run: Run, lease: str, since: float) -> dict[str, float]:
    """Returns the hosts that have taken the Lease from another since that time, each with its first takeover."""
    found: dict[str, float] = {}
    leader = ""
    for time, host, data, _ in journal_events(run, "role"):
        if data.get("name") == lease and data["role"] == "leader":
            if time >= since and host != leader:
                found.setdefault(host, time)
            leader = host
    return found


def _has_worked(run: Run, successors: dict[str, float]) -> bool:
    writes = ((time, data) for time, _, data, _ in journal_events(run, "write") if data.get("message"))
    return any(
        data["kind"] not in LEADERLESS_KINDS and time >= successors.get(data["message"][0], math.inf)
        for time, data in writes
    )
