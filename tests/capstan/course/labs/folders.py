"""Helpers that write and edit students' folders."""

import io
import re
import zipfile
from pathlib import Path

from capstan.course.labs.definition import edited, shipped_lab


def solve(folder, number, student, wrong=""):
    lab = shipped_lab(number)
    files = lab.files("reference", lab.parameters_of(student))
    for name, text in edited(files, lab.wrong[wrong].replace if wrong else {}, "test").items():
        Path(folder, name).write_text(text)


def change(file, old, new):
    assert old in Path(file).read_text()
    Path(file).write_text(Path(file).read_text().replace(old, new))


def drop_search(folder):
    """Takes the search from a copy of lab 6, since it would cost each of a test's grades a second."""
    change(f"{folder}/lab.yaml", "search: cache\n", "")
    wrong = Path(folder, "wrong.yaml")
    entries = re.split(r"(?m)^(?=\S)", wrong.read_text())
    wrong.write_text("".join(entry for entry in entries if "search: true" not in entry))


def zipped(files, method=zipfile.ZIP_DEFLATED):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", method) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def write(files):
    for name, content in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content if isinstance(content, bytes) else content.encode())
