"""Gives the tables of a run with their secret values masked, and writes tables as CSV files."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import cast

from capstan.execution.recording import recorded_files
from capstan.execution.recording.run_tables import masked_rows
from capstan.history.run import Run
from capstan.report.rows import TABLES
from capstan.scenario.model import Scenario
from capstan.scenario.yaml_source import suggest
from cluster.base.errors import UsageError
from cluster.base.files.durable import replacing
from cluster.base.files.spreadsheet import Row
from cluster.base.files.state_folder import make_output_folder

MESSAGES, BODY = "messages", "body"
"""The table that has bodies on request, and their column."""


def find_table[Table](name: str, tables: Mapping[str, Table]) -> Table:
    """Returns the table of this name. Raises UsageError with the nearest one."""
    if not isinstance(name, str) or name not in tables:
        raise UsageError(f"there is no table {name!r}", remedy=suggest(str(name), tables))
    return tables[name]


def rows_of(run: Run, table: str, scenario: Scenario | None) -> Iterator[Row]:
    """Returns the rows of one table. The `scenario` knows the secret values of the manifests that it names."""
    return masked_rows(run, find_table(table, TABLES), scenario)


def with_bodies(table: str, run: Run, folder: Path | None, scenario: Scenario | None) -> Iterator[Row]:
    """Returns the rows of the messages, each with its body. Raises UsageError if the run cannot give bodies."""
    from capstan.messages.run_bodies import bodies_of  # a slow import that other tables do without

    if find_table(table, TABLES) is not TABLES[MESSAGES]:
        raise UsageError(f"the table {table} has no bodies", remedy=f"ask for the table {MESSAGES}")
    bodies, rows = bodies_of(run, folder, scenario=scenario), rows_of(run, table, scenario)
    return ({**row, BODY: bodies.text_of(cast(str, row["sender"]), cast(int, row["id"]))} for row in rows)


def recorded_scenario(folder: Path, run: Run) -> Scenario | None:
    """Returns the scenario of a run's folder, or None if it cannot be read, as an old one without its manifests."""
    with suppress(UsageError):
        return recorded_files.scenario_in(folder, run.scenario)
    return None


def write_text(file: Path, pieces: Iterable[str], mode: int = 0o666) -> None:
    """Writes a file whole or not at all, and makes its folder. Raises UsageError if that is not possible."""
    try:
        make_output_folder(file.parent)
        with replacing(file, mode) as stream:
            stream.writelines(piece.encode() for piece in pieces)
    except OSError as error:
        remedy = "choose another folder with --out"
        raise UsageError(f"cannot be written: {error.strerror}", place=str(file), remedy=remedy) from None
