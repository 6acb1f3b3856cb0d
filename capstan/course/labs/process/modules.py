"""A solution's files as modules, of which every boot of every host gets a copy of its own."""

import ast
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from numbers import Number
from types import CodeType, ModuleType
from typing import Any

from capstan.course.labs.process.allowed import import_library
from cluster.base.user_modules import UserModules

PREFIX = "solution/"
"""Of the file names in a solution's code, by which its frames are known."""
_first_names: dict[ModuleType, frozenset[str]] = {}
"""The names that each module of the library had when a solution first imported it."""


@lru_cache(maxsize=64)
def _compile(file: str, text: str) -> tuple[CodeType, dict[str, int]]:
    """The code, and the lines of its variables outside of functions."""
    tree = ast.parse(text, PREFIX + file)
    return compile(tree, PREFIX + file, "exec", dont_inherit=True), dict(_variables(tree.body, ""))


def added_to_library() -> Iterator[object]:
    """Yields the values that have been put into the modules which the solution has imported, under new names."""
    for module, names in _first_names.items():
        variables = vars(module)
        yield from (variables[name] for name in variables.keys() - names - {"__warningregistry__"})


def compile_ahead(files: Mapping[str, str]) -> None:
    """Compiles the files without running them, so that no fork of this process has to."""
    for file, text in files.items():
        with suppress(Exception):  # it is reported if the file is imported
            _compile(file, text)


def _variables(body: Sequence[ast.stmt], prefix: str) -> Iterator[tuple[str, int]]:
    for node in body:
        if isinstance(node, ast.ClassDef):
            yield from _variables(node.body, f"{prefix}{node.name}.")
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            target = node.targets[0] if isinstance(node, ast.Assign) else node.target
            if isinstance(target, ast.Name):
                yield prefix + target.id, node.lineno


def _value(module: ModuleType, variable: str) -> object:
    value: object = module
    for name in variable.split("."):
        value = getattr(value, name, None)
    return value


def _fingerprint(module: ModuleType, variable: str) -> object:
    value = _value(module, variable)
    return repr(value) if isinstance(value, list | dict | set | int | float | str | None) else ""


def _hashes_alike_in_all_processes(value: object) -> bool:
    if isinstance(value, tuple | frozenset):
        return all(map(_hashes_alike_in_all_processes, value))
    return isinstance(value, Number | None)


class Modules(UserModules):
    """The copy of a solution that one boot of one host runs.

    `allowed` names the modules that may be imported besides the solution's own and Python's; "module:name" allows one
    name of a module. `boot` is a number that no other boot in the trial has. It salts `hash(text)`, as each real
    process of Python does with a random number.
    """

    def __init__(self, files: Mapping[str, str], allowed: Sequence[str], boot: int = 0) -> None:
        super().__init__(PREFIX, {"hash": self._hash})
        self._boot = boot
        self._files = files
        self._allowed = allowed
        self._globals: list[tuple[ModuleType, str, str, object]] = []

    def load(self, name: str) -> Any:
        is_new = name not in self._modules
        module = super().load(name)
        if is_new:
            variables = self._compiled(name)[1]
            for variable, line in variables.items():
                self._globals.append((module, variable, f"{name}.py:{line}", _fingerprint(module, variable)))
        return module

    def _has(self, name: str) -> bool:
        return f"{name}.py" in self._files

    def _code_of(self, name: str) -> CodeType:
        return self._compiled(name)[0]

    def _compiled(self, name: str) -> tuple[CodeType, dict[str, int]]:
        if not self._has(name):
            raise ImportError(f"there is no {name}.py")
        return _compile(f"{name}.py", self._files[f"{name}.py"])

    def _import_library(self, name: str, *arguments: Any) -> Any:
        module = import_library(self._allowed, name, *arguments)
        if (whole := sys.modules.get(name)) is not None and whole not in _first_names:
            _first_names[whole] = frozenset(vars(whole))
        return module

    def changed_globals(self) -> Iterator[str]:
        for module, variable, place, first in self._globals:
            if _fingerprint(module, variable) != first:
                yield f"{place}: the global `{variable}` changes; each host has its own copy, and loses it in a crash"

    def _hash(self, value: object, /) -> int:
        # A `__hash__` gets the plain value: an object that equals a text must find it in a dict, which has no salt.
        if _hashes_alike_in_all_processes(value) or sys._getframe(1).f_code.co_name == "__hash__":
            return hash(value)
        return hash(f"{self._boot}/{hash(value)}")

    def global_values(self) -> Iterator[object]:
        for module, variable, _, _ in self._globals:
            yield _value(module, variable)
