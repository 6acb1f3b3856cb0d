"""Our solutions of earlier labs, with which a student can go on.

A solution imports our `raft.py` as the module `ours_raft`. Which lab's solution that is depends on the lab that is
being judged, so a file that imports it is no answer to the earlier lab.
"""

from __future__ import annotations

import ast
import re
import textwrap
from collections.abc import Iterator, Mapping
from typing import Any

from cluster._base.errors import UsageError
from cluster._course.labs.definition import Lab, earlier_lab

_PREFIX = "ours_"
_WIDTH = 116


def our_text(lab: Lab, name: str, parameters: Mapping[str, Any]) -> str:
    """Returns our solution of the file `name` on which a lab builds. Raises UsageError if it builds on no such file."""
    if name not in lab.builds_on:
        remedy = f"it builds on {' and '.join(lab.builds_on)}" if lab.builds_on else "it builds on no earlier lab"
        raise UsageError(f"lab {lab.name} takes no {name} from an earlier lab", place="--ours", remedy=remedy)
    source = earlier_lab(lab.builds_on[name])
    shared = {each: value for each, value in parameters.items() if each in source.parameters}
    return source.files("reference", shared)[name]


def first_text(lab: Lab, name: str, parameters: Mapping[str, Any]) -> str:
    """Returns what `--ours` puts into a new folder: our solution, or in a students' package a file that imports it."""
    text = our_text(lab, name, parameters)
    if earlier_lab(lab.builds_on[name]).has_reference:
        return text
    module = _PREFIX + name.removesuffix(".py")
    outline = "\n".join(_outline(ast.parse(text).body, ""))
    return (
        f'"""This file stands for our {name} of lab {lab.builds_on[name]}, whose code is not shown.\n\n'
        f"To change one of its classes, write a subclass with the same name below, and override methods. It has:\n\n"
        f'{outline}\n"""\n\nimport {module}\nfrom {module} import *\n'
    )


def _outline(body: list[ast.stmt], indent: str) -> Iterator[str]:
    for node in body:
        if isinstance(node, ast.FunctionDef):
            yield f"{indent}def {node.name}({ast.unparse(node.args)})"
        elif isinstance(node, ast.ClassDef):
            yield f"class {node.name}"
            attributes = f"attributes: {', '.join(_attributes(node))}"
            yield textwrap.fill(attributes, _WIDTH, initial_indent="    ", subsequent_indent="        ")
            yield from _outline(node.body, "    ")


def _attributes(owner: ast.ClassDef) -> list[str]:
    attributes = (node for node in ast.walk(owner) if isinstance(node, ast.Attribute))
    stored = (node for node in attributes if isinstance(node.ctx, ast.Store))
    return sorted({node.attr for node in stored if ast.unparse(node.value) == "self"})


def imported(lab: Lab, files: Mapping[str, str]) -> list[str]:
    """Returns the names of our files that a solution imports."""
    code = "\n".join(text for name, text in files.items() if name.endswith(".py"))
    return [name for name in lab.builds_on if re.search(rf"\b{_PREFIX}{re.escape(name.removesuffix('.py'))}\b", code)]


def with_ours(lab: Lab, files: Mapping[str, str], parameters: Mapping[str, Any]) -> dict[str, str]:
    """Returns a solution's files, and those of ours that it imports."""
    return {**files, **{_PREFIX + name: our_text(lab, name, parameters) for name in imported(lab, files)}}
