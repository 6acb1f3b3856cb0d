"""Puts an application through its trials: a run without faults, each fault once, and then the patches."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from cluster._base.errors import UsageError
from cluster._base.printable import printable
from cluster._survive.application.model import ADDRESS, BATCH_KINDS, Application, Ref
from cluster._survive.application.options import Options
from cluster._survive.application.setup import Setup
from cluster._survive.application.staging import Stage
from cluster._survive.causes.evidence import Lead, leads_in
from cluster._survive.causes.exploration import Explorer
from cluster._survive.causes.first_run import FirstRun, first_run
from cluster._survive.causes.kinds.kind import Cause
from cluster._survive.causes.outcomes import Outcome
from cluster._survive.patches import mending
from cluster._survive.patches.proofs import Prover
from cluster._survive.phrases import listed
from cluster._survive.report import entrances, findings
from cluster._survive.report.baseline import Baseline
from cluster._survive.report.gate import gate_for
from cluster._survive.report.result import Diff, Finding, Survival
from cluster._survive.trials import grounds, judging, neighbours
from cluster._survive.trials.cells import Cell, Incident
from cluster._survive.trials.executor import Bench
from cluster._survive.trials.faults import FAULTS
from cluster._survive.trials.observation import JUDGE

ASSUMED = (
    "The simulator runs no programs. It assumed that each answers every request at once and calls no other, so a "
    "cell shows only what happened to that Service's own pods. It also assumed that each Service has clients, "
    "that they leave the choice of a pod to it, and that init containers and hooks take time only to sleep."
)
DIFF = "mend.diff"


def check(application: Application, options: Options, baseline: Baseline | None = None) -> None:
    """Raises UsageError for options or a baseline that do not fit the application."""
    for name in options.faults:
        if name not in FAULTS:
            raise UsageError(f"there is no fault {name!r}", place="--faults", remedy=f"some of {','.join(FAULTS)}")
    options.check_names(application)
    if baseline is not None:
        baseline.check_fits(application, options.world, options.faults or FAULTS)


def study(
    application: Application,
    options: Options,
    bench: Bench,
    running: Stage | None = None,
    baseline: Baseline | None = None,
    editor: mending.Editor | None = None,
) -> Survival:
    """Returns the answer. Raises UsageError for wrong options, or if no Service of the application answers.

    `running` is the cluster in which the application is up already. Patches are never applied there. With an `editor`,
    the patches also come as one diff of the user's files."""
    check(application, options, baseline)
    first = first_run(application, options, bench, running)
    if baseline is not None:
        first = replace(first, reading=replace(first.reading, earlier=frozenset(baseline.names)))
    setup, explorer = first.setup, Explorer(bench, first.seen, first.runs)
    wanted = [name for name in FAULTS if name in (options.faults or FAULTS)]
    obstacles = {name: why for name in wanted if (why := _obstacle(first, name))}
    outcomes = explorer.explore(setup, {name: _fitting(setup, name) for name in wanted if name not in obstacles})
    _keep_scenarios(explorer, setup, outcomes)
    leads = leads_in(setup, outcomes)
    table = {name: _row(setup, name, outcomes, leads) for name in wanted}
    of_judge = list(_findings_of_judge(explorer, setup, outcomes))
    prover = Prover(setup, explorer, bench, leads, outcomes, wanted)
    prover.prove()
    found = findings.findings_of(first, leads.values(), prover, bench, of_judge)
    diff = None
    if editor is not None:
        diff, found = _diff(first, leads.values(), found, prover, editor, bench)
    untried, workloads, roles = _untried(table, obstacles), _accounts(first), entrances.roles_of(setup)
    survival = Survival(
        options.world,
        options.within,
        options.strict,
        _ways_of_asking(setup),
        {name: _with_mends(setup, name, row, prover) for name, row in table.items() if name not in untried},
        found,
        untried,
        (*first.notes, *explorer.notes, *_notes(setup, workloads)),
        "" if setup.is_real else ASSUMED,
        explorer.runs,
        on=options.on,
        pod_network=options.pod_network,
        workloads=workloads,
        left_down=tuple(application.services[ref].name for ref in prover.left_down()),
        roles=roles,
        threats=entrances.threats_to(roles, found, options.world, _all_limits(setup)),
        diff=diff,
        limits=_limits(setup),
    )
    made = {key: assumption for key, assumption in grounds.assumptions(setup).items() if key in survival.assumes}
    return replace(survival, assumptions=made, gate=gate_for(survival, options, baseline))


def _fitting(setup: Setup, fault: str) -> list[Ref]:
    refs = [workload.ref for workload in setup.workloads if FAULTS[fault].fits(setup, workload)]
    if FAULTS[fault].withholds and FAULTS[fault].aim == "layers":
        refs += [Ref(ADDRESS, "", address) for address in setup.options.outside]
    return refs


def _ways_of_asking(setup: Setup) -> dict[str, str]:
    ways = {setup.application.services[ref].name: str(question) for ref, question in setup.questions.items()}
    if setup.options.judge is not None:
        ways[JUDGE] = "its own command"  # which may have a token among its arguments
    return ways


def _limits(setup: Setup) -> dict[str, float]:
    stated = {setup.application.services[ref].name: setup.options.stated(ref).within for ref in setup.questions}
    return {name: seconds for name, seconds in stated.items() if seconds}


def _all_limits(setup: Setup) -> dict[str, float]:
    return {setup.application.services[ref].name: setup.options.within_of(ref) for ref in setup.questions}


def _findings_of_judge(explorer: Explorer, setup: Setup, outcomes: Sequence[Outcome]) -> Iterable[Finding]:
    incidents = []
    for outcome in outcomes:
        if harm := outcome.judged.harm:
            trial, scenario = outcome.trial, explorer.keep_for_judge(setup, outcome)
            incidents.append(Incident(JUDGE, trial.fault, trial.moment, harm, scenario))
    return findings.of_judge(setup.options.judge, incidents) if setup.options.judge else ()


def _diff(
    first: FirstRun,
    leads: Iterable[Lead],
    found: Sequence[Finding],
    prover: Prover,
    editor: mending.Editor,
    bench: Bench,
) -> tuple[Diff | None, tuple[Finding, ...]]:
    """Returns the diff, and the findings with the values of charts that reach their fields."""
    patched = {lead.identity.short: lead for lead in leads if lead.mend.patches}
    if not patched:
        return None, tuple(found)
    draft, included, left_out, has_runs = mending.mend(first.reading.application, patched, prover, editor)
    if draft is None:
        return Diff("", "", (), left_out), tuple(found)
    conditions = (f"{id}: {patched[id].mend.condition}" for id in included if patched[id].mend.condition)
    preamble = "".join(f"# Only if, for {printable(text)}\n" for text in conditions)
    bench.keep(DIFF, preamble + draft.diff)
    located = []
    for finding in found:
        value = draft.values.get(finding.id)
        located.append(replace(finding, value=value.name, place=value.place) if value else finding)
    return Diff(DIFF, draft.root, included, left_out, has_runs), tuple(located)


def _with_mends(setup: Setup, fault: str, row: Mapping[str, Cell], prover: Prover) -> dict[str, Cell]:
    cells = dict(row)
    for service in map(setup.application.services.__getitem__, setup.questions):
        harm, strip = prover.latest.get((fault, service.ref), (None, None))
        if harm is not None and cells[service.name].harm is not None:
            cells[service.name] = replace(cells[service.name], mended=harm, mended_strip=strip)
    return cells


def _obstacle(first: FirstRun, name: str) -> str:
    """Returns why a fault cannot be tried, or ""."""
    setup, fault = first.setup, FAULTS[name]
    if fault.withholds and not setup.is_real:
        return "the simulator runs no programs"
    if fault.aim == "zones" and len(setup.stage.zones) < 2:
        return "the cluster has no zones (`up --zones a,b`)" if setup.is_running else "the cluster has only one zone"
    if (fault.strikes_nodes or fault.progress == "drain") and setup.stage.workers < 2:
        return "the cluster has one worker"
    if fault.strikes_nodes and setup.is_running and (why := neighbours.irreplaceable_pod(first.seen)):
        return why
    return "" if _fitting(setup, name) else fault.unfit


def _keep_scenarios(explorer: Explorer, setup: Setup, outcomes: Sequence[Outcome]) -> None:
    for outcome in outcomes:
        if outcome.causes or outcome.blockers:
            harms = {ref: outcome.harms[ref] for ref in outcome.causes}
            explorer.keep(setup, outcome.trial, harms, awaits_drain=bool(outcome.blockers))


def _row(setup: Setup, fault: str, outcomes: Sequence[Outcome], leads: Mapping[Cause, Lead]) -> dict[str, Cell]:
    own = [outcome for outcome in outcomes if outcome.trial.fault == fault]
    row = {setup.application.services[ref].name: _cell(setup, fault, ref, own, leads) for ref in setup.questions}
    if setup.options.judge is not None:
        row[JUDGE] = judging.worst([outcome.judged for outcome in own])
    return row


def _cell(setup: Setup, fault: str, service: Ref, outcomes: Sequence[Outcome], leads: Mapping[Cause, Lead]) -> Cell:
    own = [outcome for outcome in outcomes if service in outcome.harms]
    problem = next((outcome.problem for outcome in own if outcome.problem), "")
    judged = [outcome for outcome in own if not outcome.problem]
    if not judged:
        return Cell(None, problem)
    shown = max(judged, key=lambda outcome: outcome.harms[service].weight)
    worst = replace(shown.harms[service], blocks=max(outcome.harms[service].blocks for outcome in judged))
    assumes = list(grounds.assumed_by_harm(setup, fault, service, worst))
    for outcome in own:
        for cause in outcome.causes.get(service, ()):
            if outcome.harms[service].blocks:
                assumes += leads[cause].account.assumes
    assumes = list(dict.fromkeys(assumes))
    ground = grounds.ground_of(setup.options.world, assumes)
    return Cell(worst, problem, ground, tuple(assumes), shown.strips.get(service))


def _untried(table: Mapping[str, Mapping[str, Cell]], obstacles: Mapping[str, str]) -> dict[str, str]:
    untried = {}
    for name, row in table.items():
        if name in obstacles:
            untried[name] = obstacles[name]
        elif set(row.values()) == {Cell()}:
            untried[name] = "no pod looked up a name" if name == "dns" else "it met nothing"
    return untried


def _accounts(first: FirstRun) -> dict[str, str]:
    """Returns every object that makes pods, each with why no fault was aimed at it, or with ""."""
    application, tried = first.reading.application, {workload.ref for workload in first.setup.workloads}
    accounts = {}
    for ref, _ in application.templates():
        if ref in tried:
            why = ""
        elif ref in first.reading.unstarted:
            why = "it did not start"
        elif ref in application.workloads:
            why = "no Service that was asked leads to it"
        elif ref.kind in (*BATCH_KINDS, "Pod"):
            why = "it is meant to end"
        else:
            why = "it has no replicas"
        accounts[application.title_of(ref)] = why
    return accounts


def _notes(setup: Setup, workloads: Mapping[str, str]) -> list[str]:
    by_reason: dict[str, list[str]] = {}
    for title, why in workloads.items():
        if why:
            by_reason.setdefault(why, []).append(title)
    notes = [f"Not struck, because {why}: {listed(titles)}." for why, titles in by_reason.items()]
    if any(map(setup.has_keeping_clients, map(setup.application.services.__getitem__, setup.questions))):
        notes.append("While pods were replaced, clients that keep their connections ran beside the others.")
    if grounds.cluster_assumed(setup, grounds.ZONES, grounds.NODES):
        nodes, zones = setup.stage.workers, len(setup.stage.zones)
        notes.append(
            f"The cluster was taken for a usual one of a cloud: {nodes} nodes with room for all pods, in {zones} "
            "zones, and disks that follow a pod within its zone. To state yours, add the output of "
            "`kubectl get nodes,sc,pc -o yaml`, or give --zones and --nodes."
        )
    return notes
