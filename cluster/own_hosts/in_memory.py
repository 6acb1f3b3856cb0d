"""Lets simulated hosts run a function that lies in no file of its own, such as one from a notebook's cell.

A file is executed anew for each boot, but a notebook cannot be. So a boot gets a copy of the function's global names,
in which each function that was defined beside it has guarded code, and each class is a subclass with guarded methods.
All other values are shared. A function whose source Python has not kept runs without the calls of the guard.
"""

import __future__

import ast
import inspect
import linecache
from annotationlib import Format
from collections.abc import Callable, Iterator, Mapping
from enum import Enum
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import Any

from cluster.own_hosts.rewriting import guarded

_FUNCTIONS: dict[str, FunctionType] = {}
_FUTURE_ANNOTATIONS = __future__.annotations.compiler_flag


def register(function: FunctionType) -> str:
    """Returns the "FILE.py:FUNCTION" under which the hosts of this process find the function. There is no such file."""
    file = f"/(in memory)/{id(function):x}.py"
    _FUNCTIONS[file] = function
    return f"{file}:{function.__name__ if function.__name__.isidentifier() else 'run'}"


def registered(file: str) -> FunctionType | None:
    return _FUNCTIONS.get(file)


class Namespace:
    """The global names of a function for one boot. `own_module` returns what a host gets for an `import` of a name, if
    that is not the real module, and `sources` gets the lines of the cells."""

    def __init__(
        self,
        function: FunctionType,
        builtins: Mapping[str, Any],
        own_module: Callable[[str], Any],
        sources: dict[str, list[str]],
    ) -> None:
        self._original = function.__globals__
        self._own_module, self._sources = own_module, sources
        self._names: dict[str, Any] = {"__builtins__": builtins}
        self._copies: dict[int, Any] = {}
        for name, value in list(self._original.items()):
            self._names.setdefault(name, self.copy(value))

    def copy(self, value: Any) -> Any:
        if id(value) not in self._copies:
            self._copies[id(value)] = self._for_host(value)
        return self._copies[id(value)]

    def _for_host(self, value: Any) -> Any:
        kind = type(value)  # `isinstance` would run the code of proxies
        if kind is ModuleType:
            return self._own_module(value.__name__) or value
        if kind is FunctionType and value.__globals__ is self._original:
            return self._function(value)
        if kind in (staticmethod, classmethod):
            function = self.copy(value.__func__)
            return value if function is value.__func__ else kind(function)
        if issubclass(kind, type) and value.__module__ == self._original.get("__name__"):
            return self._class(value)
        return self._of_own_module(value)

    def _of_own_module(self, value: Any) -> Any:
        """Replaces a function of `from time import sleep`, and a logger of `logging.getLogger`."""
        if type(value).__module__ == "logging" and type(value).__name__.endswith("Logger"):
            return self._own_module("logging").getLogger(value.name)
        if type(value) in (FunctionType, type(len)) and (module := self._own_module(value.__module__)):
            return getattr(module, value.__name__, value)
        return value

    def _function(self, function: FunctionType) -> FunctionType:
        code = function.__code__
        lines = self._sources[code.co_filename] = linecache.getlines(code.co_filename, self._original)
        candidates = _guarded_functions(code.co_filename, "".join(lines), code.co_flags & _FUTURE_ANNOTATIONS)
        same = [candidate for candidate in candidates if _identity(candidate) == _identity(code)]
        code = same[0] if len(same) == 1 else code
        copy = FunctionType(code, self._names, function.__name__, function.__defaults__, function.__closure__)
        copy.__kwdefaults__ = function.__kwdefaults__
        copy.__annotations__ = inspect.get_annotations(function, format=Format.FORWARDREF)
        vars(copy).update(vars(function))
        return copy

    def _class(self, original: type) -> type:
        members = {name: self.copy(value) for name, value in vars(original).items() if _is_method(value)}
        methods = {name: value for name, value in members.items() if value is not vars(original)[name]}
        bases = [copy for base in original.__bases__ if (copy := self.copy(base)) is not base]
        if issubclass(original, Enum) or not (methods or bases):
            return original
        names = {**methods, "__slots__": (), "__module__": original.__module__, "__hash__": original.__hash__}
        try:
            return type(original)(original.__name__, (original, *bases), names)  # type: ignore[misc, no-any-return]
        except TypeError:  # it allows no subclass
            return original


def _is_method(value: object) -> bool:
    return type(value) in (FunctionType, staticmethod, classmethod)


def _identity(code: CodeType) -> tuple[object, ...]:
    return code.co_qualname, code.co_firstlineno, code.co_freevars, code.co_argcount, code.co_kwonlyargcount


@lru_cache(maxsize=256)
def _guarded_functions(file: str, source: str, flags: int) -> tuple[CodeType, ...]:
    try:
        tree = guarded(ast.parse(source, file))
        code = compile(tree, file, "exec", flags | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
    except SyntaxError:
        return ()
    return tuple(_code_within(code))


def _code_within(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _code_within(constant)
