"""Helpers that edit a student's folder."""

from pathlib import Path

from cluster._course.labs.definition import edited, shipped_lab


def solve(folder, number, student, wrong=""):
    lab = shipped_lab(number)
    files = lab.files("reference", lab.parameters_of(student))
    for name, text in edited(files, lab.wrong[wrong].replace if wrong else {}, "test").items():
        Path(folder, name).write_text(text)


def change(file, old, new):
    assert old in Path(file).read_text()
    Path(file).write_text(Path(file).read_text().replace(old, new))
