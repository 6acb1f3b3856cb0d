"""Old module paths and names, which go on working: `_moved_table` says where each is today.

Programs that were written for them get a DeprecationWarning that names the new place. Others pay one look into the
table for each module that is imported, and one call more where only an argument was renamed.
"""

from __future__ import annotations

import functools
import importlib.util
import inspect
import sys
import warnings
from collections.abc import Callable, Sequence
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, ParamSpec, TypeVar

from cluster._moved_table import MOVED

P = ParamSpec("P")
R = TypeVar("R")


class _Attribute:
    """An attribute of a class by its old name."""

    def __init__(self, old: str, name: str) -> None:
        self._name = name
        self._warning = f"{old} is now {name}"

    def __get__(self, instance: object, owner: type) -> Any:
        if instance is None:
            return getattr(owner, self._name, self)
        warnings.warn(self._warning, DeprecationWarning, stacklevel=2)
        return getattr(instance, self._name)

    def __set__(self, instance: object, value: object) -> None:
        warnings.warn(self._warning, DeprecationWarning, stacklevel=2)
        setattr(instance, self._name, value)


class _Names:
    """The `__getattr__` of a module: its old names, wherever they are today."""

    def __init__(self, module: str) -> None:
        self._module = module
        places, names = MOVED[module]
        self._places = places.split()
        self._names: dict[str, str] = {}
        self._arguments: dict[str, dict[str, str]] = {}
        for old, new in (pair.split("=") for pair in names.split()):
            function, _, argument = old.partition(":")
            if argument:
                self._arguments.setdefault(function, {})[argument] = new
            else:
                self._names[old] = new

    def __call__(self, name: str) -> Any:
        if name.startswith("__") or self._is_submodule(name):
            raise AttributeError(f"module {self._module!r} has no attribute {name!r}")
        today = self._names.get(name, name)
        for place in self._places:
            if place == self._module and today == name:
                continue  # it has no such name, or this would not be asked
            module = importlib.import_module(place)
            if hasattr(module, today):
                message = f"{self._module}.{name} is now {place}.{today}"
                warnings.warn(message, DeprecationWarning, stacklevel=2)
                return self._adapted(name, getattr(module, today))
        raise AttributeError(f"module {self._module!r} has no attribute {name!r}")

    def adapt_kept(self, module: ModuleType) -> None:
        """Classes and functions that are still in their module are found without `__getattr__`."""
        for name in {old.partition(".")[0] for old in (*self._names, *self._arguments)}:
            today = self._names.get(name, name)
            found = vars(module).get(today)
            if isinstance(found, type) or (found is not None and today == name):
                setattr(module, today, self._adapted(name, found))

    def _is_submodule(self, name: str) -> bool:
        """Then the import system goes on to import it."""
        package = getattr(sys.modules.get(self._module), "__path__", None)
        return package is not None and importlib.util.find_spec(f"{self._module}.{name}") is not None

    def _adapted(self, name: str, found: Any) -> Any:
        """The function or class with the old names of its arguments and attributes."""
        if not isinstance(found, type):
            return renamed_arguments(**self._arguments[name])(found) if name in self._arguments else found
        for old in [old for old in self._arguments if old.startswith(f"{name}.")]:
            method_name = self._names.get(old, old.partition(".")[2])
            method, rename = inspect.getattr_static(found, method_name), renamed_arguments(**self._arguments.pop(old))
            is_wrapped = isinstance(method, classmethod | staticmethod)
            setattr(found, method_name, type(method)(rename(method.__func__)) if is_wrapped else rename(method))
        for old, new in self._names.items():
            owner, _, attribute = old.partition(".")
            if attribute and owner == name and not any(attribute in vars(base) for base in found.__mro__):
                setattr(found, attribute, _Attribute(old, new))
        return found


class _OldModule(Loader):
    """A module that is no longer there: it has the names of those that took its place."""

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        places = MOVED[module.__name__][0]
        warnings.warn(f"{module.__name__} is now {places.replace(' ', ', ')}", DeprecationWarning, stacklevel=2)
        module.__dict__["__getattr__"] = _Names(module.__name__)


class _Finder(MetaPathFinder):
    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname not in MOVED:
            return None
        spec = PathFinder.find_spec(fullname, path, target)
        if spec is None or spec.loader is None:
            return ModuleSpec(fullname, _OldModule(), is_package=True)
        execute = spec.loader.exec_module

        def with_old_names(module: ModuleType) -> None:
            execute(module)
            names = _Names(fullname)
            module.__dict__.setdefault("__getattr__", names)
            names.adapt_kept(module)

        spec.loader.exec_module = with_old_names  # type: ignore[method-assign]
        return spec


def install() -> None:
    if not any(isinstance(finder, _Finder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _Finder())


def renamed_arguments(**names: str) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """For functions that programs call: keyword arguments by their old names, `old="new"`."""

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        @functools.wraps(function)
        def call(*args: P.args, **kwargs: P.kwargs) -> R:
            for old, new in names.items():
                if old in kwargs:
                    message = f"the argument {old!r} of {function.__qualname__} is now {new!r}"
                    warnings.warn(message, DeprecationWarning, stacklevel=2)
                    kwargs[new] = kwargs.pop(old)
            return function(*args, **kwargs)

        return call

    return decorate
