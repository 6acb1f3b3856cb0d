"""The states of a solution's hosts by number, so that a search can go on from any of them, any number of times."""

import _thread
import contextlib
import io
import pickle
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from pkgutil import resolve_name
from types import CellType, FunctionType, ModuleType
from typing import Any

from capstan.course.labs.process.modules import PREFIX, Modules

LOAD_COST, REPEATS_PER_COST, BYTES_PER_COST = 2, 5, 4096
"""The work that counts as one more call: loading the modules is two, and so many repeated calls or copied bytes one."""

Call = tuple[str, list[Any]]

_shared: list[Any] = []
"""The objects that all copies refer to: classes, functions, modules and immutable values."""


def _recall(number: int) -> Any:
    return _shared[number]


def _new_function(number: int) -> FunctionType:
    model = _shared[number]
    cells = tuple(CellType() for _ in model.__closure__ or ())
    return FunctionType(model.__code__, model.__globals__, model.__name__, None, cells)


def _fill_function(function: FunctionType, state: tuple[Any, Any, list[Any]]) -> None:
    function.__defaults__, function.__kwdefaults__, contents = state
    for cell, value in zip(function.__closure__ or (), contents, strict=True):
        cell.cell_contents = value


def _new_lock(reentrant: bool) -> object:
    return _thread.RLock() if reentrant else _thread.allocate_lock()


@dataclass(frozen=True, slots=True)
class _State:
    """A host after `calls`. The first state that has a fingerprint stands for all that have it."""

    calls: tuple[Call, ...]
    pickled: bytes


class States:
    """Calls hosts in numbered states, where 0 is a host that has not started.

    A state is kept as a pickle. Once a state holds what cannot be copied, such as a generator, or a global variable has
    changed, states are built by repeating their calls on new modules, and no two new states count as the same. With
    `exact`, that is done from the start.
    """

    def __init__(
        self,
        files: Mapping[str, str],
        allowed: Sequence[str],
        invoke: Callable[[Any, str, list[Any]], Any],
        exact: bool,
    ) -> None:
        self._new_modules: Callable[[], Modules] = lambda: Modules(files, allowed)
        self._invoke = invoke
        self._modules = self._new_modules()
        self._copying = not exact
        self._states: list[_State] = [_State((), b"")]
        self._numbers: dict[bytes, int] = {}
        self._shared_numbers: dict[Hashable, int] = {}
        self._reductions: dict[int, object] = {}
        self._globals: set[int] = set()
        self._cyclic = False
        self._unchanged: tuple[int, Any] = (0, None)
        _shared.clear()

    def call(self, number: int, shell: str, name: str, args: list[Any]) -> tuple[int, Any, int]:
        """Returns the number of the state after the call, its result, and its cost in calls."""
        before, cost = self._states[number], 1 + len(self._states[number].pickled) // BYTES_PER_COST
        if not self._copying:
            self._modules, cost = self._new_modules(), 1 + LOAD_COST + len(before.calls) // REPEATS_PER_COST
            host = resolve_name(shell)(self._modules.load)
            for call in before.calls:
                self._invoke(host, *call)
        elif not number:
            host = resolve_name(shell)(self._modules.load)
        else:
            host = self._unchanged[1] if self._unchanged[0] == number else pickle.loads(before.pickled)
        self._unchanged = (0, None)
        result = self._invoke(host, name, args)
        if self._copying and any(self._modules.changed_globals()):
            self._copying = False  # all hosts have shared these modules, so the call is made again on new ones
            return self.call(number, shell, name, args)
        if not number and self._copying:
            self._globals |= {id(value) for value in self._modules.global_values()}
        after = len(self._states)
        if self._copying and (fingerprint := self._fingerprint(host)):
            after = self._numbers.setdefault(fingerprint, after)
        if after == len(self._states):
            pickled = self._pickle(host, fast=False) if self._copying else b""
            self._states.append(_State((*before.calls, (name, args)), pickled))
        self._unchanged = (after, host)
        return after, result, cost

    def _fingerprint(self, host: Any) -> bytes:
        """Returns equal bytes for equal states, mostly. A fast pickle does not depend on which values are one object,
        but it cannot hold a cycle."""
        if not self._cyclic:
            try:
                return self._pickle(host, fast=True)
            except ValueError, RecursionError:
                self._cyclic = True
        return self._pickle(host, fast=False)

    def _pickle(self, host: Any, *, fast: bool) -> bytes:
        file = io.BytesIO()
        pickler = _Pickler(file, 5)
        pickler.fast, pickler.reducer_override = fast, self._reduce
        try:
            pickler.dump(host)
        except Exception as error:
            if fast and isinstance(error, ValueError | RecursionError):
                raise
            self._copying = False
            return b""
        return file.getvalue()

    def _reduce(self, value: Any) -> Any:
        if known := self._reductions.get(id(value)):
            return known
        kind = type(value)
        if kind is FunctionType and value.__module__ == __name__:
            return NotImplemented
        if kind is _thread.LockType or kind is _thread.RLock:
            return _new_lock, (kind is _thread.RLock,)
        if isinstance(value, type | ModuleType | Modules) or kind is object or id(value) in self._globals:
            return _recall, (self._share(id(value), value),)
        if kind is FunctionType:
            if "<locals>" not in value.__qualname__:
                return _recall, (self._share(id(value), value),)
            state = value.__defaults__, value.__kwdefaults__, [cell.cell_contents for cell in value.__closure__ or ()]
            return _new_function, (self._share(value.__code__, value, whole=False),), state, None, None, _fill_function
        if _is_value(kind):
            with contextlib.suppress(TypeError):  # it holds a list, so it has no hash
                return _recall, (self._share(value, value),)
        return NotImplemented

    def _share(self, key: Hashable, value: Any, *, whole: bool = True) -> int:
        """Returns the number of the shared object with that key. Unless `whole`, it is only a model for copies."""
        number = self._shared_numbers.setdefault(key, len(_shared))
        if number == len(_shared):
            _shared.append(value)
            if whole:
                self._reductions[id(value)] = _recall, (number,)
        return number


class _Pickler(pickle.Pickler):
    reducer_override: Any


def _is_value(kind: type) -> bool:
    """Returns whether it is a frozen dataclass of ours, whose equal instances can stand for each other."""
    parameters = getattr(kind, "__dataclass_params__", None)
    return parameters is not None and parameters.frozen and not kind.__module__.startswith(PREFIX)
