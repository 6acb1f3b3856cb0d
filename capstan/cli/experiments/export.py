"""The command `export` writes the tables of a recorded run as CSV."""

import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

import click

from capstan.report.rows import TABLES
from capstan.runs.runs import load_run
from capstan.runs.tables import (
    BODY,
    MESSAGES,
    find_table,
    recorded_scenario,
    rows_of,
    with_bodies,
    write_text,
)
from cluster.base.files.overwriting import OwnTest, begins_with, require_room
from cluster.base.files.spreadsheet import csv_lines
from cluster.base.printable import printable


@click.command("export")
@click.argument("folder", metavar="DIR", type=click.Path(path_type=Path))
@click.argument("table", required=False)
@click.option("--out", "target", type=click.Path(path_type=Path), help="Folder for the files.  [default: DIR]")
@click.option("--bodies", is_flag=True, help="Give each message of a simulated run its body.")
def export_command(folder: Path, table: str | None, target: Path | None, bodies: bool = False) -> int:
    """Write the run in DIR as CSV files, one for each table.

    The tables are operations, events, faults, decisions, states, messages, failover, roles, containers and watches.
    With TABLE and without --out, print that one table. The columns are described in docs/reference/data.md.

    Exit status 2 if a part of the run is missing."""
    wanted = TABLES if table is None else {table: find_table(table, TABLES)}
    run, _, missing = load_run(folder)
    if table is None or target is not None:
        require_room(target or folder, {f"{name}.csv": _is_table(each.columns) for name, each in wanted.items()})
    scenario = recorded_scenario(folder, run)
    # These come first, so that nothing is written if the run has no bodies.
    messages = with_bodies(table or MESSAGES, run, folder, scenario) if bodies else None
    for name, each in wanted.items():
        if name == MESSAGES and messages is not None:
            lines = csv_lines((*each.columns, BODY), messages)
        else:
            lines = csv_lines(each.columns, rows_of(run, name, scenario))
        if table is not None and target is None:
            _print(lines)
        else:
            file = (target or folder) / f"{name}.csv"
            write_text(file, lines)
            print(printable(str(file)))
    for what in missing:
        print(printable(f"incomplete: {folder}: {what}"), file=sys.stderr)
    return 2 if missing else 0


def _is_table(columns: Sequence[str]) -> OwnTest:
    """Later releases add columns, so a table is known by its first ones."""
    return begins_with(re.escape(next(csv_lines(columns[:2], ())).rstrip()) + ",")


def _print(lines: Iterator[str]) -> None:
    if sys.stdout.isatty():  # a user's text must not act on the terminal, and must reach a pipe as it is
        lines = (printable(line.removesuffix("\r\n")) + "\n" for line in lines)
    sys.stdout.writelines(lines)
