"""Runs a scenario once before it is played, to learn its stops and its verdict, and to refuse what cannot be played."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from capstan.checkers.checker import Verdict
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.history.host_states import broken_rules
from capstan.history.run import Run
from capstan.report.verdict import outcome_word, reason
from capstan.report.walkthrough.words import walkthrough_of
from capstan.scenario import files, writer
from capstan.scenario.model import Scenario, Step
from capstan.scenario.semantics import walk_steps
from capstan.simulation.playing import Lesson, Sentence
from cluster.base.errors import UsageError

_AFTER_A_SENTENCE = 0.001
_NOTHING_TO_SEE = ("wait", "await")


def load(path: str | Path) -> Scenario:
    """Loads a file, a shipped scenario, or the smallest one in the folder of a finding. Raises UsageError."""
    minimal = Path(path, files.MINIMAL)
    return files.load(minimal if minimal.is_file() else path, CHECKS)


def rehearse(scenario: Scenario) -> Lesson:
    """Raises UsageError if the scenario cannot be played."""
    _refuse_unplayable(scenario)
    scenario = replace(scenario, states_timer_phases=True)  # a lesson that states none is an earlier one
    run, verdict = _judged(scenario)
    sentences = _steps_of_finding(run, verdict)
    if not sentences and (spaced := _spaced(scenario.timeline)) != scenario.timeline:
        scenario = replace(scenario, timeline=spaced)
        run, verdict = _judged(scenario)
    said = _times_of_sentences(scenario, run)
    if not sentences and not said:
        sentences = _beginning_and_end(scenario, run, verdict)
    text = writer.dump(replace(scenario, states_folder=False))
    times = sorted([*said, *(time for time, _ in sentences)])
    folder = str(Path(scenario.folder).resolve())
    return Lesson(scenario.title, text, scenario.name, folder, sentences, times)


def _refuse_unplayable(scenario: Scenario) -> None:
    if scenario.nemesis is not None:
        remedy = f"play the {files.MINIMAL} of a finding, or save one plan from `scenario show FILE --seed N`"
        raise UsageError("the faults of its `nemesis` have not been drawn", place=scenario.place, remedy=remedy)
    if "sim" not in scenario.worlds:
        text = "it needs real processes, and only a simulated cluster plays a scenario"
        raise UsageError(text, place=scenario.place, remedy="use `run`, and look at its report")
    if scenario.shape.members is not None:
        raise UsageError("a federation cannot be played", place=scenario.place, remedy="use `run`, and its report")
    last = _sentences_in(scenario)[-1:]
    if last and last[0].args.get("ask"):
        remedy = "add a `say` that tells what has happened"
        raise UsageError("no later sentence follows this question", place=last[0].place, remedy=remedy)


def _sentences_in(scenario: Scenario) -> list[Step]:
    return [step for step in walk_steps(scenario.entries) if step.action == "say"]


def _judged(scenario: Scenario) -> tuple[Run, Verdict]:
    run = simulate(scenario, scenario.seed)
    if run.meta.interrupted:  # the simulator has taken the Ctrl-C
        raise KeyboardInterrupt
    return run, evaluate(run, scenario.checks)


def _spaced(steps: Sequence[Step]) -> tuple[Step, ...]:
    """The time stops only between two instants. So the entry after a question would have answered it already."""
    spaced: list[Step] = []
    for step in steps:
        follows_at_once = bool(spaced) and spaced[-1].action == "say" and step.at is None and not step.after
        after = _AFTER_A_SENTENCE if follows_at_once and step.action not in _NOTHING_TO_SEE else step.after
        inner = _spaced(step.steps) if step.action == "sequence" else step.steps
        spaced.append(replace(step, after=after, steps=inner))
    return tuple(spaced)


def _times_of_sentences(scenario: Scenario, run: Run) -> list[float]:
    lines = {(step.place, step.args["text"]) for step in _sentences_in(scenario)}
    return [moment.time for moment in run.moments if (moment.place, moment.text) in lines]


def _verdict(verdict: Verdict) -> dict[str, str]:
    return {"text": f"{outcome_word(verdict).upper()}: {reason(verdict)}", "outcome": verdict.outcome}


def _steps_of_finding(run: Run, verdict: Verdict) -> list[Sentence]:
    if verdict.outcome != "violated" or not run.meta.added:
        return []
    walkthrough = walkthrough_of(run, verdict)
    sentences: list[Sentence] = []
    for end, (first, *others), faults in zip(walkthrough.ends, walkthrough.steps, walkthrough.faults, strict=True):
        count = max(0, len(others) - faults)
        sentences.append((end, {"text": first.strip(), "lines": others[:count], "faults": others[count:]}))
    if not sentences:
        return []
    broken = [rule.time for rule in broken_rules(run)[:1]]
    return [*sentences, (max([sentences[-1][0], *broken]), _verdict(verdict))]


def _beginning_and_end(scenario: Scenario, run: Run, verdict: Verdict) -> list[Sentence]:
    began = run.meta.phases.get("timeline", (0.0, 0.0))[0]
    opening = {"text": scenario.title, "lines": [scenario.teaches.strip()] if scenario.teaches else []}
    closing = _verdict(verdict) | {"lines": ["That is the verdict of `run`, whose cluster no page watches."]}
    return [(max(0.0, began - _AFTER_A_SENTENCE), opening), (run.meta.seconds, closing)]
