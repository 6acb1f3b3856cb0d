"""The answer in words, for the terminal and as Markdown."""

from __future__ import annotations

import re
import textwrap
from collections import Counter
from collections.abc import Callable, Iterator

from cluster._experiments.checkers.numbers import counted
from cluster._experiments.report.printable import printable
from cluster._experiments.survival.faults import FAULTS
from cluster._experiments.survival.harm import Harm
from cluster._experiments.survival.result import Cell, Finding, Incident, Proof, Survival
from cluster._experiments.survival.study import Step
from cluster._experiments.survival.trials import listed

Naming = Callable[[str], str]
"""Turns the name of a file in the answer's folder into a path or a command for the reader."""
WORDS = {"unharmed": "SURVIVES", "degraded": "DEGRADED", "down": "DOWN", "unknown": "UNKNOWN"}
_GAP = "   "


def duration(seconds: float) -> str:
    if seconds >= 90:
        return f"{seconds / 60:.0f} min"
    return f"{seconds:.0f} s" if seconds >= 2 else f"{max(seconds, 0.1):.1f} s"


def harm_text(harm: Harm) -> str:
    share = f"{max(1, round(100 * harm.share))}%"
    if not harm.recovered:
        text = "down, no recovery" if harm.share > 0.95 or not harm.failed else f"down, {share} fail for good"
    elif harm.outcome == "down":
        text = f"down for {duration(harm.silence)}"
    else:
        text = f"degraded, {share} for {duration(harm.seconds)}" if harm.outcome == "degraded" else ""
    return "; ".join(filter(None, [text, harm.blocks and f"blocks the {harm.blocks}"])) or "unharmed"


def cell_text(cell: Cell) -> str:
    if cell.outcome == "unknown":
        return "unknown"
    return "-" if cell.harm is None else harm_text(cell.harm)


def step_text(step: Step) -> str:
    harmed = [f"{name} {harm_text(harm)}" for name, harm in step.harms.items() if harm]
    more = [f"{len(harmed) - 3} more"] if len(harmed) > 3 else []
    result = "; ".join([*harmed[:3], *more]) or ("unharmed" if step.harms else "it met nothing")
    moment = f"{'with the patches, ' * step.is_proof}{step.moment}"
    return printable(f"[{step.done}/{step.planned}] {moment}: {f'unknown: {step.problem}' if step.problem else result}")


def headline(survival: Survival) -> str:
    """Returns the verdict in one sentence, without its word."""
    cells = [(name, fault, cell) for fault, row in survival.table.items() for name, cell in row.items()]

    def under(how_many: object) -> str:
        tried = len(survival.table)
        return "under the one fault tried" if tried == 1 else f"under {how_many} of the {tried} faults tried"

    if survival.outcome == "unknown":
        open_ = next((f"{_when(fault)}: {cell.problem}" for _, fault, cell in cells if cell.problem), "")
        return f"Nothing is known of what happens {open_}." if open_ else "No fault could be tried."
    if survival.outcome == "unharmed":
        return f"No request failed {under('any')}."
    is_down = survival.outcome == "down"
    worst = [(name, fault) for name, fault, cell in cells if (cell.outcome == "down" if is_down else cell.harm)]
    names, faults = list(dict.fromkeys(name for name, _ in worst)), {fault for _, fault in worst}
    verb = "went down" if is_down else f"{'was' if len(names) == 1 else 'were'} harmed"
    flaws = _causes_text(survival.flaws)
    return f"{'No Service went down; ' * (not is_down)}{listed(names)} {verb} {under(len(faults))}. {flaws}."


def _when(fault: str) -> str:
    return "in a rollout" if fault == "rollout" else f"when {FAULTS[fault].title}"


def _causes_text(flaws: list[Finding]) -> str:
    if not flaws:
        return "No flaw was found"
    helped = sum(bool(each.proof and each.proof.helped) for each in flaws)
    found = f"{counted(len(flaws), 'cause')} {'was' if len(flaws) == 1 else 'were'} found"
    if helped == len(flaws):
        return f"{found}, and {'its patch' if helped == 1 else 'their patches'} helped"
    return f"{found}, and a patch helped for {helped} of them" if helped else found


def incident_text(incident: Incident) -> str:
    start = f"Even with {listed(incident.behind)}, when" if incident.behind else "When"
    return f"{start} {incident.moment}, {incident.service}: {harm_text(incident.harm)}."


def proof_text(proof: Proof) -> str:
    if proof.after is None:
        return f"Not proved, because its run showed nothing: {proof.problem}."
    before, beside = proof.before, f", together with {listed(proof.beside)}" if proof.beside else ""
    change = f'went from "{harm_text(before.harm)}" to "{harm_text(proof.after)}"'
    gain = proof.gain and f"{proof.gain}, and "
    verdict = "helped" if proof.helped else "did NOT help"
    return f"The patch {verdict}{beside}: when {before.moment}, {gain}{before.service} {change}."


def _details(finding: Finding, path: Naming, command: Naming) -> Iterator[tuple[str, str]]:
    """Yields the labelled lines under a finding's sentence."""
    first, others = finding.incidents[0], finding.incidents[1:]
    if finding.place:
        yield "Where", ", ".join(filter(None, (finding.place, finding.object, finding.field)))
    faults = [FAULTS[name].title for name in FAULTS if name != first.fault and any(i.fault == name for i in others)]
    services = [name for name in Counter(each.service for each in others) if name != first.service]
    more = [f" Also under: {'; '.join(faults)}." * bool(faults), f" It also harms {listed(services)}." * bool(services)]
    yield "Harm", incident_text(first) + "".join(more)
    yield "Repeat", command(first.scenario)
    if finding.advice and finding.is_flaw:
        yield "Mend", finding.advice
    if finding.patch:
        yield "Patch", path(finding.patch)
    if finding.proof:
        yield "Proof", proof_text(finding.proof)


def _sentence(finding: Finding) -> str:
    return finding.sentence if finding.is_flaw else f"{finding.sentence} {finding.advice}".rstrip()


def _ways_of_asking(survival: Survival) -> Iterator[str]:
    asked: dict[str, list[str]] = {}
    for name, way in survival.services.items():
        asked.setdefault(way, []).append(name)
    for way, names in asked.items():
        yield f"The clients asked {listed(names)} by {way}."


def remarks(survival: Survival) -> Iterator[str]:
    """Yields what limits the answer."""
    reasons: dict[str, list[str]] = {}
    for fault, why in survival.untried.items():
        reasons.setdefault(why, []).append(FAULTS[fault].title)
    for why, titles in reasons.items():
        yield f"Not tried, because {why}: {'; '.join(titles)}."
    for fault, row in survival.table.items():
        for problem in dict.fromkeys(filter(None, (cell.problem for cell in row.values()))):
            yield f"A run showed nothing of what happens {_when(fault)}: {problem}."
    yield from survival.notes
    yield from filter(None, [survival.assumed])


def _table(survival: Survival, width: int) -> Iterator[str]:
    """Yields the table's lines. Services that do not fit beside each other continue below."""
    rows = [["", *survival.services]]
    rows += [[FAULTS[fault].title, *map(cell_text, row.values())] for fault, row in survival.table.items()]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    blocks: list[list[int]] = []
    for column in range(1, len(widths)):
        if not blocks or sum(widths[at] + len(_GAP) for at in blocks[-1]) + widths[column] > width:
            blocks.append([0])
        blocks[-1].append(column)
    for block in blocks if survival.table else ():
        yield from (_GAP.join(row[at].ljust(widths[at]) for at in block).rstrip() for row in rows)
        yield ""


def _legend(survival: Survival) -> str:
    cells = [cell for row in survival.table.values() for cell in row.values()]
    has_dash = any(cell.harm is None and cell.outcome != "unknown" for cell in cells)
    return " ".join(
        [
            f"These runs were {'simulated' if survival.world == 'sim' else 'made with real containers'}.",
            *["A percentage counts the requests that failed."] * any(cell.harm for cell in cells),
            *["A dash means that the fault did not concern that Service."] * has_dash,
        ]
    )


def text(survival: Survival, path: Naming, command: Naming, width: int = 120) -> str:
    def wrapped(words: str, first: str = "", indent: int = 0) -> str:
        wrapper = textwrap.TextWrapper(width, first, " " * indent, break_long_words=False, break_on_hyphens=False)
        return wrapper.fill(printable(words))

    lines = [*_table(survival, width), *(wrapped(_legend(survival)), "") * bool(survival.table)]
    for number, finding in enumerate(survival.findings, 1):
        if not finding.is_flaw and number == len(survival.flaws) + 1:
            lines += ["Harm that is no flaw of the manifests:", ""]
        lines.append(wrapped(_sentence(finding), f"{number}. " if finding.is_flaw else "-  ", 3))
        for label, words in _details(finding, path, command):
            head = f"   {label + ':':8}"
            lines.append(head + printable(words) if label in ("Repeat", "Patch") else wrapped(words, head, len(head)))
        lines.append("")
    lines += [wrapped(each, indent=2) for each in (*_ways_of_asking(survival), *remarks(survival))]
    word = f"{WORDS[survival.outcome]}  "
    return "\n".join([*lines, "", wrapped(headline(survival), word, len(word))])


def markdown(survival: Survival) -> str:
    """Returns the summary for a pull request or a CI job. Files are named as they lie beside it."""
    head = ["", *survival.services]
    lines = [f"## Capstan: {WORDS[survival.outcome]}", "", _plain(headline(survival)), ""]
    table = [list(map(_plain, head)), ["---"] * len(head)]
    table += [[FAULTS[fault].title, *map(_marked, row.values())] for fault, row in survival.table.items()]
    lines += [f"| {' | '.join(row)} |" for row in table if survival.table]
    for title, findings in (("What to mend", survival.flaws), ("Other harm", survival.findings[len(survival.flaws) :])):
        lines += ["", f"### {title}", ""] * bool(findings)
        for finding in findings:
            details = _details(finding, str, lambda name: f"capstan run {name}")
            lines += [f"- **{_plain(_sentence(finding))}**", *(f"  - {key}: {_plain(words)}" for key, words in details)]
    grounds = (*_ways_of_asking(survival), *remarks(survival))
    lines += ["", "### What this rests on", "", *(f"- {_plain(each)}" for each in grounds)]
    return "\n".join(lines) + "\n"


def _marked(cell: Cell) -> str:
    return f"**{cell_text(cell)}**" if cell.outcome == "down" else cell_text(cell)


def _plain(words: str) -> str:
    """Returns the text such that Markdown shows it as it is."""
    return re.sub(r"[\\`*_\[\]<>|&~$#!@]", lambda found: f"\\{found[0]}", printable(words).replace("\n", " "))
