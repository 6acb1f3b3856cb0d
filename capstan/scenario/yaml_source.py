"""YAML with places: every part of a file knows its line and its path, and all problems of a file are collected.

Values are read from the text of a scalar, never from what YAML takes it for (`yes`, `1:30` and `1e3` are words until a
field says otherwise); `YamlPart.data` is for what is data, such as API objects.
"""

import difflib
import json
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from cluster.base.documents import reader as documents
from cluster.base.documents.composer import TAG, TAGS, Rules
from cluster.base.documents.encoding import lookalike
from cluster.base.errors import UsageError
from cluster.base.program import command_line, program
from cluster.base.wording import first_few

MAX_DEPTH, MAX_NODES, MAX_CHARACTERS = 60, 50_000, 4 << 20
"""Levels, parts (each time an alias stands for them) and characters of a file that is a scenario and not an attack."""
MAX_SUGGESTIONS = 150
"""The most words that a remedy lists. Every vocabulary of ours fits, so only the names in a user's files are cut."""
RULES = Rules(MAX_DEPTH, 2 * MAX_NODES, as_written=True)
"""A part has a key besides its value."""


class FileError(UsageError):
    """A file with problems. As text: the first one, and how many more there are; `problems` has them all, in their
    order in the file, each with its own place and remedy."""

    def __init__(self, problems: Iterable[UsageError]) -> None:
        self.problems = tuple(problems)
        first = self.problems[0]
        more = len(self.problems) - 1
        remedy = first.remedy
        if more:
            file = Path(first.place.partition(":")[0])
            command = command_line("scenario", "check", *([file] if file.is_file() else []))
            count = f"{more} more problem{'s' if more > 1 else ''}: `{command}` lists them"
            remedy = f"{remedy} (and {count})" if remedy else f"there are {count}"
        super().__init__(first.args[0], place=first.place, remedy=remedy)


@dataclass(frozen=True, slots=True)
class YamlPart:
    """A node of the file. `path`: "timeline[2].kill"; `line`: from 1, of its key if it has one."""

    node: yaml.Node
    file: str
    line: int
    path: str = ""
    rules: Rules = RULES

    @property
    def place(self) -> str:
        return f"{self.file}:{self.line}" if self.line else self.file

    @property
    def is_mapping(self) -> bool:
        return isinstance(self.node, yaml.MappingNode)

    @property
    def is_list(self) -> bool:
        return isinstance(self.node, yaml.SequenceNode)

    @property
    def is_null(self) -> bool:
        return isinstance(self.node, yaml.ScalarNode) and self.node.tag == "tag:yaml.org,2002:null"

    @property
    def text(self) -> str | None:
        """Of a scalar as it is written (quotes off, null is ""); None for anything else."""
        if not isinstance(self.node, yaml.ScalarNode):
            return None
        return "" if self.is_null else str(self.node.value)

    def with_text(self, text: str) -> YamlPart:
        """Returns a word in the place of this part, such as one end of its range."""
        return YamlPart(yaml.ScalarNode("tag:yaml.org,2002:str", text), self.file, self.line, self.path, self.rules)

    def describe_type(self) -> str:
        """What it is, in words."""
        return "a mapping" if self.is_mapping else "a list" if self.is_list else "nothing" if self.is_null else "a word"

    def items(self) -> list[YamlPart]:
        """Of a list."""
        if not self.is_list:
            return []
        parts = enumerate(self.node.value)
        return [
            YamlPart(node, self.file, node.start_mark.line + 1, f"{self.path}[{i}]", self.rules) for i, node in parts
        ]

    def fields(self) -> dict[str, YamlPart]:
        """Of a mapping."""
        if not self.is_mapping:
            return {}
        prefix = f"{self.path}." if self.path else ""
        return {
            str(key.value): YamlPart(value, self.file, key.start_mark.line + 1, f"{prefix}{key.value}", self.rules)
            for key, value in self.node.value
        }

    def data(self) -> Any:
        """As plain data: dict, list, str, int, float, bool, None; a timestamp stays text. UsageError for a tag that
        is none of these."""
        return documents.value_of(self.node, self.file, self.rules)


@dataclass(slots=True)
class Problems:
    """What is wrong with a file, so far."""

    found: list[tuple[int, UsageError]] = field(default_factory=list)
    paths: list[str] = field(default_factory=list)
    """The paths of the parts that `add` was called for."""

    def add(self, part: YamlPart, text: str, remedy: str = "") -> None:
        path = f"{part.path}: " if part.path else ""
        remedy = "; ".join(filter(None, (lookalike(part.path + (part.text or "")), remedy)))
        self.paths.append(part.path)
        self.found.append((part.line, UsageError(f"{path}{text}", place=part.place, remedy=remedy)))

    def add_error(self, part: YamlPart, error: UsageError) -> None:
        """An error without a place, at this part."""
        self.add(part, str(error.args[0]), error.remedy)

    def unknown(self, part: YamlPart, word: str, known: Iterable[str], what: str = "field") -> None:
        """A word that is none of the known ones."""
        names = list(known)
        self.add(part, f"unknown {what} {word!r}", suggest(word, names))

    def raise_if_any(self) -> None:
        if self.found:
            raise FileError(error for _, error in sorted(self.found, key=lambda pair: pair[0]))


def suggest(word: str, known: Iterable[str]) -> str:
    """Returns the remedy for an unknown word, which is a known word that resembles it, or else the list of them."""
    names = list(known)
    near = difflib.get_close_matches(word, names, n=1) or [n for n in names if n.lower() == word.lower()]
    if near:
        return f"did you mean {near[0]!r}?"
    return f"one of {first_few(names, MAX_SUGGESTIONS)}"


def null_part(part: YamlPart) -> YamlPart:
    """An empty value in the place of this part: of an entry that is one word."""
    node = yaml.ScalarNode("tag:yaml.org,2002:null", "", part.node.start_mark, part.node.end_mark)
    return YamlPart(node, part.file, part.line, part.path)


def compose(text: str, file: str) -> YamlPart:
    """The one document of a file. UsageError with the line if it is not YAML, or more than one document."""
    parts = compose_all(text, file)
    if not parts:
        raise UsageError(
            "an empty file", place=file, remedy=f"see docs/guides/scenarios.md, or `{program()} scenario show`"
        )
    if len(parts) > 1:
        raise UsageError("a second document", place=parts[1].place, remedy="a scenario is one document: remove the ---")
    return parts[0]


def of_data(data: Any, file: str) -> YamlPart:
    """Returns plain data as the parts of a file without lines."""
    mark = yaml.Mark(file, 0, -1, 0, None, 0)

    def node(value: Any) -> yaml.Node:
        if isinstance(value, dict):
            return yaml.MappingNode(f"{TAG}map", [(node(key), node(item)) for key, item in value.items()], mark)
        if isinstance(value, list | tuple):
            return yaml.SequenceNode(f"{TAG}seq", list(map(node, value)), mark)
        return yaml.ScalarNode(TAGS[type(value)], value if isinstance(value, str) else json.dumps(value), mark)

    return YamlPart(node(data), file, 0)


def compose_all(text: str, file: str) -> list[YamlPart]:
    """Every document of a file that is not empty."""
    if len(text) > MAX_CHARACTERS:
        raise UsageError(f"{len(text)} characters are no scenario", place=file, remedy=f"up to {MAX_CHARACTERS}")
    return [YamlPart(node, file, node.start_mark.line + 1) for node in documents.parse(text, file, RULES).documents]


def compose_manifest(text: str, file: str) -> list[YamlPart]:
    """Every document of a manifest that a scenario names, as `apply` reads it."""
    nodes = documents.parse_manifest(text, file).documents
    return [YamlPart(node, file, node.start_mark.line + 1, rules=documents.KUBECTL) for node in nodes]
