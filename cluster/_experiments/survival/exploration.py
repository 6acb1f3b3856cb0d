"""Runs faults until each has struck its workloads, and judges every run."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from cluster._base.units import format_duration
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.survival import neighbours, trials, twins
from cluster._experiments.survival.application import Ref, Workload
from cluster._experiments.survival.bench import Bench, Step
from cluster._experiments.survival.causes.kind import Cause
from cluster._experiments.survival.diagnosis import Diagnosis
from cluster._experiments.survival.faults import FAULTS, is_rolled_out_first
from cluster._experiments.survival.harm import Harm, measure
from cluster._experiments.survival.observation import Observation
from cluster._experiments.survival.setup import Setup
from cluster._experiments.survival.trials import Trial
from cluster._experiments.survival.yardsticks import yardstick_for

_LONG = ("power", "zone", "hang", "away")


@dataclass(frozen=True, slots=True)
class Outcome:
    """A trial with its harms and their causes, by Service. With a `problem`, `harms` only names those concerned.

    `blockers` has the causes for each workload that kept the fault from ending, and `events` the Event that says why.
    `unsteady` are the workloads that did not start. An outcome that `is_lent` repeats what a twin has suffered."""

    trial: Trial
    struck: set[Ref]
    harms: dict[Ref, Harm]
    causes: dict[Ref, list[Cause]] = field(default_factory=dict)
    problem: str = ""
    blockers: Mapping[Ref, Sequence[Cause]] = field(default_factory=dict)
    events: Mapping[Ref, str] = field(default_factory=dict)
    unsteady: frozenset[Ref] = frozenset()
    is_lent: bool = False


class Explorer:
    """Runs the trials of an application, and judges them.

    `first` is the run without faults. It and those before it were `runs` in all."""

    def __init__(self, bench: Bench, first: Observation, runs: int) -> None:
        self.runs = runs
        self.notes: dict[str, None] = {}
        self._bench = bench
        self._first = first
        self._planned = runs

    def explore(self, setup: Setup, aims: Mapping[str, Sequence[Workload]], suffix: str = "") -> list[Outcome]:
        """Runs each fault until it has struck each of its workloads. Where a pod runs is known only afterwards, so a
        fault on nodes may need a further round for those that it has missed."""
        outcomes: list[Outcome] = []
        waiting = {fault: list(workloads) for fault, workloads in aims.items()}
        while batch := self._plan(setup, waiting, suffix):
            for trial, seen in self._bench.perform(batch):
                outcomes.append(self._assess(setup, trial, seen))
                done = _dealt_with(trial, seen)
                waiting[trial.fault] = [workload for workload in waiting[trial.fault] if workload.ref not in done]
                self._report(setup, outcomes[-1], is_proof=bool(suffix))
        outcomes.sort(key=lambda outcome: (list(FAULTS).index(outcome.trial.fault), outcome.trial.name))
        return [*outcomes, *_lent(setup, outcomes)]

    def keep(self, setup: Setup, trial: Trial, harms: Mapping[Ref, Harm], *, awaits_drain: bool) -> str:
        """Keeps the trial as a scenario that is violated for as long as these harms occur. Returns its file's name."""
        document = trial.document
        if trial.is_running and FAULTS[trial.fault].progress == "rollout":
            # The same annotation again would start no rollout.
            again = replace(setup, options=replace(setup.options, stamp=f"{setup.options.stamp}-again"))
            workloads = [setup.application.workloads[ref] for ref in trial.workloads]
            document = trials.trial_of(again, trial.fault, workloads).document
        checks: list[Any] = [_availability(setup, ref, harm) for ref, harm in harms.items()]
        if awaits_drain and trial.fault == "drain":
            checks.append("drains-end")
        self._bench.keep(scenario_file(trial), trials.to_yaml({**document, "checks": checks or ["steady-state"]}))
        return scenario_file(trial)

    def _plan(self, setup: Setup, waiting: Mapping[str, Sequence[Workload]], suffix: str) -> list[Trial]:
        batch = []
        for fault, workloads in waiting.items():
            for group in trials.groups(setup, fault, workloads, self._first):
                batch.append(trials.trial_of(setup, fault, group, suffix))
        self._planned += len(batch)
        # A quick result comes first, and then the longest runs, so that no worker is left alone with one.
        batch[1:] = sorted(batch[1:], key=lambda trial: trial.fault not in _LONG)
        return batch

    def _report(self, setup: Setup, outcome: Outcome, *, is_proof: bool) -> None:
        self.runs += 1
        harms = {setup.application.services[ref].name: harm for ref, harm in outcome.harms.items()}
        if outcome.problem:
            harms = {}
        self._bench.report(Step(self.runs, self._planned, outcome.trial.moment, harms, outcome.problem, is_proof))

    def _assess(self, setup: Setup, trial: Trial, seen: Observation) -> Outcome:
        application = setup.application
        if trial.is_running and (others := neighbours.struck_neighbours(seen, application.workloads)):
            self.notes[f"When {trial.moment}, that also struck {', '.join(sorted(others))}."] = None
        if seen.problem:
            aimed = set(trial.workloads)
            harms = dict.fromkeys(_concerned(setup, trial, aimed), Harm())
            return Outcome(trial, aimed, harms, problem=seen.problem, unsteady=seen.unsteady)
        self.notes |= dict.fromkeys(_rollouts_before(setup, trial, seen))
        diagnosis = Diagnosis(setup, trial, seen)
        concerned = [] if seen.missed else _concerned(setup, trial, diagnosis.struck)
        harms = {}
        for ref in setup.questions:
            service = application.services[ref]
            harm = measure(service.name, seen, yardstick_for(setup, trial, seen, ref))
            if diagnosis.blockers.keys() & service.workloads:
                harm = replace(harm, blocks=FAULTS[trial.fault].progress)
            if harm or ref in concerned:
                harms[ref] = harm
        causes = {ref: diagnosis.causes(ref, harm) for ref, harm in harms.items() if harm}
        problem = ""
        if diagnosis.too_slow and not causes:
            problem = f"the rollout of {application.title_of(diagnosis.too_slow[0])} was slower than the run"
        events = {ref: diagnosis.event_of(ref) for ref in diagnosis.blockers}
        return Outcome(trial, diagnosis.struck, harms, causes, problem, diagnosis.blockers, events)


def scenario_file(trial: Trial) -> str:
    return f"{trial.name}.yaml"


def _rollouts_before(setup: Setup, trial: Trial, seen: Observation) -> Iterable[str]:
    for ref in trial.workloads if FAULTS[trial.fault].is_slow else ():
        workload = setup.application.workloads[ref]
        if is_rolled_out_first(setup, workload):
            replaced = sum(pod.owner == ref and pod.deleted < seen.since for pod in seen.pods)
            rollouts = counted(replaced // workload.replicas, "rollout")
            title = setup.application.title_of(ref)
            yield f"Before the fault {trial.fault}, {title} had {rollouts}, to see if its pods end up together."


def _dealt_with(trial: Trial, seen: Observation) -> set[Ref]:
    if seen.problem:
        return set(trial.workloads)
    return {trial.workloads[0], *trials.struck(trial, seen, fully=True)}


def _concerned(setup: Setup, trial: Trial, struck: set[Ref]) -> list[Ref]:
    """Returns the Services for which the trial is a test: those that depend on a struck workload. A dependency that
    is slow or away for its callers is no test for its own Service."""
    if trial.fault in ("slow", "away"):
        struck = {workload.ref for workload in setup.callers(struck)}
    found = []
    for ref, needed in setup.needs.items():
        is_own = not struck.isdisjoint(setup.application.services[ref].workloads)
        is_blind = trial.fault == "hang" and is_own and not setup.questions[ref].sees_hangs
        if struck.intersection(needed) and not is_blind:
            found.append(ref)
    return found


def _lent(setup: Setup, outcomes: Sequence[Outcome]) -> Iterable[Outcome]:
    """Yields, for each fault, the worst that it did to any of some twins, as an outcome for each of the others."""
    groups = twins.twins_in(setup)
    for fault in dict.fromkeys(outcome.trial.fault for outcome in outcomes):
        judged = [outcome for outcome in outcomes if outcome.trial.fault == fault and not outcome.problem]
        for group in groups:
            yield from _lent_within(setup, group, judged)


def _lent_within(setup: Setup, group: Sequence[Ref], judged: Sequence[Outcome]) -> Iterable[Outcome]:
    tried: list[tuple[Outcome, Ref]] = []
    for outcome in judged:
        tried += [(outcome, ref) for ref in group if ref in outcome.harms]
    if not tried:
        return
    worst, source = max(tried, key=lambda pair: pair[0].harms[pair[1]].weight)
    others = dict.fromkeys(ref for _, ref in tried if ref != source)
    for twin in others:
        # The scenario that repeats the harm should strike the twin itself, if one has harmed it.
        harmed = next((outcome for outcome in judged if twin in outcome.causes), worst)
        yield replace(_lend(setup, worst, source, twin), trial=harmed.trial)


def _lend(setup: Setup, outcome: Outcome, source: Ref, twin: Ref) -> Outcome:
    (lender,), (workload,) = (setup.application.services[ref].workloads for ref in (source, twin))
    causes = {}
    if source in outcome.causes:
        causes[twin] = [Cause(cause.kind, workload) for cause in outcome.causes[source]]
    events = {workload: outcome.events.get(lender, "")}
    return Outcome(outcome.trial, {workload}, {twin: outcome.harms[source]}, causes, events=events, is_lent=True)


def _availability(setup: Setup, service: Ref, harm: Harm) -> dict[str, Any]:
    limit = {"within": format_duration(setup.options.within)}
    # An outage that counts as down only at the worst phase of the timers would pass a check of its length.
    if harm.outcome == "degraded" or (harm.outcome == "down" and harm.silence - harm.luck <= setup.options.within):
        limit = {"atLeast": "100%"}
    return {"availability": {"workload": setup.application.services[service].name, "during": "aftermath", **limit}}
