"""New folders: a student's copy of a lab, and a teacher's."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from string import Template

from cluster._base.documents.reader import read_text
from cluster._base.errors import UsageError
from cluster._base.formats import FIELD
from cluster._course.labs.definition import COURSE, Lab, shipped_lab
from cluster._course.labs.grading import QUESTION_POINTS, own_seed
from cluster._course.labs.submission import ANSWERS, FORMAT, IDENTITY
from cluster._course.labs.trials.registry import RULES


def start(
    lab: Lab,
    student: str,
    folder: Path,
    *,
    earlier: Mapping[str, str] | None = None,
    ours: Sequence[str] = (),
    _ours_before: Sequence[str] = (),
) -> list[str]:
    """Makes a folder with the text, the skeleton and the questions, and returns the names of the skeleton's files.

    The Python files among `earlier` are carried over. The files that `ours` names are those of our earlier solutions.
    `_ours_before` names the files among `earlier` that began so.
    """
    parameters = lab.parameters_of(student)
    skeleton = lab.files("skeleton", parameters)
    carried = {name: text for name, text in (earlier or {}).items() if name.endswith(".py")}
    carried |= {name: _our_file(lab, name, student) for name in ours}
    # A lab's own skeleton shows what is new in the interface, so it stays beside the file that replaces it.
    displaced = {f"{name}.skeleton": skeleton[name] for name in carried if (lab.folder / "skeleton" / name).is_file()}
    address, author = (json.dumps(text, ensure_ascii=False) for text in (_address(lab, folder), student))
    noted = [name for name in dict.fromkeys((*_ours_before, *ours)) if name in carried]
    identity = f"{FIELD}: {FORMAT}\nlab: {address}\nstudent: {author}\n"
    questions = "".join(f"\n# {text}\n{name}:\n" for name, text in lab.questions.items())
    files = {
        **skeleton,
        **carried,
        **displaced,
        "README.md": _text(lab, student),
        IDENTITY: identity + f"ours: {json.dumps(noted)}\n" * bool(noted),
        ANSWERS: f"# Predict the run of seed {own_seed(student)}. `lab check` corrects you.\n{questions}",
    }
    with _new_folder(folder) as draft:
        for name, text in files.items():
            (draft / name).write_text(text, encoding="utf-8")
    return list(skeleton)


def _address(lab: Lab, folder: Path) -> str:
    """Returns a shipped lab's name, or the way to a teacher's lab from the student's folder."""
    return lab.name if lab.folder.parent == COURSE else os.path.relpath(lab.folder, folder.resolve())


def _our_file(lab: Lab, name: str, student: str) -> str:
    if name not in lab.builds_on:
        remedy = f"it builds on {' and '.join(lab.builds_on)}" if lab.builds_on else "it builds on no earlier lab"
        raise UsageError(f"lab {lab.name} takes no {name} from an earlier lab", place="--ours", remedy=remedy)
    source = shipped_lab(lab.builds_on[name])
    return source.files("reference", source.parameters_of(student))[name]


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
