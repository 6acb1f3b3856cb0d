"""Finds the files of a reference that a student gets: the public scenarios, and what these need without the solution.

Any other file stays with the teacher, so a hidden trial needs no marks, and neither does a module that only marked
lines import.
"""

import ast
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from pathlib import PurePosixPath
from typing import Any

from capstan.course.labs.mappings import parse_mapping
from capstan.course.labs.scenarios.fields import ScenarioTrials, Trial
from capstan.course.labs.scenarios.marks import abridged, marked_parts
from cluster.base.errors import UsageError
from cluster.base.user_modules import imports_in

Files = Mapping[str, str]


def skeleton_of(reference: Files, trials: ScenarioTrials) -> dict[str, str]:
    """Raises UsageError for wrong marks, and for a scenario that is missing."""
    short = {name: abridged(text, name) for name, text in reference.items()}
    public = [_text_of(trial, short)[0] for trial in trials.public()]
    return {name: short[name] for name in needed_by(public, short)}


def needed_by(names: Iterable[str], files: Files) -> list[str]:
    """Returns these files, and those that they name or import, however indirectly."""
    found = list(dict.fromkeys(names))
    for name in found:  # it grows meanwhile
        wanted = _imported(name, files[name]) if name.endswith(".py") else _named(name, files[name])
        found += [each for each in dict.fromkeys(wanted) if each in files and each not in found]
    return found


def entry_points(files: Files, trials: ScenarioTrials, among: Iterable[Trial]) -> list[tuple[str, str]]:
    """Returns the file and the function of each kind of hosts that is the student's."""
    found = []
    for trial in among:
        cluster = parse_mapping(_text_of(trial, files)[1], trial.file).get("cluster")
        added = cluster.get("add") if isinstance(cluster, dict) else None
        for kind, hosts in added.items() if isinstance(added, dict) else ():
            file, _, function = str(hosts.get("run") if isinstance(hosts, dict) else hosts).partition(":")
            if kind not in trials.given:
                found.append((PurePosixPath(file).name, function or "run"))
    return list(dict.fromkeys(found))


def runs_marked_lines(file: str, function: str, files: Files) -> bool:
    """Returns whether the function has marked lines, or uses a name of its file or a module that has some."""
    _imported(file, files[file])  # it refuses a file that is no Python
    statements, parts = ast.parse(files[file]).body, marked_parts(files[file], file)
    used = [each for each in statements if function in _defined_by(each)] or list(statements)
    for statement in used:  # it grows meanwhile
        lines = range(statement.lineno, (statement.end_lineno or statement.lineno) + 1)
        if any(part.start < lines.stop and lines.start < part.stop for part in parts):
            return True
        modules = [f"{module}.py" for module, _ in imports_in(statement) if f"{module}.py" in files]
        if any(marked_parts(files[name], name) for name in needed_by(modules, files)):
            return True
        names = {node.id for node in ast.walk(statement) if isinstance(node, ast.Name)} | {"*"}
        used += [each for each in statements if each not in used and not names.isdisjoint(_defined_by(each))]
    return False


def _defined_by(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return {statement.name}
    nodes = list(ast.walk(statement))
    imported = {(node.asname or node.name).partition(".")[0] for node in nodes if isinstance(node, ast.alias)}
    return imported | {node.id for node in nodes if isinstance(node, ast.Name)}


def _text_of(trial: Trial, files: Files) -> tuple[str, str]:
    if trial.file not in files:
        raise UsageError(f"there is no {trial.file}", place="lab.yaml", remedy="put it into the folder reference")
    return trial.file, files[trial.file]


@lru_cache(maxsize=256)
def _imported(name: str, text: str) -> list[str]:
    try:
        tree = ast.parse(text, name)
    except SyntaxError as error:
        remedy = "it has to be Python with its marked lines and without them, so mark only whole statements"
        raise UsageError(error.msg, place=f"{name}:{error.lineno}", remedy=remedy) from None
    return [f"{module}.py" for module, _ in imports_in(tree)]


@lru_cache(maxsize=256)
def _named(name: str, text: str) -> list[str]:
    """Only a scenario names files. A manifest may have several documents."""
    try:
        data = parse_mapping(text, name)
    except UsageError:  # the scenario's own reader says more
        return []
    return [PurePosixPath(word.partition(":")[0]).name for word in _texts_in(data) if "capstan" in data]


def _texts_in(data: Any) -> Iterator[str]:
    if isinstance(data, str):
        yield data
    elif isinstance(data, dict | list):
        for each in data.values() if isinstance(data, dict) else data:
            yield from _texts_in(each)
