"""Lets the generated methods of our dataclasses be compiled when they are first used.

`dataclasses` compiles up to six methods for each class, which would be a third of the time of our imports. A run calls
about one in ten of them. The standard library still writes and compiles each method, only later, and the dataclasses of
other packages are left alone. Lazy imports do not help here, because a run needs most of its modules for something.

This replaces a private method in `dataclasses`, so only Capstan's own processes keep it so. In a user's program it
lasts only while Capstan is imported, or starts a simulated cluster.
"""

import dataclasses
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from typing import Any

from cluster.base.installation import PACKAGES

_OURS = tuple(f"{name}." for name in PACKAGES)
_BUILDER_FIELDS = {"names", "src", "globals", "locals", "overwrite_errors", "unconditional_adds", "method_annotations"}
_Builder: Any = getattr(dataclasses, "_FuncBuilder", None)
_add_now: Any = getattr(_Builder, "add_fns_to_class", None)


class _Deferred:
    """Stands for a method in its class until the first look-up, which puts the method there."""

    def __init__(self, builder: Any, owner: type, name: str) -> None:
        self._builder, self._owner, self._name = builder, owner, name

    def __set_name__(self, owner: type, name: str) -> None:
        self._owner = owner  # `slots=True` has made the class anew

    def __get__(self, instance: object, owner: type) -> Any:
        if instance is None and sys._getframe(1).f_globals is vars(dataclasses):
            return self  # for `slots=True`, it looks for annotations to correct, and this method has none yet
        method = self._method
        for base in owner.__mro__:  # a compiled class has copied this object from its owner
            if vars(base).get(self._name) is self:
                setattr(base, self._name, method)
        return method.__get__(instance, owner)

    @cached_property
    def _method(self) -> Any:
        whole, single = self._builder, _Builder(self._builder.globals)
        single.names, single.src = [self._name], [whole.src[whole.names.index(self._name)]]
        single.locals = whole.locals | {"__class__": self._owner}
        single.method_annotations, single.unconditional_adds = whole.method_annotations, {self._name: True}
        _add_now(single, self._owner)
        return vars(self._owner)[self._name]


def _add_later(builder: Any, cls: type) -> None:
    if not cls.__module__.startswith(_OURS) or builder.overwrite_errors.keys() & vars(cls).keys():
        _add_now(builder, cls)
        return
    for name in builder.names:
        if name not in vars(cls) or name in builder.unconditional_adds:
            setattr(cls, name, _Deferred(builder, cls, name))


def defer() -> None:
    """Takes effect for the classes that are defined afterwards. A Python that builds them otherwise is left alone."""
    if _add_now and vars(_Builder({})).keys() == _BUILDER_FIELDS:
        _Builder.add_fns_to_class = _add_later


@contextmanager
def deferring() -> Iterator[None]:
    """Takes effect for the classes that are defined in the block, and then leaves `dataclasses` as it was."""
    before = getattr(_Builder, "add_fns_to_class", None)
    defer()
    try:
        yield
    finally:
        if before is _add_now and _add_now:
            _Builder.add_fns_to_class = before
