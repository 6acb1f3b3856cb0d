"""A student's folder as it is handed in, and its grade."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from cluster.errors import UsageError
from cluster.labs import grading
from cluster.labs.definition import Lab, parse_mapping, read_files
from cluster.labs.process.client import SolutionProcess, one_line
from cluster.labs.simulation import Solution

IDENTITY, ANSWERS = "student.yaml", "answers.yaml"


@dataclass(frozen=True, slots=True)
class Submission:
    """`lab`, `student`: as the folder says. `error`: why it cannot be read."""

    folder: Path
    files: dict[str, str]
    lab: str
    student: str
    error: str = ""

    def options(self, lab: Lab, student: str) -> list[str]:
        """Of `lab check`, for what the folder does not say."""
        other_lab = Path(self.lab).name != lab.name
        return ["--lab", lab.address] * other_lab + ["--student", student] * (student != self.student)


def read_submission(folder: Path) -> Submission:
    name = one_line(folder.resolve().name)
    try:
        files = read_files(folder)
        identity = parse_mapping(files.get(IDENTITY, ""), IDENTITY)
    except (UsageError, OSError) as error:
        return Submission(folder, {}, "", name, str(error))
    return Submission(folder, files, str(identity.get("lab") or ""), one_line(str(identity.get("student") or name)))


def grade_submission(
    lab: Lab, submission: Submission, student: str, seeds: Sequence[int], *, hidden: bool, wrap: Sequence[str] = ()
) -> grading.Grade:
    notes = []
    if student != submission.student and IDENTITY in submission.files:
        notes.append(f"the folder was started for {submission.student}, but has to fit the parameters of {student}")
    try:
        answers = parse_mapping(submission.files.get(ANSWERS, ""), ANSWERS)
    except UsageError as error:
        answers = {}
        notes.append(one_line(str(error)))
    if submission.error:
        grade = grading.ungraded(lab, student, submission.error)
    else:
        with SolutionProcess(grading.cpu_seconds(len(seeds)), wrap) as process:
            solution = Solution(lab, submission.files, lab.parameters_of(student), process, hidden)
            try:
                grade = grading.grade(solution, student, seeds, answers)
            except (LookupError, TypeError, ValueError, AttributeError, ArithmeticError, RecursionError) as error:
                # An answer that no trial foresaw must not end the grading of a class.
                grade = grading.ungraded(lab, student, f"answers what the lab cannot judge: {error!r}")
    grade.folder = one_line(str(submission.folder), 4096)
    grade.options = submission.options(lab, student)
    grade.notes += notes
    return grade
