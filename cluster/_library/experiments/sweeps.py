"""Runs a scenario for each value of one or two fields and for each seed. The command and Python come through here."""

from __future__ import annotations

import math
import os
import tempfile
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import product
from pathlib import Path
from typing import Any, Literal

from cluster._base.errors import UsageError
from cluster._base.program import command_line
from cluster._base.spreadsheet import csv_lines
from cluster._experiments.campaign import seeds as seed_ranges
from cluster._experiments.campaign.driver import check_new_folder
from cluster._experiments.campaign.result import Result, unknown
from cluster._experiments.campaign.sweep import simulate_each
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.checkers.registry import CHECKS
from cluster._experiments.execution import known_secrets
from cluster._experiments.execution.cluster_setup import check_supported, unrepeatable
from cluster._experiments.execution.own_checks import refuse_impossible
from cluster._experiments.history.secret_values import PRIVATE, Secrets, mode_for
from cluster._experiments.hunt.realizing import for_seed, validate
from cluster._experiments.report.sweep import text
from cluster._experiments.report.sweep.data import TABLES, Axis, SweepData, SweepRun
from cluster._experiments.report.sweep.page import render_page
from cluster._experiments.report.sweep.plot import render_svg
from cluster._experiments.scenario import varied
from cluster._experiments.scenario.components import with_pod_network
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.varied import MAX_FIELDS, MAX_VARIANTS, OPTION, VariedField
from cluster._library.experiments import runs
from cluster._library.experiments.tables import find_table, write_text
from cluster._library.notices import notice, warn_of_secrets
from cluster._library.real_hunt import hunt as real
from cluster._library.real_hunt.folder import HuntFolder
from cluster._library.real_hunt.repetition import play_each
from cluster._world.proc.platform import require_linux
from cluster._world.sim.schedule import parse_schedule

MAX_RUNS = 100_000
"""All results are kept in memory, and so many runs take a day of one core."""
MAX_JOBS = 1024
PAGE, PLOT = "sweep.html", "plot.svg"
NOT_RUN = "it was not run, because the sweep was stopped"


@dataclass(frozen=True, slots=True)
class SweepOptions:
    """What was asked for. With 0 `jobs` the machine decides, and `measures` are patterns of those to show."""

    fields: Sequence[VariedField]
    seeds: range
    world: str = ""
    jobs: int = 0
    dask: str = ""
    schedule: str = ""
    measures: tuple[str, ...] = ()


def check_size(values: Sequence[int], seeds: range, place: str) -> None:
    """Raises UsageError if fields with so many values make too many variants or runs."""
    variants = math.prod(values)
    if variants * len(seeds) > MAX_RUNS:
        size = f"{counted(variants, 'variant')} with {len(seeds):,} seeds make {variants * len(seeds):,} runs"
        raise UsageError(size, place=place, remedy=f"a sweep has at most {MAX_RUNS:,}: take fewer values or seeds")
    if variants > MAX_VARIANTS:
        raise UsageError(f"{variants:,} variants are too many", place=place, remedy=f"at most {MAX_VARIANTS}")


class SweepDriver:
    """Carries out a sweep. Making one validates every variant, and raises UsageError before anything is written."""

    def __init__(self, scenario: Scenario, file: str, options: SweepOptions) -> None:
        if not 1 <= len(options.fields) <= MAX_FIELDS:
            remedy = "vary one or two: the first gives the plot its axis, and the second its lines"
            raise UsageError(f"{len(options.fields)} fields cannot be varied", place=OPTION, remedy=remedy)
        check_size([len(each.values) for each in options.fields], options.seeds, OPTION)
        self.world = runs.world_for_seeds(scenario, options.world)
        if self.world == "proc":
            require_linux("sweeps on real processes", "give --world sim")
            if options.schedule:
                raise UsageError("is for the simulator only", place="--schedule", remedy="leave it out")
            scenario = with_pod_network(scenario, runs.pod_network_of_hunt(scenario, file, "proc"))
        parse_schedule(options.schedule, 0)
        self._base, self._options = scenario, options
        self._variants = varied.scenarios(scenario, options.fields, CHECKS, self._validate)
        self._results: dict[tuple[int, int], Result] = {}
        self.total = len(self._variants) * len(options.seeds)
        simulated = [each.scenario for each in self._variants if self.world == "sim"]
        self.unrepeatable = list(dict.fromkeys(note for each in simulated for note in unrepeatable(each)))
        """A sentence for each call in the variants' added hosts that a seed cannot repeat."""
        self.on_result: Callable[[Result], None] = lambda result: None

    def _validate(self, scenario: Scenario) -> None:
        seed = self._options.seeds[0]
        if self.world == "proc":
            real.check_possible(scenario, seed)
        else:
            validate(scenario)
            check_supported(for_seed(scenario, seed), "sim")
            refuse_impossible(scenario)

    def run(self, folder: Path | None) -> None:
        """Writes the variants into the folder, if there is one, and makes all runs. After Ctrl-C or an error, `data`
        still has the runs that have ended."""
        options = self._options
        named = {_name_of(index): each.scenario for index, each in enumerate(self._variants)}
        files = {f"{name}.yaml": scenario for name, scenario in named.items()}
        if folder is not None:
            private = {name for name, scenario in files.items() if known_secrets.of_scenario(scenario)}
            for name, scenario in files.items():
                write_text(folder / name, [scenario.text], PRIVATE if name in private else mode_for(scenario.text))
            if private:
                warn_of_secrets(folder)
        if self.world == "sim":
            workers = options.jobs or os.cpu_count() or 1
            simulate_each(
                files, options.seeds, self._add, workers=workers, dask=options.dask, schedule=options.schedule
            )
            return
        with tempfile.TemporaryDirectory(prefix="capstan-") as elsewhere:
            records = HuntFolder(folder or Path(elsewhere))
            play_each(named, options.seeds, records, options.jobs, options.dask, self._add)

    def _add(self, index: int, result: Result) -> None:
        self._results[index, result.seed] = result
        self.on_result(result)

    def data(self, folder: Path | None) -> SweepData:
        """Returns every run that was asked for, with its secret values masked."""
        options = self._options
        secrets = [known_secrets.of_scenario(each.scenario) for each in self._variants]
        found = []
        for index, seed in product(range(len(self._variants)), options.seeds):
            result, mask = self._results.get((index, seed)) or unknown(seed, NOT_RUN), secrets[index].in_text
            measures = {} if result.could_not_start else {mask(name): each for name, each in result.measures.items()}
            replay = "" if folder is None or result.outcome == "holds" else self._replay(folder, index, seed)
            point = self._variants[index].point
            reason, ended_task = mask(result.reason), mask(result.ended_task)
            found.append(SweepRun(point, seed, result.outcome, reason, measures, replay, result.overload, ended_task))
        axes = tuple(_axis(each, [*filter(None, secrets)]) for each in options.fields)
        title = known_secrets.of_scenario(self._base).in_text(self._base.title)
        return SweepData(title, self.world, axes, tuple(found), options.measures)

    def _replay(self, folder: Path, index: int, seed: int) -> str:
        schedule = ("--schedule", self._options.schedule) if self._options.schedule else ()
        file = folder / f"{_name_of(index)}.yaml"
        return command_line("run", file, "--world", self.world, "--seed", str(seed), *schedule)


def _name_of(index: int) -> str:
    return f"variant-{index + 1}"


def _axis(field: VariedField, secrets: Sequence[Secrets]) -> Axis:
    """A value is masked if any variant has it as a secret, and is then known only by its place in the list."""
    labels = list(field.labels)
    for each in secrets:
        labels = list(map(each.in_text, labels))
    if tuple(labels) == field.labels:
        return Axis(field.path, field.labels, field.numbers)
    return Axis(field.path, tuple(f"{label} ({number})" for number, label in enumerate(labels, 1)))


def write_results(data: SweepData, folder: Path, *, page: bool = True) -> list[Path]:
    """Writes the tables, the plot and the page, and returns their files."""
    files: dict[str, Iterable[str]] = {f"{name}.csv": csv_lines(*table(data)) for name, table in TABLES.items()}
    if page:
        files = {PAGE: [render_page(data)], PLOT: [render_svg(data)], **files}
    for name, pieces in files.items():
        write_text(folder / name, pieces)
    return [folder / name for name in files]


@dataclass(frozen=True, slots=True)
class Sweep:
    """The result of `capstan.sweep`, which is true only if every run holds. A notebook shows it as its plot.

    `folder` has its files, if `out` has named one."""

    outcome: Literal["holds", "violated", "unknown"]
    folder: Path | None
    _data: SweepData = field(repr=False)

    def __bool__(self) -> bool:
        return self.outcome == "holds"

    def rows(self, table: str) -> list[dict[str, Any]]:
        """Returns "runs", with a row for each run, or "summary", with one for each measure and combination of values.

        Each row is a flat dict with the same keys, so `pandas.DataFrame` takes the list (docs/reference/data.md)."""
        _, rows = find_table(table, TABLES)(self._data)
        return list(rows)

    def _repr_svg_(self) -> str:
        return render_svg(self._data)


def sweep(
    scenario: str | os.PathLike[str],
    vary: Mapping[str, Iterable[Any]],
    *,
    seeds: int | range = 1,
    measures: Sequence[str] = (),
    world: str = "",
    out: str | os.PathLike[str] | None = None,
    jobs: int = 0,
    dask: str = "",
) -> Sweep:
    """Runs a scenario for each value of one or two fields and for each seed, as `capstan run --vary` does.

    `scenario` is a file, the name of a shipped one, or YAML text. `vary` is like {"cluster.workers": [2, 3, 5]}.
    `seeds` is a number or a range. `measures` chooses what the summary and the plot show, such as ["availability.*"].
    `out` is a new folder for the CSV files, the plot and the page. `jobs` limits the processes, and `dask` names a
    scheduler as dask://HOST:PORT. Raises UsageError before the first run if a variant is not valid."""
    if not isinstance(vary, Mapping):
        raise UsageError(f"vary={vary!r} is not possible", place="sweep", remedy='such as {"cluster.workers": [2, 3]}')
    if type(jobs) is not int or not 0 <= jobs <= MAX_JOBS:
        raise UsageError(f"jobs={jobs!r} is not possible", place="sweep", remedy=f"1 to {MAX_JOBS}, or leave it out")
    fields = [varied.field_of(path, values) for path, values in vary.items()]
    loaded, file = runs.load_scenario(scenario)
    runs.warn_of_ignored_fields(loaded)
    wanted = (measures,) if isinstance(measures, str) else tuple(map(str, measures))
    options = SweepOptions(fields, _seeds(seeds, loaded.seed), world, jobs, dask, measures=wanted)
    driver = SweepDriver(loaded, file, options)
    folder = None if out is None else Path(out)
    check_new_folder(str(folder or ""))
    for note in driver.unrepeatable:
        notice(f"note: {note}")
    try:
        driver.run(folder)
    except KeyboardInterrupt:
        if folder is not None:
            write_results(driver.data(folder), folder)
        raise
    data = driver.data(folder)
    if folder is not None:
        write_results(data, folder)
    for note in text.notes(data):
        notice(note)
    return Sweep(data.outcome, folder, data)


def _seeds(given: int | range, first: int) -> range:
    if isinstance(given, range) and given.step == 1:
        return seed_ranges.parse(f"{given.start}:{given.stop}")
    if type(given) is not int:
        raise UsageError(f"seeds={given!r} is not possible", place="sweep", remedy="such as 10 or range(100, 110)")
    return seed_ranges.parse(str(given), first)
