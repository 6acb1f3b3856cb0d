"""Our solutions of earlier labs, with which a student can go on.

A solution imports our `raft.py` of lab 2 as the module `ours_02_raft`, so its code has the same base in each later lab.
Only the labs that build on lab 2 have that module, so a file that imports it is no answer to lab 2 itself.
"""

import ast
import re
import textwrap
from collections.abc import Iterator, Mapping
from typing import Any

from capstan.course.labs.definition import Lab, earlier_lab
from cluster.base.errors import UsageError

_PREFIX = "ours_"
_WIDTH = 116


def our_text(lab: Lab, name: str, parameters: Mapping[str, Any]) -> str:
    """Returns our solution of the file `name` on which a lab builds. Raises UsageError if it builds on no such file."""
    if name not in lab.builds_on:
        remedy = f"it builds on {' and '.join(lab.builds_on)}" if lab.builds_on else "it builds on no earlier lab"
        raise UsageError(f"lab {lab.name} takes no {name} from an earlier lab", place="--ours", remedy=remedy)
    return _text(earlier_lab(lab.builds_on[name]), name, parameters)


def sources(lab: Lab, name: str) -> Iterator[Lab]:
    """Yields the lab from which this one takes the file `name`, then the one from which that takes it, and so on."""
    while name in lab.builds_on:
        lab = earlier_lab(lab.builds_on[name])
        yield lab


def _module(source: Lab, name: str) -> str:
    return f"{_PREFIX}{source.name.partition('-')[0]}_{name.removesuffix('.py')}"


def _text(source: Lab, name: str, parameters: Mapping[str, Any]) -> str:
    shared = {each: value for each, value in parameters.items() if each in source.parameters}
    return source.files("reference", shared)[name]


def first_text(lab: Lab, name: str, parameters: Mapping[str, Any]) -> str:
    """Returns what `--ours` puts into a new folder: our solution, or in a students' package a file that imports it."""
    text = our_text(lab, name, parameters)
    source = next(sources(lab, name))
    if source.has_reference:
        return text
    module = _module(source, name)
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


def _imported_modules(lab: Lab, files: Mapping[str, str]) -> dict[str, tuple[Lab, str]]:
    """Returns the modules of ours that a solution imports, each with its lab and its file."""
    code = "\n".join(text for name, text in files.items() if name.endswith(".py"))
    words = set(re.findall(rf"\b{_PREFIX}\w+", code))
    offered: dict[str, tuple[Lab, str]] = {}
    for name in lab.builds_on if words else ():
        for source in sources(lab, name):
            offered[_module(source, name)] = source, name
            # Without a number, the module is that of the lab before.
            offered.setdefault(_PREFIX + name.removesuffix(".py"), (source, name))
    return {module: origin for module, origin in offered.items() if module in words}


def imported(lab: Lab, files: Mapping[str, str]) -> list[str]:
    """Returns the names of our files that a solution imports."""
    return list(dict.fromkeys(name for _, name in _imported_modules(lab, files).values()))


def with_ours(lab: Lab, files: Mapping[str, str], parameters: Mapping[str, Any]) -> dict[str, str]:
    """Returns a solution's files, and those of ours that it imports."""
    modules = _imported_modules(lab, files)
    return {**files, **{f"{module}.py": _text(*origin, parameters) for module, origin in modules.items()}}
