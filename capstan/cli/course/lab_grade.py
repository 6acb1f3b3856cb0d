"""The command `lab grade` grades the hand-ins of a class under hidden seeds."""

__lazy_modules__ = [
    "capstan.course.labs.handins.roster",
    "capstan.course.labs.handins.students",
    "capstan.course.labs.handins.upload",
    "capstan.course.maelstrom.grading",
    "capstan.cli.course.lab_judges",
]

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from pathlib import Path

import click

from capstan.cli import exit_status
from capstan.cli.course.lab_judges import ChallengeJudge, lab_judge
from capstan.cli.course.lab_options import (
    HAND_IN,
    INPUT,
    OUTPUT,
    build_option,
    challenge_option,
    checked_lab,
    isolation_for,
    junit_option,
    key_option,
    lab_option,
    require_results,
    run_option,
    unconfined_option,
)
from capstan.cli.course.lab_run import split_words, wrapper_words
from capstan.cli.course.lab_terms import named_terms, require_outside, terms_options
from capstan.course.labs import explain, grading, results
from capstan.course.labs.definition import COURSE, Lab, shipped_folders, shipped_lab
from capstan.course.labs.handins import exports
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.roster import Roster, parse_roster
from capstan.course.labs.handins.students import Judge, Row, compare, grade_class, renamed, require_matches, rows_of
from capstan.course.labs.handins.upload import Upload
from capstan.course.labs.process.client import one_line
from capstan.course.labs.rubrics import LABS_OWN, SAFETY, Terms
from capstan.course.labs.scenarios.safety import has_hidden_safety, public_safety_rules
from capstan.course.labs.submission import IDENTITY, Submission, submission_of
from capstan.course.maelstrom.challenges import CHALLENGES
from capstan.course.maelstrom.grading import lab_of
from cluster.base.documents import encoding
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.wording import first_few

NEW = click.Path(path_type=Path)
_ROSTER_BYTES = 16 << 20
_WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
"""The first bytes of .xlsx, .ods and .numbers, and those of .xls."""


@click.command("grade")
@click.argument("folders", metavar="HAND-IN...", type=HAND_IN, nargs=-1, required=True)
@key_option
@lab_option
@challenge_option
@run_option
@build_option
@click.option("--student", "members", multiple=True, help="The author of the one hand-in; repeat it for a team.")
@click.option("--roster", type=INPUT, help="A CSV file of the class, such as the gradebook of Canvas or Moodle.")
@click.option("--wrap", default="", metavar="CMD", help="Start solutions with it, in a container or another account.")
@unconfined_option
@click.option("--csv", "table", type=OUTPUT, help="Write a table of the class.")
@junit_option
@click.option("--gradescope", type=OUTPUT, help="Write the results.json of one folder.")
@click.option("--again", type=INPUT, help="An earlier --csv: say whose points have changed.")
@terms_options
@click.option("--upload", type=NEW, help="Make this folder, with the roster's marks and the feedback to upload.")
@click.option("--column", default="", metavar="TITLE", help="With --upload: the roster's column for the marks.")
@click.option("--out-of", type=float, metavar="POINTS", help="With --upload: the mark for full points.")
@click.option("--trust-export", is_flag=True, help="With --upload: go on if a folder names another student.")
@click.option(
    "--trust-names", is_flag=True, help="With --roster: draw the parameters from the name that a hand-in states."
)
@click.option("--jobs", type=click.IntRange(1, 256), help="Grade so many hand-ins at a time; by default one a core.")
def grade_command(
    folders: Sequence[Path],
    key: bytes,
    name: str,
    members: Sequence[str],
    wrap: str,
    table: Path | None,
    junit: Path | None,
    gradescope: Path | None,
    again: Path | None,
    roster: Path | None = None,
    challenge: str | None = None,
    start: str = "",
    build: str = "",
    rubric: str | None = None,
    upload: Path | None = None,
    column: str = "",
    trust_export: bool = False,
    jobs: int | None = None,
    out_of: float | None = None,
    unconfined: bool = False,
    rubric_version: int | None = None,
    lab_version: int | None = None,
    trust_names: bool = False,
) -> int:
    """Grade solutions under hidden seeds, drawn from the key and each student's name.

    A hand-in is a folder, a zip, a .tar.gz, or a whole export of Canvas or Moodle. The exit status is the worst that
    `check` would have.
    """
    require_results([table], [roster, *folders])  # the new table may take the place of that of --again
    require_results([junit, gradescope], [roster, again, *folders])
    if name if challenge else start or build:
        raise UsageError("--run and --build go with --challenge, and --lab goes without it")
    if challenge and (rubric or jobs):
        raise UsageError("--rubric and --jobs are for labs", remedy="leave them out with --challenge")
    if challenge and (rubric_version or lab_version):
        raise UsageError("--rubric-version and --lab-version are for labs", remedy="leave them out with --challenge")
    _require_names(members, roster, trust_names=trust_names)
    if not roster if upload else column or trust_export:
        raise UsageError("--upload goes with --roster, and --column and --trust-export go with both")
    _require_scale(out_of, upload)
    wrapper = wrapper_words(wrap) if challenge else split_words(wrap, "--wrap")
    command, builder = split_words(start, "--run"), split_words(build, "--build")
    earlier = results.EarlierTable(read_text(again), str(again)) if again else None
    listed = parse_roster(_roster_text(roster), str(roster)) if roster else None
    hand_ins = _hand_ins(folders, alone=bool(members or gradescope), roster=listed)
    if challenge:
        lab = lab_of(CHALLENGES[challenge])
    elif name:
        lab = checked_lab(name)
        require_outside(lab, folders)
    else:
        submissions = [submission_of(hand_in, None) for hand_in in hand_ins]
        lab = _common_lab(submissions, is_for_platform=bool(upload or gradescope))
    _require_whole(lab)
    if not challenge:
        require_results([table, junit, gradescope], [lab.folder])
    terms = named_terms(lab, rubric, rubric_version, lab_version, LABS_OWN)
    rows = rows_of(lab, hand_ins, listed, members, trusts_names=trust_names)
    if listed:
        require_matches(rows, listed, trusts_export=trust_export or not upload)
    way_back = _prepare_upload(upload, lab, listed, column, out_of) if upload and listed else None

    isolation = isolation_for(wrapper, unconfined, [*folders, lab.folder, roster, again, table, upload])
    judging: AbstractContextManager[Judge]
    if challenge:
        judging = nullcontext(ChallengeJudge(CHALLENGES[challenge], key, command, isolation, builder))
    else:
        compare(lab, rows, listed)
        _warn_of_rubric(lab, terms)
        _warn_of_names(lab, rows, listed, members)
        judging = lab_judge(lab, key, isolation, terms, jobs, len(hand_ins))
    with judging as judge:
        grades = []
        for row, grade in zip(rows, grade_class(lab, rows, judge, has_roster=bool(listed)), strict=True):
            if way_back and way_back.is_excused(row) and not row.hand_in:
                click.echo(f"{grade.student}: excused from lab {lab.name}")
            elif not row.is_teammate:
                _show(_with_changes(grade, earlier), is_alone=len(rows) == 1 and not listed)
            grades.append(grade)
    _write_results([_with_changes(grade, earlier) for grade in grades], table, junit, gradescope)
    if earlier and not any(map(earlier.changes, grades)):
        click.echo(f"No points have changed since {again}.")
    if way_back:
        click.echo("\n".join(["", *way_back.write(rows, grades)]))
    return max(map(exit_status.of_grade, grades))


def _require_whole(lab: Lab) -> None:
    if lab.scenarios and lab.scenarios.hidden_points:
        remedy = "grade with the teacher's folder of the lab, and not with the package for students"
        raise UsageError("lacks its hidden trials", place=f"lab {lab.name}", remedy=remedy)


def _require_scale(out_of: float | None, upload: Path | None) -> None:
    if out_of is None:
        return
    if not upload:
        raise UsageError("--out-of goes with --upload")
    if not 0 < out_of < 1e9:
        raise UsageError(f"{out_of:g} is no highest mark", place="--out-of", remedy="give a number such as 20")


def _prepare_upload(folder: Path, lab: Lab, roster: Roster, column: str, out_of: float | None) -> Upload:
    upload = Upload(folder, lab, roster, column, out_of)
    # A class takes long to grade, so the teacher gets the chance to stop now.
    for warning in upload.warnings:
        click.echo(warning, err=True)
    return upload


def _require_names(members: Sequence[str], roster: Path | None, *, trust_names: bool) -> None:
    if any(not member or member != one_line(member, 200) for member in members):
        raise UsageError("not a name", place="--student", remedy="one line of at most 200 characters")
    if trust_names and not roster:
        raise UsageError("--trust-names goes with --roster")


def _warn_of_rubric(lab: Lab, terms: Terms) -> None:
    """Warns if the rubric cannot limit any mark, since a teacher's `own` checks do not say what they judge."""
    if (terms.rubric or lab.rubric) != SAFETY or not lab.scenarios or lab.folder.parent == COURSE:
        return
    if not public_safety_rules(lab) and not has_hidden_safety(lab):
        remedy = "To make a check one of safety, write its points as {points: 20, safety: true}."
        click.echo(f"No check of lab {lab.name} is one of safety, so the points add up. {remedy}", err=True)


def _warn_of_names(lab: Lab, rows: Sequence[Row], roster: Roster | None, members: Sequence[str]) -> None:
    if not roster and not members:
        click.echo(f"Without --roster or --student, each hand-in is graded as the student in its {IDENTITY}.", err=True)
    elif roster and (lab.parameters or lab.questions) and (others := renamed(rows)):
        names = first_few([row.label(roster) for row in others], 5, " and ")
        click.echo(
            f"These folders do not state their student's login, and have to fit its parameters: {names}. "
            "With --trust-names, each keeps the parameters with which it was started.",
            err=True,
        )


def _with_changes(grade: grading.Grade, earlier: results.EarlierTable | None) -> grading.Grade:
    return replace(grade, notes=[*grade.notes, *earlier.changes(grade)]) if earlier else grade


def _show(grade: grading.Grade, *, is_alone: bool) -> None:
    """Prints a grade. That of a hand-in that is graded alone can be sent to its student, so copies are kept apart."""
    if is_alone:
        click.echo(explain.grade_text(grade, None))
        click.echo(
            "".join(f"For the teacher: {remark}.\n" for remark in explain.for_teacher(grade)), err=True, nl=False
        )
    else:
        headline = f"{grade.folder}: {explain.headline(grade)}".removeprefix(": ")
        click.echo("; ".join([headline, *explain.by_rubric(grade), *explain.for_teacher(grade), *grade.notes]))


def _write_results(
    grades: Sequence[grading.Grade], table: Path | None, junit: Path | None, gradescope: Path | None
) -> None:
    if table:
        replace_file(table, results.table(grades).encode())
    if junit:
        replace_file(junit, results.junit(grades).encode())
    if gradescope and grades[0].postponed:
        gradescope.unlink(missing_ok=True)  # the file has to have a score, and an earlier one must not stand for it
        click.echo(f"{gradescope} is not written, since there is no grade", err=True)
    elif gradescope:
        replace_file(gradescope, results.gradescope(grades[0]).encode())


def _roster_text(file: Path) -> str:
    with file.open("rb") as stream:
        data = stream.read(_ROSTER_BYTES + 1)
    if len(data) > _ROSTER_BYTES:
        raise UsageError(f"larger than {_ROSTER_BYTES >> 20} MiB", place=str(file), remedy="keep the names alone")
    if data.startswith(_WORKBOOKS):
        raise UsageError("is a workbook", place=str(file), remedy="open it in your spreadsheet, and save it as CSV")
    return encoding.decode(data, str(file))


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


def _common_lab(submissions: Sequence[Submission], *, is_for_platform: bool) -> Lab:
    """Returns the shipped lab that all hand-ins name. A hand-in must not bring the lab that it is graded by.

    A platform shows a mark without the lab's name, so a single hand-in could name an easier lab unnoticed."""
    stated = [submission.lab for submission in submissions if submission.lab]
    if is_for_platform and len(stated) == 1:
        raise UsageError("one hand-in alone must not choose the lab for a platform's mark", remedy="give --lab")
    names = set(stated)
    if len(names) != 1 or not names <= {folder.name for folder in shipped_folders()}:
        problem = submissions[0].error if len(submissions) == 1 else ""
        raise UsageError(problem or "the folders do not name one shipped lab", remedy="give --lab")
    return shipped_lab(names.pop())
