"""The folder with what a teacher uploads after grading: the gradebook with the marks, and the students' feedback."""

from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from capstan.course.labs.definition import Lab
from capstan.course.labs.grading import Grade
from capstan.course.labs.handins import gradebook
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.feedback import feedback_zip, is_deliverable
from capstan.course.labs.handins.roster import Roster, Student
from capstan.course.labs.handins.students import Row
from capstan.course.labs.handout import new_folder
from capstan.course.labs.process.client import one_line
from cluster.base.errors import UsageError
from cluster.base.files.overwriting import require_new
from cluster.base.wording import counted

GRADEBOOK, FEEDBACK = "gradebook.csv", "feedback.zip"
_WAYS = {
    "Canvas": (" with Import in Canvas's gradebook", " with Re-Upload Submissions on the assignment's page"),
    "Moodle": (" with Moodle's Upload grading worksheet", " with Upload multiple feedback files in a zip"),
    "": ("", ""),
}
_UNDELIVERABLE = "send the feedback yourself, since no text file, archive or PDF was handed in"
_MOST_NAMED = 10


class Upload:
    """Making one raises UsageError if it could not be written, so that this is known before the grading."""

    def __init__(self, folder: Path, lab: Lab, roster: Roster, column: str, out_of: float | None = None) -> None:
        require_new(folder)
        if not folder.parent.is_dir():
            raise UsageError("its folder does not exist", place=str(folder))
        self._folder, self._roster = folder, roster
        self._column = gradebook.column_for(lab, roster, column, out_of)
        self.warnings = [f"Warning: {doubt}" for doubt in gradebook.doubts(roster, self._column)]

    def write(self, rows: Sequence[Row], grades: Sequence[Grade]) -> list[str]:
        """Makes the folder, and returns lines that say what it has and what it lacks."""
        counts = Counter(row.listed for row in rows)
        marks: dict[Student, Grade] = {}
        feedback: dict[str, tuple[HandIn, Grade]] = {}
        remarks: dict[str, list[str]] = {}
        for row, grade in zip(rows, grades, strict=True):
            label = row.label(self._roster)
            if row.listed and row.hand_in and counts[row.listed] == 1 and not grade.postponed:
                # Moodle gives the one file of a team to all of its members.
                feedback.setdefault(row.hand_in.place, (row.hand_in, grade))
                if not is_deliverable(row.hand_in):
                    remarks.setdefault(_UNDELIVERABLE, []).append(label)
            if why := self._why_no_mark(row, grade, counts[row.listed]):
                remarks.setdefault(f"no mark, since {why}", []).append(label)
            elif row.listed:
                marks[row.listed] = grade
                if gradebook.present_mark(self._roster.table, self._column, row.listed):
                    remarks.setdefault("the mark replaces an earlier one", []).append(label)
        with new_folder(self._folder) as draft:
            (draft / GRADEBOOK).write_bytes(gradebook.filled(self._roster.table, self._column, marks).encode())
            (draft / FEEDBACK).write_bytes(feedback_zip(feedback.values()))
        named = [f"{remark}: {_listed(names)}" for remark, names in remarks.items()]
        return [*self._contents(len(marks), grades[0].most), *named, *self.warnings]

    def is_excused(self, row: Row) -> bool:
        return row.listed is not None and gradebook.is_excused(self._roster.table, self._column, row.listed)

    def _why_no_mark(self, row: Row, grade: Grade, hand_ins: int) -> str:
        if row.listed is None:
            return "the roster has no such student"
        if self.is_excused(row):
            return "the gradebook excuses the student"
        if row.submission is None:
            return "nothing was handed in"
        if hand_ins > 1:
            return "there are several hand-ins"
        if grade.postponed:
            return "the grader has failed, and has to run again"
        # This may as well be the wrong export or the wrong lab, so a person decides whether it is worth a zero.
        if grade.lab.trials and row.submission.problem(grade.lab, grade.lab.parameters_of(row.student)):
            return "the hand-in does not have exactly one readable solution"
        return gradebook.why_closed(self._roster.table, row.listed)

    def _contents(self, marks: int, full_points: int) -> list[str]:
        column, (for_marks, for_feedback) = self._column, _WAYS[self._roster.platform]
        scale = column.most or full_points
        contents = f"{counted(marks, 'mark')} in the column {one_line(column.title)!r}, out of {scale:g}"
        advice = "read the warning below before you upload it" if self.warnings else "upload it"
        return [
            f"{self._folder / GRADEBOOK} has {contents}; {advice}{for_marks}",
            f"{self._folder / FEEDBACK} has a file for each graded hand-in; upload it{for_feedback}",
        ]


def _listed(names: Sequence[str]) -> str:
    distinct = list(dict.fromkeys(names))
    more = f"; and {len(distinct) - _MOST_NAMED} more" if len(distinct) > _MOST_NAMED else ""
    return "; ".join(distinct[:_MOST_NAMED]) + more
