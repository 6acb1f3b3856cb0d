"""This module draws a chart with matplotlib, which is the extra `plots`. Import it only when a plot is asked for.

The same chart gives the same bytes, whatever the user's own settings of matplotlib are. Every line differs from the
others in its marker or its dashes, so that a print in grey loses nothing.
"""

import io
import math
import textwrap
import warnings
from collections.abc import Sequence
from typing import Any, NamedTuple

import matplotlib.style
from matplotlib import ticker
from matplotlib.axes import Axes
from matplotlib.axis import Axis
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.font_manager import findfont, get_font
from matplotlib.lines import Line2D
from matplotlib.text import Text
from matplotlib.transforms import Bbox

from capstan.report.sweep.chart import Chart, Dot, Line, Panel
from capstan.report.sweep.plot_spec import CCDF, DISTRIBUTIONS, VARIANT
from capstan.report.sweep.ruler import Ruler
from cluster.base.printable import printable

_FONT = "DejaVu Sans"
_SETTINGS: dict[Any, Any] = {
    "text.parse_math": False,
    "svg.fonttype": "none",
    "svg.hashsalt": "capstan",
    "pdf.fonttype": 42,
    "font.size": 9,
    "axes.titlesize": 9,
    "axes.grid": True,
    "axes.axisbelow": True,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "grid.color": "#e3e3e3",
    "legend.frameon": False,
    "legend.handlelength": 4,
}
_COLOURS = ("#0060a8", "#c44e00", "#00805c", "#000000", "#a8487f", "#8a6a00", "#5a4fb0")
"""All are dark enough for a print in grey."""
_DASHES: tuple[Any, ...] = ("-", (0, (5, 2)), (0, (1, 1.4)), (0, (6, 1.5, 1, 1.5)), (0, (2.5, 2.5)), (0, (9, 2)))
_MARKERS = "os^Dv<P>hp"
_CHARACTER = 0.072
"""The mean width of a character in inches."""
_SLANTED = 30
"""A slanted label is wrapped at so many characters."""
_MEAN_ROW = 0.06
"""A row of means has this share of its panel's height."""
_BESIDE = ((6, 3, "left"), (6, -9, "left"), (-6, 3, "right"), (-6, -9, "right"))
"""The places that a label tries, in points from its dot."""


class Drawn(NamedTuple):
    """`missing` has the characters that the font of the PDF lacks."""

    svg: bytes
    pdf: bytes
    missing: str


def draw(chart: Chart) -> Drawn:
    with matplotlib.style.context(["default", _SETTINGS]), warnings.catch_warnings():
        warnings.filterwarnings("ignore", "Glyph .* missing|Matplotlib currently does not support")
        figure = _figure(chart)
        svg, pdf = io.BytesIO(), io.BytesIO()
        figure.savefig(svg, format="svg", bbox_inches="tight", metadata={"Date": None, "Creator": None})
        figure.savefig(pdf, format="pdf", bbox_inches="tight", metadata={"CreationDate": None})
        font = get_font(findfont(_FONT))
        used = {character for text in figure.findobj(Text) for character in text.get_text()} - {"\n"}
        missing = "".join(sorted(character for character in used if not font.get_char_index(ord(character))))
    return Drawn(svg.getvalue(), pdf.getvalue(), missing)


def _wrapped(text: str, inches: float) -> str:
    return "\n".join(textwrap.wrap(printable(text), max(8, int(inches / _CHARACTER)), break_on_hyphens=False))


def _lines_of(text: str, inches: float) -> int:
    return _wrapped(text, inches).count("\n") + 1


class _Size(NamedTuple):
    """The size of a panel in inches. `room` is the width of a label on its horizontal axis."""

    width: float
    height: float
    room: float
    is_slanted: bool


def _size_of_panels(chart: Chart) -> _Size:
    """A panel grows with its words, so that none has to be cut."""
    labels, is_alone = chart.panels[0].x.labels, chart.columns == 1
    width = max(6.4 if is_alone else 3.6, len(labels) * max(0.35, 0.1 * len(chart.legend)) + 1)
    room = (width - 1) / max(1, len(labels))
    is_slanted = any(len(word) * _CHARACTER > room for label in labels for word in label.split())
    is_slanted = is_slanted or any(_lines_of(label, room) > 3 for label in labels)
    room = _SLANTED * _CHARACTER if is_slanted else room
    text_lines = max(_lines_of(panel.title, width - 1) + _lines_of(panel.x.title, width - 1) for panel in chart.panels)
    text_lines += max((_lines_of(label, room) for label in labels), default=1) + (6 if is_slanted else 0)
    width += 0.15 * (max(_lines_of(panel.y.title, 2.6) for panel in chart.panels) - 1)
    height = (3.0 if is_alone else 2.5) + 0.15 * text_lines
    height += 2.5 * max(map(_height_of_means, chart.panels))
    return _Size(width, height, room, is_slanted)


def _height_of_means(panel: Panel) -> float:
    return min(1.5, _MEAN_ROW * len(panel.means))


def _figure(chart: Chart) -> Figure:
    rows, labels = math.ceil(len(chart.panels) / chart.columns), chart.panels[0].x.labels
    width, height, room, is_slanted = _size_of_panels(chart)
    whole_width = width * chart.columns

    figure = Figure(figsize=(whole_width, height * rows), layout="constrained")
    FigureCanvasAgg(figure)
    for number, panel in enumerate(chart.panels, 1):
        axes = figure.add_subplot(rows, chart.columns, number)
        _draw_panel(axes, chart, panel, width)
        if labels:
            slant: dict[str, Any] = {"rotation": 40, "ha": "right", "rotation_mode": "anchor"} if is_slanted else {}
            axes.set_xticks(range(len(labels)), [_wrapped(label, room) for label in labels], **slant)
    # The words lie outside the figure, which is cut to fit when it is saved. So they never squeeze a panel.
    figure.text(0.5, 1.01, _wrapped(chart.title, whole_width * 0.8), ha="center", va="bottom", size=11)
    bottom = _draw_legend(figure, chart, whole_width)
    sources = [f"[{number}] {source}" for number, source in enumerate(chart.sources, 1)]
    paragraphs = [" ".join(chart.caption), *(sources if sources[1:] else (f"Published: {s}" for s in chart.sources))]
    caption = "\n".join(_wrapped(paragraph, whole_width * 1.08) for paragraph in paragraphs)
    figure.text(0.01, bottom - 0.05 / figure.get_figheight(), caption, va="top", size=8, color="#333333")
    return figure


def _style(number: int, **changes: Any) -> dict[str, Any]:
    return {
        "color": _COLOURS[number % len(_COLOURS)],
        "linestyle": _DASHES[number % len(_DASHES)],
        "marker": _MARKERS[number % len(_MARKERS)],
        "markersize": 4.5,
        "linewidth": 1.4,
        **changes,
    }


def _published_style(number: int) -> dict[str, Any]:
    hollow = {"markerfacecolor": "none", "markersize": 8.5, "markeredgewidth": 1.1}
    return _style(number) | hollow | {"linestyle": "-", "linewidth": 0.6}


def _draw_legend(figure: Figure, chart: Chart, width: float) -> float:
    """Returns the height at which the legend ends."""
    has_lines = not chart.panels[0].x.labels
    entries = [(name, _style(number)) for number, name in enumerate(chart.legend) if name]
    if chart.sources:
        has_curves = any(line.is_published and line.is_curve for panel in chart.panels for line in panel.lines)
        style = _published_style(0) | {"color": "#333333", "linestyle": "-" if has_curves else "none"}
        entries = [*(entries or [("measured", _style(0))]), ("published (hollow)", style)]
    if not entries:
        return 0.0
    names = [_wrapped(name, width - 1) for name, _ in entries]
    handles = [Line2D([], [], **(style if has_lines else style | {"linestyle": "none"})) for _, style in entries]
    longest = max(len(line) for name in names for line in name.splitlines() or [""])
    columns = max(1, int(width / (longest * _CHARACTER + 0.85)))
    title = _wrapped(chart.legend_title, width) if chart.legend_title != VARIANT else ""
    legend = figure.legend(
        handles, ["x"] * len(names), loc="upper center", bbox_to_anchor=(0.5, 0), ncols=columns, title=title
    )
    for text, name in zip(legend.get_texts(), names, strict=True):
        text.set_text(name)  # as an argument, a name that begins with an underscore would be left out
    return float(legend.get_window_extent().y0 / figure.bbox.height)


def _draw_panel(axes: Axes, chart: Chart, panel: Panel, width: float) -> None:
    _set_axes(axes, chart, panel)
    uppermost = _draw_means(axes, panel) if panel.means else axes
    uppermost.set_title(_wrapped(panel.title, width - 1))
    axes.set_xlabel("" if panel.x.title == VARIANT else _wrapped(panel.x.title, width - 1))
    axes.set_ylabel(_wrapped(panel.y.title, 2.6))
    count = len(chart.legend)
    labels: dict[str, list[Bbox]] = {}
    for line in panel.lines:
        # Over words, the lines stand side by side, so that equal values do not hide each other.
        shift = (line.style - (count - 1) / 2) * min(0.18, 0.7 / count) if panel.x.labels else 0.0
        if line.is_published:
            _draw_dots(axes, panel, line.dots, shift, _published_style(line.style), math.ceil(len(line.dots) / 12))
        elif chart.kind in DISTRIBUTIONS:
            _draw_distribution(axes, chart, panel, line)
        else:
            _draw_figures(axes, panel, line, shift)
        for dot in line.dots:
            if dot.label and panel.shows(dot):
                _draw_label(axes, dot, shift, _style(line.style)["color"], labels)


def _set_axes(axes: Axes, chart: Chart, panel: Panel) -> None:
    """Fixes the ends of both axes, so that what is drawn later can reach exactly to them."""
    _set_scale(axes, axes.xaxis, panel.x)
    _set_scale(axes, axes.yaxis, panel.y)
    if panel.x.labels:
        axes.xaxis.grid(False)
        axes.set_xlim(-0.5, len(panel.x.labels) - 0.4)
    else:
        axes.set_xlim(_ends(axes.xaxis, panel.x, 0.05))
        if panel.x.has_whole_numbers and not panel.x.is_logarithmic:
            axes.xaxis.set_major_locator(ticker.MaxNLocator("auto", steps=[1, 2, 5, 10], integer=True, min_n_ticks=1))
    # The notes need room above their dots. All panels leave it, so that those of one measure keep the same scale.
    headroom = 0.25 if any(map(_has_notes, chart.panels)) else 0.05
    axes.set_ylim(_ends(axes.yaxis, panel.y, headroom))


def _has_notes(panel: Panel) -> bool:
    return any(dot.note for dot in panel.dots(published=False))


def _ends(axis: Axis, ruler: Ruler, upper_margin: float) -> tuple[float, float]:
    """Returns the limits that were asked for, and in place of a missing one the span's end with a margin."""
    scale = axis.get_transform()
    low, high = scale.transform(ruler.span)
    length = high - low
    if not length:  # a single value has no length of which the margin could be a share
        length = 6.0 if axis.get_scale() == "log" else abs(low) or 10.0
    low, high = scale.inverted().transform((low - 0.04 * length, high + upper_margin * length))
    if ruler.least is not None:
        low = ruler.least
    if ruler.greatest is not None:
        high = ruler.greatest
    return low, high


def _set_scale(axes: Axes, axis: Axis, ruler: Ruler) -> None:
    set_scale = axes.set_xscale if axis is axes.xaxis else axes.set_yscale
    if ruler.linear_below:
        set_scale("symlog", linthresh=10 ** math.floor(math.log10(ruler.linear_below)), linscale=0.5)
    elif ruler.is_logarithmic:
        set_scale("log")
        axis.set_major_locator(_LogTicks())
    # The usual labels of a logarithmic axis are mathtext.
    axis.set_major_formatter(ticker.FuncFormatter(lambda value, _: f"{round(value, 12) + 0.0:.9g}"))
    axis.set_minor_formatter(ticker.NullFormatter())


class _LogTicks(ticker.LogLocator):
    """Puts ticks between the powers of ten too, if the axis has few of those."""

    def tick_values(self, vmin: float, vmax: float) -> Sequence[float]:
        if vmin > 0 and vmax < 4 * vmin:
            return [tick for tick in ticker.MaxNLocator(5, steps=[1, 2, 5, 10]).tick_values(vmin, vmax) if tick > 0]
        return ticker.LogLocator(subs=(1, 2, 5) if vmax < 500 * vmin else (1,)).tick_values(vmin, vmax)


def _draw_distribution(axes: Axes, chart: Chart, panel: Panel, line: Line) -> None:
    """The curve begins at the left end of the x axis, so that it is a line however few runs have the measure.

    It goes on to our greatest value in the panel, so that one sees how many runs are left. To go further would claim
    something about runs that may have ended before."""
    values = [dot.x for dot in panel.dots(published=False)]
    if not values:
        return
    start = chart.whole if chart.kind == CCDF else 0.0
    left = min(axes.get_xlim()[0], *values)  # a limit may lie among the values
    xs = [left, *(dot.x for dot in line.dots), max(values)]
    ys = [start, *(dot.y or 0.0 for dot in line.dots)]
    axes.plot(xs, [*ys, ys[-1]], drawstyle="steps-post", **_style(line.style, marker=""))
    if line.dots:
        markers = _markers_of_curve(axes, line, start, (line.style + 0.5) / len(chart.legend))
        _draw_dots(axes, panel, markers, 0.0, _style(line.style, linestyle=""))


def _markers_of_curve(axes: Axes, line: Line, start: float, phase: float) -> list[Dot]:
    """Returns a marker for the greatest value, and one for each fifth of the y axis that the curve crosses.

    The `phase` sets them at other heights for each line, so that lines which coincide both stay visible."""
    to_data = (axes.transScale + axes.transLimits).inverted()

    def height_at(share_of_axis: float) -> float:
        return float(to_data.transform((0, share_of_axis))[1])

    last = line.dots[-1]
    end = last.y or 0.0
    markers = [last] if end >= height_at(0) else []
    for fifth in range(5):
        share = (fifth + phase) / 5
        if height_at(share - 0.04) <= end <= height_at(share + 0.04):
            continue  # it would touch the last marker
        height = height_at(share)
        for dot in line.dots:
            if min(start, dot.y or 0.0) <= height <= max(start, dot.y or 0.0):
                markers.append(Dot(dot.x, height))
                break
    return markers


def _draw_means(axes: Axes, panel: Panel) -> Axes:
    """Draws a row for each pair of means above the panel, and returns the axes of those rows."""
    rows = axes.inset_axes((0, 1.02, 1, _height_of_means(panel)), sharex=axes)
    rows.set_ylim(len(panel.means) - 0.5, -0.5)
    rows.set_yticks(range(len(panel.means)), [pair.label for pair in panel.means], size=7)
    rows.tick_params(which="both", length=0, labelbottom=False)
    rows.spines["bottom"].set_visible(False)
    for row, pair in enumerate(panel.means):
        for mean, style in ((pair.ours, _style(pair.style)), (pair.published, _published_style(pair.style))):
            if mean is not None and panel.x.shows(mean):
                rows.plot([mean], [row], clip_on=False, scalex=False, **style)
    return rows


def _draw_dots(
    axes: Axes, panel: Panel, dots: Sequence[Dot], shift: float, style: dict[str, Any], every: int = 1
) -> None:
    """The line is cut at the ends of the axes, but a marker that lies on one stays whole."""
    heights = [math.nan if dot.y is None else dot.y for dot in dots]
    if len(dots) > 1 and style["linestyle"]:
        only_line: dict[str, Any] = style | {"marker": ""}
        axes.plot([dot.x + shift for dot in dots], heights, **only_line)
    marked = [dot for dot in dots[::every] if dot.y is not None and panel.shows(dot)]
    if marked:
        xs, ys = [dot.x + shift for dot in marked], [dot.y or 0.0 for dot in marked]
        only_markers: dict[str, Any] = style | {"linestyle": ""}
        axes.plot(xs, ys, clip_on=False, **only_markers)


def _draw_figures(axes: Axes, panel: Panel, line: Line, shift: float) -> None:
    """Draws means or percentiles."""
    style = _style(line.style, linestyle="") if panel.x.labels else _style(line.style)
    colour = style["color"]
    _draw_dots(axes, panel, line.dots, shift, style)
    for dot in filter(panel.shows, line.dots):
        x = dot.x + shift
        if dot.y is None:
            axes.plot([x], [1], marker="x", color=colour, transform=axes.get_xaxis_transform(), clip_on=False)
            continue
        bar: dict[str, Any] = {"markersize": 7, "linewidth": 1, "color": colour}
        if dot.x_interval:
            ends, caps = _bar(dot.x_interval, panel.x, axes.get_xlim())
            axes.plot(ends, [dot.y, dot.y], marker="|", markevery=caps, **bar)
        top = dot.y
        if dot.y_interval:
            ends, caps = _bar(dot.y_interval, panel.y, axes.get_ylim())
            axes.plot([x, x], ends, marker="_", markevery=caps, **bar)
            top = ends[1]
        if dot.note:  # upright, since the next line's dot may be near
            upright: dict[str, Any] = {"rotation": 90, "ha": "center", "va": "bottom", "size": 7, "color": colour}
            axes.annotate(dot.note, (x, top), (0, 5), textcoords="offset points", annotation_clip=False, **upright)


def _bar(interval: Sequence[float], ruler: Ruler, limits: Sequence[float]) -> tuple[list[float], list[bool]]:
    """Returns the ends of a bar, and whether each has a cap. One that the axis cuts off has none."""
    caps = [not ruler.cuts(end) for end in interval]
    return [end if has_cap else limit for end, limit, has_cap in zip(interval, limits, caps, strict=True)], caps


def _draw_label(axes: Axes, dot: Dot, shift: float, colour: str, taken: dict[str, list[Bbox]]) -> None:
    """Writes a label on the first side of its dot that is free. `taken` has the places of the labels so far."""
    system: Any = axes.get_xaxis_transform() if dot.y is None else "data"
    where = (dot.x + shift, 1 if dot.y is None else dot.y)
    words = _wrapped(dot.label, 1.6)
    label = axes.annotate(words, where, (0, 0), system, "offset points", annotation_clip=False, size=7, color=colour)
    others = [box for boxes in taken.values() for box in boxes]
    for right, up, alignment in _BESIDE:
        label.set(position=(right, up), horizontalalignment=alignment)
        box = label.get_window_extent()
        if box.count_overlaps(taken.get(words, [])):
            label.remove()  # the same words stand there already
            return
        if not box.count_overlaps(others):
            break
    taken.setdefault(words, []).append(box)
