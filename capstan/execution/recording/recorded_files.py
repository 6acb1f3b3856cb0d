"""Keeps a scenario's files in the folder of a run or a hunt, and reads the scenario of a run's folder with them."""

from dataclasses import replace
from pathlib import Path

from capstan.execution.recording import run_directory
from capstan.history.secrets.values import PRIVATE
from capstan.scenario import files, stored
from capstan.scenario.model import Scenario
from cluster.base.errors import UsageError
from cluster.base.files import inputs as kept
from cluster.base.files.durable import replace_file
from cluster.base.files.inputs import Inputs
from cluster.bus.wire import pack, unpack

FILE = "scenario-files.msgpack"
"""This file has no version of its own, since that of the run's folder covers it."""


def write_documents(folder: Path, scenario: Scenario) -> None:
    """Writes what reading the scenario again needs. Programs are left out, because no reader of a folder runs one."""
    write(folder, scenario.inputs.without_programs())


def write(folder: Path, inputs: Inputs) -> None:
    """The file is always private, because a comment may have a password that nothing else shows. Raises UsageError."""
    if not inputs.programs and all(data is None for data in inputs.documents.values()):
        return
    try:
        replace_file(folder / FILE, pack(inputs.to_data()), PRIVATE)
    except OSError as error:
        remedy = "free some space there, or choose another folder with --out"
        raise UsageError(f"cannot be written: {error.strerror}", place=str(folder / FILE), remedy=remedy) from None


def read(folder: Path) -> Inputs | None:
    """Returns None if the folder has no files that this account may read. Raises UsageError if they are damaged."""
    file = folder / FILE
    try:
        return kept.from_data(dict(unpack(file.read_bytes())))
    except FileNotFoundError, PermissionError:
        return None
    except OSError, LookupError, TypeError, ValueError:
        remedy = "remove it, so that the files beside the original scenario are read"
        raise UsageError("this file is damaged", place=str(file), remedy=remedy) from None


def scenario_in(folder: Path, text: str) -> Scenario:
    """Returns the scenario of a run's folder, which has this text. Raises UsageError.

    Earlier releases kept no files, so those of their runs are read beside the original scenario."""
    named = run_directory.scenario_path(folder)
    place = named or str(folder / run_directory.SCENARIO)
    unstated = stored.unstated_of(folder / run_directory.SCENARIO)
    if (inputs := read(folder)) is None:
        return files.parse(text, place, Path(place).parent, unstated=unstated)
    recorded = replace(inputs, programs={}, is_record=True)
    return files.parse(text, place, Path(inputs.folder), inputs=recorded, unstated=unstated)
