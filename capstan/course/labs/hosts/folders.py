"""Reads a student's folder for a cluster: which part it replaces, and whether it can start."""

import zlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from capstan.course.labs.definition import Lab, find_lab
from capstan.course.labs.handins.exports import HandIn
from capstan.course.labs.handins.tree import File, Name
from capstan.course.labs.ours import with_ours
from capstan.course.labs.process.modules import Modules
from capstan.course.labs.process.stopwatch import Stopwatch
from capstan.course.labs.process.worker import describe
from capstan.course.labs.submission import IDENTITY, Submission, read_submission, submission_of
from cluster.base.errors import UsageError
from cluster.base.files.inputs import NO_FILES, Files, place_of
from cluster.base.program import program
from cluster.config.spec import LAB, labs_in

_PART_BY_TRIAL = {
    **dict.fromkeys(("log-run", "snapshot-run", "member-run"), "store"),
    "daemonset": "daemonset-controller",
    "scheduler": "scheduler",
    "lost-nodes": "node-lifecycle-controller",
    "proxy": "proxy",
}
"""A lab is known by its trials, so that a teacher's copy of it runs too."""
_ENTRY_POINTS = {
    "daemonset-controller": ("daemonset.reconcile",),
    "scheduler": ("scheduler.Scheduler",),
    "node-lifecycle-controller": ("lifecycle.reconcile", "lease.Candidate"),
    "proxy": ("proxy.ServiceTable", "proxy.EndpointBalancer"),
}
_NOT_RUN = {
    "wal.py": "the store keeps its own files",
    "replica.py": "the store is the consistent one",
    "kv.py": "the store has its own state machine",
}


@dataclass(frozen=True, slots=True)
class Code:
    """A student's solution as plain data, as it was when its folder was read."""

    folder: str
    student: str
    lab: str
    part: str
    files: Mapping[str, str]
    imports: tuple[str, ...]
    parameters: Mapping[str, Any]

    @property
    def title(self) -> str:
        """Says whose code it is. The checksum changes with each edit."""
        checksum = zlib.crc32(repr(sorted(self.files.items())).encode())
        return f"{self.student}'s lab {self.lab} ({checksum:08x})"

    @property
    def entry_points(self) -> tuple[str, ...]:
        return _ENTRY_POINTS.get(self.part) or (f"{self.parameters.get('module', 'raft')}.Node",)


def _submission_in(folder: str, kept: Files) -> Submission:
    place = Path(place_of(folder))
    own = {Path(name).name: data for name, data in kept.items() if Path(name).parent == place}
    if IDENTITY in own:
        files: dict[Name, File] = {(name,): File(len(data), partial(bytes, data)) for name, data in sorted(own.items())}
        return submission_of(HandIn(folder, place.name, files=files), None)
    if Path(folder).is_file():
        raise UsageError("a cluster runs only a folder", place=folder, remedy="unpack it, or name its folder")
    if not Path(folder).is_dir():
        raise UsageError("no such folder", place=folder, remedy=f"name one that `{program()} lab start` has made")
    return read_submission(Path(folder))


def read_code(folder: str, kept: Files = NO_FILES) -> Code:
    """Reads a folder that `lab start` has made. Raises UsageError unless its lab has a part in a cluster."""
    submission = _submission_in(folder, kept)
    if submission.error:
        raise UsageError(submission.error, place=folder)
    for file, why in submission.unreadable.items():
        if file.endswith(".py") or file == IDENTITY:
            raise UsageError(why, place=folder)
    if not submission.lab:
        remedy = f"name a folder that `{program()} lab start` has made"
        raise UsageError(f"it has no {IDENTITY} that names its lab", place=folder, remedy=remedy)
    lab, student = find_lab(submission.lab_address()), submission.student
    files = {name: text for name, text in submission.files.items() if name.endswith(".py")}
    parameters = submission.parameters(lab, student)
    files = with_ours(lab, files, parameters)
    return Code(folder, student, lab.name, _part_of(lab, folder), files, tuple(lab.imports), parameters)


def _part_of(lab: Lab, folder: str) -> str:
    if lab.scenarios:
        remedy = f"its trials are scenarios in the folder, so play one with `{program()} ui FILE`"
        raise UsageError(f"lab {lab.name} has no part in a cluster", place=folder, remedy=remedy)
    for trial, part in _PART_BY_TRIAL.items():
        if trial in lab.trials:
            return part
    if "election-cases" in lab.trials and "log-cases" not in lab.trials:
        problem = f"the Raft of lab {lab.name} elects a leader but has no log, so it cannot store an object"
        raise UsageError(problem, place=folder, remedy="go on to lab 3")
    remedy = "labs 3 to 5, 7 to 10, 13 and 14 have one"
    raise UsageError(f"lab {lab.name} has no part in a cluster", place=folder, remedy=remedy)


def replacements(folders: Iterable[str | Path]) -> dict[str, str]:
    """Returns the entries of `ClusterSpec.replace` that run these folders. Raises UsageError."""
    found: dict[str, str] = {}
    for folder in (str(Path(each).resolve()) for each in folders):
        part = read_code(folder).part
        if part in found:
            problem = f"it would replace the {part}, and so would {found[part].removeprefix(LAB)}"
            raise UsageError(problem, place=folder, remedy="name one folder for each part")
        found[part] = LAB + folder
    return found


def check(replace: Mapping[str, str]) -> list[str]:
    """Imports the solutions that `replace` names, and returns sentences that say what runs and what does not.

    Raises UsageError for one that cannot start."""
    lines = []
    for part, folder in labs_in(replace).items():
        if not Path(folder).is_dir():
            remedy = "name the new place with `lab up`, or run our code with `up --replace none`"
            raise UsageError(f"the folder of the {part} is not there", place=folder, remedy=remedy)
        code = read_code(folder)
        if code.part != part:
            raise UsageError(f"lab {code.lab} replaces the {code.part}, not the {part}", place=folder)
        _check_imports(code)
        lines.append(f"{part} is {code.title} in {folder}")
        lines += [f"  {file} is not run: {why}" for file, why in _NOT_RUN.items() if file in code.files]
        if part == "store":
            lines.append("  the store has four members that stay the same, and its log is never compacted")
    return lines


def _check_imports(code: Code) -> None:
    modules, remedy = Modules(code.files, code.imports), f"mend it until `{program()} lab check` can run it"
    for name, _, attribute in (each.partition(".") for each in code.entry_points):
        try:
            with Stopwatch():
                module = modules.load(name)
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            raise UsageError(describe(error), place=code.folder, remedy=remedy) from None
        if not callable(getattr(module, attribute, None)):
            raise UsageError(f"{name}.py has no `{attribute}`", place=code.folder, remedy=remedy)
