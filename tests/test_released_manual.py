"""What the users' manual of a release shows goes on working: its commands, options, Python names and scenarios."""

import importlib
import re
from functools import reduce

import pytest

import capstan
from capstan.checkers.registry import CHECKS
from capstan.scenario.reader import read
from tests.capstan.course.labs.test_released import sources
from tests.test_docs import command_lines, unknown_words

pytestmark = pytest.mark.slow
RELEASE = "0a70b155"


@pytest.fixture(scope="module")
def pages():
    found = sources(RELEASE, ["README.md", "docs", "labs", "scenarios"], (".md",))
    return {name: text for name, text in found.items() if "contributing" not in name}


def test_each_command_is_still_accepted(pages):
    lines = [words for text in pages.values() for words in command_lines(text)]
    assert len(lines) > 500
    assert [words for words in lines if unknown_words(words)] == []


def options_in(section):
    return re.findall(r"--[\w-]+", " ".join(re.findall(r"^- `-[^`]*|^Options: .*", section, re.M)))


def test_each_option_of_the_reference_is_still_accepted(pages):
    sections = re.findall(r"^###+ ([a-z -]+)\n(.*?)(?=^#|\Z)", pages["docs/reference/cli.md"], re.M | re.S)
    lines = [[*name.split(), *options_in(text)] for name, text in sections]
    assert sum(map(len, lines)) > 500
    assert [(words, unknown) for words in lines if (unknown := unknown_words(words))] == []


def test_each_python_name_still_exists(pages):
    code = "\n".join(
        block for text in pages.values() for block in re.findall(r"^```python\n(.*?)^```", text, re.M | re.S)
    )
    names = set(re.findall(r"(?<![\w./])capstan\.([\w.]+)", code))
    assert {"Cluster.up", "Cluster.simulated", "Host", "run"} <= names
    for name in names:
        reduce(getattr, name.split("."), capstan)
    for module, imported in re.findall(r"^from ((?:capstan|cluster|nodes|store)\b[\w.]*) import (.+)", code, re.M):
        for name in imported.split(", "):
            getattr(importlib.import_module(module), name)


def test_each_shipped_scenario_still_reads(tmp_path):
    files = sources(RELEASE, ["scenarios"], ("",))
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    scenarios = sorted((tmp_path / "scenarios").glob("*.yaml"))
    assert len(scenarios) > 100
    for file in scenarios:
        assert read(file.read_text(), file.name, file.parent, CHECKS).name == file.stem
