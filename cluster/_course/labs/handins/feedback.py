"""Packs one file of feedback for each hand-in, under the names by which Canvas and Moodle find its student."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterable

from cluster._course.labs.archives import tarred, zipped
from cluster._course.labs.explain import grade_text
from cluster._course.labs.grading import Grade
from cluster._course.labs.handins import tree
from cluster._course.labs.handins.exports import HandIn

FILE = "feedback.txt"
_TEXT_SUFFIXES = (".py", ".yaml", ".md", ".txt")


def feedback_zip(graded: Iterable[tuple[HandIn, Grade]]) -> bytes:
    files: dict[str, bytes] = {}
    for hand_in, grade in graded:
        name, data = _entry(hand_in, grade.student, f"{grade_text(grade, None)}\n".encode())
        numbered = (f"{number}-{name}" for number in itertools.count(2))
        files[next(each for each in itertools.chain([name], numbered) if each not in files)] = data
    return zipped(files)


def _entry(hand_in: HandIn, student: str, text: bytes) -> tuple[str, bytes]:
    if hand_in.platform == "Moodle":
        # Releases before 4.1 need the last underscore, and later ones accept it.
        return f"{_plain(hand_in.name)}_{hand_in.id}_assignsubmission_file_/{FILE}", text
    if hand_in.platform != "Canvas" or not hand_in.uploads:
        return f"{_plain(student)}.txt", text
    # Canvas takes a file only in the place of an upload, and shows it under that upload's name. So it gets that type.
    upload = min(
        hand_in.uploads, key=lambda name: (not name.lower().endswith(_TEXT_SUFFIXES), not tree.is_archive(name))
    )
    if tree.is_zip(upload):
        return upload, zipped({FILE: text})
    if tree.is_archive(upload):
        return upload, tarred({FILE: text}, is_compressed=not upload.lower().endswith(".tar"))
    return upload, text


def _plain(name: str) -> str:
    """Returns a name that is safe in any folder. Moodle divides a name at its underscores."""
    return re.sub(r"[^\w@.,' -]|_", " ", name)[:100].strip(" .-") or "student"
