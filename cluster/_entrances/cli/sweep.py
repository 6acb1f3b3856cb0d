"""Carries out `capstan run FILE --vary ...`, and prints a sweep, also that of `cap`."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster._base.errors import UsageError
from cluster._base.printable import printable
from cluster._base.state_folder import RUNS, STATE
from cluster._entrances.cli.campaign import processes
from cluster._entrances.cli.campaign_progress import SHOWN
from cluster._entrances.cli.exit_status import INTERRUPTED, OF_OUTCOME
from cluster._entrances.cli.output import render_table
from cluster._entrances.cli.progress import progress
from cluster._experiments.campaign.driver import check_new_folder
from cluster._experiments.campaign.result import Result
from cluster._experiments.campaign.seeds import parse
from cluster._experiments.execution.cluster_setup import unrepeatable
from cluster._experiments.report.sweep import text
from cluster._experiments.report.sweep.data import TABLES, SweepData
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.varied import parse_field
from cluster._library.experiments.run_folders import new_folder
from cluster._library.experiments.sweeps import SweepDriver, SweepOptions, write_results
from cluster._library.notices import notice

_NOT_OF_SWEEPS = {"control": "--control", "shrink": "--shrink", "keep": "--keep-failures", "details": "--details"}


def command(scenario: Scenario, file: str, world: str, flags: dict[str, Any], *, as_json: bool) -> int:
    """Checks the options of `run`, runs the sweep that they describe, and returns the exit status."""
    for name, option in _NOT_OF_SWEEPS.items():
        if flags[name]:
            remedy = "use it on one of the files variant-N.yaml, which a sweep writes"
            raise UsageError("does not go with --vary", place=option, remedy=remedy)
    if flags["on"] and not flags["on"].startswith("dask:"):
        raise UsageError("each run of a sweep needs a cluster of its own", place="--cluster", remedy="leave it out")
    options = SweepOptions(
        [parse_field(each) for each in flags["vary"]],
        parse(flags["seeds"] or "1", scenario.seed if flags["seed"] is None else flags["seed"]),
        world,
        0 if flags["jobs"] == "auto" else processes(flags["jobs"]),
        flags["on"],
        flags["schedule"],
        flags["measures"],
    )
    check_new_folder(flags["directory"])
    driver = SweepDriver(scenario, file, options)
    said = unrepeatable(scenario)  # `run` has printed these when it read the file
    for note in driver.unrepeatable:
        if note not in said:
            notice(printable(f"note: {note}"))
    name = f"{scenario.name.replace('/', '-')}-sweep"
    folder = Path(flags["directory"]) if flags["directory"] else new_folder(Path(STATE, RUNS), name)
    ended: list[Result] = []
    driver.on_result = ended.append
    try:
        interrupted = with_progress(lambda: driver.run(folder), ended.__len__, driver.total)
    except UsageError:
        if ended:  # as when Dask's scheduler has gone; hours of runs must not go with it
            write_results(driver.data(folder), folder, page=flags["report"])
        raise
    status = finish(driver.data(folder), folder, as_json=as_json, page=flags["report"])
    return INTERRUPTED if interrupted else status


def with_progress(work: Callable[[], None], done: Callable[[], int], total: int) -> bool:
    """Makes the runs, says now and then how many have ended, and returns whether Ctrl-C has stopped them."""
    try:
        with progress(lambda: f"{done()} of {total} runs have ended"):
            work()
    except KeyboardInterrupt:
        return True
    return False


def finish(data: SweepData, folder: Path, *, as_json: bool, page: bool = True) -> int:
    """Writes the files of a sweep, prints it, and returns the exit status."""
    files = write_results(data, folder, page=page)
    if as_json:
        tables = {name: list(table(data)[1]) for name, table in TABLES.items()}
        head = {"outcome": data.outcome, "world": data.world, "folder": str(folder), "notes": list(text.notes(data))}
        print(json.dumps(head | tables, indent=1))
    else:
        print(printable("\n\n".join(filter(None, _paragraphs(data, files)))))
    return OF_OUTCOME[data.outcome]


def _paragraphs(data: SweepData, files: list[Path]) -> list[str]:
    header, lines = text.table(data)
    fields = [axis.name for axis in data.axes]
    titles = [name if name in fields else name.upper() for name in header]
    table = render_table(titles, lines) if lines else ""
    troubles = list(text.troubles(data))
    said = [f"{each.sentence}\n    {each.replay}".rstrip() for each in troubles[:SHOWN]]
    if troubles[SHOWN:]:
        said.append("runs.csv has the reasons of the others")
    where = f"{files[0]}, with {', '.join(file.name for file in files[1:])} beside it"
    head = f"{data.title} ({data.world})\n{text.headline(data)}"
    return [head, table, "\n".join([*said, *text.notes(data)]), f"results: {where}"]
