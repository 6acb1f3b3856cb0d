"""Judges each claim of a green run by its controls, and decides which runs that takes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from cluster._base.errors import UsageError
from cluster._experiments.checkers.checker import COULD_NOT_START, Finding, Verdict
from cluster._experiments.checkers.controlled import ControlResult, ControlRun
from cluster._experiments.controls.choice import control_of_variant, controllable, controls_of, why_none
from cluster._experiments.controls.claims import Claim, claims
from cluster._experiments.controls.control import Control
from cluster._experiments.controls.unused import unused_mechanisms
from cluster._experiments.history.run import Run
from cluster._experiments.report.controls import predicates
from cluster._experiments.scenario.model import Scenario

SIMULATED_SEEDS = 3
"""A control that fails in 9 of 10 seeds thus holds by chance in one experiment of a thousand."""
_UNCHANGED = Control("unchanged", "with nothing switched off", "", lambda scenario: scenario)

Play = Callable[[Control, int], tuple[Run, Verdict]]
"""Makes the run of a control with a seed. It raises UsageError if that run is refused."""


def unfinished(verdict: Verdict) -> Verdict:
    """Returns what a green verdict is until its controls have been judged."""
    return _unknown(verdict, "the checks have held, but the control runs did not finish")


def controlled(scenario: Scenario, run: Run, green: Verdict, play: Play) -> Verdict:
    """Plays the controls of a green run, and returns its final verdict."""
    verdict = with_controls(green, ControlJudge(scenario, run, green, play).results())
    return replace(verdict, unused=unused_mechanisms(scenario, run, verdict))


def with_controls(verdict: Verdict, results: Sequence[ControlResult]) -> Verdict:
    verdict = replace(verdict, controls=tuple(results))
    has_failed = _has_failed(verdict, results)
    lacking = [result for result in results if result.outcome == "untested"]
    if not has_failed:
        lacking += [result for result in results if result.outcome == "undecided"]
    if not lacking:
        return verdict
    first = max(lacking, key=lambda result: bool(result.runs))
    more = f"; and {len(lacking) - 1} more" if lacking[1:] else ""
    reason = f"{first.check}: it {next(predicates(first, details=False))}{more}"
    return _unknown(verdict, reason if has_failed else f"no check was shown able to fail; {reason}")


def _has_failed(verdict: Verdict, results: Sequence[ControlResult]) -> bool:
    """Returns whether some check has failed on a control, or in the run itself because the scenario expects that."""
    is_expected = any(result.expected == "violated" for result in verdict.results)
    return is_expected or any(result.outcome == "tested" for result in results)


def with_controls_of(recorded: Verdict | None, verdict: Verdict) -> Verdict:
    """Returns a new verdict on a recorded run, with what the controls of that run have shown."""
    if recorded is None or verdict.outcome != "holds":
        return verdict
    if recorded.missing == "control" and not recorded.controls:
        return unfinished(verdict)
    return with_controls(replace(verdict, unused=recorded.unused), recorded.controls)


def _unknown(verdict: Verdict, reason: str) -> Verdict:
    return replace(verdict, outcome="unknown", reason=reason, missing="control", risk=None)


def _as_deciding(result: ControlResult) -> ControlResult:
    if result.outcome != "uncontrolled":
        return result
    has_held = all(run.said == "ok" for run in result.runs)
    return replace(result, outcome="untested" if has_held else "undecided")


class ControlJudge:
    """Plays each control at most once with each seed, however many claims have it."""

    def __init__(self, scenario: Scenario, run: Run, verdict: Verdict, play: Play) -> None:
        self._scenario = scenario
        self._run = run
        self._verdict = verdict
        self._play = play
        self._claims = claims(scenario, run, verdict)
        self._found: dict[tuple[str, int], dict[str, Finding]] = {}
        self._refused: set[str] = set()

    def results(self) -> list[ControlResult]:
        """A claim whose mechanism had no work, or whose controls do not decide, passes only beside one that fails."""
        results = [self._result(claim) for claim in self._claims]
        if _has_failed(self._verdict, results):
            return results
        due = controllable(self._claims, self._scenario, self._run)
        due.update(result.check for result in results if result.runs)
        return [_as_deciding(result) if result.check in due else result for result in results]

    def _result(self, claim: Claim) -> ControlResult:
        variants = self._scenario.controls
        named = [control_of_variant(each) for each in variants if claim.check.check in each.checks]
        general = [control_of_variant(each) for each in variants if not each.checks]
        own = named + [control for control in general if self._is_meant_for(control, claim)]
        defaults = controls_of(claim, self._scenario, self._run)
        controls = own + [control for control in defaults if not (own and control.decides)]
        if not controls:  # that it holds on the variant of another check says nothing about what the experiment tests
            controls = [replace(control, tests="", decides=False) for control in general]
        runs = tuple(self._try(control, claim) for control in controls)
        if any(run.said == "violated" for run in runs):
            return ControlResult(claim.name, "tested", runs)
        said = {run.said for control, run in zip(controls, runs, strict=True) if control.decides}
        if not said:
            return ControlResult(claim.name, "uncontrolled", runs, why_none(claim, self._scenario, self._run))
        return ControlResult(claim.name, "untested" if said == {"ok"} else "undecided", runs)

    def _is_meant_for(self, variant: Control, claim: Claim) -> bool:
        """A variant that names no checks is meant for those that it turns red, or for all if there are none."""
        failed = [each.name for each in self._claims if self._try(variant, each).said == "violated"]
        return claim.name in failed or not failed

    def _try(self, control: Control, claim: Claim) -> ControlRun:
        seed, finding = self._deciding_run(control, claim)
        words = control.key, control.condition, control.tests
        folder = "" if control.key in self._refused else control.folder(seed)
        return ControlRun(*words, finding.outcome, finding.summary, seed, folder)

    def _deciding_run(self, control: Control, claim: Claim) -> tuple[int, Finding]:
        """Returns the seed with which the claim has failed, or else the experiment's own, and the finding there."""
        first = self._run.meta.seed
        finding = self._finding(control, first, claim)
        if finding.outcome != "ok" or self._run.meta.world != "sim":
            return first, finding
        for seed in range(first + 1, first + SIMULATED_SEEDS):
            again = self._finding(control, seed, claim)
            if again.outcome != "violated":
                continue
            if self._finding(_UNCHANGED, seed, claim).outcome == "violated":
                return seed, Finding(claim.name, "unknown", f"with seed {seed} it fails even without the control")
            return seed, again
        return first, finding

    def _finding(self, control: Control, seed: int, claim: Claim) -> Finding:
        if (control.key, seed) not in self._found:
            self._found[control.key, seed] = self._findings(control, seed)
        return self._found[control.key, seed][claim.name]

    def _findings(self, control: Control, seed: int) -> dict[str, Finding]:
        try:
            run, verdict = self._play(control, seed)
        except UsageError as error:
            self._refused.add(control.key)
            return self._all_unknown(f"{COULD_NOT_START}: {error.args[0]}")
        found = {claim.name: claim.finding_in(run, verdict) for claim in self._claims}
        if verdict.could_not_start:
            return self._all_unknown(verdict.reason)
        if run.meta.complete:
            return found
        failed = {name: finding for name, finding in found.items() if finding.outcome == "violated"}
        return self._all_unknown(f"the run did not finish: {run.meta.problem}") | failed

    def _all_unknown(self, why: str) -> dict[str, Finding]:
        return {claim.name: Finding(claim.name, "unknown", why) for claim in self._claims}
