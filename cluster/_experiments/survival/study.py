"""Puts an application through its trials: a run without faults, each fault once, and each patch once."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Protocol

from cluster._base.errors import UsageError
from cluster._base.units import format_duration
from cluster._experiments.survival import first_run, neighbours, trials
from cluster._experiments.survival.application import Application, Ref, Workload
from cluster._experiments.survival.diagnosis import Cause, Diagnosis
from cluster._experiments.survival.faults import FAULTS
from cluster._experiments.survival.harm import Harm, measure, stretches
from cluster._experiments.survival.mends import CAUSES, account_of
from cluster._experiments.survival.observation import Observation
from cluster._experiments.survival.result import Cell, Finding, Incident, Proof, Survival
from cluster._experiments.survival.setup import STARTUP, Options, Setup
from cluster._experiments.survival.staging import Stage, stage_for
from cluster._experiments.survival.trials import Trial, to_yaml

OBJECTS = "application.yaml"
ASSUMED = (
    f"The simulator runs no programs. It assumed that each answers at once, needs {STARTUP:g} s to start unless a "
    "probe says otherwise, ends at SIGTERM, and calls no other."
)
_MENDED = "-mended"
_MADE_BY_PATCHES = ("blocking-budget", "attached-volume")
_Incidents = dict[Cause, list[tuple[Ref, Incident]]]
_LONG = ("power", "zone", "hang", "away")


class Bench(Protocol):
    """Carries out what a study asks for."""

    def keep(self, name: str, text: str) -> None:
        """Writes a file into the study's folder, where the scenarios find their objects."""

    def perform(self, trials: Sequence[Trial]) -> Iterator[tuple[Trial, Observation]]:
        """Runs the trials, and yields each when it has ended."""

    def report(self, step: Step) -> None:
        """Shows progress."""


@dataclass(frozen=True, slots=True)
class Step:
    """One trial has ended, as number `done` of `planned` so far. `harms` has each Service that it concerned."""

    done: int
    planned: int
    moment: str
    harms: Mapping[str, Harm]
    problem: str = ""
    is_proof: bool = False


@dataclass(frozen=True, slots=True)
class _Outcome:
    """A trial with its harms and their causes, by Service. With a `problem`, `harms` only names those concerned."""

    trial: Trial
    struck: set[Ref]
    harms: dict[Ref, Harm]
    causes: dict[Ref, list[Cause]] = field(default_factory=dict)
    problem: str = ""


def study(application: Application, options: Options, bench: Bench, running: Stage | None = None) -> Survival:
    """Returns the answer. Raises UsageError if the application does not start, or a Service never answers.

    `running` is the cluster in which the application is up already. Patches are never applied there."""
    for name in (each for each in options.faults if each not in FAULTS):
        raise UsageError(f"there is no fault {name!r}", place="--faults", remedy=f"some of {','.join(FAULTS)}")
    ways, notes = first_run.ways_to_ask(application, options)
    setup = Setup(application, running or stage_for(application, OBJECTS), options)
    if running is None:
        bench.keep(OBJECTS, to_yaml(*setup.stage.objects))
    ((_, first),) = bench.perform([trials.first_trial(setup, ways)])
    return _Study(first_run.conclude(setup, ways, first), first, bench, notes).run()


class _Study:
    def __init__(self, setup: Setup, first: Observation, bench: Bench, notes: Sequence[str]) -> None:
        self._setup, self._first, self._bench = setup, first, bench
        self._application = setup.application
        self._notes = dict.fromkeys([*notes, *setup.stage.notes, *first_run.gaps(setup)])
        self._done = self._planned = 1

    def run(self) -> Survival:
        setup, options = self._setup, self._setup.options
        wanted = [name for name in FAULTS if name in options.faults or not options.faults]
        untried = {name: why for name in wanted if (why := self._obstacle(name))}
        outcomes = self._explore({name: (setup, self._fitting(name)) for name in wanted if name not in untried})
        table = {name: self._row(name, outcomes) for name in wanted}
        for name, row in table.items():
            if set(row.values()) == {Cell()}:
                untried.setdefault(name, "no pod looked up a name" if name == "dns" else "it met nothing")
        findings = self._findings(outcomes)
        return Survival(
            options.world,
            options.within,
            options.strict,
            {self._name(ref): str(question) for ref, question in setup.questions.items()},
            {name: row for name, row in table.items() if name not in untried},
            tuple(findings),
            {name: untried[name] for name in wanted if name in untried},
            tuple(self._notes),
            "" if setup.is_real else ASSUMED,
            self._done,
            on=options.on,
            pod_network=options.pod_network,
        )

    def _name(self, service: Ref) -> str:
        return self._application.services[service].name

    def _fitting(self, fault: str) -> list[Workload]:
        return [each for each in self._setup.workloads if FAULTS[fault].fits(self._setup, each)]

    def _obstacle(self, fault: str) -> str:
        """Returns why a fault cannot be tried, or ""."""
        setup, kind = self._setup, FAULTS[fault]
        if kind.withholds and not setup.is_real:
            return "the simulator runs no programs"
        if setup.is_running and (kind.aim in ("nodes", "zones") or fault == "upgrade"):
            if kind.aim == "zones" and len(setup.stage.zones) < 2:
                return "the cluster has no zones (`up --zones a,b`)"
            if setup.stage.workers < 2:
                return "the cluster has one worker"
            if fault != "upgrade" and (why := neighbours.irreplaceable_pod(self._first)):
                return why
        return "" if self._fitting(fault) else kind.unfit

    # ── running ──────────────────────────────────────────────────────────────────────────────────────────────

    def _explore(self, aims: Mapping[str, tuple[Setup, Sequence[Workload]]], suffix: str = "") -> list[_Outcome]:
        """Runs each fault until it has struck each of its workloads. Where a pod runs is known only afterwards, so a
        fault on nodes may need a further round for those that it has missed."""
        outcomes: list[_Outcome] = []
        waiting = {fault: list(workloads) for fault, (_, workloads) in aims.items()}
        while batch := [
            trials.trial_of(aims[fault][0], fault, group, suffix)
            for fault, workloads in waiting.items()
            for group in trials.groups(aims[fault][0], fault, workloads, self._first)
        ]:
            self._planned += len(batch)
            # A quick result comes first, and then the longest runs, so that no worker is left alone with one.
            batch[1:] = sorted(batch[1:], key=lambda each: each.fault not in _LONG)
            for trial, seen in self._bench.perform(batch):
                outcome = self._assess(aims[trial.fault][0], trial, seen)
                outcomes.append(outcome)
                done = (
                    {*trial.workloads}
                    if seen.problem
                    else {trial.workloads[0], *trials.struck(trial, seen, fully=True)}
                )
                waiting[trial.fault] = [each for each in waiting[trial.fault] if each.ref not in done]
                self._done += 1
                harms = {} if outcome.problem else {self._name(ref): each for ref, each in outcome.harms.items()}
                self._bench.report(Step(self._done, self._planned, trial.moment, harms, outcome.problem, bool(suffix)))
        return sorted(outcomes, key=lambda each: (list(FAULTS).index(each.trial.fault), each.trial.name))

    def _assess(self, setup: Setup, trial: Trial, seen: Observation) -> _Outcome:
        if seen.problem:
            aimed = set(trial.workloads)
            return _Outcome(trial, aimed, dict.fromkeys(_concerned(setup, trial, aimed), Harm()), problem=seen.problem)
        if trial.is_running and (others := neighbours.struck_neighbours(seen, setup.application.workloads)):
            self._notes[f"When {trial.moment}, that also struck {', '.join(sorted(others))}."] = None
        diagnosis = Diagnosis(setup, trial, seen)
        concerned = set() if seen.missed else set(_concerned(setup, trial, diagnosis.struck))
        harms = {}
        for ref in setup.questions:
            harm = _harm(setup, trial, seen, ref)
            if diagnosis.blockers.keys() & set(setup.application.services[ref].workloads):
                harm = replace(harm, blocks=trial.fault)
            if harm or ref in concerned:
                harms[ref] = harm
        for ref in diagnosis.blockers.keys() - {each.ref for each in setup.workloads}:
            self._notes[f"The pods of {setup.application.title_of(ref)} kept a drain from ending."] = None
        causes = {ref: diagnosis.causes(ref, harm) for ref, harm in harms.items() if harm}
        left = (setup.application.title_of(ref) for ref in diagnosis.unfinished if not causes)
        problem = next((f"the rollout of {title} did not finish" for title in left), "")
        return _Outcome(trial, diagnosis.struck, harms, causes, problem)

    def _row(self, fault: str, outcomes: Sequence[_Outcome]) -> dict[str, Cell]:
        row = {}
        for ref in self._setup.questions:
            own = [each for each in outcomes if each.trial.fault == fault and ref in each.harms]
            harms = [each.harms[ref] for each in own if not each.problem]
            worst = max(harms, key=lambda each: each.weight, default=None)
            if worst is not None and any(each.blocks for each in harms):
                worst = replace(worst, blocks=fault)
            row[self._name(ref)] = Cell(worst, next((each.problem for each in own if each.problem), ""))
        return row

    # ── findings ─────────────────────────────────────────────────────────────────────────────────────────────

    def _findings(self, outcomes: Sequence[_Outcome]) -> list[Finding]:
        incidents: _Incidents = {}
        for outcome in (each for each in outcomes if each.causes):
            trial, file = outcome.trial, self._keep(outcome.trial, {r: outcome.harms[r] for r in outcome.causes})
            for ref, causes in outcome.causes.items():
                # One run strikes several workloads, and only those on which this Service depends are of interest.
                needed = [each for each in self._setup.needs[ref] if each in outcome.struck] or trial.workloads
                moment = trials.moment_of(self._setup, trial.fault, needed)
                incident = Incident(self._name(ref), trial.fault, moment, outcome.harms[ref], file)
                for cause in [each for each in causes if CAUSES[each.kind].is_flaw] or causes:
                    incidents.setdefault(cause, []).append((ref, incident))
        for own in incidents.values():
            own.sort(key=lambda each: each[1].harm.weight, reverse=True)
        proofs = self._prove(incidents)
        found: dict[str, Finding] = {}
        for cause, own in incidents.items():
            finding = self._finding(cause, tuple(each for _, each in own), proofs.get(cause))
            if same := found.get(finding.sentence):  # what no manifest can prevent is said once
                joined = sorted({*same.incidents, *finding.incidents}, key=_order)
                finding = replace(same, incidents=tuple(joined))
            found[finding.sentence] = finding
        return sorted(found.values(), key=lambda each: (not each.is_flaw, _order(each.incidents[0])))

    def _finding(self, cause: Cause, incidents: tuple[Incident, ...], proof: Proof | None) -> Finding:
        account, kind, application = account_of(self._setup, cause), CAUSES[cause.kind], self._application
        finding = Finding(cause.kind, kind.is_flaw, account.sentence, account.advice, incidents, proof=proof)
        if account.ref is None:
            return finding
        if account.patches:
            self._bench.keep(self._patch_file(cause), to_yaml(*account.patches))
        return replace(
            finding,
            workload=application.name_of(cause.workload),
            object=application.title_of(account.ref),
            field=account.path,
            place=application.manifests[account.ref].place_of(account.path),
            patch=self._patch_file(cause) if account.patches else "",
        )

    def _patch_file(self, cause: Cause) -> str:
        twins = [ref for ref in self._application.workloads if ref[1:] == cause.workload[1:]]
        kind = f"{cause.workload.kind.lower()}-" * (len(twins) > 1)
        is_patch = any(Ref.of(each) in self._application.manifests for each in self._patches(cause))
        return f"{kind}{self._application.name_of(cause.workload)}-{cause.kind}{'.patch' * is_patch}.yaml"

    def _keep(self, trial: Trial, harms: Mapping[Ref, Harm]) -> str:
        """Keeps the trial as a scenario that is violated for as long as these harms occur. Returns its file's name."""
        document, options = dict(trial.document), self._setup.options
        if trial.is_running and trial.fault == "rollout":  # the same annotation again would start no rollout
            again = replace(self._setup, options=replace(options, stamp=f"{options.stamp}-again"))
            workloads = [self._application.workloads[ref] for ref in trial.workloads]
            document = dict(trials.trial_of(again, trial.fault, workloads).document)
        checks: list[Any] = [_availability(self._name(ref), harm, options) for ref, harm in harms.items()]
        if any(harm.blocks for harm in harms.values()) or _MENDED in trial.name:
            checks += ["drains-end"] * (trial.fault == "drain")
        self._bench.keep(f"{trial.name}.yaml", to_yaml(document | {"checks": checks}))
        return f"{trial.name}.yaml"

    # ── proving the patches ──────────────────────────────────────────────────────────────────────────────────

    def _prove(self, incidents: _Incidents) -> dict[Cause, Proof]:
        """Runs one fault again for each cause that has a patch, with the patches of all causes that it has shown.

        One cause can hide another. Where a patch does not help, the causes that its run shows are added to
        `incidents`, and the fault is run once more with their patches too."""
        chosen = {cause: self._to_repeat(cause, own) for cause, own in incidents.items() if self._patches(cause)}
        applied = {
            fault: [cause for cause in chosen if any(each.fault == fault for _, each in incidents[cause])]
            for fault in dict.fromkeys(incident.fault for _, incident in chosen.values())
        }
        proofs: dict[Cause, Proof] = {}
        for suffix in (_MENDED, f"{_MENDED}-2"):
            outcomes = self._repeat(chosen, applied, suffix)
            proofs |= {c: self._proof(c, *each, outcomes, applied[each[1].fault]) for c, each in chosen.items()}
            failed = {cause: each for cause, each in chosen.items() if proofs[cause].helped is False}
            chosen = {}
            for cause, (service, before) in failed.items():
                for hidden, incident in self._hidden(service, before, outcomes, applied[before.fault]).items():
                    if hidden not in incidents:
                        incidents[hidden] = [(service, incident)]
                        chosen |= {hidden: (service, incident)} if self._patches(hidden) else {}
                    chosen |= {cause: (service, before)} if self._patches(hidden) else {}
                    applied[before.fault] += [hidden] * bool(self._patches(hidden))
        return proofs

    def _patches(self, cause: Cause) -> tuple[dict[str, Any], ...]:
        return account_of(self._setup, cause).patches

    def _repeat(
        self, chosen: Mapping[Cause, tuple[Ref, Incident]], applied: Mapping[str, Sequence[Cause]], suffix: str
    ) -> list[_Outcome]:
        aims = {}
        for fault in dict.fromkeys(incident.fault for _, incident in chosen.values()):
            setup = self._mended(fault + suffix, (each for cause in applied[fault] for each in self._patches(cause)))
            refs = {cause.other or cause.workload for cause, (_, each) in chosen.items() if each.fault == fault}
            aims[fault] = setup, [each for each in setup.workloads if each.ref in refs]
        return self._explore(aims, suffix)

    def _hidden(
        self, service: Ref, before: Incident, outcomes: Sequence[_Outcome], applied: Sequence[Cause]
    ) -> dict[Cause, Incident]:
        """Returns the flaws that have still harmed a Service in the runs with the patches of the `applied` causes."""
        behind = tuple(self._patch_file(each) for each in applied if each.workload in self._setup.needs[service])
        found = {}
        for outcome in (each for each in outcomes if each.trial.fault == before.fault):
            for cause in outcome.causes.get(service, ()):
                # A budget that blocks, or a volume that is attached, may be the work of a patch.
                if CAUSES[cause.kind].is_flaw and cause not in applied and cause.kind not in _MADE_BY_PATCHES:
                    file = f"{outcome.trial.name}.yaml"
                    found[cause] = replace(before, harm=outcome.harms[service], scenario=file, behind=behind)
                    self._keep(outcome.trial, {service: outcome.harms[service]})
        return found

    def _to_repeat(self, cause: Cause, incidents: Sequence[tuple[Ref, Incident]]) -> tuple[Ref, Incident]:
        """Returns the incident that shows the cause most directly, and among those the worst."""
        faults, services = CAUSES[cause.kind].proved_by, self._application.services

        def distance(each: tuple[Ref, Incident]) -> tuple[int, bool]:
            rank = faults.index(each[1].fault) if each[1].fault in faults else len(faults)
            return rank, cause.workload not in services[each[0]].workloads

        return min(incidents, key=distance)

    def _mended(self, name: str, patches: Iterable[dict[str, Any]]) -> Setup:
        setup, application = self._setup, self._application.patched(patches)
        stage = stage_for(application, f"{name}.{OBJECTS}", None if setup.is_running else setup.stage)
        self._bench.keep(stage.file, to_yaml(*stage.objects))
        return replace(setup, application=application, stage=stage)

    def _proof(
        self, cause: Cause, service: Ref, before: Incident, outcomes: Sequence[_Outcome], applied: Sequence[Cause]
    ) -> Proof:
        aim = cause.other or cause.workload
        again = [each for each in outcomes if each.trial.fault == before.fault and aim in each.struck]
        if not (seen := [each for each in again if service in each.harms and not each.problem]):
            problem = next((each.problem for each in again if each.problem), "the fault met nothing")
            return Proof(None, before, problem=problem)
        worst = max(seen, key=lambda each: each.harms[service].weight)
        is_gone = all(cause not in each.causes.get(service, ()) for each in seen)
        gain = CAUSES[cause.kind].gain
        helped = is_gone and _is_better(worst.harms[service], before.harm, bool(gain))
        beside = (each for each in applied if each != cause and each.workload in self._setup.needs[service])
        # Its scenario guards what the patch has reached: that no request fails, or else that no Service is down.
        harms = {ref: Harm("down" if harm else "degraded") for ref, harm in worst.harms.items()}
        file = self._keep(worst.trial, harms)
        return Proof(
            helped, before, worst.harms[service], file, tuple(map(self._patch_file, beside)), gain=gain * helped
        )


def _is_better(new: Harm, old: Harm, counts_alone: bool) -> bool:
    """Within one grade, only half of the loss counts as better, because two runs never lose exactly the same."""
    grade, is_for_good, loss = old.weight
    return (new.recovered and new.weight <= (grade, is_for_good, loss / 2)) or (counts_alone and new.grade <= grade)


def _order(incident: Incident) -> tuple[Any, ...]:
    return *(-each for each in incident.harm.weight), incident.scenario, incident.service


def _concerned(setup: Setup, trial: Trial, struck: set[Ref]) -> list[Ref]:
    """Returns the Services for which the trial is a test: those that depend on a struck workload. A dependency that
    is slow or away for its callers is no test for its own Service."""
    services = setup.application.services
    if trial.fault in ("slow", "away"):
        struck = {each.ref for each in setup.callers(struck)}
    found = [ref for ref, needed in setup.needs.items() if struck.intersection(needed)]
    if trial.fault == "hang":
        return [ref for ref in found if setup.questions[ref].sees_hangs or not struck & {*services[ref].workloads}]
    return found


def _harm(setup: Setup, trial: Trial, seen: Observation, service: Ref) -> Harm:
    needed = (setup.application.workloads[ref].pod for ref in setup.needs[service])
    stated = any("tolerationSeconds" in each for pod in needed for each in pod.get("tolerations") or ())
    waits = stretches(seen, default_toleration=not stated) if FAULTS[trial.fault].is_slow else []
    name = setup.application.services[service].name
    left = {pod.owner for pod in seen.pods if pod.is_serving(seen.since) and pod.node not in seen.nodes}
    withheld, has_pods = FAULTS[trial.fault].withholds, left.issuperset(setup.needs[service])
    return measure(name, seen, waits, setup.options.within, withheld=withheld, has_pods=has_pods)


def _availability(name: str, harm: Harm, options: Options) -> dict[str, Any]:
    limit = {"atLeast": "100%"} if harm.outcome == "degraded" else {"within": format_duration(options.within)}
    return {"availability": {"workload": name, "during": "aftermath", **limit}}
