"""sweep: carries out a sweep file or `capstan run FILE --vary ...`, and prints a sweep, also that of `cap`."""

import json
import shlex
import textwrap
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import click

from capstan.campaign.seeds import parse
from capstan.cli import output as out
from capstan.cli.exit_status import INTERRUPTED, OF_OUTCOME
from capstan.cli.experiments.campaign import processes
from capstan.cli.experiments.campaign_progress import SHOWN
from capstan.cli.progress import progress
from capstan.execution.cluster_setup import unrepeatable
from capstan.output.notices import notice
from capstan.report.sweep import text
from capstan.report.sweep.data import TABLES, SweepData
from capstan.report.sweep.plot_spec import DISTRIBUTIONS, PERCENTILES
from capstan.runs import runs
from capstan.runs.run_folders import new_folder
from capstan.scenario.model import Scenario
from capstan.scenario.varied import parse_field, part_of
from capstan.scenario.yaml_source import YamlPart
from capstan.sweeps import file as sweep_file
from capstan.sweeps.folder import ROWS
from capstan.sweeps.results import write_results
from capstan.sweeps.runner import SweepDriver, SweepOptions
from cluster.base.errors import UsageError
from cluster.base.files.state_folder import RUNS
from cluster.base.files.state_search import STATE
from cluster.base.printable import printable

_NOT_OF_SWEEPS = {"control": "--control", "shrink": "--shrink", "keep": "--keep-failures", "details": "--details"}
_OF_PLOTS = ("log", "unit", "x_title", "y_title", "percentiles")


@click.command("sweep")
@click.argument("file", metavar="FILE")
@click.option("--seeds", default="", help="Run this many seeds, or those from A to B-1 (A:B), and not the file's.")
@click.option(
    "--out",
    "directory",
    default="",
    help="Folder for the rows, tables and plots.  [default: a new one in .capstan/runs]",
)
@click.option("--world", default="", help="sim (simulated) or proc (real processes); else as for a campaign.")
@click.option("--jobs", default="auto", show_default=True, help="Processes that share the runs.")
@click.option("--dask", default="", metavar="URL", help="Use this Dask cluster, dask://HOST:PORT.")
@click.option("--schedule", default="", help="Order simulated messages by random priorities, as in pct:3.")
@click.option("--no-plots", is_flag=True, help="Leave out the file's plots, which need matplotlib.")
@out.as_json
def sweep_command(file: str, output: str, **flags: Any) -> int:
    """Run the sweep that FILE describes, and write its tables and plots (docs/reference/sweeps.md).

    FILE names a scenario, its variants, the seeds and the plots. It may be the name of a shipped one, papers/NAME.
    With the same --out, a sweep that was stopped goes on, and one that has ended is drawn again.

    Exit status: 0 every run holds, 1 one is violated, 2 unknown."""
    stated = sweep_file.load(file)
    runs.warn_of_ignored_fields(stated.scenario)
    if flags["dask"] and not flags["dask"].startswith("dask:"):
        raise UsageError(f"{flags['dask']!r} is no Dask scheduler", place="--dask", remedy="dask://HOST:PORT")
    options = SweepOptions(
        stated.fields,
        parse(flags["seeds"], stated.seeds.start) if flags["seeds"] else stated.seeds,
        flags["world"],
        _jobs(flags["jobs"]),
        flags["dask"],
        flags["schedule"],
        stated.measures,
        () if flags["no_plots"] else stated.plots,
        stated.title,
        "add --no-plots",
    )
    driver = SweepDriver(stated.scenario, stated.file, options)
    for note in driver.notes:
        notice(printable(f"note: {note}"))
    return _carry_out(driver, stated.name, flags["directory"], as_json=output == "json", page=True)


def command(scenario: Scenario, file: str, world: str, flags: dict[str, Any], *, as_json: bool) -> int:
    """Checks the options of `run`, runs the sweep that they describe, and returns the exit status."""
    for name, option in _NOT_OF_SWEEPS.items():
        if flags[name]:
            remedy = "use it on one of the files variant-N.yaml, which a sweep writes"
            raise UsageError("does not go with --vary, --measure or --plot", place=option, remedy=remedy)
    if flags["on"] and not flags["on"].startswith("dask:"):
        raise UsageError("each run of a sweep needs a cluster of its own", place="--cluster", remedy="leave it out")
    options = SweepOptions(
        [parse_field(each) for each in flags["vary"]],
        parse(flags["seeds"] or "1", scenario.seed if flags["seed"] is None else flags["seed"]),
        world,
        _jobs(flags["jobs"]),
        flags["on"],
        flags["schedule"],
        flags["measures"],
        _plots(flags),
    )
    driver = SweepDriver(scenario, file, options)
    said = unrepeatable(scenario)  # `run` has printed these when it read the file
    for note in driver.notes:
        if note not in said:
            notice(printable(f"note: {note}"))
    return _carry_out(driver, scenario.name, flags["directory"], as_json=as_json, page=flags["report"])


def _jobs(given: str) -> int:
    return 0 if given == "auto" else processes(given)


def _plots(flags: Mapping[str, Any]) -> list[YamlPart]:
    """Returns the plots of the flags as a sweep file would state them."""
    kinds = dict.fromkeys(flags["plot"])
    if flags["percentiles"] and PERCENTILES not in kinds:
        raise UsageError("is for a plot of percentiles", place="--percentiles", remedy=f"add --plot {PERCENTILES}")
    for name in _OF_PLOTS:
        if flags[name] and not kinds:
            raise UsageError("is for a plot", place=f"--{name.replace('_', '-')}", remedy="add one, such as --plot cdf")
    plots = []
    for kind in kinds:
        plot: dict[str, Any] = {"kind": kind}
        for letter in "xy":
            is_of_measure = letter == ("x" if kind in DISTRIBUTIONS else "y")
            unit = flags["unit"] if is_of_measure else ""
            scale = {"title": flags[f"{letter}_title"], "log": letter in flags["log"], "unit": unit}
            plot[letter] = {key: value for key, value in scale.items() if value}
        if kind == PERCENTILES and flags["percentiles"]:
            plot["percentiles"] = flags["percentiles"].split(",")
        plots.append(part_of(plot, "--plot"))
    return plots


def _carry_out(driver: SweepDriver, name: str, directory: str, *, as_json: bool, page: bool) -> int:
    folder = Path(directory) if directory else new_folder(Path(STATE, RUNS), f"{name.replace('/', '-')}-sweep")
    with driver.opened(folder, page=page):
        try:
            interrupted = with_progress(driver.run, lambda: driver.ended, driver.total)
        except UsageError:
            if driver.ended:  # as when the disk is full or Dask's scheduler has gone; hours of runs must not go with it
                with suppress(UsageError):  # the first error says more
                    finish(driver.data(), folder, as_json=as_json, page=page)
                _say_how_to_go_on(folder)
            raise
        status = finish(driver.data(), folder, as_json=as_json, page=page)
    if interrupted:
        _say_how_to_go_on(folder)
    return INTERRUPTED if interrupted else status


def _say_how_to_go_on(folder: Path) -> None:
    notice(printable(f"note: the sweep goes on if you give the same command with --out {shlex.quote(str(folder))}"))


def with_progress(work: Callable[[], None], done: Callable[[], int], total: int) -> bool:
    """Makes the runs, says now and then how many have ended, and returns whether Ctrl-C has stopped them."""
    try:
        with progress(lambda: f"{done()} of {total} runs have ended"):
            work()
    except KeyboardInterrupt:
        return True
    return False


def finish(data: SweepData, folder: Path, *, as_json: bool, page: bool = True) -> int:
    """Writes the files of a sweep, prints it, and returns the exit status.

    Raises UsageError if a file cannot be written, but prints the sweep first."""
    try:
        files = write_results(data, folder, page=page)
    except UsageError as error:
        _print(data, folder, [], as_json=as_json)
        if not (folder / ROWS).exists():
            raise
        remedy = "make room, and give the same command with this folder as --out; it has the runs"
        raise UsageError(error.args[0], place=error.place, remedy=remedy) from None
    _print(data, folder, files, as_json=as_json)
    return OF_OUTCOME[data.outcome]


def _print(data: SweepData, folder: Path, files: Sequence[Path], *, as_json: bool) -> None:
    if not as_json:
        print(printable("\n\n".join(filter(None, _paragraphs(data, files)))))
        return
    head = {"outcome": data.outcome, "world": data.world, "folder": str(folder), "notes": list(text.notes(data))}
    if data.profile:
        head["profile"] = data.profile
    print(json.dumps(head, indent=1).removesuffix("\n}"), end="")
    for name, table in TABLES.items():  # row by row, since there may be too many for the memory
        print(f',\n "{name}": [', end="")
        for number, row in enumerate(table(data)[1]):
            print("," if number else "", textwrap.indent(json.dumps(row, indent=1), "  "), sep="\n", end="")
        print("\n ]", end="")
    print("\n}")


def _paragraphs(data: SweepData, files: Sequence[Path]) -> list[str]:
    fields = [axis.name for axis in data.axes]
    tables = [
        out.render_table([name if name in fields else name.upper() for name in header], lines)
        for header, lines in (text.table(data), text.comparison(data))
        if lines
    ]
    troubles = list(text.troubles(data))
    said = [f"{each.sentence}\n    {each.replay}".rstrip() for each in troubles[:SHOWN]]
    if troubles[SHOWN:]:
        said.append("runs.csv has the reasons of the others")
    where = f"results: {files[0]}, with {', '.join(file.name for file in files[1:])} beside it" if files else ""
    head = f"{data.title} ({data.world})\n{text.headline(data)}"
    return [head, *tables, "\n".join([*said, *text.notes(data)]), where]
