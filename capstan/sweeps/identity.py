"""Tells whether two commands ask for the same sweep, so that the runs of one can stand for those of the other."""

import hashlib
import os
from collections.abc import Iterator, Sequence
from pathlib import Path

import yaml

from capstan.execution.source import version
from capstan.scenario import writer, yaml_source
from capstan.scenario.model import Scenario
from capstan.scenario.workloads.program_files import read_code
from cluster.base.files.inputs import place_of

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
    texts, named = hashlib.sha256(), dict[str, bytes]()
    for scenario in scenarios:
        written = writer.dump(scenario)  # this has the objects of the manifests
        texts.update(ascii((scenario.text, written)).encode())
        named |= scenario.inputs.program_files()
        for file in _named_files(scenario, written):
            if (place := place_of(file)) not in named:
                named = {**read_code(Path(place)), **named}
    contents = hashlib.sha256()
    for name, data in sorted(named.items()):
        contents.update(os.fsencode(name) + hashlib.sha256(data).digest())
    found = version(), world, schedule, texts.hexdigest(), contents.hexdigest()
    return dict(zip(DIFFERENCES, found, strict=True))


def _named_files(scenario: Scenario, written: str) -> Iterator[Path]:
    """Yields the file behind each word that names one, since an argument of a program may decide its results too."""
    words = set(_words(yaml_source.compose(written, scenario.name).node))
    functions = [word.rpartition(":")[0] for word in words if ":" in word]
    for name in (*words, *functions, *(f"{module}.py" for module in functions)):
        if os.path.isfile(file := os.path.join(scenario.folder, name)):
            yield Path(os.path.abspath(file))


def _words(node: yaml.Node) -> Iterator[str]:
    if isinstance(node, yaml.ScalarNode):
        yield node.value
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from _words(item)
    else:
        for _, item in node.value:
            yield from _words(item)
