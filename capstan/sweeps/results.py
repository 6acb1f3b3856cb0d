"""Writes the tables, the plots and the page of a sweep."""

import importlib
from collections.abc import Sequence
from pathlib import Path

from capstan.output.notices import notice
from capstan.report.sweep.chart import chart_of
from capstan.report.sweep.data import TABLES, SweepData
from capstan.report.sweep.page import render_page
from capstan.report.sweep.plot import render_svg
from capstan.report.sweep.plot_spec import PlotSpec
from capstan.runs.tables import write_text
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.spreadsheet import csv_lines
from cluster.base.libraries import install_command
from cluster.base.printable import printable

PAGE, PLOT = "sweep.html", "plot.svg"


def require_matplotlib(place: str, otherwise: str) -> None:
    """Raises UsageError if plots cannot be drawn. `otherwise` says how to do without them."""
    try:
        importlib.import_module("matplotlib")
    except ImportError:
        remedy = f"{otherwise}, or install it: {install_command(['plots'])}"
        raise UsageError("plots need matplotlib, which is not installed here", place=place, remedy=remedy) from None


def result_files(plots: Sequence[PlotSpec], *, page: bool) -> list[str]:
    """Returns the names of all files that `write_results` may write."""
    drawn = [name for plot in plots for name in plot.files]
    return [*((PAGE, PLOT) if page else ()), *drawn, *(f"{name}.csv" for name in TABLES)]


def draw(data: SweepData, plot: PlotSpec) -> tuple[bytes, bytes] | None:
    """Returns a plot as SVG and as PDF, or None if no run has its measure."""
    from capstan.report.sweep import drawing  # it needs the extra

    chart = chart_of(data, plot)
    if chart is None:
        return None
    drawn = drawing.draw(chart)
    if drawn.missing:
        notice(printable(f"note: the font of {plot.name}.pdf lacks {drawn.missing}; {plot.name}.svg has them as text"))
    return drawn.svg, drawn.pdf


def write_results(data: SweepData, folder: Path, *, page: bool = True) -> list[Path]:
    """Writes the tables, the plots and the page, and returns their files. Raises UsageError if that is not possible."""
    written, pictures = set(), {}
    for name in sorted(TABLES, reverse=True):  # the small summary first, in case the disk is nearly full
        write_text(folder / f"{name}.csv", csv_lines(*TABLES[name](data)))
        written.add(f"{name}.csv")
    for plot in data.plots:
        if drawn := draw(data, plot):
            pictures[plot.name] = drawn[0]
            for name, content in zip(plot.files, drawn, strict=True):
                _write_bytes(folder / name, content)
            written.update(plot.files)
    if page:
        write_text(folder / PLOT, [render_svg(data)])
        write_text(folder / PAGE, [render_page(data, pictures)])
        written.update((PLOT, PAGE))
    return [folder / name for name in result_files(data.plots, page=page) if name in written]


def _write_bytes(file: Path, content: bytes) -> None:
    try:
        replace_file(file, content, 0o666)
    except OSError as error:
        remedy = "choose another folder with --out"
        raise UsageError(f"cannot be written: {error.strerror}", place=str(file), remedy=remedy) from None
