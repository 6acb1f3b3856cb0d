"""Decides under which student's name each hand-in of a class is graded, and gathers their grades."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from capstan.course.labs.definition import Lab
from capstan.course.labs.grading import Grade, ungraded
from capstan.course.labs.handins.copies import remarks_on_copies
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.matching import Match, match
from capstan.course.labs.handins.roster import Roster, Student
from capstan.course.labs.process.client import one_line
from capstan.course.labs.submission import Submission, submission_of
from cluster.base.errors import UsageError

Judge = Callable[[HandIn, Submission, str], Callable[[], Grade]]
"""May begin to grade a hand-in under a student's name. It returns a function that waits for the grade."""


@dataclass(slots=True)
class Row:
    """A row of the table of grades. The parameters are drawn from `student`."""

    hand_in: HandIn | None
    submission: Submission | None
    student: str
    match: Match = Match()
    notes: list[str] = field(default_factory=list)
    copies: list[str] = field(default_factory=list)
    is_teammate: bool = False
    """Whether it is a further member of the team in the row before it, whose hand-in and grade it shares."""

    @property
    def listed(self) -> Student | None:
        return self.match.student

    def label(self, roster: Roster | None) -> str:
        """Returns the name under which a teacher knows the student or the hand-in."""
        if roster and self.listed:
            return one_line(roster.label_of(self.listed), 80)
        return one_line(self.hand_in.name if self.hand_in else self.student, 80)


def rows_of(
    lab: Lab,
    hand_ins: Sequence[HandIn],
    roster: Roster | None,
    members: Sequence[str] = (),
    *,
    trusts_names: bool = False,
) -> list[Row]:
    """Returns a row for each hand-in or each member of its team, and then one for each student without a hand-in.

    The roster names the authors, or `members` does for a single hand-in. Without both, or with `trusts_names`,
    each hand-in is graded under the name that it states."""
    rows = []
    for hand_in in hand_ins:
        submission = submission_of(hand_in, lab)
        row = Row(hand_in, submission, submission.student, notes=["handed in late"] * hand_in.late)
        if members:
            # The order in which a platform lists a team may depend on the member that has handed in.
            row.submission, row.student = submission.assigned(min(members), members)
        elif roster:
            _enter(row, hand_in, submission, roster, trusts_names=trusts_names)
        rows += [row, *_teammates(row)]
    names = Counter(row.student for row in rows if not row.is_teammate)
    students = Counter(row.listed for row in rows)
    for row in rows:
        if names[row.student] > 1:
            row.notes.append(f"{names[row.student]} folders name the student {row.student}")
        elif row.listed and students[row.listed] > 1:
            row.notes.append(f"{students[row.listed]} hand-ins are those of {row.listed.name}")
    absent = [each for each in roster.students if each not in students] if roster else []
    return [*rows, *(Row(None, None, each.login, Match(each)) for each in absent)]


def _enter(row: Row, hand_in: HandIn, submission: Submission, roster: Roster, *, trusts_names: bool) -> None:
    """Gives the row its student of the roster, and the name under which it is graded."""
    row.match = match(hand_in, "" if submission.anonymous else submission.student, roster)
    if row.listed is None:
        row.notes.append("the roster has no such student")
        return
    login, team = one_line(row.listed.login), row.match.team
    if not trusts_names:
        spellings = [name for member in team or [row.listed] for name in member.spellings()]
        row.submission, row.student = submission.assigned(login, spellings)
    elif submission.anonymous:
        row.student, row.submission = login, replace(submission, student=login)
    elif row.match.other:
        row.student = login
    elif not team and not roster.all_named(submission.student):
        row.notes.append(f"the folder was started for {row.student}, a name that the roster does not have")
    if team:
        row.notes.append(f"it counts for {' and '.join(map(roster.label_of, team))}")


def renamed(rows: Sequence[Row]) -> list[Row]:
    """Returns the rows that are graded under the roster's name, and would not be if the folders were trusted."""
    found = []
    for row in rows:
        if not row.submission or not row.submission.owner or row.is_teammate or row.match.other:
            continue
        if row.submission.files and (row.submission.anonymous or row.submission.student != row.student):
            found.append(row)
    return found


def _teammates(row: Row) -> Iterator[Row]:
    for member in row.match.team[1:]:
        yield replace(row, match=Match(member, team=row.match.team), notes=list(row.notes), is_teammate=True)


def require_matches(rows: Sequence[Row], roster: Roster, *, trusts_export: bool) -> None:
    """Raises UsageError if a mark could go to the wrong student."""
    places = [(one_line(row.hand_in.place, 300), row.match) for row in rows if row.hand_in]
    if doubts := [f"\n  {place}: {found.doubt}" for place, found in places if found.doubt]:
        remedy = "\nCorrect the roster. If its numbers are your own, give their column another title than `id`."
        if roster.platform:
            remedy = f"\nExport the roster again from {roster.platform}, for the whole class and this assignment."
        raise UsageError(f"nothing is graded, since hand-ins contradict it:{''.join(doubts)}{remedy}", place="--roster")
    others = [f"\n  {place}: {found.other}" for place, found in places if found.other]
    if others and not trusts_export:
        remedy = "\nWith --trust-export each counts for the student that handed it in."
        raise UsageError(f"nothing is graded, since logins contradict it:{''.join(others)}{remedy}", place="--roster")


def compare(lab: Lab, rows: Sequence[Row], roster: Roster | None) -> None:
    """Gives the rows their remarks on copies."""
    handed_in = [(row, row.submission) for row in rows if row.submission and not row.is_teammate]
    authors = [row.label(roster) for row, _ in handed_in]
    remarks = remarks_on_copies(lab, authors, [submission for _, submission in handed_in])
    for (row, _), own in zip(handed_in, remarks, strict=True):
        row.copies = list(map(one_line, own))


def grade_class(lab: Lab, rows: Sequence[Row], judge: Judge, *, has_roster: bool) -> Iterator[Grade]:
    """Yields the grade of each row, in their order."""
    waits = iter([_begin(lab, row, judge) for row in rows if not row.is_teammate])
    for row in rows:
        if not row.is_teammate:
            judged = replace(_judged(lab, row, next(waits)), copies=row.copies)
        grade = replace(judged, notes=[*judged.notes, *map(one_line, row.notes)])
        if has_roster:
            grade.listed = (one_line(row.listed.name), one_line(row.listed.id)) if row.listed else ("", "")
        yield grade


def _begin(lab: Lab, row: Row, judge: Judge) -> Callable[[], Grade]:
    name = one_line(row.student)
    if row.hand_in is None or row.submission is None:
        return lambda: ungraded(lab, name, "handed in nothing")
    return judge(row.hand_in, row.submission, name)


def _judged(lab: Lab, row: Row, wait: Callable[[], Grade]) -> Grade:
    """Returns the grade of one row. A failure of the grader leaves it without points, and the class goes on."""
    try:
        return wait()
    except UsageError:  # the teacher's command is wrong, and would be so for every hand-in
        raise
    except Exception as error:
        grade = ungraded(lab, one_line(row.student), f"the grader has failed with {error!r}")
        grade.folder, grade.postponed = one_line(row.hand_in.place if row.hand_in else "", 4096), True
        return grade
