"""The claims of a run, which are the checks and awaits that a control should turn red."""

import math
from dataclasses import dataclass, replace

from capstan.checkers.application import application_of
from capstan.checkers.checker import CheckOutcome, Finding, Verdict
from capstan.checkers.clients.acknowledged import is_write
from capstan.checkers.fault_windows import overlaps
from capstan.checkers.registry import check_named
from capstan.checkers.validity.chances import span_of, times_of_effect
from capstan.controls.control import AWAIT
from capstan.execution.conditions.evaluation import as_asked
from capstan.history.effects import ON_DISKS
from capstan.history.run import Run
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import CheckSpec, Scenario, Step
from capstan.scenario.semantics import walk_steps

_OPPOSITE: dict[CheckOutcome, CheckOutcome] = {"ok": "violated", "violated": "ok", "unknown": "unknown"}


@dataclass(frozen=True, slots=True)
class Claim:
    """`name` is unique in its run. `number` is the position among the scenario's checks, or None for an await."""

    name: str
    check: CheckSpec
    finding: Finding
    number: int | None = None

    def finding_in(self, run: Run, verdict: Verdict, *, at_any_time: bool = False) -> Finding:
        """Returns what the claim says in a control run. One that expects a violation fails if there is none."""
        if self.number is None:
            return _finding_of_await(self.check.options["step"], run)
        finding = verdict.results[self.number].finding
        if self.check.expect == "violated":
            return replace(finding, outcome=_OPPOSITE[finding.outcome])
        if finding.outcome != "violated" or at_any_time or _belongs_to_faults(finding, self.check, run):
            return finding
        return Finding(self.name, "unknown", f"this failure lies outside the time of the faults: {finding.summary}")


def _belongs_to_faults(finding: Finding, spec: CheckSpec, run: Run) -> bool:
    """Returns whether a fault can have caused a violation. A control also breaks what comes before and after them."""
    needs = check_named(spec.check).needs
    shown = [run.operations[number] for number in finding.evidence.get("operations", ())]
    application = application_of(run) if finding.about == "application" else None
    windows = times_of_effect(run, application)
    if not needs.clients or not shown or not windows:
        return True
    since, until = windows[0][0], max(end for _, end in windows)
    has_lasting_harm = any(fault.did("ended", "containers ended", *ON_DISKS) for fault in run.strikes)
    if spec.options.get("during") == "aftermath" or (has_lasting_harm and not needs.requests):
        until = math.inf
    if needs.stake == "writes":  # their loss shows only in the final reads
        return any(o.start < until for o in shown)
    reads = [o for o in shown if needs.requests or not is_write(o)]
    return any(overlaps(span_of(o), [(since, until)]) for o in (*reads, max(shown, key=span_of)))


def claims(scenario: Scenario, run: Run, verdict: Verdict) -> list[Claim]:
    """Returns the checks that expect ok, and the awaits that have held after a fault.

    A violation that the scenario expects is a claim too, if it names the mechanisms that bring it about."""
    expected = ("ok", "violated") if scenario.tests else ("ok",)
    found = []
    names = _numbered([check.check for check in scenario.checks])
    for number, check in enumerate(scenario.checks):
        if check.expect in expected and not check_named(check.check).judges_hits:
            found.append(Claim(names[number], check, verdict.results[number].finding, number))
    awaits = [step for step in walk_steps(scenario.timeline) if step.action == AWAIT]
    names = _numbered([f"{AWAIT} {step.args['condition'].text}" for step in awaits])
    for name, step in zip(names, awaits, strict=True):
        finding = _finding_of_await(step, run)
        if finding.outcome == "ok" and not _precedes_all_faults(step, scenario):
            found.append(Claim(name, CheckSpec(step.place, AWAIT, {"step": step}), finding))
    return found


def _precedes_all_faults(step: Step, scenario: Scenario) -> bool:
    """Times do not tell, because a simulated fault begins at the very instant at which the await before it ends."""
    for each in walk_steps(scenario.timeline):
        if each is step:
            return True
        beside = walk_steps(each.steps) if each.action == "parallel" or each.every else ()
        if any(ACTIONS[other.action].is_fault for other in (each, *beside)):
            break
    return False


def _numbered(names: list[str]) -> list[str]:
    return [name if names.count(name) == 1 else f"{name} #{names[: i + 1].count(name)}" for i, name in enumerate(names)]


def _finding_of_await(step: Step, run: Run) -> Finding:
    """Returns the worst outcome that the entry has had since the first fault."""
    asked = as_asked(step.args["condition"], step.args.get("expect") == "never")
    own = [m for m in run.moments if (m.role, m.place, m.condition) == (AWAIT, step.place, asked)]
    after_fault = [moment for moment in own if any(fault.since <= moment.time for fault in run.strikes)]
    for outcome in ("violated", "unknown", "ok"):
        for moment in after_fault:
            if moment.outcome == outcome:
                return Finding(AWAIT, outcome, moment.text, len(after_fault), about="cluster")
    return Finding(AWAIT, "unknown", "it was not reached after a fault")
