"""The server that makes a program of a user's Python function. function_server.py starts it, and asks it.

A question is one byte on standard input, with five descriptors: a file, the function's standard output and error, and
two sockets. The file's first line says what to call, and its second is the JSON value that the function gets. The dict
that it returns, or each item that it yields, becomes a line of its output.

A check asks for a table of its run on the second socket. It sends the table's number as one byte, and gets one byte
with the descriptor of a file that has the rows as JSON. So no table is made unless the check reads it.

    server      It only forks, and never executes the user's code.
      keeper    It leads a new process group, and writes the function's exit status to the first socket. When that
                is closed, as by the end of the run's process, it kills the group.
        caller  It executes the user's file, calls the function, and exits.

This file imports nothing of Capstan, so that it starts quickly.
"""

import atexit
import gc
import importlib.util
import io
import json
import os
import random
import signal
import socket
import sys
import threading  # noqa: TID251  (a program of its own)
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache, lru_cache, partial
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import CodeType
from typing import Any, NoReturn

USUAL_IMPORTS = ("asyncio", "dataclasses", "statistics", "typing")
"""The server imports these once it is asked again. A check often shares its file with hosts, which need asyncio."""


class CheckedRun(dict[str, Any]):
    """What a check that is a function gets: the dict that a command reads, and the method `rows`."""

    def __init__(self, given: dict[str, Any], names: Sequence[str], read: Callable[[str], list[Any]]) -> None:
        super().__init__(given)
        self._names, self._read = names, cache(read)

    def rows(self, table: str) -> list[Any]:
        """Returns the rows of a table of `capstan export`. Raises LookupError if there is no such table."""
        if table not in self._names:
            raise LookupError(f"there is no table {table!r}; there are {', '.join(self._names)}")
        return list(self._read(table))

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy is a plain dict, so that a check can still pickle what it gets."""
        return dict, (dict(self),)


def _with_tables(given: dict[str, Any], names: Sequence[str], descriptor: int) -> dict[str, Any]:
    if not names:
        return given
    asker, one_at_a_time = socket.socket(fileno=descriptor), threading.Lock()

    def read(table: str) -> Any:
        with one_at_a_time:
            asker.sendall(bytes([names.index(table)]))
            [rows] = socket.recv_fds(asker, 1, 1)[1]
        with open(rows, "rb") as file:
            return json.load(file)

    return CheckedRun(given, names, read)


@lru_cache(16)
def _compiled(source: bytes, path: str) -> CodeType:
    return compile(source, path, "exec", dont_inherit=True)


def _code_of(path: str, kept: dict[str, str]) -> CodeType:
    if path in kept:
        return _compiled(kept[path].encode("latin-1"), path)
    with open(path, "rb") as file:
        return _compiled(file.read(), path)


class _KeptLoader(SourceFileLoader):
    def __init__(self, name: str, file: str, kept: dict[str, str]) -> None:
        super().__init__(name, file)
        self._kept = kept

    def get_code(self, fullname: str) -> CodeType:
        return _code_of(self.path, self._kept)


class _KeptModules:
    """Finds the user's modules in the texts that they had at the start of the command."""

    def __init__(self, kept: dict[str, str]) -> None:
        self._kept = kept

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        last = name.rpartition(".")[2]
        for folder in sys.path[:1] if path is None else path:
            for file in (os.path.join(folder, last, "__init__.py"), os.path.join(folder, f"{last}.py")):
                if file in self._kept:
                    loader: Any = _KeptLoader(name, file, self._kept)
                    return importlib.util.spec_from_file_location(name, file, loader=loader)
        return None


def _call(file: str, path: str, name: str, given: Any, kept: dict[str, str]) -> None:
    lines = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # a `print` in the function is no answer
    sys.stdout = sys.stderr
    random.seed(given["seed"])
    sys.path.insert(0, os.path.dirname(path))
    sys.meta_path.insert(sys.meta_path.index(PathFinder), _KeptModules(kept))
    spec = importlib.util.spec_from_file_location("capstan_user_module", path)
    assert spec is not None
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    exec(_code_of(path, kept), vars(module))
    if not callable(function := getattr(module, name, None)):
        raise SystemExit(f"{file} has no function {name}")
    result = function(given)
    for item in result if isinstance(result, Iterator | list) else [result]:
        lines.write(json.dumps(item) + "\n")
        lines.flush()


def _as_caller(question: dict[str, Any], given: bytes, preloaded: Sequence[str], tables: int) -> None:
    """Exits with one line that names the place in the user's file, if the function raises."""
    file, path, kept = question["file"], question["path"], question["kept"]
    try:
        if not kept or os.path.isdir(question["folder"]):
            os.chdir(question["folder"])
        if os.environ != question["env"]:
            os.environ.clear()
            os.environ.update(question["env"])
        _forget_if_shadowed(preloaded, os.path.dirname(path))
        _call(file, path, question["function"], _with_tables(json.loads(given), question["tables"], tables), kept)
    except Exception as error:
        frames = [each for each in traceback.extract_tb(error.__traceback__) if os.path.abspath(each.filename) == path]
        place = f"{file}:{frames[-1].lineno}" if frames else file
        raise SystemExit(" ".join(f"{place}: {type(error).__name__}: {error}".split())) from None


def _exit_after(work: Callable[[], None]) -> NoReturn:
    """Exits as Python does, except that it tears down no modules, which would take longer than all else together."""
    status = 1
    try:
        status = _status_of(work)
        threading._shutdown()  # type: ignore[attr-defined]  # noqa: SLF001  (multiprocessing ends its children so too)
        atexit._run_exitfuncs()  # noqa: SLF001
        for each in (*gc.get_objects(), sys.__stdout__, sys.__stderr__):  # the frozen objects are not listed
            if isinstance(each, io.IOBase):
                with suppress(OSError, ValueError):
                    each.flush()
    finally:
        os._exit(status)


def _status_of(work: Callable[[], None]) -> int:
    try:
        work()
    except SystemExit as end:
        if end.code is None or isinstance(end.code, int):
            return end.code or 0
        print(end.code, file=sys.stderr)
        return 1
    except BaseException:
        traceback.print_exc()
        return 1
    return 0


def _forget_if_shadowed(preloaded: Sequence[str], folder: str) -> None:
    """A user's own statistics.py must be found in the second question as it was in the first."""
    with suppress(OSError):
        if not {name.removesuffix(".py") for name in os.listdir(folder)}.isdisjoint(preloaded):
            for name in preloaded:
                del sys.modules[name]


def _as_keeper(caller: int, leash: int) -> NoReturn:
    has_ended = threading.Event()

    def report_end() -> None:
        status = os.waitstatus_to_exitcode(os.waitpid(caller, 0)[1])
        has_ended.set()
        with suppress(OSError):
            os.write(leash, str(status).encode())

    try:
        threading.Thread(target=report_end).start()
        with suppress(OSError):
            os.read(leash, 1)
        if not has_ended.is_set():
            os.kill(caller, signal.SIGKILL)  # it may have left the group
    finally:
        os.killpg(0, signal.SIGKILL)
        os._exit(1)


def _fork_twice(file: int, output: int, errors: int, leash: int) -> bool:
    """Returns False in the server, and True in the caller."""
    if os.fork():
        return False
    os.setpgid(0, 0)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    os.dup2(file, 0)  # in place of the server's socket
    if caller := os.fork():
        _as_keeper(caller, leash)
    os.dup2(output, 1)
    os.dup2(errors, 2)
    return True


def _preload() -> list[str]:
    before = set(sys.modules)
    for name in USUAL_IMPORTS:
        importlib.import_module(name)
    return sorted(set(sys.modules) - before)


def _receive() -> list[int]:
    """Returns the descriptors of the next question, or none once all askers have closed the socket."""
    server = socket.socket(fileno=0)
    try:
        return socket.recv_fds(server, 1, 5)[1]
    finally:
        server.detach()


def main() -> None:
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the keepers leave no zombies
    preloaded: list[str] = []
    asked = 0
    while descriptors := _receive():
        asked += 1
        if asked == 2:
            preloaded = _preload()
        with open(descriptors[0], "rb", closefd=False) as file:
            file.seek(0)
            question, given = json.loads(file.readline()), file.read()
        with suppress(Exception):  # the caller meets it again, and reports it
            _code_of(question["path"], question["kept"])
        gc.freeze()  # or else a collection in the caller would visit, and so copy, every page
        *others, tables = descriptors
        is_caller = _fork_twice(*others)
        for descriptor in others:
            os.close(descriptor)
        if is_caller:
            os.set_inheritable(tables, False)
            _exit_after(partial(_as_caller, question, given, preloaded, tables))
        os.close(tables)


if __name__ == "__main__":
    main()
