"""A solution's files as modules, of which every boot of every host gets a copy of its own."""

from __future__ import annotations

import ast
import builtins
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from numbers import Number
from types import CodeType, ModuleType
from typing import Any

PREFIX = "solution/"
"""Of the file names in a solution's code, by which its frames are known."""


@lru_cache(maxsize=64)
def _compile(file: str, text: str, own: tuple[str, ...]) -> tuple[CodeType, dict[str, int]]:
    """The code, and the lines of its variables outside of functions."""
    tree = ast.parse(text, PREFIX + file)
    nodes = list(ast.walk(tree))
    shared = {
        alias.asname or alias.name.partition(".")[0]
        for node in nodes
        if isinstance(node, ast.Import | ast.ImportFrom)
        for alias in node.names
        if f"{getattr(node, 'module', alias.name)}.py" not in own
    }
    shared -= {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    shared -= {node.arg for node in nodes if isinstance(node, ast.arg)}
    for node in nodes:
        if isinstance(node, ast.Attribute | ast.Subscript) and isinstance(node.ctx, ast.Store):
            root: ast.expr = node
            while isinstance(root, ast.Attribute | ast.Subscript):
                root = root.value
            if isinstance(root, ast.Name) and root.id in shared:
                problem = f"`{ast.unparse(node)}` would be shared between hosts: keep state in `self`, send messages"
                raise SyntaxError(problem, (PREFIX + file, node.lineno, 0, ""))
    return compile(tree, PREFIX + file, "exec", dont_inherit=True), dict(_variables(tree.body, ""))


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


def _part_of(module: str, names: Sequence[str], fromlist: Sequence[str] | None) -> ModuleType:
    """Returns what `__import__` would return if the module had only these names."""
    for name in fromlist or ():
        if name not in (*names, "*"):
            raise ImportError(f"{name} is not available; from {module} a solution imports {', '.join(names)}")
    part, whole = ModuleType(module), __import__(module, fromlist=names)
    vars(part).update({name: getattr(whole, name) for name in names})
    while not fromlist and "." in module:
        module, _, last = module.rpartition(".")
        part, child = ModuleType(module), part
        setattr(part, last, child)
    return part


class Modules:
    """The copy of a solution that one boot of one host runs.

    `allowed` names the modules that may be imported besides the solution's own and Python's; "module:name" allows one
    name of a module. `boot` is a number that no other boot in the trial has. It salts `hash(text)`, as each real
    process of Python does with a random number.
    """

    def __init__(self, files: Mapping[str, str], allowed: Sequence[str], boot: int = 0) -> None:
        self._boot = boot
        self._files = files
        self._allowed = allowed
        self._loaded: dict[str, ModuleType] = {}
        self._globals: list[tuple[ModuleType, str, str, object]] = []

    def load(self, name: str) -> Any:
        if name not in self._loaded:
            file = f"{name}.py"
            if file not in self._files:
                raise ImportError(f"there is no {file}")
            code, variables = _compile(file, self._files[file], tuple(self._files))
            module = self._loaded[name] = ModuleType(PREFIX + name)
            sys.modules[module.__name__] = module  # dataclasses look it up
            vars(module)["__builtins__"] = {**vars(builtins), "__import__": self._import, "hash": self._hash}
            exec(code, vars(module))
            self._globals += [(module, v, f"{file}:{line}", _fingerprint(module, v)) for v, line in variables.items()]
        return self._loaded[name]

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

    def _import(self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> Any:
        if f"{name}.py" in self._files:
            return self.load(name)
        if name.partition(".")[0] in sys.stdlib_module_names or name in self._allowed:
            return __import__(name, globals, locals, fromlist, level)
        if names := [entry.partition(":")[2] for entry in self._allowed if entry.startswith(f"{name}:")]:
            return _part_of(name, names, fromlist)
        modules = dict.fromkeys(entry.partition(":")[0] for entry in self._allowed)
        offered = ", ".join(["its own files", "Python's library", *modules])
        raise ImportError(f"{name} is not available; a solution imports {offered}")
