"""Lets the generated methods of our dataclasses be compiled when they are first used.

Before Python 3.13, `dataclasses` compiles up to six pieces of source for each class, which was a third of the time of
our imports. A run calls about one in ten of these methods. The standard library still writes and compiles each of them,
only later, and the dataclasses of other packages are left alone.

This replaces private functions of `dataclasses`, so only Capstan's own processes do it, and never a user's program.
"""

from __future__ import annotations

import dataclasses
import inspect
import sys
from collections.abc import Callable
from functools import cached_property, partial
from typing import Any

_OURS = ("cluster.", "nodes.", "store.")
_Function = Callable[..., Any]


class _Deferred:
    """Stands for a method in its class until the first look-up, which puts the method there."""

    def __init__(self, name: str, create: Callable[[], _Function]) -> None:
        self.__name__ = name
        self._create = create

    @cached_property
    def __wrapped__(self) -> _Function:
        """The method. `inspect` looks for it under this name."""
        return self._create()

    def __get__(self, instance: object, owner: type) -> Any:
        method = self.__wrapped__
        for base in owner.__mro__:
            if vars(base).get(self.__name__) is self:
                method.__qualname__ = f"{base.__qualname__}.{self.__name__}"
                setattr(base, self.__name__, method)
        return method.__get__(instance, owner)

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        """Serves those that wrap the method without looking it up, as `dataclasses` does with `__repr__`."""
        return self.__wrapped__(*args, **kwargs)


class _Signature:
    """The docstring that `dataclasses` gives a class without one. Making it compiles `__init__`."""

    def __get__(self, instance: object, owner: type) -> str:
        return owner.__name__ + str(inspect.signature(owner)).replace(" -> None", "")


def _is_ours(argument: object) -> bool:
    """Returns whether this is the namespace of one of our modules."""
    return type(argument) is dict and argument.get("__name__", "").startswith(_OURS)


def _create_later(create: Callable[..., _Function], name: str, *args: Any, **options: Any) -> _Function:
    if _is_ours(options.get("globals")):
        return _Deferred(name, partial(create, name, *args, **options))
    return create(name, *args, **options)


def _write_later(name: str, write: Callable[..., _Function], *args: Any) -> _Function:
    """Puts off even the writing of the source, for the two methods whose source is long."""
    return _Deferred(name, partial(write, *args)) if any(map(_is_ours, args)) else write(*args)


def _process(process: Callable[..., type], cls: type, *args: Any, **options: Any) -> type:
    if cls.__doc__ or not cls.__module__.startswith(_OURS):
        return process(cls, *args, **options)
    cls.__doc__ = cls.__name__
    cls = process(cls, *args, **options)
    cls.__doc__ = _Signature()  # type: ignore[assignment]
    return cls


def is_own_program() -> bool:
    """Returns whether Python is importing a module of a wing to run it, as for `python -m cluster._world.proc`."""
    if sys.argv[:1] != ["-m"]:  # Python puts the module's file there once it has found it
        return False
    return sys.orig_argv[-len(sys.argv)].startswith(("cluster._", "nodes._"))


def defer() -> None:
    """Takes effect for the classes that are defined afterwards."""
    names = vars(dataclasses)
    # These releases get only security fixes, so their private functions stay as they are.
    if sys.version_info < (3, 13) and not isinstance(names["_create_fn"], partial):
        names["_create_fn"] = partial(_create_later, names["_create_fn"])
        names["_init_fn"] = partial(_write_later, "__init__", names["_init_fn"])
        names["_repr_fn"] = partial(_write_later, "__repr__", names["_repr_fn"])
        names["_process_class"] = partial(_process, names["_process_class"])
