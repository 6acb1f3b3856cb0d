"""Starts a check or a generator of the user, wherever its file is."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cluster._base.memory_folders import mounted_at
from cluster._experiments.execution.user_program import NO_TABLES, Tables, UserProgram
from cluster._experiments.scenario.model import Program, Scenario


def start_program(
    program: Program, scenario: Scenario, given: Mapping[str, Any], tables: Tables = NO_TABLES
) -> UserProgram:
    """Raises ProgramError."""
    folder = scenario.folder
    files = mounted_at(Path(folder))
    if files is None or not isinstance(program, str):
        return UserProgram(program, folder, given, tables, scenario.inputs)
    from cluster._experiments.execution.memory_function import MemoryFunction  # only labs need this import

    return MemoryFunction(program, folder, files, given, tables)
