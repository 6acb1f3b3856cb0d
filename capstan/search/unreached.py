"""Finds the kinds of messages and the rules of decisions that stand in the user's files, and that no run has had."""

import ast
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path

from capstan.search.labels import Label
from cluster.world.choices import DECISION, MESSAGE

_ARGUMENTS = {"send": (MESSAGE, 1), "call": (MESSAGE, 1), "decide": (DECISION, 0)}
"""The event of each method of `capstan.Host`, and the place of the argument that names it."""


def unreached(files: Iterable[str], labels: Collection[Label], kept: Mapping[str, bytes] | None = None) -> list[str]:
    """Returns a phrase for each. It sees only names that a call has as a literal text."""
    seen = {(label.event, label.name) for label in labels}
    found: dict[tuple[str, str], str] = {}
    for file in dict.fromkeys(files):
        for event, name, line in _named_in(Path(file), kept or {}):
            if (event, name) not in seen:
                found.setdefault((event, name), f"{event} `{name}` ({Path(file).name}:{line})")
    return list(found.values())


def _named_in(file: Path, kept: Mapping[str, bytes]) -> Iterator[tuple[str, str, int]]:
    try:
        tree = ast.parse(kept[str(file)] if str(file) in kept else file.read_bytes())
    except OSError, SyntaxError, ValueError:  # the runs have said what is wrong with it
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in _ARGUMENTS:
            event, place = _ARGUMENTS[node.func.attr]
            name = node.args[place] if place < len(node.args) else None
            if isinstance(name, ast.Constant) and isinstance(name.value, str):
                yield event, name.value, node.lineno
