"""The answer in sentences. `layout` arranges them for the terminal and as Markdown."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from cluster._base.printable import printable
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.report.code_spans import ours, with_commands
from cluster._survive.causes.evidence import Proof
from cluster._survive.phrases import listed
from cluster._survive.report.groups import in_order, role_of
from cluster._survive.report.result import Finding, Standing, Survival
from cluster._survive.trials.cells import Cell, Incident
from cluster._survive.trials.executor import Step
from cluster._survive.trials.faults import FAULTS
from cluster._survive.trials.grounds import Ground
from cluster._survive.trials.harm import Harm
from cluster._survive.trials.judging import FAILED
from cluster._survive.trials.observation import JUDGE

Naming = Callable[[str], str]
"""Turns the name of a file in the answer's folder into a path or a command for the reader."""
WORDS = {"unharmed": "SURVIVES", "degraded": "DEGRADED", "down": "DOWN", "unknown": "UNKNOWN"}
HEADINGS = {
    "flaw": "What to mend",
    "risk": "Risks to know about",
    "unexplained": "Harm without a known cause",
    "inherent": "Harm that is no flaw of the manifests",
}
LABELS = {"flaw": "flaw", "risk": "risk", "unexplained": "no known cause", "inherent": "no flaw"}
MARK = "*"
"""This sign follows a result that rests on an assumption."""
_MOST_IN_A_STEP = 3


def duration(seconds: float) -> str:
    if seconds >= 90:
        return f"{seconds / 60:.0f} min"
    return f"{seconds:.0f} s" if seconds >= 2 else f"{max(seconds, 0.1):.1f} s"


def harm_text(harm: Harm) -> str:
    if harm.exit_status is not None:
        return f"failed with status {harm.exit_status}" if harm.exit_status else "passed"
    parts = [_failures_text(harm)] if harm.outcome != "unharmed" else []
    if harm.blocks:
        parts.append(f"blocks the {harm.blocks}")
    return "; ".join(parts) or "unharmed"


def _failures_text(harm: Harm) -> str:
    share = f"{max(1, round(100 * harm.share))}%"
    if harm.is_of_kept:
        return f"degraded, {harm.failed} failed on kept connections"
    if not harm.recovered:
        return "down, no recovery" if harm.share > 0.95 or not harm.failed else f"down, {share} keep failing"
    if harm.outcome == "down":
        return f"down for {duration(harm.silence)}"
    return f"degraded, {share} for {duration(harm.seconds)}"


def cell_text(cell: Cell) -> str:
    if cell.outcome == "unknown":
        return "unknown"
    return "-" if cell.harm is None else harm_text(cell.harm)


def marked_text(cell: Cell) -> str:
    return cell_text(cell) + MARK if cell.assumes else cell_text(cell)


def brief_text(cell: Cell) -> str:
    """Returns a cell in one word, and its time."""
    harm = cell.harm
    if harm is None or cell.outcome == "unknown":
        return "?" if cell.problem else "-"
    if harm.exit_status:
        words = "FAILED"
    elif harm.outcome == "down":
        words = f"DOWN {_compact(harm.silence)}" if harm.recovered else "DOWN"
    elif harm.blocks:
        words = "blocks"
    elif harm.is_of_kept:
        words = "resets"
    else:
        words = _compact(harm.seconds) if harm else "ok"
    return words + MARK if cell.assumes else words


def _compact(seconds: float) -> str:
    return duration(seconds).replace(" s", "s").replace(" min", "m")


def step_text(step: Step) -> str:
    moment = f"with the patches, {step.moment}" if step.is_proof else step.moment
    return printable(f"[{step.done}/{step.planned}] {moment}: {_result_of(step)}")


def _result_of(step: Step) -> str:
    if step.problem:
        return f"unknown: {step.problem}"
    if not step.harms:
        return "it met nothing"
    harmed = [f"{name} {harm_text(harm)}" for name, harm in step.harms.items() if harm]
    if len(harmed) > _MOST_IN_A_STEP:
        harmed[_MOST_IN_A_STEP:] = [f"{len(harmed) - _MOST_IN_A_STEP} more"]
    return "; ".join(harmed) or "unharmed"


# ── the verdict ──────────────────────────────────────────────────────────────────────────────────────────────


def headline(survival: Survival) -> str:
    """Returns the verdict in a few sentences, without its word."""
    if survival.outcome == "unknown":
        return doubt(survival)
    if survival.outcome == "unharmed":
        return f"No request failed {_under(survival, 'any')}."
    return " ".join([*_judge_sentences(survival), _harm_sentence(survival), *_causes_sentences(survival)])


def _under(survival: Survival, how_many: int | str) -> str:
    tried = len(survival.table)
    return "under the one fault tried" if tried == 1 else f"under {how_many} of the {tried} faults tried"


def doubt(survival: Survival) -> str:
    for fault, row in survival.table.items():
        for cell in row.values():
            if cell.problem:
                return f"Nothing is known of what happens {_when(fault)}: {cell.problem}."
    for finding in survival.findings:
        if finding.is_fatal:
            return f"A part of the application may never work. {finding.sentence}"
    return "No fault could be tried."


def _harm_sentence(survival: Survival) -> str:
    cells = [(name, fault, row[name]) for name in in_order(survival) for fault, row in survival.table.items()]
    harmed = [(name, fault, cell) for name, fault, cell in cells if cell.harm and name != JUDGE]
    down = [(name, fault, cell) for name, fault, cell in harmed if cell.outcome == "down"]
    is_down = bool(down)
    names, faults = dict.fromkeys(name for name, _, _ in down or harmed), {fault for _, fault, _ in down or harmed}
    if not names:
        return f"No request failed {_under(survival, 'any')}."
    if is_down:
        is_minor = all(role_of(survival, name).is_minor for name in names)
        start = "Only Services for metrics: " if is_minor else ""
        return f"{start}{listed(list(names))} went down {_under(survival, len(faults))}."
    verb = "was" if len(names) == 1 else "were"
    return f"No Service went down; {listed(list(names))} {verb} harmed {_under(survival, len(faults))}."


def _judge_sentences(survival: Survival) -> Iterator[str]:
    if failed := sum(bool(row[JUDGE].harm) for row in survival.table.values() if JUDGE in row):
        yield f"Your judge failed {_under(survival, failed)}."


def _causes_sentences(survival: Survival) -> Iterator[str]:
    categories = [finding.category for finding in survival.findings]
    if survival.flaws:
        yield _flaws_sentence(survival.flaws)
    if risks := categories.count("risk"):
        yield f"{counted(risks, 'risk')} {'has' if risks == 1 else 'have'} no patch."
    if any(finding.category == "unexplained" and finding.cause != FAILED for finding in survival.findings):
        yield "Some harm has no known cause."
    if set(categories) <= {"inherent"}:
        yield "No flaw was found."
    if any(map(_has_helped, survival.flaws)) and survival.left_down:
        yield f"With all patches, {listed(survival.left_down)} can still go down."


def _has_helped(finding: Finding) -> bool:
    return finding.proof is not None and finding.proof.helped is True


def _flaws_sentence(flaws: Sequence[Finding]) -> str:
    found = f"{counted(len(flaws), 'flaw')} {'was' if len(flaws) == 1 else 'were'} found"
    helped = sum(map(_has_helped, flaws))
    if not helped:
        return f"{found}."
    if helped < len(flaws):
        return f"{found}, and a patch helped for {helped} of them."
    return f"{found}, and {'its patch' if helped == 1 else 'their patches'} helped."


def _when(fault: str) -> str:
    return "in a rollout" if fault == "rollout" else f"when {FAULTS[fault].title}"


# ── a finding ────────────────────────────────────────────────────────────────────────────────────────────────


def incident_text(incident: Incident) -> str:
    start = f"With {listed(incident.behind)}, when" if incident.behind else "When"
    mark = MARK if incident.assumes else ""
    return f"{start} {incident.moment}, {incident.service}: {harm_text(incident.harm)}{mark}."


def ground_text(survival: Survival, ground: Ground | None, assumes: Sequence[str]) -> str:
    if ground == "assumed":
        claims = [survival.assumptions[key].claim for key in assumes if key in survival.assumptions]
        return f"Assumed: this holds if {', and if '.join(claims)}."
    if ground == "simulated":
        return "Simulated: only Kubernetes' own mechanisms decide that it happens."
    return "Seen on your containers." if ground else ""


def proof_text(proof: Proof, finding: Finding) -> str:
    if proof.after is None:
        return f"Not proved, because its run showed nothing: {proof.problem}."
    before = proof.before
    change = f'{before.service} went from "{harm_text(before.harm)}" to "{harm_text(proof.after)}"'
    if proof.gain:
        change = f"{proof.gain}, and {change}"
    verdict = "The patch helped" if proof.helped else "The patch did NOT help"
    if proof.helped and finding.mend_ground == "assumed":
        verdict = "If what is assumed above is true, the patch helps"
    if proof.beside:
        verdict += f", together with {listed(proof.beside)}"
    rest = f" What is left is due to {listed(proof.rest)}." if proof.rest else ""
    return f"{verdict}: when {before.moment}, {change}.{rest}"


def details(survival: Survival, finding: Finding, path: Naming, command: Naming) -> Iterator[tuple[str, str]]:
    """Yields the labelled lines under a finding's sentence."""
    lines = {
        "Where": ", ".join(filter(None, (_place_text(finding), finding.object, finding.field))),
        "Harm": _harms_text(finding.incidents),
        "Event": finding.event,
        "Ground": ground_text(survival, finding.ground, finding.assumes),
        "Repeat": command(finding.incidents[0].scenario) if finding.incidents else "",
        "Mend" if finding.is_flaw else "Advice": ours(finding.advice),
        "Patch": path(finding.patch) if finding.patch else "",
        "Only if": finding.condition,
        "Cost": finding.cost,
        "Proof": proof_text(finding.proof, finding) if finding.proof else "",
    }
    return ((label, words) for label, words in lines.items() if words)


def group_details(findings: Sequence[Finding], standing: Standing | None) -> dict[str, str]:
    """Returns the few labelled lines under the sentence of findings with one cause."""
    first = findings[0]
    incident = standing.incident if standing and standing.incident else next(iter(first.incidents), None)
    places = list(dict.fromkeys(filter(None, map(_place_text, findings))))
    helped, advice = sum(map(_has_helped, findings)), first.advice
    if len({finding.advice for finding in findings}) > 1:
        advice = f"For {first.workload or first.object}, as an example: {advice}"
    if helped:
        is_assumed = any(finding.mend_ground == "assumed" for finding in findings if _has_helped(finding))
        how_many = "" if helped == len(findings) else f" for {helped} of them"
        advice += f" A patch helped{how_many}{MARK if is_assumed else ''}."
    lines = {
        "Harm": _with_patches(incident) if incident else "",
        "Event": first.event,
        "Where": listed(places),
        "Mend" if first.is_flaw else "Advice": ours(advice),
    }
    return {label: words for label, words in lines.items() if words}


def _with_patches(incident: Incident) -> str:
    return incident_text(replace(incident, behind=("the other patches",)) if incident.behind else incident)


def _place_text(finding: Finding) -> str:
    return f"{finding.place} ({finding.value})" if finding.value else finding.place


def _harms_text(incidents: Sequence[Incident]) -> str:
    if not incidents:
        return ""
    first, sentences = incidents[0], [incident_text(incidents[0])]
    faults = {incident.fault for incident in incidents} - {first.fault}
    if faults:
        sentences.append(f"Also under: {'; '.join(FAULTS[name].title for name in FAULTS if name in faults)}.")
    _, *others = dict.fromkeys(incident.service for incident in incidents)
    if others:
        sentences.append(f"It also harms {listed(others)}.")
    return " ".join(sentences)


# ── what the answer rests on ─────────────────────────────────────────────────────────────────────────────────


def legend(survival: Survival, *, is_brief: bool = False) -> str:
    cells = [cell for row in survival.table.values() for cell in row.values()]
    sentences = [
        "These runs were simulated." if survival.world == "sim" else "These runs were made with real containers."
    ]
    if is_brief:
        sentences.append("A plain time is that for which some requests failed, and DOWN without a time did not end.")
    elif any(cell.harm for cell in cells):
        sentences.append("A percentage counts the requests that failed.")
    if any(cell.outcome == "not tried" for cell in cells) and not is_brief:
        sentences.append("A dash means that the fault did not concern that Service.")
    if any(cell.assumes for cell in cells):
        sentences.append(f"A {MARK} marks what rests on an assumption.")
    return " ".join(sentences)


def ways_of_asking(survival: Survival) -> Iterator[str]:
    asked: dict[str, list[str]] = {}
    for name, way in survival.services.items():
        if name != JUDGE:
            asked.setdefault(way, []).append(name)
    for way, names in asked.items():
        yield f"The clients asked {listed(names)} by {way}."
    limits = [f"{duration(seconds)} for {name}" for name, seconds in survival.limits.items()]
    others = f", or {listed(limits)}" if limits else ""
    yield f"A Service was down if it gave no answer for {duration(survival.within)} or more{others}."


def remarks(survival: Survival) -> Iterator[str]:
    """Yields what limits the answer."""
    if survival.files_with_secrets:
        yield f"These files contain secret values, so do not publish them: {listed(survival.files_with_secrets)}."
    reasons: dict[str, list[str]] = {}
    for fault, why in survival.untried.items():
        reasons.setdefault(why, []).append(FAULTS[fault].title)
    for why, titles in reasons.items():
        yield with_commands(f"Not tried, because {why}: {'; '.join(titles)}.")
    for fault, row in survival.table.items():
        problems = dict.fromkeys(cell.problem for cell in row.values() if cell.problem)
        for problem in problems:
            yield f"A run showed nothing of what happens {_when(fault)}: {problem}."
    yield from map(with_commands, survival.notes)
    if survival.assumed:
        yield with_commands(survival.assumed)
    for assumption in survival.assumptions.values():
        yield ours("{} Assumed: {}. " + assumption.remedy, MARK, assumption.claim)
