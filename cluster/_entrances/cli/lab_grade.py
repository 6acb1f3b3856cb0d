"""The command `lab grade` grades the hand-ins of a class under hidden seeds."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

import click

from cluster._base.documents import encoding
from cluster._base.documents.reader import read_text
from cluster._base.durable import replace_file
from cluster._base.errors import UsageError
from cluster._course.labs import explain, grading, results
from cluster._course.labs.definition import Lab, shipped_folders, shipped_lab
from cluster._course.labs.handins import exports
from cluster._course.labs.handins.exports import HandIn
from cluster._course.labs.handins.roster import Roster, parse_roster
from cluster._course.labs.handins.students import grade_class
from cluster._course.labs.handins.tree import written
from cluster._course.labs.process.client import one_line
from cluster._course.labs.submission import Submission, grade_submission, submission_of
from cluster._course.maelstrom.challenges import CHALLENGES
from cluster._course.maelstrom.grading import grade_challenge, lab_of
from cluster._entrances.cli import exit_status
from cluster._entrances.cli.lab_options import (
    HAND_IN,
    INPUT,
    OUTPUT,
    build_option,
    challenge_option,
    checked_lab,
    junit_option,
    key_option,
    lab_option,
    require_folders,
    run_option,
    student_option,
)
from cluster._entrances.cli.lab_run import split_words, wrapper_words

_ROSTER_BYTES = 16 << 20


@click.command("grade")
@click.argument("folders", metavar="HAND-IN...", type=HAND_IN, nargs=-1, required=True)
@key_option
@lab_option
@challenge_option
@run_option
@build_option
@student_option
@click.option("--roster", type=INPUT, help="A CSV file of the class, such as the gradebook of Canvas or Moodle.")
@click.option("--wrap", default="", metavar="CMD", help="Start solutions with it, in a container or another account.")
@click.option("--csv", "table", type=OUTPUT, help="Write a table of the class.")
@junit_option
@click.option("--gradescope", type=OUTPUT, help="Write the results.json of one folder.")
@click.option("--again", type=INPUT, help="An earlier --csv: say whose points have changed.")
def grade_command(
    folders: Sequence[Path],
    key: bytes,
    name: str,
    student: str,
    wrap: str,
    table: Path | None,
    junit: Path | None,
    gradescope: Path | None,
    again: Path | None,
    roster: Path | None = None,
    challenge: str | None = None,
    start: str = "",
    build: str = "",
) -> int:
    """Grade solutions under hidden seeds, drawn from the key and each student's name.

    A hand-in is a folder, a zip, or a whole export of Canvas or Moodle. The exit status is the worst that `check` would
    have.
    """
    require_folders(table, junit, gradescope)
    if name if challenge else start or build:
        raise UsageError("--run and --build go with --challenge, and --lab goes without it")
    wrapper = wrapper_words(wrap) if challenge else split_words(wrap, "--wrap")
    command, builder = split_words(start, "--run"), split_words(build, "--build")
    earlier = results.EarlierTable(read_text(again), str(again)) if again else None
    listed = parse_roster(_roster_text(roster), str(roster)) if roster else None
    hand_ins = _hand_ins(folders, alone=bool(student or gradescope), roster=listed)
    if challenge:
        lab = lab_of(CHALLENGES[challenge])
    else:
        lab = checked_lab(name) if name else _common_lab([submission_of(hand_in, None) for hand_in in hand_ins])

    def judge(hand_in: HandIn, author: str) -> grading.Grade:
        if challenge:
            try:
                with written(hand_in.opened()) as folder:
                    grade = grade_challenge(CHALLENGES[challenge], folder, author, key, command, wrapper, builder)
            except UsageError as error:
                grade = grading.ungraded(lab, author, str(error))
            grade.folder = one_line(hand_in.place, 4096)
            return grade
        seeds = grading.hidden_seeds(lab, key, author)
        return grade_submission(lab, submission_of(hand_in, lab), author, seeds, hidden=True, wrap=wrapper)

    remedy = f"unless `{wrap}` takes them away" if wrap else "--wrap CMD starts them in a container or another account"
    click.echo(f"Solutions run with your rights, this is no sandbox; {remedy}.", err=True)
    grades = []
    for grade in grade_class(lab, hand_ins, listed, student, judge):
        grade.notes += earlier.changes(grade) if earlier else []
        line = "; ".join([f"{grade.folder}: {explain.headline(grade)}".removeprefix(": "), *grade.notes])
        click.echo(line if len(hand_ins) > 1 or listed else explain.grade_text(grade, None))
        grades.append(grade)
    if table:
        replace_file(table, results.table(grades).encode())
    if junit:
        replace_file(junit, results.junit(grades).encode())
    if gradescope and grades[0].postponed:
        gradescope.unlink(missing_ok=True)  # the file has to have a score, and an earlier one must not stand for it
        click.echo(f"{gradescope} is not written, since there is no grade", err=True)
    elif gradescope:
        replace_file(gradescope, results.gradescope(grades[0]).encode())
    return max(map(exit_status.of_grade, grades))


def _roster_text(file: Path) -> str:
    with file.open("rb") as stream:
        data = stream.read(_ROSTER_BYTES + 1)
    if len(data) > _ROSTER_BYTES:
        raise UsageError(f"larger than {_ROSTER_BYTES >> 20} MiB", place=str(file), remedy="keep the names alone")
    text = encoding.decode(data, str(file), "surrogateescape")
    # Excel's plain "CSV" has the code page of Windows. The guess is announced, and its names are in the results.
    try:
        guessed = re.sub("[\udc80-\udcff]", lambda byte: bytes([ord(byte[0]) & 0xFF]).decode("cp1252"), text)
    except UnicodeDecodeError:
        raise encoding.not_unicode("it is neither UTF-8 nor Windows-1252", str(file)) from None
    if guessed != text:
        click.echo(f"{file} is not UTF-8, so it is read as Windows-1252. Check the names in the results.", err=True)
    return guessed


def _hand_ins(paths: Sequence[Path], *, alone: bool, roster: Roster | None) -> list[HandIn]:
    if not alone:
        found = exports.hand_ins(paths)
        return _students_in(found[0], roster) if len(found) == 1 else found
    if len(paths) > 1 or roster:
        raise UsageError("--student and --gradescope are for one folder", remedy="give them no others, and no --roster")
    return [exports.one_hand_in(paths[0])]


def _students_in(only: HandIn, roster: Roster | None) -> list[HandIn]:
    """Returns the entries of the only hand-in if it is really a class's folder or zip, and else that hand-in."""
    parts = exports.parts_of(only)
    named = {each.student for each in (submission_of(part, None) for part in parts) if not each.anonymous}
    listed = [part for part in parts if roster and roster.named(part.name)]
    return parts if len(named) > 1 or len(listed) > 1 else [only]


def _common_lab(submissions: Sequence[Submission]) -> Lab:
    """Returns the shipped lab that the hand-ins name. A hand-in must not bring the lab that it is graded by."""
    names = {submission.lab for submission in submissions if submission.lab}
    if len(names) != 1 or not names <= {folder.name for folder in shipped_folders()}:
        problem = submissions[0].error if len(submissions) == 1 else ""
        raise UsageError(problem or "the folders do not name one shipped lab", remedy="give --lab")
    return shipped_lab(names.pop())
