"""Tells whether two commands ask for the same sweep, so that the runs of one can stand for those of the other."""

import ast
import hashlib
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import yaml

from cluster._experiments.execution.source import version
from cluster._experiments.scenario import writer, yaml_source
from cluster._experiments.scenario.model import Scenario

DIFFERENCES = {
    "release": "another release of Capstan has made its runs",
    "world": "its runs were made in the other world",
    "schedule": "its runs have another --schedule",
    "scenarios": "its scenario, its manifests or its variants are others",
    "files": "a file that its scenario names has changed, or one that such a Python file imports",
}
"""The parts of an identity, each with what it means if that part differs."""


def identity_of(scenarios: Sequence[Scenario], world: str, schedule: str) -> dict[str, str]:
    """Returns all that decides the result of a seed. Seeds, names of variants and plots are not part of it."""
    texts, named = hashlib.sha256(), set[Path]()
    for scenario in scenarios:
        written = writer.dump(scenario)  # this has the objects of the manifests
        texts.update(ascii((scenario.text, written)).encode())
        named.update(_named_files(scenario, written))
    contents = hashlib.sha256()
    for file in sorted(_with_imports(named)):
        with suppress(OSError), file.open("rb") as opened:
            contents.update(os.fsencode(file) + hashlib.file_digest(opened, "sha256").digest())
    found = version(), world, schedule, texts.hexdigest(), contents.hexdigest()
    return dict(zip(DIFFERENCES, found, strict=True))


def _named_files(scenario: Scenario, written: str) -> Iterator[Path]:
    """Yields the file behind each word that names one, so that no field with a program or a file can be forgotten."""
    words = set(_words(yaml_source.compose(written, scenario.name).node))
    functions = [word.rpartition(":")[0] for word in words if ":" in word]
    for name in (*words, *functions, *(f"{module}.py" for module in functions)):
        if os.path.isfile(file := os.path.join(scenario.folder, name)):
            yield Path(os.path.abspath(file))
    for chart in scenario.shape.charts:
        yield from (file for file in Path(scenario.folder, chart.chart).rglob("*") if file.is_file())


def _words(node: yaml.Node) -> Iterator[str]:
    if isinstance(node, yaml.ScalarNode):
        yield node.value
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from _words(item)
    else:
        for _, item in node.value:
            yield from _words(item)


def _with_imports(files: set[Path]) -> set[Path]:
    """Adds the modules that Python files import from their own folders, and those that these import."""
    waiting = [(file, file.parent) for file in sorted(files) if file.suffix == ".py"]
    found = set(files)
    while waiting:
        file, root = waiting.pop()
        for module in _imported(file, root):
            if module not in found and os.path.isfile(module):
                found.add(module)
                waiting.append((module, root))
    return found


def _imported(file: Path, root: Path) -> Iterator[Path]:
    """Yields every file that an import might mean, whether it exists or not."""
    try:
        tree = ast.parse(file.read_bytes())
    except OSError, SyntaxError, ValueError, RecursionError:
        return  # the run says what is wrong with it
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            start, names = root, [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            start = file.parents[min(node.level, len(file.parents)) - 1] if node.level else root
            names = [f"{node.module or ''}.{alias.name}" for alias in node.names]
        else:
            continue
        for name in names:
            package = start
            for word in filter(None, name.split(".")):
                package /= word
                yield from (package.with_name(f"{word}.py"), package / "__init__.py")
