"""Packs one file of feedback for each hand-in, under the names by which Canvas and Moodle find its student."""

import itertools
import re
from collections.abc import Iterable

from capstan.course.labs.archives import tarred, zipped
from capstan.course.labs.explain import grade_text
from capstan.course.labs.grading import Grade
from capstan.course.labs.handins import tree
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.pdf import text_pdf

FILE = "feedback.txt"
_TEXT_FILE = re.compile(
    r"[^.]*|.*\.(py|ya?ml|md|txt|c|cc|cpp|cs|h|go|rs|java|kt|js|ts|rb|sh|hs|exs?|clj)", re.IGNORECASE
)


def feedback_zip(graded: Iterable[tuple[HandIn, Grade]]) -> bytes:
    files: dict[str, bytes] = {}
    for hand_in, grade in graded:
        name, data = _entry(hand_in, grade.student, f"{grade_text(grade, None)}\n".encode())
        numbered = (f"{number}-{name}" for number in itertools.count(2))
        files[next(each for each in itertools.chain([name], numbered) if each not in files)] = data
    return zipped(files)


def is_deliverable(hand_in: HandIn) -> bool:
    """Returns False if the hand-in's platform cannot pass the feedback on to its student."""
    return hand_in.platform != "Canvas" or bool(_replaced_upload(hand_in))


def _replaced_upload(hand_in: HandIn) -> str:
    """Returns an upload whose type of file we can write, or "".

    Canvas takes a file only in the place of an upload, and shows it under that upload's name."""
    texts = filter(_TEXT_FILE.fullmatch, hand_in.uploads)
    archives = filter(tree.is_archive, hand_in.uploads)
    documents = filter(_is_pdf, hand_in.uploads)
    return next(itertools.chain(texts, archives, documents), "")


def _is_pdf(name: str) -> bool:
    return name.lower().endswith(".pdf")


def _entry(hand_in: HandIn, student: str, text: bytes) -> tuple[str, bytes]:
    if hand_in.platform == "Moodle":
        # Releases before 4.1 need the last underscore, and later ones accept it.
        return f"{_plain(hand_in.name)}_{hand_in.id}_assignsubmission_file_/{FILE}", text
    if not (upload := _replaced_upload(hand_in)):
        return f"{_plain(student)}.txt", text
    if _is_pdf(upload):
        return upload, text_pdf(text.decode())
    if tree.is_zip(upload):
        return upload, zipped({FILE: text})
    if tree.is_archive(upload):
        return upload, tarred({FILE: text}, is_compressed=not upload.lower().endswith(".tar"))
    return upload, text


def _plain(name: str) -> str:
    """Returns a name that is safe in any folder. Moodle divides a name at its underscores."""
    return re.sub(r"[^\w@.,' -]|_", " ", name)[:100].strip(" .-") or "student"
