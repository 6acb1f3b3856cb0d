"""Takes one hand-in from an export to the upload. No solution runs, and each has 84 of 100 points."""

import csv
import zipfile
from dataclasses import dataclass

from capstan.course.labs.definition import shipped_lab
from capstan.course.labs.grading import Grade, Score
from capstan.course.labs.handins.exports import hand_ins
from capstan.course.labs.handins.roster import parse_roster
from capstan.course.labs.handins.students import grade_class, require_matches, rows_of
from capstan.course.labs.handins.upload import Upload
from tests.capstan.course.labs.folders import write

LAB = shipped_lab("1")


@dataclass
class Uploaded:
    rows: list[list[str]]
    feedback: dict[str, bytes]
    text: str
    gradings: int


def uploaded(folder, table, file, column="", **options):
    write({folder / "in" / file: ""})
    roster, graded = parse_roster(table, ""), []

    def judge(hand_in, submission, student):
        graded.append(student)
        return lambda: Grade(LAB, student, "", [Score("all", 84, 100, "")])

    rows = rows_of(LAB, hand_ins([folder / "in"]), roster)
    require_matches(rows, roster, trusts_export=False)
    upload = Upload(folder / "out", LAB, roster, column, **options)
    lines = upload.write(rows, list(grade_class(LAB, rows, judge, has_roster=True)))
    with zipfile.ZipFile(folder / "out/feedback.zip") as archive:
        feedback = {name: archive.read(name) for name in archive.namelist()}
    _, *cells = csv.reader((folder / "out/gradebook.csv").read_text("utf-8").splitlines())
    return Uploaded(cells, feedback, "\n".join(lines), len(graded))
