"""Executes the user's file anew for each boot of a host, so that no global variable is shared or outlives a crash."""

import ast
import builtins
import difflib
import inspect
import io
import sys
from annotationlib import Format
from collections.abc import Callable, Coroutine, Mapping
from functools import cached_property, lru_cache
from pathlib import Path
from types import CodeType, ModuleType, SimpleNamespace
from typing import Any

from cluster.base import memory_folders
from cluster.base.errors import OwnCodeError, UsageError
from cluster.base.files.inputs import NO_FILES, Files
from cluster.base.units import parse_duration
from cluster.base.user_modules import UserModules
from cluster.base.user_sources import note_source
from cluster.own_hosts import in_memory
from cluster.own_hosts.endless_iterators import counted_itertools
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.host_logging import logging_of_host
from cluster.own_hosts.mistakes import mistake_of, place_at, traceback_text
from cluster.own_hosts.rewriting import GUARD, guarded

_NEVER_BESIDE = (*sys.stdlib_module_names, "capstan")
"""A user's queue.py must not hide the library's."""


def file_beside(folder: Path, module: str, kept: Files = NO_FILES) -> Path | None:
    """Returns the user's file that an `import` of this name means, if it lies in the folder."""
    path = folder / f"{module}.py"
    return path if module not in _NEVER_BESIDE and memory_folders.is_file(path, kept) else None


@lru_cache(maxsize=64)
def compiled(file: str, source: bytes) -> CodeType:
    return compile(guarded(ast.parse(source, file)), file, "exec", dont_inherit=True)


class Program(UserModules):
    """The user's file, with the modules beside it that it imports. `write` gets what it prints and logs.

    The `kept` files count in place of those on the disk."""

    def __init__(
        self, file: str, guard: Guard, write: Callable[[str], None], now: Callable[[], float], kept: Files = NO_FILES
    ) -> None:
        super().__init__("capstan_own_", {GUARD: guard, "print": self._print, "input": _refuse_input})
        self._path, self._kept = Path(file), kept
        self._folder = memory_folders.mounted_at(self._path.parent)
        self._guard, self._write, self._now = guard, write, now
        self._sources: dict[str, list[str]] = {}
        self._texts: dict[str, bytes] = {}
        self._place = self._path.name
        """The place of an error that has passed none of the user's lines."""

    def mistake(self, error: BaseException, otherwise: str = "") -> OwnCodeError:
        return mistake_of(error, self._sources, otherwise or self._place)

    def texts(self) -> tuple[tuple[str, bytes], ...]:
        """Returns the path and the text of each file that has been executed."""
        return tuple(self._texts.items())

    def traceback_text(self, error: BaseException) -> str:
        return traceback_text(error, self._sources)

    def forget_globals(self) -> None:
        for module in self._modules.values():
            vars(module).clear()

    def function(self, name: str, arguments: Mapping[str, Any]) -> Callable[[Any], Coroutine[Any, Any, object]]:
        """Executes the file, and returns its function with these arguments bound. Raises UsageError."""
        if given := in_memory.registered(str(self._path)):
            function = in_memory.Namespace(given, self._builtins, self._own_module, self._sources).copy(given)
        else:
            function = self.function_in_file(name, "async def {}(host):")
        self._place = place_at(function.__code__.co_filename, function.__code__.co_firstlineno)
        bound = _checked_arguments(function, arguments)
        return lambda host: function(host, **bound)

    def function_in_file(self, name: str, form: str) -> Any:
        """Executes the file, and returns its function. `form` is the first line of such a one. Raises UsageError."""
        if not memory_folders.is_file(self._path, self._kept):
            raise UsageError("there is no such file", place=str(self._path), remedy="name it as FILE.py:FUNCTION")
        try:
            module = self.load(self._path.stem)
        except (Exception, SystemExit) as error:
            raise self.mistake(error) from None
        function = getattr(module, name, None)
        if not inspect.isfunction(function):
            functions = {each: value for each, value in vars(module).items() if inspect.isfunction(value)}
            waits = form.startswith("async")
            offered = [each for each, value in functions.items() if inspect.iscoroutinefunction(value) is waits]
            near = difflib.get_close_matches(name, offered, n=1, cutoff=0)
            remedy = f"did you mean {near[0]!r}?" if near else f"write `{form.format(name)}`"
            raise OwnCodeError(f"there is no function {name!r}", place=self._path.name, remedy=remedy)
        return function

    def _has(self, name: str) -> bool:
        return file_beside(self._path.parent, name, self._kept) is not None

    def _code_of(self, name: str) -> CodeType:
        path = self._path.with_name(f"{name}.py")
        file = str(path) if self._folder is None else self._folder.prefix + path.name
        source = self._texts[file] = memory_folders.read_bytes(path, self._kept)
        note_source(file, source)
        self._sources[file] = [line.decode(errors="replace") for line in source.splitlines()]
        return compiled(file, source)

    def _import_library(self, name: str, *arguments: Any) -> Any:
        importer = builtins.__import__ if self._folder is None else self._folder.import_library
        module = importer(name, *arguments)
        return self._own_module(getattr(module, "__name__", "")) or module

    def _own_module(self, name: str) -> Any:
        """Returns what the host gets in place of a module of the library, or None if it gets the real one."""
        if name == "time":
            return SimpleNamespace(**{**vars(builtins.__import__(name)), "sleep": _refuse_sleep})
        if name == "itertools":
            return counted_itertools(self._guard)
        return self._logging if name == "logging" else None

    @cached_property
    def _logging(self) -> ModuleType:
        return logging_of_host(self._write, self._now, self.traceback_text)

    def _print(self, *values: object, file: Any = None, flush: bool = False, **options: Any) -> None:
        text = io.StringIO()
        builtins.print(*values, file=text, **options)
        self._write(text.getvalue().removesuffix("\n"))


def _refuse_sleep(seconds: float) -> None:
    raise UsageError("`time.sleep` stops the whole host, and no simulated time passes", remedy="await asyncio.sleep")


def _refuse_input(prompt: object = "") -> None:
    raise UsageError("a host has no terminal to read from", remedy="give the function an argument instead")


def _checked_arguments(function: Any, given: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the arguments, with seconds for a text such as "2s" where the parameter takes a number."""
    name, code = function.__name__, function.__code__
    place = place_at(code.co_filename, code.co_firstlineno)
    if not inspect.iscoroutinefunction(function):
        raise OwnCodeError(f"{name} cannot wait", place=place, remedy=f"write `async def {name}(host):`")
    signature = inspect.signature(function, annotation_format=Format.FORWARDREF)
    _check_names(name, signature, given, place)
    try:
        signature.bind(None, **given)
    except TypeError as error:
        remedy = "its first parameter gets the host, and each other one needs a default or an argument"
        raise OwnCodeError(f"{name} cannot be called: {error}", place=place, remedy=remedy) from None
    arguments = dict(given)
    for key, value in given.items():
        if isinstance(value, str) and _takes_number(signature.parameters.get(key)):
            try:
                arguments[key] = parse_duration(value)
            except UsageError:
                raise OwnCodeError(f"{key} takes a number, and not {value!r}", place=place) from None
    return arguments


def _check_names(function: str, signature: inspect.Signature, given: Mapping[str, Any], place: str) -> None:
    if any(parameter.kind is parameter.VAR_KEYWORD for parameter in signature.parameters.values()):
        return
    offered = list(signature.parameters)[1:]
    if unknown := [name for name in given if name not in offered]:
        name = unknown[0]
        near = difflib.get_close_matches(name, offered, n=1, cutoff=0)
        remedy = f"did you mean {near[0]!r}?" if near else "give it that parameter, or leave the argument out"
        raise OwnCodeError(f"{function} has no parameter {name!r}", place=place, remedy=remedy)


def _takes_number(parameter: inspect.Parameter | None) -> bool:
    if parameter is None:
        return False
    return type(parameter.default) in (int, float) or parameter.annotation in (float, "float")
