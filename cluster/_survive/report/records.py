"""The answer for programs: as plain data, and as JUnit XML for build servers."""

from __future__ import annotations

from dataclasses import asdict
from typing import Any
from xml.etree import ElementTree

from cluster._base.formats import FIELD
from cluster._base.printable import printable
from cluster._survive.causes.evidence import Proof
from cluster._survive.report import gate_wording, wording
from cluster._survive.report.result import Diff, Finding, Gate, Role, Standing, Survival, Threat
from cluster._survive.trials.cells import Cell, Incident
from cluster._survive.trials.faults import FAULTS
from cluster._survive.trials.harm import Harm

FORMAT = 1


def to_data(survival: Survival) -> dict[str, Any]:
    """Returns what `survive.json` holds. Files are named as they lie beside it."""
    table = [
        {"fault": fault, "title": FAULTS[fault].title, "services": {name: _cell(cell) for name, cell in row.items()}}
        for fault, row in survival.table.items()
    ]
    standings = dict(survival.standings)
    return {
        FIELD: FORMAT,
        "outcome": survival.outcome,
        "status": survival.status,
        "headline": wording.headline(survival),
        "world": survival.world,
        "on": survival.on,
        "podNetwork": survival.pod_network,
        "within": survival.within,
        "strict": survival.strict,
        "runs": survival.runs,
        "folder": str(survival.folder),
        "services": dict(survival.services),
        "table": table,
        "findings": [_finding(survival, finding) | _standing(standings.get(finding)) for finding in survival.findings],
        "roles": {name: _role(role) for name, role in survival.roles.items()},
        "threats": [_threat(survival, threat) for threat in survival.threats],
        "limits": dict(survival.limits),
        "gate": survival.gate and _gate(survival, survival.gate),
        "diff": survival.diff and _diff(survival.diff),
        "untried": dict(survival.untried),
        "assumed": survival.assumed,
        "assumptions": {key: asdict(assumption) for key, assumption in survival.assumptions.items()},
        "leftDown": list(survival.left_down),
        "workloads": dict(survival.workloads),
        "files": dict(survival.files),
        "filesWithSecrets": list(survival.files_with_secrets),
        "notes": list(survival.notes),
        "remarks": list(wording.remarks(survival)),
    }


def _harm(harm: Harm) -> dict[str, Any]:
    figures = {"share": round(harm.share, 3), "seconds": round(harm.seconds, 2), "silence": round(harm.silence, 2)}
    facts = {"failed": harm.failed, "recovered": harm.recovered, "blocks": harm.blocks}
    facts |= {"keptConnections": harm.is_of_kept, "exitStatus": harm.exit_status}
    return {"outcome": harm.outcome, "text": wording.harm_text(harm), **figures, **facts}


def _cell(cell: Cell) -> dict[str, Any]:
    measured = {} if cell.harm is None else _harm(cell.harm)
    known: dict[str, Any] = {"ground": cell.ground, "assumes": list(cell.assumes)}
    known["mended"] = None if cell.mended is None else _harm(cell.mended)
    return measured | known | {"outcome": cell.outcome, "text": wording.cell_text(cell), "problem": cell.problem}


def _incident(incident: Incident) -> dict[str, Any]:
    names = {"service": incident.service, "fault": incident.fault, "moment": incident.moment}
    lists = {"behind": list(incident.behind), "assumes": list(incident.assumes)}
    return names | {"scenario": incident.scenario, **lists, **_harm(incident.harm)}


def _proof(proof: Proof, finding: Finding) -> dict[str, Any]:
    after = None if proof.after is None else _harm(proof.after)
    runs = {"before": _incident(proof.before), "after": after, "scenario": proof.scenario, "beside": list(proof.beside)}
    runs["rest"] = list(proof.rest)
    return {"helped": proof.helped, "text": wording.proof_text(proof, finding), **runs, "problem": proof.problem}


def _finding(survival: Survival, finding: Finding) -> dict[str, Any]:
    names: tuple[str, ...] = ("cause", "sentence", "advice", "workload", "object", "field", "place", "patch")
    names += ("category", "ground", "condition", "cost", "event", "value", "id")
    return {name: getattr(finding, name) for name in names} | {
        "fullId": finding.full_id,
        "isFlaw": finding.is_flaw,
        "isFatal": finding.is_fatal,
        "assumes": list(finding.assumes),
        "groundText": wording.ground_text(survival, finding.ground, finding.assumes),
        "mendGround": finding.mend_ground,
        "incidents": list(map(_incident, finding.incidents)),
        "proof": finding.proof and _proof(finding.proof, finding),
    }


def _standing(standing: Standing | None) -> dict[str, Any]:
    return {"standing": standing and standing.word, "fails": standing and standing.fails}


def _role(role: Role) -> dict[str, Any]:
    entrance = {"entrance": role.entrance, "isGuess": role.is_guess, "isMinor": role.is_minor}
    calls = {"needs": list(role.needs), "ground": role.ground, "unasked": list(role.unasked)}
    return {"fullName": role.full_name, **entrance, **calls}


def _threat(survival: Survival, threat: Threat) -> dict[str, Any]:
    facts = {"chain": list(threat.chain), "finding": threat.finding, "assumes": list(threat.assumes)}
    return {**facts, "incident": _incident(threat.incident), "text": gate_wording.threat_text(survival, [threat])}


def _gate(survival: Survival, gate: Gate) -> dict[str, Any]:
    better = [
        {"service": each.service, "fault": each.fault, "before": _harm(each.before), "now": _harm(each.now)}
        for each in gate.better
    ]
    stale = [{"finding": each.accepted.finding, "place": each.accepted.place} for each in gate.stale]
    changes = {"mended": list(gate.mended), "better": better, "unasked": list(gate.unasked), "stale": stale}
    return {"baseline": gate.baseline, "failOn": gate.fail_on, "text": gate_wording.verdict(survival)[1], **changes}


def _diff(diff: Diff) -> dict[str, Any]:
    patches = {"included": list(diff.included), "leftOut": dict(diff.left_out)}
    return {"file": diff.file, "root": diff.root, **patches, "hasRunsOfItsOwn": diff.has_runs_of_its_own}


def junit(survival: Survival) -> str:
    """Returns a test case for each Service and fault. The build fails exactly if the exit status is not 0.

    With a gate, what fails is a further case for each of its findings."""
    suite = ElementTree.Element("testsuite", name="survive", time="0")
    asked = [name for name in FAULTS if name in survival.table or name in survival.untried]
    for fault in asked:
        for name in survival.services:
            case = ElementTree.SubElement(suite, "testcase", classname=name, name=FAULTS[fault].title, time="0")
            cell = survival.table.get(fault, {}).get(name, Cell())
            if cell == Cell():
                why = survival.untried.get(fault, "it does not concern this Service")
                ElementTree.SubElement(case, "skipped", message=printable(why))
            else:
                _judge(case, cell, survival, name, fault)
    for finding, standing in survival.standings:
        if standing.fails:
            case = ElementTree.SubElement(suite, "testcase", classname="gate", name=finding.id, time="0")
            failure = ElementTree.SubElement(case, "failure", type=standing.word, message=printable(finding.sentence))
            lines = wording.group_details([finding], standing).items()
            failure.text = "\n".join(printable(f"{label}: {words}") for label, words in lines)
    if survival.status and suite.find("*/failure") is None and suite.find("*/error") is None:
        whole = ElementTree.SubElement(suite, "testcase", classname="survive", name="all faults", time="0")
        ElementTree.SubElement(
            whole,
            "error" if survival.status == 2 else "failure",
            message=printable(gate_wording.verdict(survival)[1]),
        )
    for name, path in (("tests", "*"), ("failures", "*/failure"), ("errors", "*/error"), ("skipped", "*/skipped")):
        suite.set(name, str(len(suite.findall(path))))
    root = ElementTree.Element("testsuites")
    root.append(suite)
    ElementTree.indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + ElementTree.tostring(root, encoding="unicode") + "\n"


def _judge(case: ElementTree.Element, cell: Cell, survival: Survival, name: str, fault: str) -> None:
    causes = []
    for finding in survival.findings:
        if any((incident.service, incident.fault) == (name, fault) for incident in finding.incidents):
            place = f"({finding.place})" if finding.place else ""
            causes.append(" ".join(filter(None, (finding.sentence, place, finding.advice))))
    lines = [wording.cell_text(cell), *causes]
    lines += filter(None, [cell.problem, wording.ground_text(survival, cell.ground, cell.assumes), survival.assumed])
    if survival.gate is None and (cell.outcome == "down" or (cell.harm and survival.strict)):
        element = ElementTree.SubElement(case, "failure", type=cell.outcome, message=wording.cell_text(cell))
    elif cell.problem:
        element = ElementTree.SubElement(case, "error", type="unknown", message=printable(cell.problem))
    else:
        element = ElementTree.SubElement(case, "system-out")
    element.text = "\n".join(map(printable, lines))
