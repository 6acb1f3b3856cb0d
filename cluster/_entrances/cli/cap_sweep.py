"""Runs `cap` for several lengths of the cut, one after the other, and shows them as a sweep."""

from collections.abc import Callable, Sequence
from itertools import product
from pathlib import Path

from cluster._base.overwriting import begins_with, require_room
from cluster._base.state_folder import make_output_folder
from cluster._entrances.cli.exit_status import INTERRUPTED
from cluster._entrances.cli.sweep import finish, with_progress
from cluster._experiments.execution.run_directory import is_own_page
from cluster._experiments.report.cap.measures import as_sweep_run
from cluster._experiments.report.cap.report import CapReport
from cluster._experiments.report.sweep.data import Axis, SweepData, SweepRun
from cluster._library.experiments.sweep_results import PAGE, PLOT, result_files
from cluster._library.experiments.sweep_rows import NOT_RUN
from cluster._library.experiments.sweeps import check_size

TITLE = "CAP: one of three members is cut off"
_is_plot = begins_with(rf"<svg [^>]*>\s*<title>{TITLE}")
_is_table = begins_with('"seconds","engine",')


def sweep_lengths(
    experiment: Callable[[float, str, int], CapReport],
    lengths: Sequence[float],
    engines: Sequence[str],
    seeds: range,
    world: str,
    where: Path,
    *,
    as_json: bool,
) -> int:
    """Calls the `experiment` with each length, engine and seed, writes the results, and returns the exit status."""
    check_size([len(lengths), len(engines)], seeds, "cap")
    tests = {PAGE: is_own_page, PLOT: _is_plot}
    require_room(where, {name: tests.get(name, _is_table) for name in result_files((), page=True)})
    make_output_folder(where)
    planned = list(product(product(range(len(lengths)), range(len(engines))), seeds))
    runs: list[SweepRun] = []

    def run_all() -> None:
        for point, seed in planned:
            length, engine = lengths[point[0]], engines[point[1]]
            try:
                report = experiment(length, engine, seed)
            except TimeoutError:
                report = CapReport(engine=engine, problem="the store had no leader in time")
            runs.append(as_sweep_run(report, point, seed))

    interrupted = with_progress(run_all, runs.__len__, len(planned))
    runs += [SweepRun(point, seed, "unknown", NOT_RUN, {}) for point, seed in planned[len(runs) :]]
    axes = Axis("seconds", tuple(f"{length:g}" for length in lengths), tuple(lengths)), Axis("engine", tuple(engines))
    status = finish(SweepData(TITLE, world, axes, tuple(runs)), where, as_json=as_json)
    return INTERRUPTED if interrupted else status
