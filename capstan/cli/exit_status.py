"""The exit statuses that several commands share."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from capstan.course.labs.grading import Grade

OF_OUTCOME = {"holds": 0, "violated": 1, "unknown": 2}
INTERRUPTED = 130


def of_grade(grade: Grade) -> int:
    """Returns 0 for all points, 1 for fewer, and 2 if the solution could not be graded."""
    return 2 if grade.error else int(grade.points < grade.most)
