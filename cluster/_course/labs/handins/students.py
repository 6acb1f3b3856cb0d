"""Decides under which student's name each hand-in of a class is graded, and grades them one after the other."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from cluster._base.errors import UsageError
from cluster._course.labs.definition import Lab
from cluster._course.labs.grading import Grade, ungraded
from cluster._course.labs.handins.exports import HandIn
from cluster._course.labs.handins.roster import Roster, Student
from cluster._course.labs.process.client import one_line
from cluster._course.labs.submission import submission_of


@dataclass(slots=True)
class _Row:
    """A row of the table of grades. Parameters and hidden seeds are drawn from `student`."""

    hand_in: HandIn | None
    student: str
    listed: Student | None = None
    notes: list[str] = field(default_factory=list)


def grade_class(
    lab: Lab, hand_ins: Sequence[HandIn], roster: Roster | None, student: str, judge: Callable[[HandIn, str], Grade]
) -> Iterator[Grade]:
    """Yields the grade that `judge` gives each hand-in, and then one for each listed student without a hand-in.

    `student`, unless it is "", overrides the name that a hand-in has.
    """
    rows = [_Row(hand_in, student) if student else _row(lab, hand_in, roster) for hand_in in hand_ins]
    names, students = Counter(row.student for row in rows), Counter(row.listed for row in rows)
    rows += [_Row(None, s.login, s) for s in roster.students if s not in students] if roster else []
    for row in rows:
        name = one_line(row.student)
        grade = _judged(lab, row.hand_in, name, judge) if row.hand_in else ungraded(lab, name, "handed in nothing")
        grade.notes += ["handed in late"] * bool(row.hand_in and row.hand_in.late) + list(map(one_line, row.notes))
        if row.hand_in and names[row.student] > 1:
            grade.notes.append(f"{names[row.student]} folders name the student {name}")
        elif row.listed and students[row.listed] > 1:
            grade.notes.append(one_line(f"{students[row.listed]} hand-ins are those of {row.listed.name}"))
        if roster:
            grade.listed = (one_line(row.listed.name), one_line(row.listed.id)) if row.listed else ("", "")
        yield grade


def _judged(lab: Lab, hand_in: HandIn, name: str, judge: Callable[[HandIn, str], Grade]) -> Grade:
    """Returns the grade of one hand-in. A failure of the grader leaves it without points, and the class goes on."""
    try:
        return judge(hand_in, name)
    except UsageError:  # the teacher's command is wrong, and would be so for every hand-in
        raise
    except Exception as error:
        grade = ungraded(lab, name, f"the grader has failed with {error!r}")
        grade.folder, grade.postponed = one_line(hand_in.place, 4096), True
        return grade


def _row(lab: Lab, hand_in: HandIn, roster: Roster | None) -> _Row:
    submission = submission_of(hand_in, lab)
    row = _Row(hand_in, submission.student)
    if roster is None:
        return row
    # The export names the author. student.yaml is the student's own text, so it counts last.
    named = roster.named(submission.student)
    row.listed = roster.with_id(hand_in.id) or roster.named(hand_in.name) or (None if hand_in.id else named)
    if row.listed is None:
        row.notes.append("the roster has no such student")
    elif submission.anonymous:
        row.student, row.hand_in = row.listed.login, replace(hand_in, name=row.listed.login)
    elif named not in (None, row.listed):
        row.student = row.listed.login
    elif named is None:
        row.notes.append(f"the folder was started for {row.student}, a name that the roster does not have")
    return row
