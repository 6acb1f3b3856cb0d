"""Loads and asks a *rule*: a function of the user's that says whether the hosts' states are as they should be.

A rule runs in the run's own process, since it is asked at every change. It gets the guard and the watchdog of a host,
so an endless loop ends at its line.
"""

import ast
import asyncio
import inspect
import reprlib
from annotationlib import Format
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple

from cluster.base.errors import OwnCodeError
from cluster.base.files.inputs import NO_FILES, Files
from cluster.own_hosts import watchdog
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.loading import Program
from cluster.own_hosts.mistakes import place_at

_Function = ast.FunctionDef | ast.AsyncFunctionDef
_ANSWERS = "return True if it holds, and False or a text with the reason if it does not"


class Answer(NamedTuple):
    """`reason` says why a rule does not hold, if the rule has said so."""

    holds: bool
    reason: str = ""


_HOLDS = Answer(True)


class Rule:
    """One execution of the rule's file. `write` gets what it prints."""

    def __init__(
        self, file: str, name: str, write: Callable[[str], None], now: Callable[[], float], kept: Files = NO_FILES
    ) -> None:
        """Raises UsageError if the file has a mistake, or if the function is no rule."""
        self.asked = 0
        self._failure: BaseException | None = None
        # To the guard each question is a moment of its own, so only the rounds within one count as an endless loop.
        self.guard = Guard(lambda: self.asked, self._fail)
        self._program = Program(file, self.guard, write, now, kept)
        self._function = watchdog.load(lambda: self._program.function_in_file(name, "def {}(states):"), self.guard)
        code = self._function.__code__
        self._place = place_at(code.co_filename, code.co_firstlineno)
        self._check(name)

    def _fail(self, error: BaseException) -> None:
        self._failure = self._failure or error

    def _check(self, name: str) -> None:
        function, remedy = self._function, f"write `def {name}(states):`"
        if inspect.iscoroutinefunction(function):
            raise OwnCodeError(f"{name} is asked between two steps, and cannot wait", place=self._place, remedy=remedy)
        try:
            inspect.signature(function, annotation_format=Format.FORWARDREF).bind({})
        except TypeError as error:
            raise OwnCodeError(f"{name} cannot be called: {error}", place=self._place, remedy=remedy) from None
        code = function.__code__
        if not _can_fail(self._program.texts(), code.co_filename, code.co_firstlineno):
            raise OwnCodeError(f"{name} can never fail", place=self._place, remedy=_ANSWERS)

    def ask(self, states: Mapping[str, Any]) -> Answer:
        """Raises OwnCodeError if the function gives no answer."""
        self.asked += 1
        try:
            result = self._function(states)
        except AssertionError as error:
            result = self._reason_of(error)
        except (Exception, SystemExit, asyncio.CancelledError) as error:
            self._fail(error)
        if self._failure is not None:  # also if the function has caught the guard's error
            raise self._program.mistake(self._failure, self._place)
        if result is True or result is None:
            return _HOLDS
        if result is False:
            return Answer(False)
        if isinstance(result, str) and result.strip():
            return Answer(False, result)
        shown = reprlib.repr(result) if type(result).__module__ == "builtins" else f"a {type(result).__name__}"
        text = f"{self._function.__name__} has returned {'a generator' if inspect.isgenerator(result) else shown}"
        raise OwnCodeError(text, place=self._place, remedy=_ANSWERS)

    def _reason_of(self, error: AssertionError) -> str:
        place = self._program.mistake(error, self._place).place
        return f"{error} ({place})" if str(error).strip() else f"the assertion at {place} has failed"


@lru_cache(maxsize=64)
def _can_fail(texts: tuple[tuple[str, bytes], ...], file: str, line: int) -> bool:
    """Returns False only if the function at this line returns nothing but True or None, and if neither it nor a
    function of the user's files that it leads to has an `assert` or a `raise`."""
    by_name: dict[str, list[ast.AST]] = {}
    rule = None
    for path, text in texts:
        for node in ast.walk(ast.parse(text, Path(path).name)):
            if isinstance(node, _Function | ast.ClassDef):
                by_name.setdefault(node.name, []).append(node)
            if isinstance(node, _Function) and path == file and _first_line(node) == line:
                rule = node
    if rule is None or any(map(_may_deny, _returns(rule))):
        return True
    reached: list[ast.AST] = [rule]
    for definition in reached:  # it grows meanwhile
        for node in ast.walk(definition):
            if isinstance(node, ast.Raise) or (isinstance(node, ast.Assert) and not _is_tuple(node.test)):
                return True
            if isinstance(node, ast.Name | ast.Attribute):
                reached += by_name.pop(node.id if isinstance(node, ast.Name) else node.attr, ())
    return False


def _is_tuple(test: ast.expr) -> bool:
    """The slip `assert (condition, "reason")` tests a tuple, which is always true."""
    return isinstance(test, ast.Tuple) and bool(test.elts)


def _first_line(function: _Function) -> int:
    return function.decorator_list[0].lineno if function.decorator_list else function.lineno


def _returns(node: ast.AST) -> Iterator[ast.Return]:
    """Yields the statements of a function itself, without those of the functions in it."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Return):
            yield child
        elif not isinstance(child, _Function):
            yield from _returns(child)


def _may_deny(statement: ast.Return) -> bool:
    if isinstance(statement.value, ast.Constant):
        return statement.value.value is not True and statement.value.value is not None
    return statement.value is not None
