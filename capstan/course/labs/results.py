"""Grades for other programs: Gradescope, Classroom 50, JUnit, CSV."""

import csv
import io
import json
from collections.abc import Mapping, Sequence
from datetime import datetime
from importlib import metadata
from xml.etree import ElementTree

from capstan.course.labs.explain import by_rubric, for_teacher, headline, remark, repeat_command, score_text
from capstan.course.labs.grading import Grade
from cluster.base.errors import UsageError
from cluster.base.files.spreadsheet import cell

CLASSROOM_VARIABLES = {
    "classroom": "CLASSROOM",
    "assignment": "ASSIGNMENT",
    "owner": "USERNAME",
    "submission": "SUBMISSION_TAG",
    "commit": "COMMIT_URL",
    "release": "RELEASE_URL",
}


def _versions(grade: Grade) -> dict[str, str]:
    try:
        product = metadata.version("capstan")
    except metadata.PackageNotFoundError:
        product = "not installed"
    return {"lab": grade.lab.name, "lab_version": str(grade.lab.version), "capstan_version": product}


def gradescope(grade: Grade) -> str:
    tests = [
        {
            "name": score.name,
            "number": str(number),
            "score": score.points,
            "max_score": score.most,
            "status": "passed" if score.passed else "failed",
            "output": score_text(grade, score),
            "output_format": "text",
            "visibility": "visible",
        }
        for number, score in enumerate(grade.scores, 1)
    ]
    again = [] if grade.error_seed is None else [f"again: {repeat_command(grade, None, grade.error_seed)}"]
    result = {
        "score": grade.points,
        "output": "\n".join([headline(grade), *by_rubric(grade), *grade.notes, *again]),
        "output_format": "text",
        "visibility": "visible",
        "stdout_visibility": "hidden",
        # A hidden test would make Gradescope withhold the total, and so tell a student that there is a remark.
        "extra_data": {**_versions(grade), "remarks": list(for_teacher(grade))},
        "tests": tests,
    }
    return json.dumps(result, indent=2) + "\n"


def classroom_identity(environment: Mapping[str, str]) -> dict[str, str]:
    if missing := [name for name in CLASSROOM_VARIABLES.values() if not environment.get(name)]:
        raise UsageError(f"{', '.join(missing)} not set", place="--classroom50", remedy="its runner sets them")
    identity = {key: environment[name] for key, name in CLASSROOM_VARIABLES.items()}
    review = environment.get("REVIEW_URL") or identity["commit"]
    return {**identity, "review": review, "assignment_type": environment.get("MODE") or "individual"}


def classroom50(grade: Grade, identity: Mapping[str, str], now: datetime) -> str:
    """`now`: in UTC."""
    tests = [
        {
            "test-name": s.name,
            "passed": s.passed,
            "score": s.points,
            "max-score": s.most,
            "output": score_text(grade, s),
        }
        for s in grade.scores
    ]
    result = {"schema": "classroom50/result/v1", **identity, "datetime": f"{now:%Y-%m-%dT%H:%M:%SZ}"}
    return json.dumps({**result, "score": grade.points, "max-score": grade.most, "tests": tests}, indent=2) + "\n"


def junit(grades: Sequence[Grade]) -> str:
    """A broken rule is a failure; what is unknown is an error."""
    root = ElementTree.Element("testsuites")
    for grade in grades:
        suite = ElementTree.SubElement(root, "testsuite", name=grade.student, tests=str(len(grade.scores)))
        properties = ElementTree.SubElement(suite, "properties")
        for name, value in {**_versions(grade), "points": "" if grade.postponed else str(grade.points)}.items():
            ElementTree.SubElement(properties, "property", name=name, value=value)
        for score in grade.scores:
            case = ElementTree.SubElement(suite, "testcase", classname=grade.lab.name, name=score.name)
            if not score.passed:
                tag = "error" if score.unknown else "failure"
                ElementTree.SubElement(case, tag, message=score.reason).text = score_text(grade, score)
        for tag in ("failure", "error"):
            suite.set(f"{tag}s", str(len(suite.findall(f"testcase/{tag}"))))
    ElementTree.indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + ElementTree.tostring(root, encoding="unicode") + "\n"


def table(grades: Sequence[Grade]) -> str:
    text, versions = io.StringIO(), _versions(grades[0])
    writer = csv.writer(text)
    checks, listed = [s.name for s in grades[0].scores], ["roster_name", "roster_id"] * bool(grades[0].listed)
    writer.writerow(["folder", "student", "points", "of", *checks, "remark", *versions, *listed])
    for grade in grades:
        points = [grade.points, grade.most, *(score.points for score in grade.scores)]
        shown = ["" if grade.postponed and place != 1 else number for place, number in enumerate(points)]
        rest = [cell(remark(grade)), *versions.values(), *map(cell, grade.listed or ())]
        writer.writerow([cell(grade.folder), cell(grade.student), *shown, *rest])
    return text.getvalue()


def earlier_points(text: str, place: str) -> dict[str, int]:
    """By the `cell` of the folder, from a `table`."""
    try:
        return {row["folder"]: int(row["points"]) for row in csv.DictReader(io.StringIO(text)) if row["points"] != ""}
    except KeyError, ValueError, TypeError, csv.Error:
        raise UsageError("not a table of grades", place=place, remedy="name a file that --csv wrote") from None


class EarlierTable:
    """A table of an earlier grading. A hand-in is found by its folder or, if that was renamed, by its student."""

    def __init__(self, text: str, place: str) -> None:
        self._by_folder = earlier_points(text, place)
        self._by_student: dict[str, list[int]] = {}
        for row in csv.DictReader(io.StringIO(text)):
            if row["points"] != "":
                self._by_student.setdefault(row.get("student", ""), []).append(int(row["points"]))

    def changes(self, grade: Grade) -> list[str]:
        """Returns the note on how a grade differs from the earlier one, if it does."""
        rows, folder = self._by_student.get(cell(grade.student), []), cell(grade.folder)
        before = self._by_folder[folder] if folder and folder in self._by_folder else rows[0] if rows else None
        if before is None:
            return ["not in the earlier table"]
        return [f"changed from {before} to {grade.points} points"] * (before != grade.points and not grade.postponed)
