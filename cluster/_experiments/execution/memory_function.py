"""Calls a check or a generator of the user in this process, because its file is in a folder in memory."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from cluster._base.errors import OwnCodeError
from cluster._base.memory_folders import MemoryFolder
from cluster._experiments.execution.user_program import ProgramError, UserProgram
from cluster._own_hosts.guard import Guard
from cluster._own_hosts.loading import Program


class MemoryFunction(UserProgram):
    """Gives the lines that the function would write in a process of its own, and never waits."""

    def __init__(self, program: str, folder: str, files: MemoryFolder, given: Mapping[str, Any]) -> None:
        self.lines, self.has_ended = 0, False
        file, _, self._function = program.rpartition(":")
        # To the guard each line is a moment of its own, so only the rounds for one count as an endless loop.
        guard = Guard(lambda: self.lines, lambda error: None)
        self._program = Program(str(Path(folder, file)), guard, lambda text: None, float)
        self._items = self._items_for(files.input_of(program, json.loads(json.dumps(given))))
        self._chance = random.Random(given["seed"]).getstate()
        self.close = lambda: None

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
