"""A grade in words, and a failure in five lines."""

import shlex
from collections.abc import Sequence
from pathlib import Path

from capstan.course.labs.grading import Grade, Score
from capstan.course.labs.rubrics import UNSAFE_SHARE
from capstan.course.labs.search.words import outcome_lines
from capstan.course.labs.simulation import Failure
from capstan.course.labs.trials.registry import RULES
from cluster.base.program import command_line


def replay_command(folder: str, options: Sequence[str], seed: int, rule: str = "", order: str = "") -> str:
    return command_line("lab", "check", Path(folder), *_replay_options(options, seed, rule, order))


def _replay_options(options: Sequence[str], seed: int, rule: str, order: str = "") -> list[str]:
    if order:
        # The order of a scenario is a mapping of choices, and only the rule names its trial.
        return [*options, *(["--rule", rule] if order.startswith("{") else []), "--order", order, "--open"]
    return [*options, "--seed", str(seed), *(["--rule", rule] if rule else []), "--open"]


def five_lines(failure: Failure, folder: str, options: Sequence[str]) -> str:
    return _five_lines(failure, replay_command(folder, options, failure.seed, failure.rule, failure.order))


def _five_lines(failure: Failure, again: str) -> str:
    if failure.statement:
        return _finding(failure, again)
    rule, source = RULES[failure.rule]
    after = f", after: {failure.after}" if failure.after else ""
    when = f"at {failure.time:.3f} s of {failure.trial}, seed {failure.seed}{after}"
    if failure.order:
        when = f"noticed in step {len(failure.steps)} of this order of the search" if failure.steps else "at the start"
    return "".join(f"{step}\n" for step in failure.steps) + (
        f"seen:   {failure.saw or 'no client was harmed in this run, but under other timing one can be'}\n"
        f"when:   {when}\n"
        f"broken: {failure.rule}: {failure.sentence}\n"
        f"rule:   {rule} ({source})\n"
        f"again:  {again}"
    )


def _finding(failure: Failure, again: str) -> str:
    """Returns the failure of a scenario. It has steps and a time once it has been shrunk."""
    run = "in a run of the search" if failure.order else f"seed {failure.seed}"
    when = f"at {failure.time:.3f} s of {failure.trial}" if failure.time else f"in {failure.trial}"
    seen = [f"{'' if number else 'seen:':<8}{line}" for number, line in enumerate(failure.saw.splitlines())]
    broken, rule = f"broken: {failure.rule}: {failure.sentence}", f"rule:   {failure.statement}"
    return "\n".join([*failure.steps, *seen, f"when:   {when}, {run}", broken, rule, f"again:  {again}"])


def for_teacher(grade: Grade) -> list[str]:
    """Returns the remarks that no student gets."""
    remarks = list(grade.copies)
    for each in grade.secrets:
        again = replay_command(
            grade.folder, ["--lab", grade.lab.address, *grade.options_at_home], each.seed, each.rule, each.order
        )
        remarks.append(f"{each.sentence} (again: {again})")
    return remarks


def score_text(grade: Grade, score: Score) -> str:
    """Returns the feedback on one check. The student reads it on another machine, so it names no path of this one."""
    if failure := score.failure:
        return f"{score.reason}\n{_failure_text(grade, None, failure)}"
    if score.detail:
        return f"{score.reason}\n{score.detail}"
    return f"{score.reason}: {grade.error}" if grade.error else score.reason


def _failure_text(grade: Grade, folder: str | None, failure: Failure) -> str:
    if (check := grade.lab.checks.get(failure.rule)) and check.hidden:
        return _five_lines(failure, "this check is hidden, so `lab check` does not show it")
    return _five_lines(failure, repeat_command(grade, folder, failure.seed, failure.rule, failure.order))


def repeat_command(grade: Grade, folder: str | None, seed: int, rule: str = "", order: str = "") -> str:
    """Returns the command that repeats a seed in a folder of this machine, or for None in the student's own folder."""
    if folder is None:
        return f"capstan lab check . {shlex.join(_replay_options(grade.options_at_home, seed, rule, order))}"
    return replay_command(folder, grade.options, seed, rule, order)


def remark(grade: Grade) -> str:
    """Returns the notes of a grade and the reasons for all points that it lacks, in one line."""
    if grade.error:
        return "; ".join(["not graded: " * grade.postponed + grade.error, *for_teacher(grade), *grade.notes])
    lost: dict[str, list[Score]] = {}
    for score in grade.scores:
        if not score.passed:
            lost.setdefault(score.failure.sentence if score.failure else score.reason, []).append(score)
    costs = [
        f"{', '.join(s.name for s in scores)} (minus {sum(s.most - s.points for s in scores)}): {reason}"
        for reason, scores in lost.items()
    ]
    return "; ".join([*for_teacher(grade), *grade.notes, *costs, *by_rubric(grade)])


def by_rubric(grade: Grade) -> list[str]:
    """Returns the sentence on the points that the rubric withholds, if it withholds any."""
    if not grade.withheld:
        return []
    why = f"a solution that breaks {', '.join(grade.unsafe[:3])} in an unsafe way has at most {grade.points} points"
    why += f", which is {UNSAFE_SHARE * 100:.0f} % of {grade.most}" if grade.most != 100 else ""
    return [f"the rubric {grade.rubric} (minus {grade.withheld}): {why}"]


def headline(grade: Grade) -> str:
    if grade.postponed:
        return f"{grade.student}: not graded in lab {grade.lab.name}: {grade.error}"
    text = f"{grade.student}: {grade.points} of {grade.most} points in lab {grade.lab.name}"
    return f"{text}: {grade.error}" if grade.error else text


def _mark(score: Score) -> str:
    return "ok" if score.passed else "FAIL" if score.failure or score.detail else "?"


def grade_text(grade: Grade, folder: str | None, explained: int | None = None) -> str:
    """Returns the table of points and the first `explained` failures, for a folder or for the student's own machine.

    The failures of the cheapest trial come first, and causes before what follows them.
    """
    width = max(len(score.name) for score in grade.scores)
    lines = [
        f"{_mark(s):<4} {s.name:<{width}} {s.points:>3}/{s.most:<3} {s.reason}"
        for s in grade.scores
        if s.failure or not grade.error
    ]
    failures = [score.failure for score in grade.scores if score.failure and not score.failure.order]
    failures.sort(key=lambda failure: (grade.lab.trials.index(failure.trial), failure.seed, failure.time))
    for failure in failures[:explained]:
        lines += ["", _failure_text(grade, folder, failure)]
    if grade.search:
        lines += ["", *outcome_lines(grade.search)]
        if found := grade.search.failures[:explained]:
            lines.append("\n\n".join(_failure_text(grade, folder, each) for each in found))
        if unsafe := grade.search.unsafe:
            lines += ["", "search: a rule of safety is broken too:", _failure_text(grade, folder, unsafe)]
    lines += [f"\n{score.name}:\n{score.detail}" for score in grade.scores if score.detail]
    lines += ["", *(f"note: {note}" for note in grade.notes), *by_rubric(grade), headline(grade)]
    if grade.error_seed is not None:
        lines.append(f"again: {repeat_command(grade, folder, grade.error_seed)}")
    return "\n".join(lines).lstrip("\n")
