"""`lab check --seed` and `--order` repeat one run of a solution, and write its trace and its page."""

import tempfile
import webbrowser
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import click

from capstan.course.labs import explain, grading
from capstan.course.labs.definition import Lab
from capstan.course.labs.ours import with_ours
from capstan.course.labs.process.client import SolutionError, SolutionProcess, one_line
from capstan.course.labs.scenarios import trial
from capstan.course.labs.scenarios.requests import PAGE, SCENARIO, TRACE
from capstan.course.labs.search import explore
from capstan.course.labs.simulation import Solution
from capstan.course.labs.submission import Submission
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.overwriting import OwnTest, begins_with, require_room
from cluster.base.program import command_line

TRACE_LINES = 12
# A solution that fails before its first step leaves empty files.
_is_empty = begins_with(r"\Z")
_is_trace = begins_with(r"\Z|== \S| *\d+\.\d{3} s  ")
_is_scenario = begins_with(r"\Z|capstan: 1\n")


@dataclass(frozen=True, slots=True)
class Replay:
    """The run to repeat. `show` says whether its page is opened."""

    seed: int
    rule: str
    order: str | None
    show: bool


def replay(lab: Lab, submission: Submission, student: str, wanted: Replay) -> int:
    """Returns the exit status."""
    parameters = submission.parameters(lab, student)
    if problem := submission.problem(lab, parameters):
        raise UsageError(problem)
    _require_room(submission.folder, (TRACE, PAGE, SCENARIO) if lab.scenarios else (TRACE, PAGE))
    with SolutionProcess(grading.cpu_seconds(lab.cost, 1 if lab.scenarios else 0)) as process:
        solution = Solution(lab, with_ours(lab, submission.files, parameters), parameters, process)
        repeat = _replay_scenario if lab.scenarios else _replay_calls
        return repeat(solution, submission.folder, submission.options(lab, student), wanted)


def _replay_calls(solution: Solution, folder: Path, options: Sequence[str], wanted: Replay) -> int:
    from capstan.course.labs.page import render_trial

    steps: list[str] = []
    if wanted.order is None:
        sims = list(grading.play(solution, wanted.seed, traced=True))
        clean = f"no rule is broken under seed {wanted.seed}"
    else:
        played, steps = explore.replay(solution, wanted.order)
        sims, clean = [played], "no rule is broken in this order"
    found = [(sim, failure) for sim in sims for failure in grading.failures_of(sim)]
    sim, failure = min(found, key=lambda pair: pair[1].rule != wanted.rule, default=(sims[-1], None))
    assert sim.trace is not None
    if failure or sim.error:
        end = sim.trace.failed_at[failure.rule] if failure else None
        click.echo("".join(f"{line[:300]}\n" for line in sim.trace.lines[:end][-TRACE_LINES:]))
    if failure:
        click.echo(explain.five_lines(failure, str(folder), options))
    if sims[-1].error or not failure:
        click.echo("\n".join([*steps, sims[-1].error or clean]))
    lines = [line for each in sims if each.trace for line in (f"== {each.trial}", *each.trace.lines, "")]
    again = explain.replay_command(str(folder), options, wanted.seed, wanted.rule, wanted.order or "")
    trace, page = _write(folder, TRACE, "\n".join(lines)), _write(folder, PAGE, render_trial(sim, again))
    click.echo(f"\nevery call: {trace}")
    _show(page, failure.time if failure else sim.now, wanted.show)
    return 2 if sims[-1].error else int(bool(failure))


def _replay_scenario(solution: Solution, folder: Path, options: Sequence[str], wanted: Replay) -> int:
    try:
        played, explanation, failure = trial.replay(solution, wanted.seed, wanted.rule, wanted.order)
    except SolutionError as error:
        click.echo(str(error))
        return 2
    if played.hidden and "--lab" not in options:  # the student's own copy of the lab lacks this trial
        options = ["--lab", solution.lab.address, *options]
    if failure:
        click.echo(explain.five_lines(failure, str(folder), options))
    else:
        run = f"under seed {wanted.seed}" if wanted.order is None else "in this order"
        click.echo(f"no rule is broken {run}; {played.file}: {one_line(explanation.sentence)}")
    if played.hidden:  # the folder may go back to its student
        folder = Path(tempfile.mkdtemp(prefix="capstan-hidden-trial-"))
    click.echo(f"\nevery step: {_write(folder, TRACE, explanation.files.get(TRACE, ''))}")
    _show(_write(folder, PAGE, explanation.files.get(PAGE, "")), explanation.time, wanted.show)
    if folder.is_dir() and not played.hidden:
        click.echo(f"by hand:    {command_line('ui', _write(folder, SCENARIO, explanation.files.get(SCENARIO, '')))}")
    return 2 if explanation.is_error else int(bool(failure))


def _require_room(folder: Path, names: Sequence[str]) -> None:
    from capstan.execution.recording.run_directory import is_own_page  # only a replay needs this slow import

    def is_page(file: Path) -> bool:
        return is_own_page(file) or _is_empty(file)

    def is_finding(file: Path) -> bool:
        # A student's own scenario begins in the same way, but has no page beside it.
        return _is_scenario(file) and is_page(_file_for(folder, PAGE))

    tests: dict[str, OwnTest] = {TRACE: _is_trace, PAGE: is_page, SCENARIO: is_finding}
    files = {_file_for(folder, name): tests[name] for name in names}
    for file, is_own in files.items():
        require_room(file.parent, {file.name: is_own}, "")


def _file_for(folder: Path, name: str) -> Path:
    """Returns the file in a hand-in, or beside one that is an archive."""
    return folder / name if folder.is_dir() else Path(f"{folder}.{name}")


def _write(folder: Path, name: str, text: str) -> Path:
    file = _file_for(folder, name)
    replace_file(file, text.encode(), sync=False)
    return file


def _show(page: Path, time: float, opens: bool) -> None:
    address = f"{page.resolve().as_uri()}#t={time:.6f}"
    click.echo(f"the page:   {address}")
    if opens:
        webbrowser.open(address)
