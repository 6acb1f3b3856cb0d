"""New folders: a student's copy of a lab, and a teacher's."""

from __future__ import annotations

import json
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from string import Template

from cluster.documents.reader import read_text
from cluster.errors import UsageError
from cluster.labs.definition import Lab
from cluster.labs.grading import QUESTION_POINTS, own_seed
from cluster.labs.submission import ANSWERS, IDENTITY
from cluster.labs.trials.registry import RULES


def start(lab: Lab, student: str, folder: Path) -> list[str]:
    """Text, skeleton and questions, and never the reference. Returns the names of the skeleton's files."""
    skeleton = lab.files("skeleton", lab.parameters_of(student))
    address, author = (json.dumps(text, ensure_ascii=False) for text in (lab.address, student))
    questions = "".join(f"\n# {text}\n{name}:\n" for name, text in lab.questions.items())
    files = {
        **skeleton,
        "README.md": _text(lab, student),
        IDENTITY: f"lab: {address}\nstudent: {author}\n",
        ANSWERS: f"# Predict the run of seed {own_seed(student)}. `lab check` corrects you.\n{questions}",
    }
    with _new_folder(folder) as draft:
        for name, text in files.items():
            (draft / name).write_text(text, encoding="utf-8")
    return list(skeleton)


def copy_lab(lab: Lab, folder: Path) -> None:
    if folder.resolve().is_relative_to(lab.folder):
        raise UsageError("lies in the lab that is copied", place=str(folder), remedy="name a folder outside of it")
    with _new_folder(folder) as draft:
        shutil.copytree(lab.folder, draft, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))


@contextmanager
def _new_folder(folder: Path) -> Iterator[Path]:
    if folder.exists():
        raise UsageError("exists already, and is left as it is", place=str(folder), remedy="name a new folder")
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        draft = Path(scratch, "draft")
        draft.mkdir()
        yield draft
        draft.rename(folder)


def _text(lab: Lab, student: str) -> str:
    lines = [Template(read_text(lab.folder / "README.md")).safe_substitute(lab.parameters_of(student))]
    lines += ["## Points", "", "| check | points | rule | source |", "| --- | --- | --- | --- |"]
    for name, check in lab.checks.items():
        rule, source = RULES[name]
        share = f", in {check.share:.0%} of the seeds" if check.share else ""
        lines.append(f"| {name} | {check.points} | {rule}{share} | {source} |")
    lines.append(f"| questions | {QUESTION_POINTS * len(lab.questions)} | Your predictions are right | {ANSWERS} |")
    return "\n".join([*lines, "", f"There are no points until {lab.requires} holds in at least one seed.", ""])
