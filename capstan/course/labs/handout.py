"""New folders: a student's copy of a lab, and a teacher's."""

import json
import os
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from string import Template

from capstan.course.labs.definition import COURSE, OTHER_RULES, Lab
from capstan.course.labs.grading import QUESTION_POINTS, own_seed
from capstan.course.labs.ours import first_text
from capstan.course.labs.rubrics import SAFETY, SAFETY_RULES, UNSAFE_WAYS, Terms, most_if_unsafe
from capstan.course.labs.scenarios import preparing
from capstan.course.labs.scenarios.safety import has_hidden_safety, public_safety_rules
from capstan.course.labs.submission import ANSWERS, FORMAT, IDENTITY, Submission, read_submission
from capstan.course.labs.trials.registry import RULES
from capstan.history.secrets.values import PRIVATE, Secrets
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.formats import FIELD
from cluster.base.files.overwriting import require_new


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
    `_ours_before` names the files among `earlier` that began so. Both kinds can be added to a folder that was started
    without them.
    """
    earlier = earlier or {}
    noted = [name for name in _ours_before if name in earlier]
    if (earlier or ours) and (started := started_in(folder, lab)) and started.student == student:
        plain = _files(lab, started.terms, student, folder, {}, (), started.ours)
        _add(folder, _files(lab, started.terms, student, folder, earlier, ours, [*started.ours, *noted]), plain)
    else:
        terms = Terms(lab.rubric, lab_version=lab.version)
        write_folder(_files(lab, terms, student, folder, earlier, ours, noted), folder)
    return lab.written(lab.parameters_of(student))


def started_in(folder: Path, lab: Lab) -> Submission | None:
    """Returns what a folder holds if this lab was started in it."""
    if not (folder / IDENTITY).is_file():
        return None
    found = read_submission(folder)
    return found if found.lab == _address(lab, folder) else None


def _add(folder: Path, wanted: Mapping[str, str], plain: Mapping[str, str]) -> None:
    """Writes the files that differ from those of a `plain` start. Raises UsageError if that would replace any work."""
    changes = {name: text for name, text in wanted.items() if text != plain.get(name)}
    for name, text in changes.items():
        file = folder / name
        if not os.path.lexists(file):
            continue
        if not file.is_file() or file.read_text("utf-8", "replace") not in (plain.get(name), text):
            problem = "exists already with changes, and is left as it is"
            raise UsageError(problem, place=str(file), remedy="name a new folder")
    # A file that was written in half would count as the student's work at the next try.
    with tempfile.TemporaryDirectory(dir=folder, prefix=".") as scratch:
        for name, text in changes.items():
            Path(scratch, name).write_text(text, encoding="utf-8")
        for name in changes:
            Path(scratch, name).replace(folder / name)


def _files(
    lab: Lab,
    terms: Terms,
    student: str,
    folder: Path,
    earlier: Mapping[str, str],
    ours: Sequence[str],
    ours_before: Sequence[str],
) -> dict[str, str]:
    parameters = lab.parameters_of(student)
    skeleton = lab.files("skeleton", parameters)
    carried = {name: text for name, text in earlier.items() if name.endswith(".py")}
    carried |= {name: first_text(lab, name, parameters) for name in ours}
    # A lab's own skeleton shows what is new in the interface, so it stays beside the file that replaces it.
    displaced = {f"{name}.skeleton": skeleton[name] for name in carried if (lab.folder / "skeleton" / name).is_file()}
    address, author = (json.dumps(text, ensure_ascii=False) for text in (_address(lab, folder), student))
    noted = list(dict.fromkeys((*ours_before, *ours)))
    identity = f"{FIELD}: {FORMAT}\nlab: {address}\nstudent: {author}\n"
    if terms.lab_version not in (None, 1):
        identity += f"lab_version: {terms.lab_version}\n"
    if terms.rubric:
        identity += f"rubric: {terms.rubric}\n"
    if terms.rubric == SAFETY and terms.rubric_version > 1:
        identity += f"rubric_version: {terms.rubric_version}\n"
    questions = "".join(f"\n# {text}\n{name}:\n" for name, text in lab.questions.items())
    answers = f"# Predict the run of seed {own_seed(student)}. `lab check` corrects you.\n{questions}"
    return {
        **preparing.public_documents(lab, parameters),
        **skeleton,
        **carried,
        **displaced,
        "README.md": _text(lab, student),
        IDENTITY: identity + f"ours: {json.dumps(noted)}\n" * bool(noted),
        **({ANSWERS: answers} if lab.questions or not lab.scenarios else {}),
    }


def _address(lab: Lab, folder: Path) -> str:
    """Returns a shipped lab's name, or the way to a teacher's lab from the student's folder."""
    return lab.name if lab.folder.parent == COURSE else os.path.relpath(lab.folder, folder.resolve())


def copy_lab(lab: Lab, folder: Path) -> None:
    if folder.resolve().is_relative_to(lab.folder):
        raise UsageError("lies in the lab that is copied", place=str(folder), remedy="name a folder outside of it")
    with new_folder(folder) as draft:
        shutil.copytree(lab.folder, draft, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))


def write_folder(files: Mapping[str, str], folder: Path) -> list[Path]:
    """Returns the files that only their owner can read, because they have a secret value."""
    manifests = (".yaml", ".yml", ".json")
    private = [name for name, text in files.items() if name.endswith(manifests) and Secrets.of_text(text)]
    with new_folder(folder) as draft:
        for name, text in files.items():
            (draft / name).parent.mkdir(parents=True, exist_ok=True)
            (draft / name).write_text(text, encoding="utf-8")
        for name in private:
            (draft / name).chmod(PRIVATE)
    return [folder / name for name in private]


@contextmanager
def new_folder(folder: Path) -> Iterator[Path]:
    require_new(folder)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        draft = Path(scratch, "draft")
        draft.mkdir()
        yield draft
        draft.rename(folder)


def _text(lab: Lab, student: str) -> str:
    lines = [Template(read_text(lab.folder / "README.md")).safe_substitute(lab.parameters_of(student))]
    lines += ["## Points", "", "| check | points | rule | source |", "| --- | --- | --- | --- |"]
    for name, rule, source in _rules(lab, student):
        check = lab.checks[name]
        share = f", in {check.share:.0%} of the seeds" if check.share else ""
        lines.append(f"| {name} | {check.points} | {rule}{share} | {source} |")
    if hidden := lab.hidden_points:
        lines.append(f"| hidden trials | {hidden} | Your solution passes trials that only your teacher has | |")
    if lab.questions or not lab.scenarios:
        points = QUESTION_POINTS * len(lab.questions)
        lines.append(f"| questions | {points} | Your predictions are right | {ANSWERS} |")
    lines += ["", f"There are no points until {lab.requires} holds in at least one seed.", *_on_safety(lab)]
    return "\n".join([*lines, ""])


def _rules(lab: Lab, student: str) -> Iterator[tuple[str, str, str]]:
    """Yields the name, the rule and its source for each check that the student may know."""
    if lab.scenarios is None:
        yield from ((name, *RULES[name]) for name in lab.checks)
        return
    for trial in lab.scenarios.public():
        each = preparing.prepared(lab, trial.name, lab.parameters_of(student))
        source = f"{trial.file}, also in a search" if trial.search else trial.file
        for name in each.rules:
            needed = "" if name in each.grounded else f". It counts only with {' and '.join(each.grounded)}"
            yield name, each.statement(name).replace("|", r"\|") + needed, source


def _unsafe_rules(lab: Lab) -> list[str]:
    if lab.scenarios is None:
        return [name for name in lab.checks if name in SAFETY_RULES]
    rules = public_safety_rules(lab)
    return [*rules, "the rules of safety in the hidden trials"] if has_hidden_safety(lab) else rules


def _on_safety(lab: Lab) -> list[str]:
    rules = _unsafe_rules(lab)
    if OTHER_RULES in lab.checks:
        rules.append("an earlier lab's rule against lost writes and wrong answers")
    if lab.rubric != SAFETY or not rules:
        return []
    most = sum(check.points for check in lab.checks.values()) + QUESTION_POINTS * len(lab.questions)
    most += lab.scenarios.hidden_points if lab.scenarios else 0
    lines = [f"A solution has at most {most_if_unsafe(most)} points if it breaks one of these: {', '.join(rules)}."]
    if lab.hidden_points and lab.scenarios:
        lines.append("`lab check` plays only the public trials, and leaves the same share of their points.")
    if ways := [f"- It {UNSAFE_WAYS[name]} ({name})." for name in lab.checks if name in UNSAFE_WAYS]:
        lines += ["The same limit applies in these cases:", "", *ways]
    return lines
