"""Old names, members and arguments, which go on working with a DeprecationWarning.

Each `rows_*` table says where those of one release are today. A row is `module: (places, words)`, and a module may have
a row in several tables. Its key is the path that the release had, and a place may be any path that can be imported. A
name that the module lacks, or every name if the module is gone, is looked for in the places, in their order. The words
say what else changed:

    old=new                 the name is now `new`
    Class.old=new           the method or attribute is now `new`, which may be a path such as `log.size`
    function:old=new        the keyword is now `new`; also `Class.method:old=new` and `Class.__init__:old=new`
    name=@file              an adapter of that name in adapters/file.py does the work; `@a.b` is any module
    Class.member=@file      the same for a method or a property, which that file has in a class named `Class`

If a function or method with an adapter still exists, the adapter gets only the calls that do not fit today's signature.

Adapters are imported when they are first used. Other programs pay one look into the tables for each module that is
imported, and one call more where arguments changed. Compiled classes are left as they are.
"""

__lazy_modules__ = ["annotationlib", "inspect"]

import functools
import importlib.util
import inspect
import sys
import warnings
from annotationlib import Format
from collections.abc import Callable
from importlib.abc import Loader
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec
from operator import attrgetter
from types import ModuleType
from typing import Any

from cluster._legacy import paths, rows_0ca710d, rows_4ea8d34f, rows_6f8253fc, rows_7bdfb46

_TABLES = (rows_4ea8d34f.MOVED, rows_6f8253fc.MOVED, rows_0ca710d.MOVED, rows_7bdfb46.MOVED)
_adapted_classes: set[tuple[str, str, type]] = set()


def has_row(module: str) -> bool:
    return any(module in table for table in _TABLES)


def _row(module: str) -> tuple[list[str], list[str]]:
    """The places and the words that the tables have for a module."""
    rows = [table[module] for table in _TABLES if module in table]
    return list(dict.fromkeys(p for row in rows for p in row[0].split())), [w for row in rows for w in row[1].split()]


class _Attribute:
    """An attribute of a class by its old name."""

    def __init__(self, old: str, today: str) -> None:
        self.today = today
        self._warning = f"{old} is now {today}"

    def __get__(self, instance: object, owner: type) -> Any:
        if instance is None:
            return getattr(owner, self.today, self)
        warnings.warn(self._warning, DeprecationWarning, stacklevel=2)
        return attrgetter(self.today)(instance)

    def __set__(self, instance: object, value: object) -> None:
        warnings.warn(self._warning, DeprecationWarning, stacklevel=2)
        *path, name = self.today.split(".")
        setattr(functools.reduce(getattr, path, instance), name, value)


class _Adapter:
    """Something in `adapters` that is not imported yet. In a class, it stands for a method or a property."""

    def __init__(self, old: str, place: str) -> None:
        self._old = old
        self._module = place[1:] if "." in place else f"cluster._legacy.adapters.{place[1:]}"

    def load(self) -> Any:
        return functools.reduce(inspect.getattr_static, self._old.split("."), importlib.import_module(self._module))

    def use(self, what: str = "") -> Any:
        message = f"{what}{self._old} is kept for older programs only, in {self._module}"
        warnings.warn(message, DeprecationWarning, stacklevel=3)
        return self.load()

    def __get__(self, instance: object, owner: type) -> Any:
        if instance is not None and self._old in getattr(instance, "__dict__", ()):
            return vars(instance)[self._old]
        found = self.use()
        return found.__get__(instance, owner) if hasattr(found, "__get__") else found

    def __set__(self, instance: object, value: object) -> None:
        found = self.use()
        if hasattr(found, "__set__"):
            found.__set__(instance, value)
        else:
            vars(instance)[self._old] = value

    def behind(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """Today's function, which hands the calls that do not fit it to the adapter."""

        @functools.wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            try:
                return function(*args, **kwargs)
            except TypeError as error:
                if error.__traceback__ and error.__traceback__.tb_next:  # the function was entered, so the call fitted
                    raise
                adapter = self.load()
                try:
                    inspect.signature(getattr(adapter, "__func__", adapter), annotation_format=Format.STRING).bind(
                        *args, **kwargs
                    )
                except TypeError:
                    raise error from None
            adapter = self.use("this form of ")
            return getattr(adapter, "__func__", adapter)(*args, **kwargs)

        vars(call)["_adapter"] = self  # for tests/surface.py
        return call


class _Names:
    """The `__getattr__` of a module: its old names, wherever they are today."""

    def __init__(self, module: str, owner: ModuleType | None = None) -> None:
        self._module = module
        self._owner = owner
        self._places, words = _row(module)
        self._names: dict[str, str] = {}
        self._arguments: dict[str, dict[str, str]] = {}
        self._adapters: dict[str, _Adapter] = {}
        for old, new in (word.split("=") for word in words):
            function, _, argument = old.partition(":")
            if argument:
                self._arguments.setdefault(function, {})[argument] = new
            elif new.startswith("@"):
                self._adapters[old] = _Adapter(old, new)
            else:
                self._names.setdefault(old, new)

    def __call__(self, name: str) -> Any:
        submodule = None if name.startswith("__") else self._submodule(name)
        if submodule is not None and (isinstance(submodule.loader, _OldModule) or self._has_left(submodule)):
            return importlib.import_module(submodule.name)
        if name.startswith("__") or submodule is not None:  # the import system goes on to import it
            raise AttributeError(f"module {self._module!r} has no attribute {name!r}")
        if name in self._adapters:
            return self._adapters[name].use(f"{self._module}.")
        today = self._names.get(name, name)
        for place in self._places:
            if place == self._module and today == name:
                continue  # it has no such name, or this would not be asked
            found = getattr(importlib.import_module(place), today, self)
            if found is not self:
                warnings.warn(f"{self._module}.{name} is now {place}.{today}", DeprecationWarning, stacklevel=2)
                return self._adapted(name, _with_members_of_other_rows(name, found))
        raise AttributeError(f"module {self._module!r} has no attribute {name!r}")

    def adapt_kept(self, module: ModuleType) -> None:
        """Classes and functions that are still in their module are found without `__getattr__`."""
        for name in {old.partition(".")[0] for old in (*self._names, *self._arguments, *self._adapters)}:
            today = self._names.get(name, name)
            found = vars(module).get(today)
            if isinstance(found, type) or (callable(found) and today == name):
                setattr(module, today, self._adapted(name, found))

    def _submodule(self, name: str) -> ModuleSpec | None:
        if self._owner is None or "__path__" not in vars(self._owner) or not name.isidentifier():
            return None
        old = f"{self._module}.{name}"
        spec = importlib.util.find_spec(f"{self._owner.__name__}.{name}")
        return importlib.util.find_spec(old) if spec is not None and spec.origin is None else spec

    def _has_left(self, submodule: ModuleSpec) -> bool:
        """Returns whether a submodule has moved into a wing. Loading it there does not bind it in this package."""
        return paths.today(submodule.name) != submodule.name

    def adapt_if_offered(self, name: str, found: type) -> None:
        """Gives a class its old members, if it is the one that this module offered under that name."""
        today = self._names.get(name, name)
        if any(
            vars(sys.modules[place]).get(today) is found
            for place in map(paths.today, self._places)
            if place in sys.modules
        ):
            self._adapted(name, found)

    def _adapted(self, name: str, found: Any) -> Any:
        """The function or class with its old arguments and members."""
        if not isinstance(found, type):
            found = self._adapters[name].behind(found) if name in self._adapters else found
            return renamed_arguments(**self._arguments[name])(found) if name in self._arguments else found
        if str(getattr(sys.modules.get(found.__module__), "__file__", "")).endswith(tuple(EXTENSION_SUFFIXES)):
            return found
        if (self._module, name, found) in _adapted_classes:
            return found
        _adapted_classes.add((self._module, name, found))
        prefix = f"{name}."
        for old in [old for old in self._adapters if old.startswith(prefix)]:
            adapter, member = self._adapters[old], old.removeprefix(prefix)
            if _has(found, member):
                _wrap(found, member, adapter.behind)
            else:
                setattr(found, member, adapter)
        for old in [old for old in self._arguments if old.startswith(prefix)]:
            _wrap(found, self._names.get(old, old.removeprefix(prefix)), renamed_arguments(**self._arguments[old]))
        for old, new in self._names.items():
            if old.startswith(prefix) and not _has(found, old.removeprefix(prefix)):
                setattr(found, old.removeprefix(prefix), _Attribute(old, new))
        return found


def _with_members_of_other_rows(name: str, found: Any) -> Any:
    """Adapts a class that an old module only passed on. Its words are in the row of the module that defined it."""
    if isinstance(found, type):
        for module in {key for table in _TABLES for key, row in table.items() if f" {name}." in f" {row[1]}"}:
            _Names(module).adapt_if_offered(name, found)
    return found


def _has(cls: type, member: str) -> bool:
    return any(member in vars(base) for base in cls.__mro__)


def _wrap(cls: type, name: str, decorate: Callable[[Any], Any]) -> None:
    getattr(cls, name)  # only a look-up compiles the generated method of a dataclass
    method = inspect.getattr_static(cls, name)
    is_bound = isinstance(method, classmethod | staticmethod)
    setattr(cls, name, type(method)(decorate(method.__func__)) if is_bound else decorate(method))


class _CallableModule(ModuleType):
    """Where one release had a function and another a module of the same name, the module stands for both."""

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        return getattr(self, self.__name__.rpartition(".")[2])(*args, **kwargs)


class _OldModule(Loader):
    """A module that is no longer there: it has the names of those that took its place."""

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        return _CallableModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        places = ", ".join(_row(module.__name__)[0]) or "gone"
        warnings.warn(f"{module.__name__} is now {places}", DeprecationWarning, stacklevel=2)
        module.__dict__["__getattr__"] = _Names(module.__name__, module)


def gone_module(name: str) -> ModuleSpec:
    return ModuleSpec(name, _OldModule(), is_package=True)


def add_old_names(module: ModuleType, old_path: str) -> None:
    """Gives a module that has just been executed the names that it had under `old_path`."""
    names = _Names(old_path, module)
    vars(module).setdefault("__getattr__", names)
    names.adapt_kept(module)


def renamed_arguments[**P, R](**names: str) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Makes a function take keyword arguments by their old names, `old="new"`."""

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        by_position: Callable[..., R] = function

        @functools.wraps(function)
        def call(*args: P.args, **kwargs: P.kwargs) -> R:
            if not kwargs:  # the simulator makes several such calls for each message
                return by_position(*args)
            for old, new in names.items():
                if old in kwargs:
                    message = f"the argument {old!r} of {function.__qualname__} is now {new!r}"
                    warnings.warn(message, DeprecationWarning, stacklevel=2)
                    kwargs[new] = kwargs.pop(old)
            return function(*args, **kwargs)

        vars(call)["_renamed"] = {**getattr(function, "_renamed", {}), **names}  # for tests/surface.py
        return call

    return decorate
