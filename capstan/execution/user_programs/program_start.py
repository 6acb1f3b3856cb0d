"""Starts a check or a generator of the user, wherever its file is."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from capstan.execution.user_programs.user_program import NO_TABLES, Tables, UserProgram
from capstan.scenario.model import Program, Scenario
from cluster.base.memory_folders import mounted_at


def start_program(
    program: Program, scenario: Scenario, given: Mapping[str, Any], tables: Tables = NO_TABLES
) -> UserProgram:
    """Raises ProgramError."""
    folder = scenario.folder
    files = mounted_at(Path(folder))
    if files is None or not isinstance(program, str):
        return UserProgram(program, folder, given, tables, scenario.inputs)
    from capstan.execution.user_programs.memory_function import MemoryFunction  # only labs need this import

    return MemoryFunction(program, folder, files, given, tables)
