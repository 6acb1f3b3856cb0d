"""Executes a user's files as modules of their own, so that no global variable is shared or outlives a crash.

Own hosts and the solutions of labs both get one `UserModules` for each boot of each host.
"""

import ast
import builtins
import sys
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping
from types import CodeType, ModuleType
from typing import Any


class UserModules(ABC):
    """One copy of the modules. Their `import` finds the user's other files, and they have `own_builtins` too."""

    def __init__(self, prefix: str, own_builtins: Mapping[str, Any]) -> None:
        self._prefix = prefix
        self._builtins = {**vars(builtins), "__import__": self._import, **own_builtins}
        self._modules: dict[str, ModuleType] = {}

    def load(self, name: str) -> Any:
        """Returns the module of this name, which is executed at the first call."""
        if name not in self._modules:
            code = self._code_of(name)
            module = self._modules[name] = ModuleType(self._prefix + name)
            vars(module).update(__file__=code.co_filename, __builtins__=self._builtins)
            sys.modules[module.__name__] = module  # `dataclasses` looks there
            exec(code, vars(module))
        return self._modules[name]

    def _import(self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0) -> Any:
        if self._has(name):
            return self.load(name)
        return self._import_library(name, globals, locals, fromlist, level)

    @abstractmethod
    def _has(self, name: str) -> bool:
        """Returns whether an `import` of this name means one of the user's files."""

    @abstractmethod
    def _code_of(self, name: str) -> CodeType: ...

    @abstractmethod
    def _import_library(self, name: str, *arguments: Any) -> Any:
        """Does what `__import__` does for any other name."""


def imports_in(tree: ast.AST) -> Iterator[tuple[str, int]]:
    """Yields the first part of each imported module's name, with its line."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from ((alias.name.partition(".")[0], node.lineno) for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            yield node.module.partition(".")[0], node.lineno
