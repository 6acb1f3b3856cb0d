"""Calls a check or a generator of the user in this process, because its file is in a folder in memory."""

import json
import random
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from capstan.execution.user_programs.user_function import CheckedRun
from capstan.execution.user_programs.user_program import ProgramError, Tables, UserProgram
from cluster.base.errors import OwnCodeError
from cluster.base.memory_folders import MemoryFolder
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.loading import Program

_SELF_REPORTED = ("decisions", "states")
"""A lab may withhold rows of these tables, as it does under the same keys of a check's input."""


def _input(permitted: Callable[[Any], Any], given: Mapping[str, Any], tables: Tables) -> Any:
    def permitted_rows(name: str, rows: list[Any]) -> list[Any]:
        if name not in _SELF_REPORTED:
            return rows
        empty = {"decisions": [], "states": [], "final": {"states": {}}}
        return list(permitted(empty | {name: rows})[name])

    copy = permitted(json.loads(json.dumps(given)))
    if not tables:
        return copy
    if "tables" in copy:
        copy["tables"] = {name: permitted_rows(name, rows) for name, rows in copy["tables"].items()}
    return CheckedRun(copy, tuple(tables), lambda name: permitted_rows(name, list(tables[name]())))


class MemoryFunction(UserProgram):
    """Gives the lines that the function would write in a process of its own, and never waits."""

    def __init__(
        self, program: str, folder: str, files: MemoryFolder, given: Mapping[str, Any], tables: Tables
    ) -> None:
        self.lines, self.has_ended, self._excused = 0, False, {}
        file, _, self._function = program.rpartition(":")
        # To the guard each line is a moment of its own, so only the rounds for one count as an endless loop.
        guard = Guard(lambda: self.lines, lambda error: None)
        self._program = Program(str(Path(folder, file)), guard, lambda text: None, float)
        self._items = self._items_for(_input(partial(files.input_of, program), given, tables))
        self._chance = random.Random(given["seed"]).getstate()
        self._end = lambda: None

    def _items_for(self, given: Any) -> Iterator[Any]:
        result = self._program.function_in_file(self._function, "def {}(run):")(given)
        yield from result if isinstance(result, Iterator | list) else [result]

    def line(self, wait: float) -> bytes | None:
        random.setstate(self._chance)  # other functions use the same module in between
        try:
            line = json.dumps(next(self._items)).encode()
        except StopIteration:
            self.has_ended = True
            return None
        except OwnCodeError as error:
            raise ProgramError(str(error)) from None
        except (Exception, SystemExit) as error:
            raise ProgramError(str(self._program.mistake(error))) from None
        self._chance = random.getstate()
        self.lines += 1
        return line

    def all_lines(self, within: float, most: int) -> list[bytes]:
        """No clock may decide a grade, so `within` has no part in it."""
        return super().all_lines(float("inf"), most)
