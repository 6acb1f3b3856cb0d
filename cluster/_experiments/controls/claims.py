"""The claims of a run, which are the checks and awaits that a control should turn red."""

from __future__ import annotations

from dataclasses import dataclass

from cluster._experiments.checkers.checker import Finding, Verdict
from cluster._experiments.checkers.registry import check_named
from cluster._experiments.controls.control import AWAIT
from cluster._experiments.execution.conditions import as_asked
from cluster._experiments.history.run import Run
from cluster._experiments.scenario.actions import ACTIONS
from cluster._experiments.scenario.model import CheckSpec, Scenario, Step
from cluster._experiments.scenario.semantics import walk_steps


@dataclass(frozen=True, slots=True)
class Claim:
    """`name` is unique in its run. `number` is the position among the scenario's checks, or None for an await."""

    name: str
    check: CheckSpec
    finding: Finding
    number: int | None = None

    def finding_in(self, run: Run, verdict: Verdict) -> Finding:
        """Returns what the claim says in a control run."""
        if self.number is None:
            return _finding_of_await(self.check.options["step"], run)
        return verdict.results[self.number].finding


def claims(scenario: Scenario, run: Run, verdict: Verdict) -> list[Claim]:
    """Returns the checks that expect ok, and the awaits that have held after a fault."""
    found = []
    names = _numbered([check.check for check in scenario.checks])
    for number, check in enumerate(scenario.checks):
        if check.expect == "ok" and not check_named(check.check).judges_hits:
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
