"""Renders the templates in assets/ with their scripts and styles into one text.

All values are escaped, except the package's own scripts and styles.
"""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from importlib import resources
from typing import Any

import jinja2
from markupsafe import Markup

from capstan.report import code_spans
from capstan.report.verdict import outcome_word, reason
from cluster.base.printable import printable
from cluster.base.wording import first_few

SCRIPTS = (
    "data.js",
    "view.js",
    "overview.js",
    "operations.js",
    "charts.js",
    "state_model.js",
    "state_drawing.js",
    "shown_states.js",
    "raft.js",
    "requests.js",
    "spacetime.js",
    "details.js",
    "state.js",
    "crowd.js",
    "clusters.js",
    "map_model.js",
    "map_layout.js",
    "map_cards.js",
    "map.js",
    "network.js",
    "player.js",
    "chain.js",
    "chain_diagram.js",
    "chains.js",
    "main.js",
)
"""In this order in the page; they share one scope."""
_HEADER = re.compile(r"\A/\*!.*?\*/\s*", re.DOTALL)
"""The first comment of uPlot's script. It is left out because it has a URL, and the page should contain none."""


def asset(name: str) -> str:
    return (resources.files("capstan.report") / "assets" / name).read_text("utf-8")


@cache
def plotter() -> tuple[str, str]:
    """uPlot's (script, style); the script begins with its licence."""
    licence = "\n".join(f" * {line}".rstrip() for line in asset("uPlot.LICENSE").strip().splitlines())
    script = _HEADER.sub("", asset("uPlot.iife.min.js")).strip()
    return f"/*! uPlot\n{licence}\n */\n{script}\n", asset("uPlot.min.css")


@cache
def script(*names: str) -> Markup:
    """uPlot, then these scripts in a scope of their own."""
    own = "\n".join(asset(name) for name in names)
    return Markup(f'{plotter()[0]}\n(() => {{\n"use strict";\n{own}\n}})();\n')


@cache
def style() -> Markup:
    own = ("theme.css", "page.css", "map.css", "states.css", "chain.css")
    return Markup("\n".join((plotter()[1], *map(asset, own))))


@cache
def _environment() -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.FunctionLoader(asset),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.filters.update(
        seconds=seconds,
        duration=duration,
        size=size,
        figure=figure,
        figure_name=figure_name,
        shorten=shorten,
        signed=signed,
        some_of=some_of,
        outcome_word=outcome_word,
        reason=reason,
        tint=tint,
        colour=colour,
        with_code=with_code,
    )
    return environment


@cache
def of_package(package: str, name: str) -> jinja2.Template:
    """Returns a template of another package, with the same escaping and filters as those in assets/."""
    return _environment().from_string((resources.files(package) / name).read_text("utf-8"))


def render(name: str, values: Mapping[str, Any]) -> str:
    return "".join(render_in_pieces(name, values))


def render_in_pieces(name: str, values: Mapping[str, Any]) -> Iterator[str]:
    return _environment().get_template(name).generate(**values)


def for_notebook(macro: str, *values: object) -> str:
    """Returns what a macro of assets/notebook.html.j2 makes of the values."""
    return printable(str(getattr(_environment().get_template("notebook.html.j2").module, macro)(*values)))


# -- formats of values ------------------------------------------------------------------------------------------------


@cache
def colour(name: str) -> str:
    """Returns a colour of the light theme in assets/theme.css as #RRGGBB, which every reader of SVG understands."""
    return str(re.findall(rf"--{name}: (#\w{{6}});", asset("theme.css"))[0])


def tint(name: str, opacity: float = 1.0) -> str:
    """Returns such a colour with an opacity, for HTML that cannot bring the style sheet along."""
    red, green, blue = bytes.fromhex(colour(name)[1:])
    return f"rgba({red},{green},{blue},{opacity:g})"


def with_code(sentence: str, words: Sequence[str] = ()) -> Markup:
    """Returns the sentence as HTML, with its code in `code` elements. The `words` in backticks are code too."""
    parts = code_spans.pieces(code_spans.with_words(sentence, words))
    return Markup().join(Markup("<code>{}</code>").format(text) if is_code else text for text, is_code in parts)


def seconds(value: float | None) -> str:
    return "-" if value is None else f"{value:.3f} s"


def duration(value: float | None) -> str:
    """Seconds with a suitable unit: "12 us", "4.20 ms", "1.500 s"."""
    if value is None:
        return "-"
    if abs(value) < 1e-3:
        return f"{value * 1e6:.0f} us"
    return f"{value * 1e3:.2f} ms" if abs(value) < 1 else f"{value:.3f} s"


def size(value: int) -> str:
    for limit, divisor, unit in ((1_000, 1, "B"), (1_000_000, 1e3, "kB"), (1_000_000_000, 1e6, "MB")):
        if value < limit:
            return f"{value} B" if unit == "B" else f"{value / divisor:.1f} {unit}"
    return f"{value / 1e9:.2f} GB"


def figure(value: float | None) -> str:
    """Four significant digits; all digits of a whole number."""
    if value is None or not math.isfinite(value):
        return "-"
    if float(value).is_integer() and abs(value) < 1e12:
        return f"{int(value):,}"
    return f"{value:.4g}"


def figure_name(name: str) -> str:
    """The name of a check's figure as words: "firstWrite" is "first write"."""
    words = re.sub(r"(?<=[a-z])[A-Z]", lambda letter: f" {letter[0].lower()}", name)
    return {"strikes": "faults"}.get(words, words)  # the name in recorded runs


def signed(value: float | None) -> str:
    return "-" if value is None else f"{value:+.4g}"


def shorten(text: str, most: int) -> str:
    return text if len(text) <= most else f"{text[: most - 2]}.."


def some_of(names: Sequence[str]) -> str:
    return ", ".join(names) if len(names) <= 4 else first_few(names)


def ticks(until: float, count: int = 5) -> Sequence[float]:
    """About `count` round numbers from 0 on; the last is `until` or greater."""
    rough = max(until, 1e-9) / count
    power = 10.0 ** math.floor(math.log10(rough))
    step = next(power * factor for factor in (1, 2, 2.5, 5, 10) if power * factor >= rough - 1e-12)
    return [step * n for n in range(math.ceil(until / step - 1e-9) + 1)]
