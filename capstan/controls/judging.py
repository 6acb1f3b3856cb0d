"""Plays the controls of a green run, and judges its claims by them.

Only a control that the scenario names, under `tests` or as a variant, can change the verdict. Any other may hold
because the experiment is about something else.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from capstan.checkers.checker import COULD_NOT_START, Finding, Verdict
from capstan.checkers.validity.controlled import ControlResult, ControlRun
from capstan.checkers.validity.gaps import Gap
from capstan.controls import choice
from capstan.controls.claims import Claim, claims
from capstan.controls.control import Control
from capstan.history.run import Run
from capstan.report.controls import predicate
from capstan.scenario.mechanisms import MECHANISMS
from capstan.scenario.model import Scenario
from cluster.base.errors import UsageError

SIMULATED_SEEDS = 3
"""A control that fails in 9 of 10 seeds thus holds by chance in one experiment of a thousand."""
_UNCHANGED = Control("unchanged", "with nothing switched off", "", lambda scenario: scenario)
_NO_CONTROL = "no control has made it fail"
_USE_WARM_UP = "move the entries before the first fault into `warmUp`, where the mechanism still works"

Play = Callable[[Control, int], tuple[Run, Verdict]]
"""Makes the run of a control with a seed. It raises UsageError if that run is refused."""


def unfinished(verdict: Verdict) -> Verdict:
    """Returns what a green verdict is until its controls have been judged."""
    return _unknown(verdict, "the checks have held, but the control runs did not finish")


def with_controls_of(recorded: Verdict | None, verdict: Verdict) -> Verdict:
    """Returns a new verdict on a recorded run, with what the controls of that run have shown."""
    if recorded is None or verdict.outcome != "holds":
        return verdict
    verdict = replace(verdict, controls=recorded.controls, unused=recorded.unused)
    return _unknown(verdict, recorded.reason) if recorded.missing == "control" else verdict


def controlled(scenario: Scenario, run: Run, green: Verdict, play: Play) -> Verdict:
    """Plays the controls of a green run, and returns its final verdict."""
    judge = ControlJudge(claims(scenario, run, green), run, play)
    for control in choice.of_named_mechanisms(run):
        judge.demand(control, of_each=())
    for control in map(choice.of_variant, scenario.controls):
        judge.demand(control, of_each=control.checks)
    for control in () if scenario.tests else choice.of_claims(judge.untested_claims(), run):
        judge.record(control, shown={})
    verdict = replace(green, controls=tuple(judge.results("" if scenario.tests else _NO_CONTROL)))
    if not judge.unmet:
        return verdict
    more = f"; and {len(judge.unmet) - 1} more" if judge.unmet[1:] else ""
    return _unknown(verdict, judge.unmet[0] + more)


def _unknown(verdict: Verdict, reason: str) -> Verdict:
    return replace(
        verdict, outcome="unknown", reason=reason, missing="control", risk=None, gaps=(Gap("control", reason),)
    )


class ControlJudge:
    """Collects what the claims say on each control. `unmet` has a sentence for each demand that was not met."""

    def __init__(self, claims: Sequence[Claim], run: Run, play: Play) -> None:
        self.unmet: list[str] = []
        self._claims = claims
        self._run = run
        self._play = play
        self._runs: dict[str, list[ControlRun]] = {claim.name: [] for claim in claims}
        self._played: dict[tuple[str, int], dict[str, ControlRun]] = {}

    def demand(self, control: Control, of_each: Sequence[str]) -> None:
        """Plays a control on which each of these checks has to fail, or any claim if it names none."""
        groups = [[claim] for claim in self._claims if claim.check.check in of_each]
        if not self._claims:
            self.unmet.append(f"no check or await could fail {control.condition}")
            return
        shown: dict[str, ControlRun] = {}
        for group in groups or [list(self._claims)]:
            runs = self._until_failure(control, [claim.name for claim in group])
            failed = {name: run for name, run in runs.items() if run.said == "violated"}
            shown |= failed or runs
            if not failed:
                closest = max(runs, key=lambda name: runs[name].said == "unknown")
                self.unmet.append(f"{closest}: it {predicate(runs[closest])}")
        self.record(control, shown)

    def untested_claims(self) -> list[Claim]:
        """Returns those of which no control has said anything yet."""
        return [claim for claim in self._claims if not any(run.tests for run in self._runs[claim.name])]

    def results(self, reason: str) -> Iterator[ControlResult]:
        """Yields the result of each claim. Those that no control has spoken of get the `reason`."""
        for name, runs in self._runs.items():
            said = {run.said for run in runs if run.tests}
            if "violated" in said:
                yield ControlResult(name, "tested", tuple(runs))
            elif said:
                yield ControlResult(name, "untested" if "ok" in said else "undecided", tuple(runs))
            else:
                yield ControlResult(name, "uncontrolled", tuple(runs), reason)

    def record(self, control: Control, shown: dict[str, ControlRun]) -> None:
        """Notes what each claim says on a control. Beside those that are `shown`, only a failure means anything."""
        for name, run in self._played_with(control, self._run.meta.seed).items():
            other = run if run.said == "violated" else replace(run, tests="")
            self._runs[name].append(shown.get(name, other))

    def _until_failure(self, control: Control, names: Sequence[str]) -> dict[str, ControlRun]:
        """Returns what these claims say with the first seed with which one fails, or else with the experiment's own."""
        first = self._run.meta.seed
        own = {name: self._played_with(control, first)[name] for name in names}
        said = {run.said for run in own.values()}
        if "violated" in said or self._run.meta.world != "sim" or not own[names[0]].folder:
            return own
        for seed in range(first + 1, first + SIMULATED_SEEDS):
            runs = self._played_with(control, seed)
            failed = [name for name in names if runs[name].said == "violated"]
            due = {name: runs[name] for name in failed if self._played_with(_UNCHANGED, seed)[name].said == "ok"}
            if due:
                condition = f"{control.condition} (with seed {seed}, but not with seed {first})"
                return {name: replace(run, condition=condition) for name, run in due.items()}
        return own

    def _played_with(self, control: Control, seed: int) -> dict[str, ControlRun]:
        if (control.key, seed) not in self._played:
            folder = control.folder(seed)
            try:
                findings = self._findings(control, *self._play(control, seed))
            except UsageError as error:
                folder, findings = "", self._all_unknown(f"{COULD_NOT_START}: {error.args[0]}")
            words = control.key, control.condition, control.tests
            runs = {
                name: ControlRun(*words, each.outcome, each.summary, seed, folder) for name, each in findings.items()
            }
            self._played[control.key, seed] = runs
        return self._played[control.key, seed]

    def _findings(self, control: Control, run: Run, verdict: Verdict) -> dict[str, Finding]:
        if verdict.could_not_start:
            is_off_too_soon = control.key in MECHANISMS and "timeline" in run.meta.phases
            return self._all_unknown(f"{verdict.reason}; {_USE_WARM_UP}" if is_off_too_soon else verdict.reason)
        found = {claim.name: claim.finding_in(run, verdict, at_any_time=control.is_variant) for claim in self._claims}
        if run.meta.complete:
            return found
        failed = {name: finding for name, finding in found.items() if finding.outcome == "violated"}
        return self._all_unknown(f"the run did not finish: {run.meta.problem}") | failed

    def _all_unknown(self, why: str) -> dict[str, Finding]:
        return {claim.name: Finding(claim.name, "unknown", why) for claim in self._claims}
