"""failures: computes the table of failure modes, prints it, and writes its page."""

import os
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import click

from capstan.cli import output as out
from capstan.cli.process_pool import process_pool
from capstan.cli.progress import progress
from capstan.execution.recording.run_directory import is_own_page
from capstan.failure_modes.functions import FUNCTIONS
from capstan.failure_modes.losses import Case, cases
from capstan.failure_modes.page import render_page
from capstan.failure_modes.table import Row, Settings
from capstan.failure_modes.trial import measure
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.overwriting import require_room
from cluster.base.files.state_folder import FAILURES, make_output_folder
from cluster.base.files.state_search import STATE
from cluster.base.units import parse_duration

_USUAL_PAGE = Path(STATE, FAILURES)


@click.command("failures")
@click.argument("words", nargs=-1, metavar="[LOSS[+LOSS]]...")
@click.option("--masters", type=click.IntRange(1, 9), default=3, show_default=True, help="Number of master machines.")
@click.option("--for", "lasting", default="7m", show_default=True, help="Time until the repair: 5s to 1h.")
@click.option("--seed", default=0, show_default=True, help="Seed of the simulator.")
@click.option("--jobs", type=click.IntRange(1), help="Processes that work in parallel.  [default: one for each core]")
@click.option(
    "--out",
    "page",
    type=click.Path(dir_okay=False, path_type=Path),
    default=str(_USUAL_PAGE),
    help="HTML file to write.",
)
@out.as_json
def failures_command(
    words: tuple[str, ...], masters: int, lasting: str, seed: int, jobs: int | None, page: Path, output: str
) -> None:
    """Compute on virtual time what stops after a loss, and what comes back. Default: all single and double losses.

    A LOSS is member, apiserver, manager, scheduler, node, zone, link or disk."""
    settings, chosen = Settings(masters, seed, parse_duration(lasting, place="--for")), cases(masters, words)
    if not 5 <= settings.lasting <= 3600:
        raise UsageError(f"{lasting} is not possible", place="--for", remedy="5s to 1h")
    if page == _USUAL_PAGE:  # the user has not named this file
        require_room(page.parent, {page.name: is_own_page})
    try:
        make_output_folder(page.parent)
    except OSError as error:
        raise UsageError(f"no folder {page.parent}: {error.strerror}", place="--out", remedy="another path") from None
    if not os.access(page.parent, os.W_OK) or (page.exists() and not page.is_file()):
        raise UsageError(f"{page} cannot be written", place="--out", remedy="another path")
    cores = os.process_cpu_count() or 1
    rows = _compute(settings, chosen, min(jobs or cores, len(chosen)))
    replace_file(page, render_page(settings, rows).encode(), sync=False)
    if output == "json":
        print(out.to_json({**asdict(settings), "page": str(page), "rows": [asdict(row) for row in rows]}))
        return
    lines = [[row.name, *(f"{cell.outcome} {cell.times}" for cell in row.functions.values())] for row in rows]
    print(out.render_table(["LOSS", *map(str.upper, FUNCTIONS)], lines))
    print(f"\npauses: back by itself; stops: back after the repair at {settings.lasting:g} s; lost: not even then")
    print(f"page: {page}")


def _compute(settings: Settings, chosen: Sequence[Case], jobs: int) -> list[Row]:
    with process_pool(jobs) as pool:
        rows = [pool.submit(measure, settings, case) for case in chosen]
        with progress(lambda: f"{sum(row.done() for row in rows)} of {len(rows)} rows"):
            return [row.result() for row in rows]
