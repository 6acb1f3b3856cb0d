"""`lab`: the course, for students (list, start, check) and teachers (pack, grade, new, verify, gradescope)."""

import getpass
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import click

from capstan.cli import exit_status
from capstan.cli.course import lab_options, lab_replay
from capstan.cli.course.lab_grade import grade_command
from capstan.cli.course.lab_options import (
    COUNT,
    OUTPUT,
    build_option,
    challenge_option,
    checked_lab,
    junit_option,
    key_option,
    lab_option,
    require_results,
    rubric_option,
    run_option,
    student_option,
    teachers_lab,
)
from capstan.cli.course.lab_pack import pack_command
from capstan.cli.course.lab_run import run_command, split_words
from capstan.cli.course.lab_terms import named_terms, require_outside, terms_options
from capstan.cli.course.lab_up import up_command
from capstan.cli.course.lab_verify import verify_command
from capstan.cli.output import render_table
from capstan.course.labs import explain, handout, results
from capstan.course.labs.autograder import autograder_zip, grader_zip, is_autograder, settings_advice
from capstan.course.labs.definition import Lab, is_source, load_lab, shipped_folders, shipped_lab
from capstan.course.labs.handins import exports
from capstan.course.labs.process.parallel import usable_cores
from capstan.course.labs.rubrics import LABS_OWN
from capstan.course.labs.scenarios import marks, new_lab
from capstan.course.labs.submission import IDENTITY, Submission, grade_submission, read_submission, submission_of
from capstan.output.notices import warn_of_private_file
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.overwriting import require_room
from cluster.base.program import command_line, program

KEY_BYTES, INPUT, HAND_IN = lab_options.KEY_BYTES, lab_options.INPUT, lab_options.HAND_IN
EXPLAINED = 2
TRACE_LINES = lab_replay.TRACE_LINES
PATH = click.Path(path_type=Path)
FOLDER = click.Path(exists=True, file_okay=False, path_type=Path)
_FACTOR = click.FloatRange(0, 10)


@click.group("lab")
def lab_command() -> None:
    """A course that grades itself: write a part of the cluster, and see it judged under seeded faults."""


@lab_command.command("list")
def list_command() -> None:
    """List the labs."""
    labs = map(load_lab, shipped_folders())
    rows = [(*lab.name.lstrip("0").partition("-")[::2], lab.hours, lab.title) for lab in labs]
    click.echo(render_table(("LAB", "NAME", "HOURS", "TITLE"), rows))


@lab_command.command("start")
@click.argument("name", metavar="LAB")
@click.argument("folder", type=PATH, required=False)
@student_option
@click.option(
    "--carry-over", "earlier", type=FOLDER, help="Carry your Python files over from the folder of an earlier lab."
)
@click.option("--ours", metavar="FILE", multiple=True, help="Go on with our solution of an earlier lab for this file.")
@rubric_option
def start_command(
    name: str,
    folder: Path | None,
    student: str,
    earlier: Path | None = None,
    ours: Sequence[str] = (),
    rubric: str | None = None,
) -> None:
    """Make a folder with the text, the skeleton and the questions of a lab."""
    lab, own = checked_lab(name), _earlier_work(earlier) if earlier else None
    folder = folder or _usual_folder(lab)
    if started := handout.started_in(folder, lab):
        student, rubric = student or started.student, rubric or started.terms.rubric
    lab = replace(lab, rubric=rubric or lab.rubric)
    student = student or (own.student if own and not own.anonymous else getpass.getuser())
    carried, ours_before = (own.files, own.ours) if own else ({}, ())
    files = handout.start(lab, student, folder, earlier=carried, ours=ours, _ours_before=ours_before)
    if own and not own.anonymous and own.student != student:
        click.echo(f"{earlier} was started for {own.student}. Change its constants to the values in the new README.md.")
    _advise_earlier_files(lab, folder, {*ours, *carried, *(started.ours if started else ())})
    files = [file for file in files if file not in lab.builds_on or (lab.folder / "skeleton" / file).is_file()]
    click.echo(f"{lab.title}, for {student}. Read {folder / 'README.md'}, write {' and '.join(files)}, and run")
    click.echo(f"    {command_line('lab', 'check', folder)}")


def _advise_earlier_files(lab: Lab, folder: Path, taken: set[str]) -> None:
    missing = sorted(lab.builds_on.keys() - taken)
    if not missing:
        return
    needed = " and ".join(f"{file} of lab {lab.builds_on[file]}" for file in missing)
    click.echo(f"It needs your {needed}. Copy your work there, or start again with --carry-over FOLDER. For ours, run")
    options = [f"--ours={file}" for file in missing]
    click.echo(f"    {command_line('lab', 'start', lab.address, folder, *options)}")


def _usual_folder(lab: Lab) -> Path:
    return Path(f"lab-{lab.name}")


def _checked_path(path: Path, lab: str) -> Path:
    """Returns the hand-in that an argument of `check` means. Raises UsageError if there is none."""
    if path.is_file() and is_source(path.name) and not lab and path.with_name(IDENTITY).is_file():
        return path.parent
    if path.exists():
        return path
    remedy = f"name the folder that `{program()} lab start` has made"
    with suppress(UsageError):
        folder = _usual_folder(shipped_lab(str(path)))
        for started in (Path(), folder):
            if (started / IDENTITY).is_file():
                remedy = f"`check` takes a folder, so run `{command_line('lab', 'check', started)}`"
    raise UsageError("there is no such file or folder", place=str(path), remedy=remedy)


def _earlier_work(folder: Path) -> Submission:
    submission = read_submission(folder)
    python = [problem for file, problem in submission.unreadable.items() if file.endswith(".py")]
    if problem := submission.error or next(iter(python), ""):
        raise UsageError(problem, place="--carry-over")
    if not any(file.endswith(".py") for file in submission.files):
        raise UsageError("has no Python files", place=str(folder), remedy="name the folder of an earlier lab")
    return submission


@lab_command.command("check")
@click.argument("folder", type=PATH, default=".")
@lab_option
@student_option
@click.option(
    "--parameter",
    "chosen",
    metavar="NAME=VALUE",
    multiple=True,
    help="Set a parameter of the lab, instead of drawing it.",
)
@click.option("--seeds", type=COUNT, help="Play this many seeds instead of the public ones.")
@click.option("--seed", type=click.IntRange(0), help="Play this seed alone, and write its trace and its page.")
@click.option("--rule", default="", help="With --seed: show where this rule is broken, not the first one.")
@click.option("--open", "show", is_flag=True, help="With --seed or --order: open the page at that moment.")
@click.option(
    "--search", type=_FACTOR, metavar="FACTOR", help="Search so many times as far as usual; 0 skips the search."
)
@click.option("--order", metavar="STEPS", help="Play this order of the search alone, and write its trace and its page.")
@junit_option
@click.option("--classroom50", type=OUTPUT, help="Write the result.json of Classroom 50.")
@terms_options
@click.option("--jobs", type=click.IntRange(1, 256), help="Play so many seeds at a time; by default one a core.")
def check_command(
    folder: Path,
    name: str,
    student: str,
    seeds: int | None,
    seed: int | None,
    rule: str,
    show: bool,
    junit: Path | None,
    classroom50: Path | None,
    search: float | None = None,
    order: str | None = None,
    chosen: Sequence[str] = (),
    jobs: int | None = None,
    rubric: str | None = None,
    rubric_version: int | None = None,
    lab_version: int | None = None,
) -> int:
    """Judge a solution under the public seeds. Exit status: 0 full points, 1 fewer, 2 it could not be judged."""
    alone = seed is not None or order is not None
    if (seeds or junit or classroom50 or search is not None) if alone else (rule or show):
        problem = "--rule and --open go with --seed or --order"
        raise UsageError(f"{problem}; --seeds, --search, --junit and --classroom50 go without them")
    if seed is not None and order is not None:
        raise UsageError("give --seed or --order, not both")
    if alone and (rubric or rubric_version or lab_version):
        raise UsageError("one run has no mark", remedy="leave out --rubric, --rubric-version and --lab-version")
    identity = results.classroom_identity(os.environ) if classroom50 else {}
    if classroom50 and not name:
        raise UsageError(f"a student can change the lab in {IDENTITY}", place="--classroom50", remedy="give --lab")
    folder = _checked_path(folder, name)
    hand_in = exports.one_hand_in(folder)
    submission = submission_of(hand_in, checked_lab(name) if name else None)
    problem = submission.error or submission.unreadable.get(IDENTITY, "")
    if problem and (alone or not name):
        raise UsageError(problem)
    if not (name or submission.lab):
        remedy = f"name a folder that `{program()} lab start` made, or give --lab"
        raise UsageError(f"no {IDENTITY} names a lab", place=str(folder), remedy=remedy)
    lab = checked_lab(name or submission.lab_address())
    require_results([junit, classroom50], [folder, lab.folder])
    submission = replace(submission if name else submission_of(hand_in, lab), chosen=_parameters(lab, chosen))
    if classroom50:
        require_outside(lab, [folder])
        owner = student or identity["owner"]
        submission, student = submission.assigned(owner, [owner])
    else:
        submission, student = replace(submission, owner=student), student or submission.student
    if alone:
        return lab_replay.replay(lab, submission, student, lab_replay.Replay(seed or 0, rule, order, show))
    if search and not lab.search:
        raise UsageError(f"lab {lab.name} has no search", place="--search")
    public, jobs = range(seeds or lab.public), jobs or len(usable_cores())
    # A student's own check follows the folder's handout. A platform's check gives a mark, so it does not.
    terms = named_terms(lab, rubric, rubric_version, lab_version, LABS_OWN if classroom50 else submission.terms)
    grade = grade_submission(lab, submission, student, public, hidden=False, search=search, terms=terms, jobs=jobs)
    click.echo(explain.grade_text(grade, str(folder), EXPLAINED))
    if junit:
        replace_file(junit, results.junit([grade]).encode())
    if classroom50 and grade.postponed:
        classroom50.unlink(missing_ok=True)  # the file has to have a score, and an earlier one must not stand for it
    elif classroom50:
        replace_file(classroom50, results.classroom50(grade, identity, datetime.now(UTC)).encode())
    return exit_status.of_grade(grade)


def _parameters(lab: Lab, pairs: Sequence[str]) -> dict[str, object]:
    choices = {f"{name}={value}": (name, value) for name, values in lab.parameters.items() for value in values}
    if (unknown := next((pair for pair in pairs if pair not in choices), None)) is not None:
        remedy = f"one of {', '.join(choices)}" if choices else "it has no parameters"
        raise UsageError(f"lab {lab.name} has no {unknown!r}", place="--parameter", remedy=remedy)
    return dict(choices[pair] for pair in pairs)


@lab_command.command("gradescope")
@click.argument("name", metavar="[LAB]", default="")
@click.argument("file", type=OUTPUT, required=False)
@key_option
@challenge_option
@run_option
@build_option
@click.option("--install", "packages", metavar="PACKAGE", multiple=True, help="With --challenge: install it with apt.")
@terms_options
def gradescope_command(
    name: str,
    file: Path | None,
    key: bytes,
    challenge: str | None = None,
    start: str = "",
    build: str = "",
    packages: Sequence[str] = (),
    rubric: str | None = None,
    rubric_version: int | None = None,
    lab_version: int | None = None,
) -> None:
    """Write the zip that Gradescope builds its autograder from, by default autograder.zip.

    It grades a lab, or with --challenge programs in any language."""
    if challenge and name.lower().endswith(".zip") and not file:
        name, file = "", OUTPUT.convert(name, None, None)
    if bool(name) == bool(challenge):
        raise UsageError("give a lab or --challenge", remedy="with --challenge, the only argument is a name.zip")
    if not challenge and (start or build or packages):
        raise UsageError("--run, --build and --install go with --challenge")
    if challenge and rubric:
        raise UsageError("--rubric goes with a lab", remedy="a challenge has its own bars, so leave it out")
    if challenge and (rubric_version or lab_version):
        raise UsageError("--rubric-version and --lab-version go with a lab", remedy="leave them out with --challenge")
    if file is None:
        file = Path("autograder.zip")
        require_room(Path(), {file.name: is_autograder}, "")
    require_results([file])
    if challenge:
        data = _challenge_zip(challenge, key, start, build, packages)
    else:
        lab = teachers_lab(name)
        require_results([file], [lab.folder])
        data = autograder_zip(lab, key, named_terms(lab, rubric, rubric_version, lab_version, LABS_OWN))
    replace_file(file, data, 0o600)
    click.echo(f"{file} holds your key{' and the references' * (not challenge)}: upload it, and give it to no student")
    if not challenge:
        click.echo(settings_advice(lab))


def _challenge_zip(challenge: str, key: bytes, start: str, build: str, packages: Sequence[str]) -> bytes:
    """Returns the autograder of a challenge. Raises UsageError for an option that would only fail at Gradescope."""
    for package in packages:
        if not re.fullmatch(r"[a-z0-9][a-z0-9+.-]+", package):
            remedy = "give the option once for each, as in --install gcc --install make"
            raise UsageError(f"{package!r} is not the name of a package", place="--install", remedy=remedy)
    options = ["--challenge", challenge]
    for option, command in (("--build", build), ("--run", start)):
        options += [option, command] if split_words(command, option) else []
    return grader_zip(options, key, {}, packages)


@lab_command.command("new")
@click.argument("folder", type=PATH)
@click.option("--template", "name", default="", help="Copy this lab; by default lab 2.")
@click.option(
    "--scenario", "scenarios", type=INPUT, multiple=True, help="Make the lab from this scenario with own hosts."
)
@click.option("--given", metavar="KIND", multiple=True, help="With --scenario: students do not write these hosts.")
def new_command(folder: Path, name: str, scenarios: Sequence[Path] = (), given: Sequence[str] = ()) -> None:
    """Begin a lab of your own, from scenarios or as a copy of another."""
    if name if scenarios else given:
        raise UsageError("--given goes with --scenario, and --template goes without it")
    if scenarios:
        for file in handout.write_folder(new_lab.files_of_new_lab(scenarios, given), folder):
            warn_of_private_file(file)
        click.echo(f"Students get {folder / 'reference'} without the lines between `{marks.BEGIN}` and `{marks.END}`.")
        click.echo(f"Write the task in {folder / 'README.md'}, divide the points in {folder / 'lab.yaml'}, and run")
    else:
        handout.copy_lab(teachers_lab(name or "2"), folder)
        click.echo(f"Change {folder / 'lab.yaml'} and the files beside it, and run")
    click.echo(f"    {command_line('lab', 'verify', folder)}")
    try:
        checked_lab(str(folder))
    except UsageError as error:
        click.echo(f"First mend this: {error}")


lab_command.add_command(pack_command)
lab_command.add_command(grade_command)
lab_command.add_command(verify_command)
lab_command.add_command(run_command, "run")
lab_command.add_command(up_command)
