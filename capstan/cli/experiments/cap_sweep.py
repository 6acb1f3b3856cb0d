"""Runs `cap` for several lengths of the cut, one after the other, and shows them as a sweep."""

from collections.abc import Callable, Sequence
from itertools import product
from pathlib import Path

from capstan.cli.exit_status import INTERRUPTED
from capstan.cli.experiments.sweep import finish, with_progress
from capstan.execution.recording.run_directory import is_own_page
from capstan.report.cap.measures import as_sweep_run
from capstan.report.cap.report import CapReport
from capstan.report.sweep.data import Axis, SweepData, SweepRun
from capstan.sweeps.results import PAGE, PLOT, result_files
from capstan.sweeps.rows import NOT_RUN
from capstan.sweeps.runner import check_size
from cluster.base.files.overwriting import begins_with, require_room
from cluster.base.files.state_folder import make_output_folder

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
    profile: str = "",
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
    status = finish(SweepData(TITLE, world, axes, tuple(runs), profile=profile), where, as_json=as_json)
    return INTERRUPTED if interrupted else status
